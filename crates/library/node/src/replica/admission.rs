//! Decides which requests a replica takes at all: those of registered clients, few of suspended ones, and while a disk
//! is full only those that cannot grow the state of the service. It takes none that would show a client the
//! [calls of others](super::privacy).
//!
//! A request that is not taken looks like one that was lost in the network, so no protocol has to know of it. If only
//! the primary has no space, the others replace it. Batches that others have ordered are always executed.

use super::privacy::Privacy;
use crate::disk_space::DiskSpace;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;
use synod_driver::SuspendedRate;
use synod_kernel::{Address, Request};
use synod_net::metrics::Metrics;
use synod_net::transport::PeerDirectory;
use synod_state::StateMachine;

pub(super) struct Admission {
    machine: Arc<dyn StateMachine>,
    space: Arc<DiskSpace>,
    directory: Arc<PeerDirectory>,
    privacy: Privacy,
    suspended_rate: SuspendedRate,
    metrics: Arc<Metrics>,
}

impl Admission {
    /// The service `machine` says which operations may grow its state.
    pub(super) fn new(
        machine: Arc<dyn StateMachine>,
        space: Arc<DiskSpace>,
        directory: Arc<PeerDirectory>,
        privacy: Privacy,
        metrics: Arc<Metrics>,
    ) -> Self {
        Self { machine, space, directory, privacy, suspended_rate: SuspendedRate::default(), metrics }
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
        if !self.privacy.admits(request, &self.directory) {
            return false;
        }
        let intake = self.space.intake();
        // A panic of the service must not end the replica here, either.
        let takes = catch_unwind(AssertUnwindSafe(|| intake.takes(&*self.machine, request))).unwrap_or(false);
        if !takes {
            self.metrics.requests_without_room.inc();
        }
        takes
    }
}

#[cfg(test)]
mod tests;
