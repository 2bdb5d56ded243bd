//! The four protocols of release 0.2.0.

use crate::membership::{Faults, Membership, MembershipError};
use crate::protocol as successor;
use core::fmt;

/// A protocol that the replicas of a cluster run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Protocol {
    /// Practical Byzantine fault tolerance, with signatures.
    #[default]
    Pbft,
    /// Multi-Paxos, which tolerates crashes only.
    Paxos,
    /// Byzantine Paxos for a sequence of decisions, with signatures.
    ByzantinePaxos,
    /// Paxos with a guard that detects faulty replicas.
    GuardedPaxos,
}

/// Methods that the successor answers.
macro_rules! forward {
    ($($(#[$text:meta])* $name:ident($($argument:ident),*) -> $result:ty;)*) => {$(
        $(#[$text])*
        pub const fn $name(self, $($argument: u16),*) -> $result {
            self.successor().$name($($argument),*)
        }
    )*};
}

impl Protocol {
    /// All protocols.
    pub const ALL: [Self; 4] = [Self::Pbft, Self::Paxos, Self::ByzantinePaxos, Self::GuardedPaxos];

    /// The protocol of this name.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|protocol| protocol.name() == name)
    }

    forward! {
        /// The name as it is typed and printed.
        name() -> &'static str;
        /// The number on the wire, from 1.
        number() -> u8;
        /// The kind of faults that the protocol tolerates, with this count.
        faults(count) -> Faults;
        /// Whether the protocol tolerates Byzantine faults, and not only crashes.
        survives_lies() -> bool;
        /// What the faulty replicas that it tolerates may do, to be said after "may".
        harm() -> &'static str;
        /// How many faulty replicas a cluster of this size can tolerate, at most.
        most_faults(replicas) -> u16;
        /// How many replicas it takes to tolerate so many faulty replicas.
        fewest_replicas(faults) -> u32;
        /// The fewest replicas that tolerate one fault.
        usual_replicas() -> u16;
        /// So many replicas, of which so many may be faulty; an error if they are too few or too many.
        membership(replicas, faults) -> Result<Membership, MembershipError>;
    }

    const fn successor(self) -> successor::Protocol {
        match self {
            Self::Pbft => successor::Protocol::Pbft,
            Self::Paxos => successor::Protocol::Paxos,
            Self::ByzantinePaxos => successor::Protocol::ByzantinePaxos,
            Self::GuardedPaxos => successor::Protocol::GuardedPaxos,
        }
    }
}

impl From<Protocol> for successor::Protocol {
    fn from(protocol: Protocol) -> Self {
        protocol.successor()
    }
}

/// A new protocol has to name the old protocol that is nearest to it here.
impl From<successor::Protocol> for Protocol {
    fn from(protocol: successor::Protocol) -> Self {
        match protocol {
            successor::Protocol::Pbft | successor::Protocol::SpeculativePbft | successor::Protocol::LinearPbft => {
                Self::Pbft
            }
            successor::Protocol::Paxos => Self::Paxos,
            successor::Protocol::ByzantinePaxos => Self::ByzantinePaxos,
            successor::Protocol::GuardedPaxos => Self::GuardedPaxos,
        }
    }
}

impl fmt::Display for Protocol {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.successor().fmt(f)
    }
}
