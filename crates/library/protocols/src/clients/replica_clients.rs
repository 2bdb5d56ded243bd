//! Limits how much the replicas' own clients get ordered.
//!
//! Such a client votes on leases, tells the time, and brings checkpoints about. Its key is in its replica's folder, so
//! a faulty replica has it, and operators cannot suspend it. Its requests therefore count against
//! [allowances](Allowance).
//!
//! A request that is turned away never waits here, so no backup suspects the primary for it. But the primary must take
//! what a correct backup has taken and forwards. So it has allowances for each backup, which are twice as large.

use super::Path;
use alloc::collections::{BTreeMap, BTreeSet};
use core::time::Duration;
use synod_kernel::allowance::{Allowance, Rate};
use synod_kernel::{ClientId, RequestKey};

/// The requests of one client. The rate is above that of votes on leases and reports of the time together. The burst is
/// for an erasure, which takes an empty request for each number up to a checkpoint.
const REQUESTS: Rate = Rate { burst: 1 << 14, per_second: 25 };
/// Their bytes. The votes on a thousand leases take about 22 KB.
const BYTES: Rate = Rate { burst: 8 << 20, per_second: 64 << 10 };

/// What one client has used on one path.
#[derive(Clone, Copy, Debug, Default, Hash)]
struct Used {
    requests: Allowance,
    bytes: Allowance,
}

/// The clients that belong to replicas, and what they have used.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct ReplicaClients {
    clients: BTreeSet<ClientId>,
    /// The allowances that are not whole: at most n for each client.
    used: BTreeMap<(ClientId, Path), Used>,
}

impl ReplicaClients {
    pub(super) fn new(clients: &[ClientId]) -> Self {
        Self { clients: clients.iter().copied().collect(), used: BTreeMap::new() }
    }

    /// Whether this client belongs to a replica.
    pub(super) fn contains(&self, client: ClientId) -> bool {
        self.clients.contains(&client)
    }

    /// Charges a request of so many bytes that has arrived on this path. Returns false if it has to be turned away.
    pub(super) fn take(&mut self, request: RequestKey, path: Path, bytes: usize) -> bool {
        let factor = match path {
            Path::Sent => 1,
            Path::Forwarded(_) => 2,
            // Nobody waits for a request that others relay, and they could use up the allowance of a correct client.
            Path::Relayed | Path::Reserved => return false,
        };
        // An inquiry is never ordered.
        if request.is_inquiry() {
            return true;
        }
        let used = self.used.entry((request.client, path)).or_default();
        if !used.requests.is_left(REQUESTS.times(factor)) || !used.bytes.is_left(BYTES.times(factor)) {
            return false;
        }
        used.requests.charge(REQUESTS.times(factor), 1);
        used.bytes.charge(BYTES.times(factor), bytes);
        true
    }

    /// How long it takes until a request that this client sends itself is taken again.
    pub(super) fn wait(&self, client: ClientId) -> Duration {
        let Some(used) = self.used.get(&(client, Path::Sent)) else { return Duration::ZERO };
        used.requests.wait(REQUESTS).max(used.bytes.wait(BYTES))
    }

    /// This much time has passed.
    pub(super) fn pass_time(&mut self, elapsed: Duration) {
        for used in self.used.values_mut() {
            used.requests.pass_time(elapsed);
            used.bytes.pass_time(elapsed);
        }
        self.used.retain(|_, used| !used.requests.is_whole() || !used.bytes.is_whole());
    }
}
