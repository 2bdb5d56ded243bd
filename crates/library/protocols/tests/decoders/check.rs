//! What must hold of any input to the decoders of this crate.
//!
//! Byzantine Paxos has no part of its own: it says and records what PBFT does, in the same words.

use crate::checker::{self, Checker};
use crate::verdict::Verdict;
use bytes::Bytes;
use synod_kernel::process::KeyRange;
use synod_kernel::{Certificate, Encode, Message, Process, Record, Statement};

pub(crate) mod guard;
pub(crate) mod paxos;
pub(crate) mod pbft;
pub(crate) mod samples;

/// Who has heard these messages.
fn who_heard_messages<P: Process>(samples: Vec<(&'static str, Message<P>)>) -> Checker {
    Checker::who_heard::<Message<P>>(samples.iter().map(|(_, message)| message.to_bytes()))
}

/// Who has seen these records.
fn who_saw_records<P: Process>(samples: Vec<(&'static str, Record<P>)>) -> Checker {
    Checker::who_heard::<Record<P>>(samples.iter().map(|(_, record)| record.to_bytes()))
}

/// What one replica sends another.
fn message<P: Process>(checker: &Checker, input: &[u8], vow: fn(&P::Vow), hint: fn(&P::Hint)) -> Verdict {
    let (verdict, value) = checker.check::<Message<P>>(input);
    match value {
        Some(Message::Vow(value)) => vow(&value),
        Some(Message::Hint(value)) => hint(&value),
        None => {}
    }
    verdict
}

/// What a replica writes to its log.
fn record<P: Process>(checker: &Checker, input: &[u8], vow: fn(&P::Vow), fact: fn(&P::Fact)) -> Verdict {
    let (verdict, value) = checker.check::<Record<P>>(input);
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
