//! What must hold of what Paxos says and records. Only clients sign, so whatever else is well-formed is believed.

use super::{assert_piece, assert_range};
use crate::checker;
use crate::verdict::Verdict;
use synod_kernel::process::Binding;
use synod_protocols::paxos::{Chosen, Fact, Hint, Promise, Replica, Vow};

pub(crate) mod samples;

/// What one replica sends another.
pub(crate) fn message(input: &[u8]) -> Verdict {
    super::message::<Replica>(input, assert_vow, assert_hint)
}

/// What a replica writes to its log.
pub(crate) fn record(input: &[u8]) -> Verdict {
    super::record::<Replica>(input, assert_vow, assert_fact)
}

pub(super) fn assert_vow(vow: &Vow) {
    let (question, answer) = (vow.question(), vow.answer());
    assert!(question.view.is_some() && vow.leaves() == question.view, "it binds to a ballot");
    match vow {
        Vow::Promise(promise) => assert_promise(promise),
        Vow::Accepted(accepted) => assert_eq!((question.seq, answer), (Some(accepted.seq), accepted.value)),
    }
}

/// It tells of lower ballots, and of one value for each slot within two windows above its checkpoint.
pub(super) fn assert_promise(promise: &Promise) {
    let accepted = &promise.accepted;
    assert!(accepted.is_sorted_by(|a, b| a.seq < b.seq));
    for accepted in accepted {
        let above = accepted.seq.get().checked_sub(promise.checkpoint.get());
        assert!(above.is_some_and(|above| (1..=2 * checker::scope().window).contains(&above)));
        assert!(accepted.ballot < promise.ballot);
    }
}

pub(super) fn assert_fact(fact: &Fact) {
    match fact {
        Fact::Value(_) | Fact::Joined(_) | Fact::Settled(_) => {}
    }
}

pub(super) fn assert_hint(hint: &Hint) {
    match hint {
        Hint::Chosen(chosen) => assert_chosen(chosen),
        Hint::Learned { chosen, value, .. } => {
            assert_chosen(chosen);
            assert_eq!(chosen.accepted.value, value.digest(), "it names its value");
        }
        Hint::Progress(progress) => {
            assert!(progress.checkpoint <= progress.learned && progress.learned.get() <= u64::MAX / 2);
        }
        Hint::FetchChunk { range, .. } => assert_range(range),
        Hint::Chunk { range, chunk, .. } => assert_piece(range, chunk.as_ref()),
        Hint::Prepare(_)
        | Hint::Accept { .. }
        | Hint::Learn { .. }
        | Hint::AskLatest { .. }
        | Hint::Latest { .. }
        | Hint::FetchValue(_)
        | Hint::Value(_) => {}
    }
}

/// By a majority of members.
fn assert_chosen(chosen: &Chosen) {
    let (members, acceptors) = (checker::scope().membership, &chosen.acceptors);
    assert!(acceptors.len() >= members.strong() && acceptors.is_sorted_by(|a, b| a < b));
    assert!(acceptors.iter().all(|&id| members.contains(id)));
}
