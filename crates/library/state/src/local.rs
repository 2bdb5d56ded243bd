//! Local questions: each replica answers for itself, from what is not replicated, such as its clock or its version.
//!
//! Nothing is ordered or signed, and correct replicas may differ. So an answer is one replica's word, and whoever asks
//! has to combine the answers so that f of them cannot decide. See
//! [`StateMachine::answer_locally`](crate::StateMachine::answer_locally).

use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::allowance::UsedUp;
use synod_kernel::{Decode, Encode, Malformed, Reader, Writer, wire};

/// Bytes of a local question, and of its answer, at most.
pub const MAX_LOCAL_BYTES: usize = 1024;

/// Asks a service of somebody's own for the name of its implementation. The answer is text, and empty without a name.
pub const WHICH_IMPLEMENTATION: &[u8] = b"synod: which implementation?";
/// Characters of that name that count, at most.
pub const MAX_IMPLEMENTATION_CHARS: usize = 64;

/// Asks a replica for its wall clock. The replica answers without its service: milliseconds since 1970, as a `u64`.
pub const WHAT_TIME: &[u8] = b"synod: what time is it?";
/// Asks a replica when it first took part in the current epoch. It answers with seconds since 1970, as a `u64`.
pub const WHEN_EPOCH_BEGAN: &[u8] = b"synod: when did this epoch begin?";
/// Asks a replica which allowances its peers have used up. It answers with [`UsedUpAllowances`].
pub const WHO_WAITS: &[u8] = b"synod: who waits for an allowance?";
/// The allowances in that answer, at most, so that it is no longer than [`MAX_LOCAL_BYTES`].
pub const MAX_USED_UP: usize = 128;

/// The allowances that peers have used up at one replica.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UsedUpAllowances {
    /// At most [`MAX_USED_UP`].
    pub allowances: Vec<UsedUp>,
}

wire!(struct UsedUpAllowances { allowances: list("allowances", MAX_USED_UP) });

/// A question to the service of one replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LocalQuestion {
    /// Names it among those of its client, which uses each number once.
    pub number: u64,
    /// What is asked, in the words of the service.
    pub question: Bytes,
}

/// What a replica answers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LocalAnswer {
    /// The number of the question.
    pub number: u64,
    /// None if the service does not know the question.
    pub answer: Option<Bytes>,
}

wire!(struct LocalQuestion { number, question: bytes("question", MAX_LOCAL_BYTES) });
wire!(struct LocalAnswer { number, answer: with(write_answer, read_answer) });

fn write_answer(answer: &Option<Bytes>, writer: &mut Writer) {
    answer.is_some().encode(writer);
    if let Some(answer) = answer {
        writer.bytes(answer);
    }
}

fn read_answer(reader: &mut Reader<'_>) -> Result<Option<Bytes>, Malformed> {
    let is_there = bool::decode(reader)?;
    if is_there { reader.bytes("answer", MAX_LOCAL_BYTES).map(Some) } else { Ok(None) }
}

#[cfg(test)]
mod tests;
