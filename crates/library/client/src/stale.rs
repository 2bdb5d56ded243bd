//! The reads of a client that may be stale. Each is a question of its own: they are for times without a quorum.

use bytes::Bytes;
use std::collections::BTreeMap;
use std::ops::ControlFlow;
use synod_kernel::request::Replier;
use synod_kernel::{Membership, ReplicaId};
use synod_state::query::{NEWEST, Query, StaleReading, Told};
use tokio::sync::oneshot;

/// Learns the result, if there is one.
pub(super) type Caller = oneshot::Sender<Option<Bytes>>;

/// The questions in flight. The handles bound how many callers wait.
pub(super) struct StaleReads {
    members: Membership,
    in_flight: BTreeMap<u64, (StaleReading, Caller)>,
    asked: u64,
}

impl StaleReads {
    pub(super) fn new(members: Membership) -> Self {
        // Above the numbers of all other queries.
        Self { members, in_flight: BTreeMap::new(), asked: 1 << 63 }
    }

    /// What to ask all replicas.
    pub(super) fn add(&mut self, operation: Bytes, caller: Caller) -> Query {
        self.in_flight.retain(|_, (_, caller)| !caller.is_closed());
        self.asked += 1;
        self.in_flight.insert(self.asked, (StaleReading::new(self.members), caller));
        Query { number: self.asked, at: Some(NEWEST), replier: Replier::Everyone, operations: vec![operation] }
    }

    pub(super) fn hear(&mut self, from: ReplicaId, told: Told) {
        let Some((mut reading, caller)) = self.in_flight.remove(&told.number) else { return };
        match reading.hear(from, told.seen) {
            ControlFlow::Break(result) => drop(caller.send(result)),
            ControlFlow::Continue(()) => drop(self.in_flight.insert(told.number, (reading, caller))),
        }
    }
}
