//! What counts as work.
#![allow(clippy::unwrap_used)]

use super::*;
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::descriptor::Parameters;
use synod_kernel::request::MAX_BATCH_REQUESTS;
use synod_kernel::signature::Author;
use synod_kernel::{
    ClientId, Digest, Domain, Epoch, ExecutionOutcome, Faults, Membership, ReplicaId, RequestId, Scope, Seq, SessionId,
};
use synod_testkit::symbolic::Referee;

#[test]
fn many_small_requests_are_as_much_work_as_a_few_large_ones_unless_replicas_have_sent_them() {
    let client = ClientId::new([7; 32]);
    let membership = Membership::new(4, Faults::Byzantine(1)).unwrap();
    let referee = Referee::new(1, membership, [client]);
    let (signer, domain) =
        (referee.signer(Author::Client(client)), Domain { cluster: Digest::ZERO, epoch: Epoch::new(0) });
    let request =
        |id| Request::sign(SessionId::new(1), RequestId::new(id), vec![Bytes::new()], &domain, &signer).unwrap();
    let scope = Scope { domain, membership, window: 256 };
    let parameters = Parameters { batch_bytes: 1 << 30, ..Parameters::default() };
    let config = Config::of(scope, parameters, Arc::new(referee.signer(Author::Replica(ReplicaId::new(0)))));
    let half = MAX_BATCH_REQUESTS / 2;
    for (count, of_replicas, full) in [(half, &[][..], 1), (half - 1, &[], 0), (half, &[client], 0)] {
        let batch = Batch::new((0..count as u64).map(request).collect());
        let (fate, seq, floor) = (ExecutionOutcome::Executed, Seq::new(1), RequestId::default());
        let executed = |request: &Request| Executed { request: request.key(), fate, seq, result: Bytes::new(), floor };
        let (mut requests, config) = (Requests::default(), config.clone().with_replica_clients(of_replicas));
        requests.note_work(&batch.requests().iter().map(executed).collect::<Vec<_>>(), Some(&batch), &config);
        assert_eq!(requests.full_batches, full, "{count} {of_replicas:?}");
    }
}
