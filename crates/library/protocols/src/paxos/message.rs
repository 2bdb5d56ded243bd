//! The vocabulary of the protocol: the four messages of the paper, and what else replicas say. [PAXOS-01 §2.2, §2.3]
//!
//! Nothing here is signed: channels are authenticated, and nobody lies. Where the paper's messages are told by number,
//! *prepare* is 1a, *promise* 1b, *accept* 2a and *accepted* 2b.

use super::ballot::Ballot;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::process::{Binding, KeyRange, Question};
use synod_kernel::{Batch, Digest, Encode, Malformed, ReplicaId, Scope, Seq, View, wire};

/// Paxos's number on the wire.
pub const PROTOCOL: u8 = synod_kernel::Protocol::Paxos.number();

/// Bytes of one piece of state, at most.
pub(super) const CHUNK_MAX: usize = 8 << 20;
/// How many windows above its own checkpoint a replica keeps what was accepted and chosen: a leader proposes within one
/// window of its own, and that may be a window ahead.
pub(super) const WINDOWS: usize = 2;

/// The highest slot that a peer may claim to have learned. No cluster gets this far, and the bound leaves a replica
/// that fetches the peer's state enough numbers to go on without an overflow.
const SEQ_MAX: Seq = Seq::new(u64::MAX / 2);

/// 2b: this replica accepted this value in this ballot, durably. [PAXOS-01 §2.2]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Accepted {
    /// The ballot.
    pub ballot: Ballot,
    /// The slot.
    pub seq: Seq,
    /// The value, by its digest.
    pub value: Digest,
}

/// 1b: this replica accepts nothing in lower ballots any more, and this is what it has accepted last, for all slots at
/// once. [PAXOS-01 §2.2, §3]
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Promise {
    /// The ballot that was asked for.
    pub ballot: Ballot,
    /// The last checkpoint that it made durable. Everything up to there is chosen, and forgotten by this acceptor.
    pub checkpoint: Seq,
    /// What it accepted above that, in lower ballots and within two windows: one value for each slot, that of the
    /// highest ballot, in the order of slots.
    pub accepted: Vec<Accepted>,
}

/// What a replica may never contradict.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Vow {
    /// 1b
    Promise(Promise),
    /// 2b
    Accepted(Accepted),
}

/// What a replica must not forget besides its vows.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Fact {
    /// A value that was accepted.
    Value(Batch),
    /// This acceptor has promised this ballot by accepting a value in it, without having been asked for a promise.
    Joined(Ballot),
    /// Everything up to this slot is chosen, and this acceptor has forgotten what it accepted there. It has a state
    /// that includes all of it, unless that is lost.
    Settled(Seq),
}

/// A value is chosen: a majority accepted it in one ballot. [PAXOS-01 §2.2]
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Chosen {
    /// What, where and in which ballot.
    pub accepted: Accepted,
    /// Who accepted it: a majority, ascending. The protocol needs to know only that they are enough; whoever doubts it
    /// can ask them.
    pub acceptors: Vec<ReplicaId>,
}

/// What costs only time if it is lost.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Hint {
    /// 1a: asks for promises. [PAXOS-01 §2.2]
    Prepare(Ballot),
    /// 2a: asks for acceptance. [PAXOS-01 §2.2] It need not be durable: what binds its author is that its ballot is,
    /// and it leads in no ballot again after a crash.
    Accept {
        /// The ballot.
        ballot: Ballot,
        /// The slot.
        seq: Seq,
        /// The value.
        value: Batch,
    },
    /// The leader, who is the distinguished learner, informs the others. [PAXOS-01 §2.3]
    Chosen(Chosen),
    /// How far the sender is.
    Progress(Progress),
    /// Asks for what was chosen after this slot.
    Learn {
        /// The last one known.
        after: Seq,
    },
    /// Something that was chosen, with its value, for a replica that lags.
    Learned {
        /// What it is.
        chosen: Chosen,
        /// The value.
        value: Batch,
        /// The sender has more and stopped here: ask again.
        more: bool,
    },
    /// Asks for a value that the receiver reported to have accepted.
    FetchValue(Accepted),
    /// That value.
    Value(Batch),
    /// Asks for a piece of the state at a checkpoint.
    FetchChunk {
        /// The checkpoint.
        seq: Seq,
        /// The keys wanted.
        range: KeyRange,
    },
    /// A piece of state; none if the sender does not have that checkpoint.
    Chunk {
        /// The checkpoint.
        seq: Seq,
        /// The keys that were asked for.
        range: KeyRange,
        /// The piece.
        chunk: Option<Bytes>,
    },
    /// A replica that has lost its log asks for the highest ballot that the receiver has heard of.
    AskLatest {
        /// Names the question.
        nonce: u64,
    },
    /// The answer.
    Latest {
        /// Names the question.
        nonce: u64,
        /// That ballot.
        ballot: Option<Ballot>,
    },
}

/// How far a replica is, and what it thinks of the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Progress {
    /// The highest ballot it has heard of.
    pub ballot: Option<Ballot>,
    /// Whether it is the leader or the candidate of that ballot. An owner that has once denied this never leads there.
    pub leads: bool,
    /// Whether it misses the owner of that ballot.
    pub misses: bool,
    /// What it has learned without gaps.
    pub learned: Seq,
    /// Its last durable checkpoint.
    pub checkpoint: Seq,
    /// The digest of that state.
    pub state: Digest,
}

const PROMISE: u8 = 1;
const ACCEPTED: u8 = 2;

impl Accepted {
    /// The question that is answered by accepting something.
    pub(super) fn question(&self) -> Question {
        Question { statement: ACCEPTED, view: Some(self.ballot.view()), seq: Some(self.seq) }
    }
}

impl Binding for Vow {
    fn question(&self) -> Question {
        match self {
            Self::Promise(promise) => Question { statement: PROMISE, view: Some(promise.ballot.view()), seq: None },
            Self::Accepted(accepted) => accepted.question(),
        }
    }

    fn answer(&self) -> Digest {
        match self {
            Self::Promise(promise) => Digest::of("synod answer", &promise.to_bytes()),
            Self::Accepted(accepted) => accepted.value,
        }
    }

    fn leaves(&self) -> Option<View> {
        match self {
            Self::Promise(promise) => Some(promise.ballot.view()),
            Self::Accepted(accepted) => Some(accepted.ballot.view()),
        }
    }
}

wire!(struct Accepted { ballot, seq, value });

wire!(struct Promise in scope {
    ballot,
    checkpoint,
    accepted: list("accepted values", scope.windows(WINDOWS)),
} => Self { ballot, checkpoint, accepted }.checked(&scope));

impl Promise {
    fn checked(self, scope: &Scope) -> Result<Self, Malformed> {
        // The slots ascend from the checkpoint on, so that each slot has at most one value.
        let mut previous = self.checkpoint;
        for accepted in &self.accepted {
            if accepted.seq <= previous {
                return Err(Malformed::OutOfOrder { what: "accepted values" });
            }
            previous = accepted.seq;
        }
        let last = self.checkpoint.plus(scope.window.saturating_mul(WINDOWS as u64));
        if self.accepted.iter().any(|accepted| accepted.ballot >= self.ballot || accepted.seq > last) {
            return Err(Malformed::Inconsistent("accepted what could not be accepted before the promise"));
        }
        Ok(self)
    }
}

wire!(struct Chosen in scope {
    accepted,
    acceptors: list("acceptors", scope.membership.size().into()),
} => Self { accepted, acceptors }.checked(&scope));

impl Chosen {
    fn checked(self, scope: &Scope) -> Result<Self, Malformed> {
        let present = self.acceptors.len();
        let needed = scope.membership.strong();
        if present < needed {
            return Err(Malformed::TooFewSigners { present, needed });
        }
        // A strictly ascending list counts no acceptor twice.
        if !self.acceptors.is_sorted_by(|before, next| before < next) {
            return Err(Malformed::OutOfOrder { what: "acceptors" });
        }
        Ok(self)
    }
}

wire!(struct Progress { ballot, leads, misses, learned, checkpoint, state }
    => Self { ballot, leads, misses, learned, checkpoint, state }.checked());

impl Progress {
    fn checked(self) -> Result<Self, Malformed> {
        if self.checkpoint > self.learned || self.learned > SEQ_MAX {
            return Err(Malformed::Inconsistent("further than anybody can be"));
        }
        Ok(self)
    }
}

wire!(enum Vow("vow") { 1 => Promise(promise), 2 => Accepted(accepted) });

wire!(enum Fact("fact") { 1 => Value(value), 2 => Joined(ballot), 3 => Settled(seq) });

wire!(enum Hint("hint") {
    1 => Prepare(ballot),
    2 => Accept { ballot, seq, value },
    3 => Chosen(chosen),
    4 => Progress(progress),
    5 => Learn { after },
    6 => Learned { chosen, value => check_chosen_value(&value, &chosen), more },
    7 => FetchValue(accepted),
    8 => Value(value),
    9 => FetchChunk { seq, range },
    10 => Chunk { seq, range, chunk: optional_bytes("chunk", CHUNK_MAX) },
    11 => AskLatest { nonce },
    12 => Latest { nonce, ballot },
});

fn check_chosen_value(value: &Batch, chosen: &Chosen) -> Result<(), Malformed> {
    if chosen.accepted.value != value.digest() {
        return Err(Malformed::Inconsistent("another value than the one that was chosen"));
    }
    Ok(())
}

#[cfg(test)]
mod tests;
