//! Reads that wait for a batch that never commits hold nothing that requests need, and are refused in the end.

use super::peers::{dial_as_client, header, next_frame, say};
use crate::fixture::{Counter, Site, soon};
use crate::{measure, run_measured, shutdown};
use bytes::Bytes;
use std::sync::Arc;
use synod_folders::ReplicaFolder;
use synod_kernel::frame::{Frame, HEADER_BYTES};
use synod_kernel::plain;
use synod_kernel::process::Status;
use synod_kernel::request::Replier;
use synod_kernel::{Input, Outbox, Process, ReplicaId, Seq};
use synod_protocols::pbft::Replica;
use synod_state::query::{Query, Told};

/// A replica that has prepared a batch, and never executes it.
#[derive(Clone, Debug, Hash)]
struct Stuck(Replica);

impl Process for Stuck {
    type Vow = <Replica as Process>::Vow;
    type Fact = <Replica as Process>::Fact;
    type Hint = <Replica as Process>::Hint;
    type Timer = <Replica as Process>::Timer;
    type Rule = <Replica as Process>::Rule;
    type Settled = ();

    fn step(&mut self, _: Input<Self>, _: &mut Outbox<Self>) {}

    fn status(&self) -> Status {
        self.0.status()
    }

    fn frontier(&self) -> Option<Seq> {
        Some(Seq::new(2))
    }
}

#[tokio::test]
async fn reads_that_wait_keep_no_frame_out_and_are_refused_in_the_end() {
    let site = Site::new();
    let folder = ReplicaFolder::open(site.folder(0)).unwrap();
    let options = site.options(0);
    let (handle, shutdown) = shutdown();
    let replica = std::thread::spawn(move || {
        let build = |cluster: &_, id, signer| Stuck(crate::fixture::build(cluster, id, signer));
        run_measured(&folder, build, Arc::new(Counter), options, shutdown, Box::new(measure))
    });
    let mut stream = dial_as_client(&site).await;
    // Twice as many bytes as a client may have in the replica at a time.
    let (reads, operation) = (128, Bytes::from(vec![0; 64 << 10]));
    let header = header(&site);
    for number in 0..reads {
        let query =
            Query { number, at: None, replier: Replier::One(ReplicaId::new(0)), operations: vec![operation.clone()] };
        soon(say(&mut stream, &header.frame(Frame::Query, &query))).await;
    }
    let mut refused = Vec::new();
    for _ in 0..reads {
        let told: Told = plain::decode(next_frame(&mut stream).await.slice(HEADER_BYTES..)).unwrap();
        assert_eq!(told.seen, None);
        refused.push(told.number);
    }
    refused.sort_unstable();
    assert_eq!(refused, Vec::from_iter(0..reads));
    handle.trigger();
    replica.join().unwrap().unwrap();
}
