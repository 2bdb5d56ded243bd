//! Holds the allocations of a call to bounds, before the store and behind it.
//!
//! Only the gateway's thread is counted. What it does besides the calls depends on the time, so the least of several
//! rounds counts.

use super::cluster::Site;
use super::fake::Fake;
use super::{Served, connect, pb};
use crate::{Answered, BackendError, Encrypting, Store};
use futures_util::future::join_all;
use std::future::ready;
use std::sync::Arc;
use synod_etcd::{Answer, Operation, PutRequest, PutResponse, RangeResponse, Request, Revision};
use synod_keyring::Follower;
use tokio::runtime::{Builder, Runtime};
use tokio::task::JoinSet;

/// The calls of a round.
const CALLS: u32 = 100;

fn runtime() -> Runtime {
    Builder::new_current_thread().enable_all().build().unwrap()
}

/// The allocations of this thread for each call of a round.
fn allocations_of(runtime: &Runtime, round: impl AsyncFn()) -> f64 {
    let counts = (0..5).map(|_| allocation_counter::measure(|| runtime.block_on(round())).count_total);
    counts.min().unwrap() as f64 / f64::from(CALLS)
}

/// A store that costs one allocation.
struct Prompt;

impl Fake for Prompt {
    fn call(&self, request: Request) -> Answered<'_, Result<Answer, BackendError>> {
        let revision = Revision::new(2);
        Box::pin(ready(match request.operation {
            Operation::Put(_) => Ok(Answer::Put(PutResponse { revision, prev_kv: None })),
            Operation::Range(_) => Ok(Answer::Range(RangeResponse { revision, ..RangeResponse::default() })),
            _ => Err(BackendError::Unknown),
        }))
    }
}

#[test]
fn a_call_takes_few_allocations_on_its_way_to_the_store() {
    let runtime = runtime();
    let gateway = runtime.block_on(Served::with(Arc::new(Prompt)));
    let clients = Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
    let channel = clients.block_on(connect(gateway.address));
    let client = Arc::new(Served { address: gateway.address, store: Arc::new(()), channel, _task: JoinSet::new() });

    let counts = ["KV/Put", "KV/Range"].map(|method| {
        allocations_of(&runtime, async || {
            let client = client.clone();
            let calls = clients.spawn(async move {
                for _ in 0..CALLS {
                    // A range has its key in the same field.
                    let request = pb::PutRequest { key: "a".into(), ..pb::PutRequest::default() };
                    client.call::<()>(method, request).await.unwrap();
                }
            });
            calls.await.unwrap();
        })
    });
    println!("{counts:.1?} allocations for a put and a get");
    assert!(counts[0] < 21.0 && counts[1] < 21.0, "{counts:?}");
}

#[test]
fn a_put_takes_few_allocations_on_its_way_to_the_replicas() {
    let site = Site::start();
    let runtime = runtime();
    let cluster = Arc::new(runtime.block_on(site.connect()));
    let store = Encrypting::new(cluster.into(), Follower::open(&site.client()).unwrap());
    let put = PutRequest { key: "a".into(), value: vec![7; 256].into(), ..PutRequest::default() };

    let count = allocations_of(&runtime, async || {
        let calls = (0..CALLS).map(|_| store.call(Operation::Put(put.clone()).into()));
        assert!(join_all(calls).await.iter().all(|answer| matches!(answer, Ok(Answer::Put(_)))));
    });
    println!("{count:.1} allocations for a put");
    assert!(count < 9.0, "{count}");
    site.end();
}
