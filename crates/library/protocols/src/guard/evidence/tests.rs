//! What convicts and what does not: nobody honest ever signs such a pair.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::paxos::{Accepted, Ballot, Promise};
use alloc::vec;
use alloc::vec::Vec;
use synod_kernel::signature::Author;
use synod_kernel::{Digest, Domain, Encode, Epoch, Faults, Membership, Scope, Seq, Statement, Unverified};
use synod_testkit::symbolic::Referee;

struct Notary {
    scope: Scope,
    referee: Referee,
}

impl Notary {
    fn new() -> Self {
        let membership = Membership::new(3, Faults::Crash(1)).unwrap();
        let domain = Domain { cluster: Digest::of("test", b"guard"), epoch: Epoch::new(0) };
        Self { scope: Scope { domain, membership, window: 8 }, referee: Referee::new(1, membership, []) }
    }

    fn sign<S: Statement>(&self, position: u16, statement: S) -> Signed<S> {
        Signed::sign(statement, &self.scope.domain, &self.referee.signer(Author::Replica(ReplicaId::new(position))))
    }

    /// Whether it is evidence to whoever receives it.
    fn convinces(&self, evidence: &Evidence) -> bool {
        let decoded = Unverified::<Evidence>::decode(evidence.to_bytes().into(), &self.scope);
        decoded.is_ok_and(|unverified| unverified.verify(&self.referee).as_ref() == Ok(evidence))
    }
}

fn accepted(ballot: u64, seq: u64, value: &[u8]) -> Accepted {
    Accepted { ballot: Ballot::new(ballot), seq: Seq::new(seq), value: Digest::of("test", value) }
}

fn promise(ballot: u64, checkpoint: u64, told: Vec<Accepted>) -> Promised {
    Promised(Promise { ballot: Ballot::new(ballot), checkpoint: Seq::new(checkpoint), accepted: told })
}

#[test]
fn a_promise_is_held_against_the_votes_of_its_author() {
    let notary = Notary::new();
    let vote = notary.sign(1, Voted(accepted(3, 5, b"a")));
    let against = |by: u16, promise: Promised| Evidence::hidden(&vote, &notary.sign(by, promise));
    let hidden = against(1, promise(6, 4, vec![accepted(3, 6, b"b")])).unwrap();
    assert_eq!(hidden.culprit(), ReplicaId::new(1));
    assert!(notary.convinces(&hidden));
    assert!(against(1, promise(6, 4, vec![accepted(0, 5, b"b")])).is_some(), "something older is no excuse");
    assert!(against(1, promise(6, 4, vec![accepted(3, 5, b"b")])).is_some(), "it accepted something else there");
    for (by, honest, why) in [
        (1, promise(6, 4, vec![accepted(3, 5, b"a")]), "it tells"),
        (1, promise(6, 4, vec![accepted(4, 5, b"b")]), "it has accepted something later"),
        (1, promise(6, 5, vec![]), "the promise's checkpoint covers the slot"),
        (1, promise(3, 4, vec![]), "it promised before it voted"),
        (2, promise(6, 4, vec![]), "another's vote"),
    ] {
        assert_eq!(against(by, honest), None, "{why}");
    }
}

#[test]
fn a_proposal_is_held_against_the_promises_it_rests_on() {
    let notary = Notary::new();
    let promises = vec![
        notary.sign(0, promise(6, 3, vec![accepted(2, 5, b"old"), accepted(2, 6, b"other")])),
        notary.sign(1, promise(6, 4, vec![accepted(3, 5, b"new")])),
    ];
    let mandate = Mandate::new(Ballot::new(6), promises.clone(), &notary.scope.membership).unwrap();
    assert!(Mandate::new(Ballot::new(6), promises[..1].to_vec(), &notary.scope.membership).is_err(), "no majority");
    let mandate = notary.sign(0, mandate);
    let against = |proposed: Accepted| Evidence::unfounded(&notary.sign(0, Proposed(proposed)), &mandate);
    for (seq, value) in [(5, &b"old"[..]), (5, b"own"), (6, b"own"), (4, b"own")] {
        let evidence = against(accepted(6, seq, value)).unwrap();
        assert!(notary.convinces(&evidence), "{seq}");
    }
    for (seq, value) in [(5, &b"new"[..]), (6, b"other"), (7, b"own")] {
        assert_eq!(against(accepted(6, seq, value)), None, "{seq}");
    }
    assert_eq!(against(accepted(9, 5, b"own")), None, "another ballot");
}

#[test]
fn two_values_of_a_liar_before_convict_nobody_who_takes_one_of_them() {
    let notary = Notary::new();
    let told = |by, value: &[u8]| notary.sign(by, promise(6, 3, vec![accepted(2, 5, value)]));
    let promises = vec![told(0, b"one"), told(1, b"other")];
    let mandate = notary.sign(0, Mandate::new(Ballot::new(6), promises, &notary.scope.membership).unwrap());
    for (value, is_honest) in [(&b"one"[..], true), (b"other", true), (b"own", false)] {
        let evidence = Evidence::unfounded(&notary.sign(0, Proposed(accepted(6, 5, value))), &mandate);
        assert_eq!(evidence.is_none(), is_honest);
    }
}

#[test]
fn what_is_no_evidence_does_not_decode() {
    let notary = Notary::new();
    let (vote, honest) = (Voted(accepted(3, 5, b"a")), promise(6, 4, vec![accepted(3, 5, b"a")]));
    let forged = Evidence::Hidden { vote: notary.sign(1, vote), promise: notary.sign(1, honest) };
    assert!(!notary.convinces(&forged));
}
