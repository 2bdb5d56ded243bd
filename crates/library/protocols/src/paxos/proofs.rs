//! Shows the simulator's checkers the majorities that messages name for chosen values. The checkers verify that all
//! majorities for one slot have the same value, and that each named acceptor has accepted it. [PAXOS-01 §2.2]

use super::message::{Chosen, Hint, Vow};
use super::replica::Replica;
use alloc::vec::Vec;
use synod_kernel::process::{Message, Proof, Question, Quorum, Shown};

const CHOSEN: u8 = 3;

/// The decisions that a message announces. Paxos signs nothing, so they are proofs only if no replica lies.
pub fn proofs(shown: Shown<'_, Replica>) -> Vec<Proof> {
    match shown {
        Shown::Message(Message::Hint(Hint::Chosen(chosen) | Hint::Learned { chosen, .. })) => {
            Vec::from([proof(chosen)])
        }
        Shown::Message(Message::Hint(
            Hint::Prepare(_)
            | Hint::Accept { .. }
            | Hint::Progress(_)
            | Hint::Learn { .. }
            | Hint::AskLatest { .. }
            | Hint::Latest { .. }
            | Hint::FetchValue(_)
            | Hint::Value(_)
            | Hint::FetchChunk { .. }
            | Hint::Chunk { .. },
        ))
        | Shown::Message(Message::Vow(Vow::Promise(_) | Vow::Accepted(_)))
        | Shown::Record(_) => Vec::new(),
    }
}

fn proof(chosen: &Chosen) -> Proof {
    Proof {
        question: Question { statement: CHOSEN, view: None, seq: Some(chosen.accepted.seq) },
        answer: chosen.accepted.value,
        signers: chosen.acceptors.clone(),
        promised: Some(chosen.accepted.question()),
        quorum: Quorum::Strong,
    }
}
