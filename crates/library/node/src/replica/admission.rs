//! Decides which requests a replica takes at all: those of registered clients, few of suspended ones, and while a disk
//! is full only those that cannot grow the state of the service.
//!
//! A request that is not taken looks like one that was lost in the network, so no protocol has to know of it. If only
//! the primary has no space, the others replace it. Batches that others have ordered are always executed.

use crate::disk_space::DiskSpace;
use bytes::Bytes;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;
use synod_driver::SuspendedRate;
use synod_governance::SystemOperation;
use synod_kernel::{Address, Request, RequestId};
use synod_net::metrics::Metrics;
use synod_net::transport::PeerDirectory;
use synod_state::StateMachine;

pub(super) struct Admission {
    machine: Arc<dyn StateMachine>,
    space: Arc<DiskSpace>,
    directory: Arc<PeerDirectory>,
    suspended_rate: SuspendedRate,
    metrics: Arc<Metrics>,
}

impl Admission {
    /// The service `machine` says which operations may grow its state.
    pub(super) fn new(
        machine: Arc<dyn StateMachine>,
        space: Arc<DiskSpace>,
        directory: Arc<PeerDirectory>,
        metrics: Arc<Metrics>,
    ) -> Self {
        Self { machine, space, directory, suspended_rate: SuspendedRate::default(), metrics }
    }

    /// Whether to pass a request to the protocol.
    pub(super) fn takes(&mut self, sender: Address, request: &Request, now: Duration) -> bool {
        let client = request.key().client;
        // A faulty replica can forward requests of any number of keys.
        if !self.directory.serves(client) {
            return false;
        }
        if self.directory.is_suspended(client) && !self.suspended_rate.takes(sender, client, request.size(), now) {
            self.metrics.suspended_requests_dropped.inc();
            return false;
        }
        // Requests with the id 0 are never executed: with these, clients ask about their sessions.
        let takes = self.space.takes_growth() && !self.space.is_settling()
            || request.key().id == RequestId::default()
            || !request.operations().any(|operation| needs_room(&*self.machine, &self.space, &operation));
        if !takes {
            self.metrics.requests_without_room.inc();
        }
        takes
    }
}

/// Whether an operation has to wait while the disk is full. A panic of the service must not end the replica here,
/// either.
fn needs_room(machine: &dyn StateMachine, space: &DiskSpace, operation: &Bytes) -> bool {
    match SystemOperation::parse(operation) {
        // Each report of the time may remove a part of the history, and so rewrite as many records as a deletion.
        Some(SystemOperation::Tick(_) | SystemOperation::Report { .. }) => space.is_settling(),
        // Operators must be able to replace a replica whose disk is full, and to revoke the client that fills it.
        Some(operation) => matches!(operation, SystemOperation::Register { .. }),
        None => {
            let must_wait = || space.is_settling() && machine.may_remove(operation);
            catch_unwind(AssertUnwindSafe(|| machine.may_grow(operation) || must_wait())).unwrap_or(true)
        }
    }
}

#[cfg(test)]
mod tests;
