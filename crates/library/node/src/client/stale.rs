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

/// The questions under way. The handles bound how many callers wait.
pub(super) struct StaleReads {
    members: Membership,
    under_way: BTreeMap<u64, (StaleReading, Caller)>,
    asked: u64,
}

impl StaleReads {
    pub(super) fn new(members: Membership) -> Self {
        // Above the numbers of all other queries.
        Self { members, under_way: BTreeMap::new(), asked: 1 << 63 }
    }

    /// What to ask all replicas.
    pub(super) fn add(&mut self, operation: Bytes, caller: Caller) -> Query {
        self.under_way.retain(|_, (_, caller)| !caller.is_closed());
        self.asked += 1;
        self.under_way.insert(self.asked, (StaleReading::new(self.members), caller));
        Query { number: self.asked, at: Some(NEWEST), replier: Replier::Everyone, operations: vec![operation] }
    }

    pub(super) fn hear(&mut self, from: ReplicaId, told: Told) {
        let Some((mut reading, caller)) = self.under_way.remove(&told.number) else { return };
        match reading.hear(from, told.seen) {
            ControlFlow::Break(result) => drop(caller.send(result)),
            ControlFlow::Continue(()) => drop(self.under_way.insert(told.number, (reading, caller))),
        }
    }
}
