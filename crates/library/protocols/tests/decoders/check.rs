//! What must hold of any input to the decoders of this crate.
//!
//! Byzantine Paxos has no part of its own: it says and records what PBFT does, in the same words.

use crate::checker;
use crate::verdict::Verdict;
use bytes::Bytes;
use synod_kernel::process::KeyRange;
use synod_kernel::{Certificate, Message, Process, Record, Statement};

pub(crate) mod guard;
pub(crate) mod paxos;
pub(crate) mod pbft;
pub(crate) mod samples;

/// What one replica sends another.
fn message<P: Process>(input: &[u8], vow: fn(&P::Vow), hint: fn(&P::Hint)) -> Verdict {
    let (verdict, value) = checker::check::<Message<P>>(input);
    match value {
        Some(Message::Vow(value)) => vow(&value),
        Some(Message::Hint(value)) => hint(&value),
        None => {}
    }
    verdict
}

/// What a replica writes to its log.
fn record<P: Process>(input: &[u8], vow: fn(&P::Vow), fact: fn(&P::Fact)) -> Verdict {
    let (verdict, value) = checker::check::<Record<P>>(input);
    match value {
        Some(Record::Vow(value)) => vow(&value),
        Some(Record::Fact(value)) => fact(&value),
        None => {}
    }
    verdict
}

fn assert_strong<S: Statement>(certificate: &Certificate<S>) {
    let signers: Vec<_> = certificate.signers().collect();
    assert!(signers.len() >= checker::scope().membership.strong() && signers.is_sorted_by(|a, b| a < b));
}

fn assert_range(range: &KeyRange) {
    assert!(range.from().len() <= 2048 && range.to().is_none_or(|to| to.len() <= 2048 && range.from() < to));
}

fn assert_piece(range: &KeyRange, chunk: Option<&Bytes>) {
    assert_range(range);
    assert!(chunk.is_none_or(|chunk| chunk.len() <= 8 << 20));
}
