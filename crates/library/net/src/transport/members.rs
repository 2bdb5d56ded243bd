//! The addresses from which members connect.
//!
//! A handshake takes processor time before the peer is known, but its address is known at once, and nobody can complete
//! a TCP handshake with a forged address. So handshakes from the addresses of members have their own quota, which
//! strangers at other addresses cannot use up. If a member connects from an address that its name does not resolve to,
//! that address is remembered after the first successful handshake.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use synod_kernel::ReplicaId;
use tokio::time::sleep;

/// Addresses that are kept for the name of one member, at most.
const OF_NAME: usize = 8;
/// How often names are resolved again.
const LOOK_UP_EVERY: Duration = Duration::from_secs(60);

/// The addresses of each member: those that its name resolves to, and the one from which it last connected.
#[derive(Debug, Default)]
pub struct MemberAddresses {
    known: Mutex<Known>,
}

#[derive(Debug, Default)]
struct Known {
    named: BTreeMap<ReplicaId, Vec<IpAddr>>,
    seen: BTreeMap<ReplicaId, IpAddr>,
}

impl MemberAddresses {
    fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records that a member has authenticated itself from this address.
    pub(crate) fn note(&self, id: ReplicaId, from: IpAddr) {
        self.known().seen.insert(id, from.to_canonical());
    }

    /// Whether a member may have this address.
    pub(super) fn contains(&self, address: IpAddr) -> bool {
        let known = self.known();
        let address = address.to_canonical();
        known.seen.values().any(|seen| *seen == address)
            || known.named.values().flatten().any(|named| *named == address)
    }

    /// Resolves the names of all members again and again. Names are `host:port`; one that cannot be resolved now may
    /// work later.
    pub async fn keep_looking_up(&self, names: Vec<(ReplicaId, String)>) {
        loop {
            for (id, name) in &names {
                match tokio::net::lookup_host(name).await {
                    Ok(found) => self.set_named(*id, found),
                    Err(error) => tracing::debug!("cannot resolve {name}: {error}"),
                }
            }
            sleep(LOOK_UP_EVERY).await;
        }
    }

    fn set_named(&self, id: ReplicaId, found: impl Iterator<Item = SocketAddr>) {
        let found = found.map(|address| address.ip().to_canonical()).take(OF_NAME).collect();
        self.known().named.insert(id, found);
    }
}

#[cfg(test)]
mod tests;
