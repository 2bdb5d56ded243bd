//! What is kept of the past is bounded, and is the newest.
#![allow(clippy::unwrap_used)]

use super::*;
use alloc::vec;
use bytes::Bytes;
use synod_kernel::signature::Author;
use synod_kernel::{
    ClientId, Digest, Domain, Epoch, Faults, Membership, ReplicaId, Request, RequestId, SessionId, Signed, Tally, View,
};
use synod_testkit::symbolic::Referee;

const CLIENT: ClientId = ClientId::new([7; 32]);

fn members() -> Membership {
    Membership::new(4, Faults::Byzantine(1)).unwrap()
}

fn proof<S: synod_kernel::Statement>(statement: S) -> Certificate<S> {
    let referee = Referee::new(1, members(), [CLIENT]);
    let domain = Domain { cluster: Digest::ZERO, epoch: Epoch::new(0) };
    let mut tally = Tally::default();
    for id in 0..3 {
        let signer = referee.signer(Author::Replica(ReplicaId::new(id)));
        tally.cast(Signed::sign(statement.clone(), &domain, &signer)).unwrap();
    }
    tally.certificate(&statement, &members()).unwrap()
}

fn decision(seq: u64, bytes: usize) -> Decision {
    let referee = Referee::new(1, members(), [CLIENT]);
    let domain = Domain { cluster: Digest::ZERO, epoch: Epoch::new(0) };
    let signer = referee.signer(Author::Client(CLIENT));
    let operations = vec![Bytes::from(vec![1; bytes])];
    let request = Request::sign(SessionId::new(1), RequestId::new(seq), operations, &domain, &signer).unwrap();
    let batch = Batch::new(vec![request]);
    (proof(Commit { view: View::default(), seq: Seq::new(seq), digest: batch.digest() }).into(), batch)
}

#[test]
fn the_newest_decisions_within_the_bound_are_kept() {
    let mut history = History::default();
    for seq in 1..=20 {
        history.keep(decision(seq, 1_000), 10_000);
        if seq % 4 == 0 {
            history.keep_stable(proof(Checkpoint { seq: Seq::new(seq), state: Digest::ZERO }));
        }
    }
    let kept: alloc::vec::Vec<u64> = (0..=20).filter(|&seq| history.decision(Seq::new(seq)).is_some()).collect();
    assert!(kept.len() > 2 && kept.len() < 6 && kept.ends_with(&[19, 20]), "{kept:?}");
    assert!(history.stable.keys().all(|seq| seq.get() >= kept[0]) && history.stable.contains_key(&Seq::new(20)));
    assert_eq!(history.stable(Seq::new(16), Seq::new(19)).count(), 0);
    assert_eq!(history.stable(Seq::new(16), Seq::new(20)).count(), 1);
    assert_eq!(history.stable(Seq::new(20), Seq::new(24)).count(), 0);
}

#[test]
fn without_capacity_for_decisions_one_proof_is_kept() {
    let mut history = History::default();
    for seq in 1..=20 {
        history.keep(decision(seq, 1), 0);
        if seq % 4 == 0 {
            history.keep_stable(proof(Checkpoint { seq: Seq::new(seq), state: Digest::ZERO }));
        }
    }
    assert!(history.stable.keys().eq(&[Seq::new(20)]));
}

#[test]
fn no_more_proofs_are_kept_than_decisions() {
    let at = |seq| proof(Checkpoint { seq: Seq::new(seq), state: Digest::ZERO });
    let (mut history, any, count) = (History::default(), at(1), DECISIONS_MAX as u64);
    history.keep(decision(1, 1), 10_000);
    history.stable = (1..=count + 2).map(|seq| (Seq::new(seq), any.clone())).collect();
    history.keep_stable(at(count + 3));
    assert_eq!(history.stable.len(), DECISIONS_MAX);
}
