//! What a replica tells its operator. Unsigned: it is one replica's word, and proves nothing.

use crate::codec::{Malformed, Reader, Writer};
use crate::digest::Digest;
use crate::id::{ReplicaId, Seq, View};
use crate::wire;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt;

/// What an operator wants to know of a replica.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Status {
    /// What it is doing, in one word: that of a [`ReplicaState`]. What is decoded is at most 32 printable ASCII
    /// characters, so it may be shown on a terminal, whoever said it.
    pub state: String,
    /// The view it is in.
    pub view: View,
    /// The last batch it executed.
    pub executed: Seq,
    /// Its last stable checkpoint.
    pub checkpoint: Seq,
    /// The digest of that checkpoint's state.
    pub digest: Digest,
    /// Client requests it waits for.
    pub pending: u64,
    /// Replicas it holds evidence against.
    pub accused: Vec<ReplicaId>,
}

impl Status {
    /// What the replica is doing. None if its word is not one that we know.
    pub fn replica_state(&self) -> Option<ReplicaState> {
        ReplicaState::from_word(&self.state)
    }

    /// Whether the replica has entered its view and orders batches in it, however far behind it is.
    pub fn is_in_view(&self) -> bool {
        matches!(self.replica_state(), Some(ReplicaState::Normal | ReplicaState::CatchingUp))
    }
}

/// What a replica is doing. Its text is one word that every [`Status`] can carry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum ReplicaState {
    /// It takes part: `normal`.
    Normal,
    /// It is in the others' view, but has not yet ordered what they had ordered a moment ago: `catching-up`.
    CatchingUp,
    /// It has left a view and waits for the next: `view-change`.
    ViewChange,
    /// It fetches state from others: `transfer`.
    Transfer,
    /// Both: `transfer+view-change`.
    TransferAndViewChange,
    /// It has started, and asks the others whether they hold votes of its own that it does not know: `starting`.
    Starting,
    /// It may have forgotten votes, and signs none until a view begins in which it has not voted: `recovering`.
    Recovering,
    /// It takes part, but comes to other states than the others do, and takes theirs each time: `diverging:3/8`.
    Diverging {
        /// At how many of its last checkpoints its state was another.
        differing: u8,
        /// How many these are.
        checkpoints: u8,
    },
    /// Another process runs with its key, and the two contradict each other: `runs-twice`.
    RunsTwice,
}

impl ReplicaState {
    /// Finds the state that has this word.
    pub fn from_word(word: &str) -> Option<Self> {
        let plain = [
            Self::Normal,
            Self::CatchingUp,
            Self::ViewChange,
            Self::Transfer,
            Self::TransferAndViewChange,
            Self::Starting,
            Self::Recovering,
            Self::RunsTwice,
        ];
        let counts = || {
            let (differing, checkpoints) = word.strip_prefix("diverging:")?.split_once('/')?;
            Some(Self::Diverging { differing: differing.parse().ok()?, checkpoints: checkpoints.parse().ok()? })
        };
        plain.into_iter().chain(counts()).find(|state| state.to_string() == word)
    }
}

impl fmt::Display for ReplicaState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Normal => f.write_str("normal"),
            Self::CatchingUp => f.write_str("catching-up"),
            Self::ViewChange => f.write_str("view-change"),
            Self::Transfer => f.write_str("transfer"),
            Self::TransferAndViewChange => f.write_str("transfer+view-change"),
            Self::Starting => f.write_str("starting"),
            Self::Recovering => f.write_str("recovering"),
            Self::RunsTwice => f.write_str("runs-twice"),
            Self::Diverging { differing, checkpoints } => write!(f, "diverging:{differing}/{checkpoints}"),
        }
    }
}

wire!(struct Status {
    state: with(write_state, read_state),
    view,
    executed,
    checkpoint,
    digest,
    pending,
    accused: list("accused replicas", usize::from(crate::membership::MAX_REPLICAS)),
});

fn write_state(state: &str, writer: &mut Writer) {
    writer.bytes(state.as_bytes());
}

fn read_state(reader: &mut Reader<'_>) -> Result<String, Malformed> {
    let state = reader.bytes("state", 32)?;
    if !state.iter().all(u8::is_ascii_graphic) {
        return Err(Malformed::Inconsistent("state is not a word"));
    }
    Ok(state.iter().copied().map(char::from).collect())
}

#[cfg(test)]
mod tests;
