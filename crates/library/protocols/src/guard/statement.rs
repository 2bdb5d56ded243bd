//! What the guard puts its replica's name to: the messages of Paxos, so that they can be shown to others.

use crate::paxos::{Accepted, Ballot, Promise};
use alloc::vec::Vec;
use synod_kernel::{Digest, Kind, Malformed, Membership, Seq, Signed, Statement, wire};

/// Guarded Paxos's number on the wire.
pub const PROTOCOL: u8 = synod_kernel::Protocol::GuardedPaxos.number();

/// 1a: its author asks for promises in this ballot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Asked(pub Ballot);

/// 1b: its author promises.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Promised(pub Promise);

/// 2a: its author proposes this value, in this slot, in this ballot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Proposed(pub Accepted);

/// 2b: its author accepted this value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Voted(pub Accepted);

/// "1c": the promises of a majority, on which a leader rests everything that it proposes in its ballot.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Mandate {
    ballot: Ballot,
    promises: Vec<Signed<Promised>>,
}

impl Mandate {
    /// Puts them together. Fails unless they are promises of a majority for this ballot, ascending by author.
    pub fn new(ballot: Ballot, promises: Vec<Signed<Promised>>, members: &Membership) -> Result<Self, Malformed> {
        let (present, needed) = (promises.len(), members.strong());
        if present < needed {
            return Err(Malformed::TooFewSigners { present, needed });
        }
        if !promises.is_sorted_by(|before, next| before.signer() < next.signer()) {
            return Err(Malformed::OutOfOrder { what: "promises" });
        }
        if promises.iter().any(|promise| promise.statement().0.ballot != ballot) {
            return Err(Malformed::Inconsistent("a promise for another ballot"));
        }
        Ok(Self { ballot, promises })
    }

    /// The ballot that it entitles to.
    pub fn ballot(&self) -> Ballot {
        self.ballot
    }

    /// The promises.
    pub fn promises(&self) -> &[Signed<Promised>] {
        &self.promises
    }

    /// Whether the leader may propose this value in this slot: one that was accepted in the highest ballot, any if
    /// none was, and none where something is known to be chosen. [PAXOS-01 §2.2] P2c
    ///
    /// There are two such values only if the leader of that ballot lied, and then either is as good as the other.
    pub fn allows(&self, seq: Seq, value: Digest) -> bool {
        let promises = || self.promises.iter().map(|promise| &promise.statement().0);
        let accepted = || promises().flat_map(|promise| &promise.accepted).filter(|accepted| accepted.seq == seq);
        let highest = accepted().map(|accepted| accepted.ballot).max();
        let is_open = promises().all(|promise| promise.checkpoint < seq);
        let mut newest = accepted().filter(|accepted| Some(accepted.ballot) == highest);
        is_open && (highest.is_none() || newest.any(|accepted| accepted.value == value))
    }
}

macro_rules! transparent {
    ($name:ident, $number:literal, $contradicts:expr) => {
        impl Statement for $name {
            const KIND: Kind = Kind { protocol: PROTOCOL, statement: $number };

            fn contradicts(&self, other: &Self) -> bool {
                let contradicts: fn(&Self, &Self) -> bool = $contradicts;
                contradicts(self, other)
            }
        }
        wire!(struct $name(content));
    };
}

/// Two values in one slot in one ballot.
fn differ(one: &Accepted, other: &Accepted) -> bool {
    (one.ballot, one.seq) == (other.ballot, other.seq) && one.value != other.value
}

transparent!(Asked, 1, |_, _| false);
transparent!(Promised, 2, |one, other| one.0.ballot == other.0.ballot && one != other);
transparent!(Proposed, 3, |one, other| differ(&one.0, &other.0));
transparent!(Voted, 4, |one, other| differ(&one.0, &other.0));

impl Statement for Mandate {
    const KIND: Kind = Kind { protocol: PROTOCOL, statement: 5 };

    fn contradicts(&self, other: &Self) -> bool {
        self.ballot == other.ballot && self != other
    }
}

wire!(struct Mandate in scope {
    ballot,
    promises: list("promises", usize::from(scope.membership.size())),
} => Self::new(ballot, promises, &scope.membership));
