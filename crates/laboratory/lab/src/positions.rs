//! A service in which every value has a position: the first value that is decided at a position stays there.
//!
//! This is the log that lessons about consensus use, as a state machine. Positions count from 0 and are filled one
//! after the other. A proposal that comes too late gets the value that is already there as answer. The service reports
//! each decision of a replica to a callback, so that replicas can be compared.

use bytes::Bytes;
use synod_state::{Context, Space, StateMachine};

/// Bytes of a value, at most.
pub const VALUE_BYTES_MAX: usize = 256;

const NEXT: &[u8] = b"next";
const AT: &[u8] = b"at";

/// An operation: put this value at this position.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proposal {
    /// The position.
    pub position: u64,
    /// The value, of at most [`VALUE_BYTES_MAX`] bytes.
    pub value: Bytes,
}

/// The answer to a proposal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decision {
    /// The value at the position: the proposed one, or one that was there before.
    Stands(Bytes),
    /// The position cannot be filled before this one.
    Future(u64),
    /// The proposal does not decode, or its value is too long.
    Refused,
}

impl Proposal {
    /// The bytes that are sent.
    pub fn encode(&self) -> Bytes {
        [&self.position.to_be_bytes()[..], &self.value].concat().into()
    }

    fn decode(operation: &Bytes) -> Option<Self> {
        let (position, value) = operation.split_first_chunk()?;
        let value = operation.slice_ref(value);
        (value.len() <= VALUE_BYTES_MAX).then_some(Self { position: u64::from_be_bytes(*position), value })
    }
}

impl Decision {
    fn encode(&self) -> Bytes {
        match self {
            Self::Stands(value) => [b"=", &value[..]].concat().into(),
            Self::Future(next) => [&b">"[..], &next.to_be_bytes()].concat().into(),
            Self::Refused => Bytes::from_static(b"!"),
        }
    }

    /// Decodes an answer. None if this service did not give it.
    pub fn decode(answer: &Bytes) -> Option<Self> {
        match answer.split_first()? {
            (b'=', _) => Some(Self::Stands(answer.slice(1..))),
            (b'>', next) => Some(Self::Future(u64::from_be_bytes(next.try_into().ok()?))),
            (b'!', []) => Some(Self::Refused),
            _ => None,
        }
    }
}

/// The service. It calls the function with each position and value that this replica decides, which changes nothing.
pub struct Positions<F>(pub F);

fn key_of(position: u64) -> Vec<u8> {
    [AT, &position.to_be_bytes()].concat()
}

/// Decides about a proposal. Returns true if it filled its position.
fn decide(space: &mut Space<'_>, proposal: &Proposal) -> (Decision, bool) {
    let next = space.get(NEXT).and_then(|next| next.as_ref().try_into().ok()).map_or(0, u64::from_be_bytes);
    if let Some(value) = space.get(&key_of(proposal.position)) {
        return (Decision::Stands(value.clone()), false);
    }
    // The last possible position stays free: there is no next one to count to.
    if proposal.position > next || next == u64::MAX {
        return (Decision::Future(next), false);
    }
    let kept = space.insert(&key_of(next), &proposal.value);
    let kept = kept.and_then(|_| space.insert(NEXT, &(next + 1).to_be_bytes()));
    assert!(kept.is_ok(), "keys and values of bounded length fit");
    (Decision::Stands(proposal.value.clone()), true)
}

impl<F: Fn(u64, &Bytes) + Send + Sync + 'static> StateMachine for Positions<F> {
    fn apply(&self, space: &mut Space<'_>, _: &Context, operation: &Bytes) -> Bytes {
        let Some(proposal) = Proposal::decode(operation) else { return Decision::Refused.encode() };
        let (decision, is_new) = decide(space, &proposal);
        if is_new {
            (self.0)(proposal.position, &proposal.value);
        }
        decision.encode()
    }
}

#[cfg(test)]
mod tests;
