//! The protocols that a cluster can run.

use std::fmt;
use synod_kernel as kernel;

/// The protocol that the replicas of a cluster run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Protocol {
    /// PBFT whose clients accept the answer of all replicas after one round. The manual recommends it.
    #[default]
    SpeculativePbft,
    /// Practical Byzantine fault tolerance, with signatures.
    Pbft,
    /// PBFT whose votes go through the primary, which suits large clusters.
    LinearPbft,
    /// Byzantine Paxos, with signatures.
    ByzantinePaxos,
    /// Multi-Paxos. It tolerates crashes and no lies, and needs only 2f+1 replicas.
    Paxos,
    /// Paxos with a guard that detects some lies. It is for teaching: its clusters have no edition and no clocks, so
    /// they cannot be changed, and their services have no timers and no events.
    GuardedPaxos,
}

impl Protocol {
    /// The name that descriptors and the command `synod` have for it, such as `speculative-pbft`.
    pub const fn name(self) -> &'static str {
        self.in_kernel().name()
    }

    /// Whether it tolerates replicas that lie, and not only crashes.
    pub const fn survives_lies(self) -> bool {
        self.in_kernel().survives_lies()
    }

    pub(crate) const fn in_kernel(self) -> kernel::Protocol {
        match self {
            Self::SpeculativePbft => kernel::Protocol::SpeculativePbft,
            Self::Pbft => kernel::Protocol::Pbft,
            Self::LinearPbft => kernel::Protocol::LinearPbft,
            Self::ByzantinePaxos => kernel::Protocol::ByzantinePaxos,
            Self::Paxos => kernel::Protocol::Paxos,
            Self::GuardedPaxos => kernel::Protocol::GuardedPaxos,
        }
    }

    pub(crate) const fn of(protocol: kernel::Protocol) -> Self {
        match protocol {
            kernel::Protocol::SpeculativePbft => Self::SpeculativePbft,
            kernel::Protocol::Pbft => Self::Pbft,
            kernel::Protocol::LinearPbft => Self::LinearPbft,
            kernel::Protocol::ByzantinePaxos => Self::ByzantinePaxos,
            kernel::Protocol::Paxos => Self::Paxos,
            kernel::Protocol::GuardedPaxos => Self::GuardedPaxos,
        }
    }
}

impl fmt::Display for Protocol {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}
