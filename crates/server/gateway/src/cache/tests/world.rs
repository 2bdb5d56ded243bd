//! Callers that read through one cache, while others write, compact, change rights and put the store back.

use super::mutants::Mutant;
use super::put;
use super::store::Store;
use crate::cache::{CACHE_BYTES, Cache};
use bytes::Bytes;
use futures_util::future::try_join_all;
use std::sync::Arc;
use synod_etcd::{
    Answer, AuthRequest, Caller, DeleteRangeRequest, KeyRange, LeaseId, Operation, Permission, PermissionKind,
    PutRequest, RangeRequest, Request, Revision, Seconds, SortOrder, SortTarget,
};

const READERS: usize = 8;
const READS: usize = 100;
const PREFIXES: [&str; 3] = ["a/", "b/", "c/"];
const USERS: [&str; 2] = ["root", "reader"];
const LEASE: LeaseId = LeaseId::new(7);

/// Runs one seed. Returns how many reads the cache has answered, or else a wrong answer.
pub(super) async fn run(seed: u64, mutant: Option<Mutant>) -> Result<u64, String> {
    let store = Arc::new(Store::new(seed, mutant));
    store.become_unreliable();
    add_users(&store);
    // Some runs have so little memory that partitions are emptied and evicted.
    let cache = Cache::new(store.clone(), if seed % 5 == 4 { 12_000 } else { CACHE_BYTES });
    let readers = try_join_all((0..READERS).map(|reader| read(&store, &cache, USERS[reader % 2])));
    tokio::select! {
        biased;
        read = readers => read.map(|_| cache.hits.get()),
        never = disturb(&store) => match never {},
    }
}

async fn read(store: &Store, cache: &Cache, user: &str) -> Result<(), String> {
    for _ in 0..READS {
        let caller = Some(Caller::User { name: user.to_owned(), login: None });
        let request = Request { caller, operation: Operation::Range(any_read(store)) };
        let first = store.now();
        let answer = cache.call(request.clone()).await.map_err(|error| error.to_string())?;
        let possible = || (first..=store.now()).map(|state| store.answer_in(state, &request));
        if !possible().any(|possible| possible == answer) {
            return Err(format!("{request:?} got {answer:?} instead of one of {:?}", possible().collect::<Vec<_>>()));
        }
        store.dawdle(1).await;
    }
    Ok(())
}

fn any_read(store: &Store) -> RangeRequest {
    let list = RangeRequest { range: any_prefix(store), ..RangeRequest::default() };
    match store.choose("read", 12) {
        0 => list,
        1 => RangeRequest { count_only: true, ..list },
        2 => RangeRequest { keys_only: true, limit: 2, min_mod_revision: Revision::new(20), ..list },
        3 => RangeRequest { sort_target: SortTarget::Value, sort_order: SortOrder::Descend, limit: 2, ..list },
        4 => RangeRequest { range: KeyRange { range_end: Bytes::from_static(b"\0"), ..list.range }, ..list },
        _ => RangeRequest { range: KeyRange::one(any_key(store)), ..RangeRequest::default() },
    }
}

fn any_prefix(store: &Store) -> KeyRange {
    KeyRange::with_prefix(&PREFIXES[store.choose("prefix", PREFIXES.len())].into())
}

fn any_key(store: &Store) -> Bytes {
    format!("{}{}", PREFIXES[store.choose("prefix", PREFIXES.len())], store.choose("key", 3)).into()
}

fn administer(store: &Store, request: AuthRequest) -> Answer {
    store.change(&Operation::Auth(request).into())
}

fn allow(store: &Store, range: KeyRange) {
    let permission = Permission { kind: PermissionKind::Read, range };
    administer(store, AuthRequest::RoleGrantPermission { role: USERS[1].to_owned(), permission });
}

/// Each user has the role of its own name.
fn add_users(store: &Store) {
    for name in USERS.map(str::to_owned) {
        administer(store, AuthRequest::RoleAdd { role: name.clone() });
        administer(store, AuthRequest::UserAdd { name: name.clone(), password: None });
        administer(store, AuthRequest::UserGrantRole { name: name.clone(), role: name });
    }
    for prefix in PREFIXES {
        allow(store, KeyRange::with_prefix(&prefix.into()));
    }
    assert!(matches!(administer(store, AuthRequest::Enable), Answer::Auth { .. }));
}

async fn disturb(store: &Store) -> std::convert::Infallible {
    let first = store.now();
    loop {
        store.dawdle(3).await;
        match store.choose("disturbance", 200) {
            0 => store.restrict(&["a/", "c/"]),
            1..=3 => store.restrict(&[""]),
            4 => {
                let role = USERS[1].to_owned();
                administer(store, AuthRequest::RoleRevokePermission { role, range: any_prefix(store) });
            }
            5..=9 => allow(store, any_prefix(store)),
            10 => {
                store.roll_back(store.now().saturating_sub(5).max(first));
                // The revisions then show nothing, because the store is past them again before anybody looks.
                for _ in 0..8 {
                    write(store);
                }
            }
            11 => {
                let revision = store.change(&Operation::Status.into()).revision().unwrap();
                store.change(&Operation::Compact { revision }.into());
            }
            _ => write(store),
        }
    }
}

fn write(store: &Store) {
    let delete = |range| Operation::DeleteRange(DeleteRangeRequest { range, prev_kv: false }).into();
    let request = match store.choose("write", 16) {
        0 | 1 => delete(KeyRange::one(any_key(store))),
        2 => delete(any_prefix(store)),
        3 => Operation::LeaseGrant { id: LEASE, ttl: Seconds::new(60) }.into(),
        4 => Operation::LeaseRevoke { id: LEASE }.into(),
        5 | 6 => Operation::Put(PutRequest { key: any_key(store), lease: LEASE, ..PutRequest::default() }).into(),
        _ => put(any_key(store), store.choose("value", 1000).to_string()),
    };
    store.change(&request);
}
