//! Limits the requests that a replica takes from suspended clients.
//!
//! A few small requests are still ordered, so that the client gets a refusal which f+1 replicas vouch for.
//! A request that is not taken never reaches the protocol, so no backup waits for it.

use alloc::collections::BTreeMap;
use core::time::Duration;
use synod_governance::SUSPENDED_REQUEST_BYTES_MAX;
use synod_kernel::{Address, ClientId};

/// A suspended client gets one request in this time.
const INTERVAL: Duration = Duration::from_millis(100);
/// The requests of this much time may come at once.
const BURST: Duration = Duration::from_secs(1);

/// The rate at which one replica takes the requests of suspended clients.
#[derive(Clone, Debug, Default)]
pub struct SuspendedRate {
    /// The time up to which each client has used its rate. Only clients that have asked recently have an entry.
    used_until: BTreeMap<ClientId, Duration>,
}

impl SuspendedRate {
    /// Whether to take a request of `bytes` that a suspended client has signed, and that `sender` has delivered.
    pub fn takes(&mut self, sender: Address, client: ClientId, bytes: usize, now: Duration) -> bool {
        // A backup waits for the request that it forwards, and would suspect a primary that drops it.
        if matches!(sender, Address::Replica(_)) {
            return true;
        }
        // Another client must not use up the rate with old requests.
        if sender != Address::Client(client) || bytes > SUSPENDED_REQUEST_BYTES_MAX {
            return false;
        }
        self.used_until.retain(|_, until| *until > now);
        let used_until = self.used_until.entry(client).or_insert(now);
        if *used_until + INTERVAL > now + BURST {
            return false;
        }
        *used_until += INTERVAL;
        true
    }
}

#[cfg(test)]
mod tests;
