//! Small worlds, which can be explored completely.

mod pbft;

pub use pbft::SmallPbft;

use crate::protocol::Protocol;
use std::collections::BTreeSet;
use std::ops::ControlFlow;
use synod_kernel::{Membership, ReplicaId};
use synod_protocols::byzantine_paxos;
use synod_sim::explore::{Found, Limits, Progress, explore_while};
use synod_sim::panics;

/// Views of a small world, at most.
pub const VIEWS_MAX: u16 = 16;
/// Sequence numbers of a small world, at most.
pub const SLOTS_MAX: u16 = 8;

/// A protocol, the corrupted replicas, and the bounds of the world.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SmallWorld {
    /// The protocol under test.
    pub protocol: Protocol,
    /// The number of replicas, at most [`synod_sim::explore::REPLICAS_MAX`], and how many may be faulty.
    pub membership: Membership,
    /// The corrupted replicas. They send whatever they can sign, to any replica, at any time.
    pub liars: BTreeSet<ReplicaId>,
    /// How many views there are, 1 to [`VIEWS_MAX`]. No replica gets beyond the last one.
    pub views: u16,
    /// How many sequence numbers there are, 1 to [`SLOTS_MAX`].
    pub slots: u16,
}

impl SmallWorld {
    /// Visits every state within the limits, unless `watch` ends the exploration.
    ///
    /// # Panics
    /// If a number is out of its bounds, or the protocol is neither plain PBFT nor Byzantine Paxos.
    pub fn explore(&self, limits: Limits, mut watch: impl FnMut(Progress) -> ControlFlow<()>) -> Found {
        self.explore_while(limits, &mut watch)
    }

    /// Compiled once, whoever watches.
    fn explore_while(&self, limits: Limits, watch: &mut dyn FnMut(Progress) -> ControlFlow<()>) -> Found {
        panics::watch();
        assert!((1..=VIEWS_MAX).contains(&self.views), "a small world has one to {VIEWS_MAX} views");
        assert!((1..=SLOTS_MAX).contains(&self.slots), "a small world has one to {SLOTS_MAX} sequence numbers");
        match self.protocol {
            Protocol::Pbft => explore_while(&SmallPbft::new(self), limits, watch),
            Protocol::ByzantinePaxos => explore_while(&SmallPbft::of(self, byzantine_paxos::config), limits, watch),
            Protocol::SpeculativePbft | Protocol::LinearPbft => {
                panic!("the liars of small worlds know plain PBFT only")
            }
            Protocol::Paxos | Protocol::GuardedPaxos => {
                panic!("small worlds are full of liars, and Paxos is up against none")
            }
        }
    }
}
