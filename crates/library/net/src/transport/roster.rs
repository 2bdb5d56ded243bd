//! The established connections from peers.
//!
//! There is one connection for each replica and a few for each client. The newest replaces the oldest, so a half-open
//! old connection never locks out its peer. When all clients together have as many connections as allowed, the client
//! with the most loses one to a client that has fewer. The roster also routes replies to the connections of clients. A
//! peer that has offended too often is shut out for a while ([`Penalties`]); this can be enforced only after the
//! handshake, when its identity is known.

use super::connection::Origin;
use super::connectivity::Connectivity;
use super::limits::Limits;
use super::penalties::Penalties;
use super::queue::{Closing, Overflow, SendQueue, Weight};
use super::quota::SendQuota;
use super::routes::Routes;
use crate::metrics::Metrics;
use bytes::Bytes;
use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;
use synod_kernel::{Address, ClientId, SessionId};
use tokio::sync::Semaphore;
use tokio::time::Instant;

/// The connections from peers to one process.
#[derive(Debug)]
pub struct Roster {
    limits: Limits,
    connectivity: Connectivity,
    metrics: Arc<Metrics>,
    /// The quota for frames queued for clients.
    quota: Arc<SendQuota>,
    penalties: Penalties,
    present: Mutex<Present>,
}

#[derive(Debug, Default)]
struct Present {
    peers: BTreeMap<Address, VecDeque<Arc<Origin>>>,
    clients: usize,
    routes: Routes,
    /// The budget of each peer for frames that the protocol has not processed yet, shared by all its connections.
    /// Frames of a closed connection still count for a while, so reconnecting does not renew the budget.
    budgets: BTreeMap<Address, Weak<Semaphore>>,
}

impl Present {
    /// Removes the oldest connection of the client that has the most, if that client has more than `than`. The
    /// caller has to close it, and to take it out of the count of clients.
    fn take_from_largest(&mut self, than: usize) -> Option<Arc<Origin>> {
        let clients = self.peers.iter_mut().filter(|(peer, _)| matches!(peer, Address::Client(_)));
        let (_, largest) = clients.max_by_key(|(_, connected)| connected.len())?;
        if largest.len() > than { largest.pop_front() } else { None }
    }

    /// The connections that receive the replies of a session.
    fn origins_for(&self, client: ClientId, session: SessionId) -> Vec<Arc<Origin>> {
        let is_open = |origin: &&Arc<Origin>| origin.queue.closing().is_none();
        let routed: Vec<_> = self.routes.of(client, session).filter(is_open).cloned().collect();
        if !routed.is_empty() {
            return routed;
        }
        let newest_first = self.peers.get(&Address::Client(client)).into_iter().flatten().rev();
        newest_first.filter(is_open).take(1).cloned().collect()
    }

    fn budget(&mut self, peer: Address, bytes: usize) -> Arc<Semaphore> {
        if let Some(budget) = self.budgets.get(&peer).and_then(Weak::upgrade) {
            return budget;
        }
        self.budgets.retain(|_, budget| budget.strong_count() > 0);
        let budget = Arc::new(Semaphore::new(bytes));
        self.budgets.insert(peer, Arc::downgrade(&budget));
        budget
    }
}

/// Why an authenticated peer is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Denied {
    /// Too many clients are connected.
    #[error("the maximum number of clients are connected")]
    Crowded,
    /// The peer has offended too often.
    #[error("it is shut out for {} s", .0.as_secs_f32())]
    ShutOut(Duration),
}

impl Roster {
    /// Starts without connections.
    pub fn new(limits: Limits, connectivity: Connectivity, metrics: Arc<Metrics>) -> Self {
        let quota = SendQuota::new(limits.clients_queue_bytes);
        let penalties = Penalties::new(&limits);
        Self { limits, connectivity, metrics, quota, penalties, present: Mutex::default() }
    }

    /// The limits of the connections.
    pub fn limits(&self) -> &Limits {
        &self.limits
    }

    fn present(&self) -> MutexGuard<'_, Present> {
        self.present.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Admits an authenticated peer. The caller must call [`Roster::leave`] when the connection has ended.
    pub(crate) fn enter(&self, peer: Address) -> Result<Arc<Origin>, Denied> {
        let limits = &self.limits;
        let (bytes, frames, budget, connections) = match peer {
            Address::Replica(_) => {
                // We send messages to replicas on connections that we open ourselves; these carry only answers to
                // status queries.
                (limits.client_queue_bytes, limits.client_queue_frames, limits.replica_budget_bytes, 1)
            }
            Address::Client(_) => (
                limits.client_queue_bytes,
                limits.client_queue_frames,
                limits.client_budget_bytes,
                limits.connections_per_client,
            ),
        };
        let mut present = self.present();
        // While holding the lock: if the peer is shut out after this check, this connection is already registered and
        // will be closed.
        if let Some(left) = self.penalties.shut_out(peer, Instant::now()) {
            return Err(Denied::ShutOut(left));
        }
        let others = present.peers.get(&peer).map_or(0, VecDeque::len);
        let is_client = matches!(peer, Address::Client(_));
        // A client at its own limit replaces one of its own connections, and so needs no further place.
        let is_crowded = is_client && others < connections && present.clients >= limits.client_connections_max;
        // The other client must have at least two more, or the two would take the place from each other in turns.
        let yielded =
            if is_crowded { Some(present.take_from_largest(others + 1).ok_or(Denied::Crowded)?) } else { None };
        let queue = match peer {
            Address::Replica(_) => Arc::new(SendQueue::new(bytes, frames, Overflow::Close)),
            Address::Client(_) => self.quota.queue(bytes, frames),
        };
        let origin = Arc::new(Origin::new(peer, queue, present.budget(peer, budget), self.metrics.peer(peer)));
        let connected = present.peers.entry(peer).or_default();
        connected.push_back(origin.clone());
        let surplus = connected.len().saturating_sub(connections);
        let replaced: Vec<_> = connected.drain(..surplus).chain(yielded).collect();
        if is_client {
            present.clients = present.clients + 1 - replaced.len();
        }
        drop(present);
        for old in &replaced {
            old.queue.close(Closing::Replaced);
        }
        origin.counters.connections.inc();
        if let Address::Replica(id) = peer {
            self.connectivity.inbound_up(id);
        }
        Ok(origin)
    }

    /// Removes a connection that has ended.
    pub(crate) fn leave(&self, origin: &Arc<Origin>) {
        let mut present = self.present();
        present.routes.remove(origin);
        if let Some(connected) = present.peers.get_mut(&origin.peer) {
            let before = connected.len();
            connected.retain(|other| !Arc::ptr_eq(other, origin));
            let left = before - connected.len();
            let is_empty = connected.is_empty();
            if is_empty {
                present.peers.remove(&origin.peer);
            }
            if matches!(origin.peer, Address::Client(_)) {
                present.clients -= left;
            }
        }
        drop(present);
        origin.counters.connections.dec();
        if let Address::Replica(id) = origin.peer {
            self.connectivity.inbound_down(id);
        }
    }

    /// Closes a connection on which something arrived that no correct peer sends. The first time for each connection,
    /// this counts as an offence of the peer, even if the connection has ended already. A peer that is shut out for it
    /// loses all its connections.
    pub(crate) fn accuse(&self, origin: &Origin, reason: &'static str) {
        if !origin.offend() {
            return;
        }
        origin.queue.close(Closing::Offence(reason));
        let peer = origin.peer;
        let Some(pause) = self.penalties.note(peer, Instant::now()) else { return };
        tracing::warn!("{peer} is shut out for {} s: it keeps sending what no correct peer sends", pause.as_secs());
        let others: Vec<_> = self.present().peers.get(&peer).into_iter().flatten().cloned().collect();
        for other in others {
            // This has its frames dropped unseen, and keeps them from counting as further offences.
            other.offend();
            other.queue.close(Closing::ShutOut);
        }
    }

    /// A client has announced that a connection receives the replies of a session.
    pub fn route(&self, origin: &Arc<Origin>, session: SessionId) {
        let mut present = self.present();
        let connected = present.peers.get(&origin.peer);
        // A connection that was replaced meanwhile must not be registered.
        if connected.is_some_and(|connected| connected.iter().any(|other| Arc::ptr_eq(other, origin))) {
            present.routes.add(origin, session);
        }
    }

    /// Sends a frame about a session to its client, on the connections that receive its replies, or, if the client has
    /// announced none, on its newest connection. The frame is created only if there is a connection.
    pub fn reply(&self, client: ClientId, session: SessionId, frame: impl FnOnce() -> Bytes) {
        let origins = self.present().origins_for(client, session);
        if !origins.is_empty() {
            let frame = frame();
            for origin in &origins {
                send(origin, &frame);
            }
        }
    }

    /// Closes every connection in an orderly way: queued frames are still sent.
    pub fn finish(&self) {
        let present = self.present();
        for origin in present.peers.values().flatten() {
            origin.queue.close(Closing::Finished);
        }
    }
}

fn send(origin: &Arc<Origin>, frame: &Bytes) {
    let dropped = origin.queue.push(frame.clone(), Weight::Essential);
    origin.counters.frames_dropped.inc_by(dropped as u64);
}

#[cfg(test)]
mod tests;
