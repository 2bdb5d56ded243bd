//! What is kept of each replica, whatever the others say.
#![allow(clippy::unwrap_used)]

use super::*;
use synod_kernel::signature::Author;
use synod_kernel::{Digest, Domain, Epoch, Faults, Statement};
use synod_testkit::symbolic::Referee;

const WINDOW: u64 = 8;

fn members() -> Membership {
    Membership::new(3, Faults::Crash(1)).unwrap()
}

fn sign<S: Statement>(position: u16, statement: S) -> Signed<S> {
    let domain = Domain { cluster: Digest::of("test", b"guard"), epoch: Epoch::new(0) };
    Signed::sign(statement, &domain, &Referee::new(1, members(), []).signer(Author::Replica(ReplicaId::new(position))))
}

fn accepted(ballot: u64, seq: u64, value: &[u8]) -> Accepted {
    Accepted { ballot: Ballot::new(ballot), seq: Seq::new(seq), value: Digest::of("test", value) }
}

#[test]
fn huge_ballots_of_a_liar_push_out_nobody_else() {
    let mut slots = Slots::default();
    let honest = accepted(3, 1, b"honest");
    assert_eq!(slots.see(ReplicaId::new(0), sign(0, Proposed(honest)), WINDOW).unwrap(), Sight::First);
    slots.hold(honest, Batch::null());
    slots.vote(sign(0, Voted(honest)), WINDOW).unwrap();
    for round in 1..50 {
        let junk = accepted(3 * (1 << 40) + 3 * round + 1, 1, b"junk");
        slots.see(ReplicaId::new(1), sign(1, Proposed(junk)), WINDOW).unwrap();
        slots.vote(sign(1, Voted(junk)), WINDOW).unwrap();
    }
    let slot = &slots.slots[&Seq::new(1)];
    assert_eq!((slot.proposals.len(), slot.votes.len()), (1 + BALLOTS_MAX, 1 + BALLOTS_MAX));
    slots.vote(sign(2, Voted(honest)), WINDOW).unwrap();
    assert!(slots.proof(honest, &members()).is_some(), "two of three voted for it");
    let others = BTreeSet::from([ReplicaId::new(2)]);
    assert!(slots.release(&others).is_empty(), "nobody else has seen it");
    slots.see(ReplicaId::new(2), sign(0, Proposed(honest)), WINDOW).unwrap();
    assert_eq!(slots.release(&others).len(), 1);
}

#[test]
fn two_votes_in_one_ballot_are_evidence_and_one_said_twice_is_none() {
    let mut slots = Slots::default();
    slots.vote(sign(1, Voted(accepted(3, 1, b"a"))), WINDOW).unwrap();
    slots.vote(sign(1, Voted(accepted(3, 1, b"a"))), WINDOW).unwrap();
    slots.vote(sign(1, Voted(accepted(4, 1, b"b"))), WINDOW).unwrap();
    let pair = slots.vote(sign(1, Voted(accepted(3, 1, b"b"))), WINDOW).unwrap_err();
    assert_eq!(pair.culprit(), ReplicaId::new(1));
}

#[test]
fn slots_at_the_end_of_all_numbers_are_too_far_away() {
    let mut slots = Slots::default();
    let far = sign(1, Proposed(accepted(4, u64::MAX, b"a")));
    assert_eq!(slots.see(ReplicaId::new(1), far, WINDOW).unwrap(), Sight::NotKept);
    slots.vote(sign(1, Voted(accepted(4, u64::MAX, b"a"))), WINDOW).unwrap();
    assert!(slots.slots.is_empty());
}
