//! What is kept is bounded in bytes, and counted as what it is.
#![allow(clippy::unwrap_used)]

use super::*;
use alloc::vec;
use bytes::Bytes;
use synod_kernel::signature::Author;
use synod_kernel::{ClientId, Digest, Domain, Epoch, Faults, Membership, RequestId, SessionId};
use synod_testkit::symbolic::Referee;

const CLIENT: ClientId = ClientId::new([7; 32]);

fn batch(number: u64, bytes: usize) -> Batch {
    let referee = Referee::new(1, Membership::new(4, Faults::Byzantine(1)).unwrap(), [CLIENT]);
    let domain = Domain { cluster: Digest::ZERO, epoch: Epoch::new(0) };
    let (signer, operations) = (referee.signer(Author::Client(CLIENT)), vec![Bytes::from(vec![0; bytes])]);
    let request = Request::sign(SessionId::new(1), RequestId::new(number), operations, &domain, &signer).unwrap();
    Batch::new(vec![request])
}

#[test]
fn bytes_are_those_of_what_is_kept() {
    let mut decisions = Decisions::default();
    for seq in 1..=20 {
        decisions.keep(Seq::new(seq), ((), batch(seq, 1_000)), 10_000);
    }
    assert!((15..20).contains(&decisions.oldest().unwrap().get()));
    assert_eq!(decisions.bytes, decisions.by_seq.values().map(|(_, batch)| weight(batch)).sum::<usize>());
}

#[test]
fn a_decision_kept_twice_counts_once_and_without_capacity_nothing_is_kept() {
    let mut decisions = Decisions::default();
    decisions.keep(Seq::new(1), ((), batch(1, 10)), 10_000);
    decisions.keep(Seq::new(1), ((), batch(1, 10)), 10_000);
    assert_eq!(decisions.bytes, weight(&batch(1, 10)));
    decisions.keep(Seq::new(2), ((), batch(2, 10)), 0);
    assert_eq!((decisions.bytes, decisions.oldest()), (0, None));
}
