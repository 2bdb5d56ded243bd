//! The statements that the guard signs: the messages of Paxos, so that they can be shown to others.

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
    /// Makes a mandate. Fails unless `promises` are the promises of a majority for this ballot, ascending by author.
    pub fn new(ballot: Ballot, promises: Vec<Signed<Promised>>, members: &Membership) -> Result<Self, Malformed> {
        let present = promises.len();
        let needed = members.strong();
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

    /// The ballot in which the mandate allows its author to lead.
    pub fn ballot(&self) -> Ballot {
        self.ballot
    }

    /// The promises.
    pub fn promises(&self) -> &[Signed<Promised>] {
        &self.promises
    }

    /// Whether the leader may propose this value in this slot. [PAXOS-01 §2.2] P2c
    pub fn allows(&self, seq: Seq, value: Digest) -> bool {
        let promises = || self.promises.iter().map(|promise| &promise.statement().0);
        // A slot that a checkpoint covers is decided, and that promise no longer reports the value.
        if promises().any(|promise| promise.checkpoint >= seq) {
            return false;
        }
        let reported = || promises().flat_map(|promise| &promise.accepted).filter(|accepted| accepted.seq == seq);
        match reported().map(|accepted| accepted.ballot).max() {
            None => true,
            // The highest ballot has two values only if its leader lied, and then either is as good as the other.
            Some(highest) => reported().any(|accepted| accepted.ballot == highest && accepted.value == value),
        }
    }
}

/// Makes a statement of a wrapper, with this number and this test for contradictions. It is encoded as its content.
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
    one.ballot == other.ballot && one.seq == other.seq && one.value != other.value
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
