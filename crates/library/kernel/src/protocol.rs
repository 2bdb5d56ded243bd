//! The protocols that the replicas of a cluster can run, by name: what a descriptor says, and what everybody has to
//! know before anything of the protocol itself is known.
//!
//! Whoever adds one begins here: the compiler then names the other places that have to know it.

use crate::membership::{Faults, Membership, MembershipError};
use core::fmt;

/// A protocol.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Protocol {
    /// Practical Byzantine fault tolerance, with signatures.
    #[default]
    Pbft,
    /// Paxos, for many slots at once.
    Paxos,
    /// Byzantine Paxos, for many slots at once, with signatures.
    ByzantinePaxos,
    /// Paxos with a guard that detects faulty replicas.
    GuardedPaxos,
    /// PBFT whose clients may believe all replicas after one round, before any vote.
    SpeculativePbft,
    /// PBFT whose votes go through the primary, so that a batch takes a number of messages that is linear in n.
    LinearPbft,
}

impl Protocol {
    /// All of them.
    pub const ALL: [Self; 6] =
        [Self::Pbft, Self::Paxos, Self::ByzantinePaxos, Self::GuardedPaxos, Self::SpeculativePbft, Self::LinearPbft];

    /// As it is typed and printed.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Pbft => "pbft",
            Self::Paxos => "paxos",
            Self::ByzantinePaxos => "byzantine-paxos",
            Self::GuardedPaxos => "guarded-paxos",
            Self::SpeculativePbft => "speculative-pbft",
            Self::LinearPbft => "linear-pbft",
        }
    }

    /// The protocol of this name.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|protocol| protocol.name() == name)
    }

    /// Its number on the wire, from 1.
    pub const fn number(self) -> u8 {
        match self {
            Self::Pbft => 1,
            Self::Paxos => 2,
            Self::ByzantinePaxos => 3,
            Self::GuardedPaxos => 4,
            Self::SpeculativePbft => 5,
            Self::LinearPbft => 6,
        }
    }

    /// What it tolerates, if that is `count` replicas.
    pub const fn faults(self, count: u16) -> Faults {
        match self {
            Self::Pbft | Self::ByzantinePaxos | Self::SpeculativePbft | Self::LinearPbft => Faults::Byzantine(count),
            Self::Paxos | Self::GuardedPaxos => Faults::Crash(count),
        }
    }

    /// Whether it tolerates Byzantine faults, and not only crashes.
    pub const fn survives_lies(self) -> bool {
        matches!(self.faults(0), Faults::Byzantine(_))
    }

    /// Whether it is PBFT, or one of its modes.
    pub const fn is_pbft(self) -> bool {
        matches!(self, Self::Pbft | Self::SpeculativePbft | Self::LinearPbft)
    }

    /// Whether replicas answer before a batch is committed, if a request asks for that.
    pub const fn speculates(self) -> bool {
        matches!(self, Self::SpeculativePbft)
    }

    /// What the faulty replicas that it tolerates may do, to be said after "may".
    pub const fn harm(self) -> &'static str {
        match self.faults(0) {
            Faults::Byzantine(_) => "fail or lie",
            Faults::Crash(_) => "stop",
        }
    }

    /// How many faulty replicas so many can tolerate, at most.
    pub const fn most_faults(self, replicas: u16) -> u16 {
        match self.faults(0) {
            Faults::Byzantine(_) => replicas.saturating_sub(1) / 3,
            Faults::Crash(_) => replicas.saturating_sub(1) / 2,
        }
    }

    /// How many replicas it takes to tolerate so many faulty ones.
    pub const fn fewest_replicas(self, faults: u16) -> u32 {
        match self.faults(0) {
            Faults::Byzantine(_) => 3 * faults as u32 + 1,
            Faults::Crash(_) => 2 * faults as u32 + 1,
        }
    }

    /// How many replicas there are if nobody says: as few as tolerate one.
    pub const fn usual_replicas(self) -> u16 {
        match self.faults(0) {
            Faults::Byzantine(_) => 4,
            Faults::Crash(_) => 3,
        }
    }

    /// So many replicas, of which so many may be faulty.
    ///
    /// # Errors
    /// If they are too few, or too many for any protocol.
    pub const fn membership(self, replicas: u16, faults: u16) -> Result<Membership, MembershipError> {
        Membership::new(replicas, self.faults(faults))
    }
}

impl fmt::Display for Protocol {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

#[cfg(test)]
mod tests;
