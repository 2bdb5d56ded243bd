//! What must hold of what guarded Paxos says and records: what must hold of Paxos, and that signatures stand for it.

use super::{assert_strong, paxos};
use crate::checker;
use crate::verdict::Verdict;
use synod_kernel::process::Binding;
use synod_kernel::{Equivocation, Statement};
use synod_protocols::guard::{Evidence, Fact, Guarded, Hint, Mandate, Promised, Voted, Vow};
use synod_protocols::paxos::{Accepted, Hint as Plain, Replica};

pub(crate) mod samples;

/// What one replica sends another.
pub(crate) fn message(input: &[u8]) -> Verdict {
    super::message::<Guarded<Replica>>(input, assert_vow, assert_hint)
}

/// What a replica writes to its log.
pub(crate) fn record(input: &[u8]) -> Verdict {
    super::record::<Guarded<Replica>>(input, assert_vow, assert_fact)
}

fn assert_vow(vow: &Vow) {
    let plain = vow.plain();
    paxos::assert_vow(&plain);
    assert_eq!((vow.question(), vow.answer()), (plain.question(), plain.answer()), "it binds as in Paxos");
}

fn assert_fact(fact: &Fact) {
    match fact {
        Fact::Core(fact) => paxos::assert_fact(fact),
        Fact::Evidence(evidence) => assert_evidence(evidence),
    }
}

fn assert_hint(hint: &Hint) {
    match hint {
        Hint::Mandate(mandate) => assert_mandate(mandate.statement()),
        Hint::Accept { proposal, value } => assert_eq!(proposal.statement().0.value, value.digest()),
        Hint::Chosen(proof) => assert_strong(proof),
        Hint::Learned { proof, value, .. } => {
            assert_strong(proof);
            assert_eq!(proof.statement().0.value, value.digest(), "it names its value");
        }
        Hint::Evidence(evidence) => assert_evidence(evidence),
        Hint::Plain(hint) => {
            let binds =
                matches!(hint, Plain::Prepare(_) | Plain::Accept { .. } | Plain::Chosen(_) | Plain::Learned { .. });
            assert!(!binds, "somebody may have to be shown it");
            paxos::assert_hint(hint);
        }
        Hint::Prepare(_) | Hint::FetchMandate(_) | Hint::Echo(_) | Hint::Reached { .. } => {}
    }
}

/// Promises of a majority, for one ballot.
fn assert_mandate(mandate: &Mandate) {
    let promises = mandate.promises();
    assert!(promises.len() >= checker::scope().membership.strong());
    assert!(promises.is_sorted_by(|a, b| a.signer() < b.signer()));
    for promise in promises {
        assert_eq!(promise.statement().0.ballot, mandate.ballot());
        paxos::assert_promise(&promise.statement().0);
    }
}

/// Two statements of one member that exclude each other.
fn assert_evidence(evidence: &Evidence) {
    let culprit = evidence.culprit();
    assert!(checker::scope().membership.contains(culprit));
    match evidence {
        Evidence::Proposals(pair) => assert_two_values(pair, |proposed| proposed.0),
        Evidence::Votes(pair) => assert_two_values(pair, |voted| voted.0),
        Evidence::Hidden { vote, promise } => {
            assert_eq!(promise.signer(), culprit);
            assert_hidden(vote.statement(), promise.statement());
        }
        Evidence::Unfounded { proposal, mandate } => {
            let accepted = proposal.statement().0;
            assert_eq!((mandate.signer(), mandate.statement().ballot()), (culprit, accepted.ballot));
            assert_mandate(mandate.statement());
            assert!(!mandate.statement().allows(accepted.seq, accepted.value));
        }
    }
}

/// In one slot and one ballot.
fn assert_two_values<S: Statement>(pair: &Equivocation<S>, accepted: fn(&S) -> Accepted) {
    let (first, second) = (accepted(pair.first.statement()), accepted(pair.second.statement()));
    assert_eq!((pair.first.signer(), first.ballot, first.seq), (pair.second.signer(), second.ballot, second.seq));
    assert_ne!(first.value, second.value);
}

/// The promise should have told of the vote, or of a later one in its slot.
fn assert_hidden(Voted(vote): &Voted, Promised(promise): &Promised) {
    assert!(vote.ballot < promise.ballot && vote.seq > promise.checkpoint);
    let mut told = promise.accepted.iter().filter(|told| told.seq == vote.seq);
    assert!(told.all(|told| told.ballot <= vote.ballot && told != vote));
}
