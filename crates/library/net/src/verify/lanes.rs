//! The queue in front of the verification threads, with three lanes.
//!
//! The lanes are for messages of replicas, for requests that replicas forward, and for requests that clients send.
//! Every second turn belongs to the messages of replicas; the other two lanes share the rest. Within a lane, the peers
//! that have something waiting take turns. So replicas get half of the threads' time, however much clients send or have
//! forwarded, and no peer gets more than its share while others are waiting. A turn is worth [`TURN_CHECKS`]
//! signatures: a peer whose frame had more must skip turns while others wait. A frame that was taken counts until the
//! protocol has processed it, and each peer may have only a few of these, because behind the threads there is a single
//! queue for all messages, and one for all requests.
//!
//! The lanes have no limit of their own, because every job in them uses its sender's budget, which is bounded. The
//! requests that a replica forwards may use half of its budget, and further ones are refused: requests have to wait
//! when the service is slow, and the replica's own messages must not.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use synod_kernel::Address;

/// Frames of one replica that were taken and are not done, at most; the same limit applies again to requests that it
/// forwards.
const OF_REPLICA: usize = 256;
/// Frames of one client that were taken and are not done, at most.
const OF_CLIENT: usize = 64;
/// The same for all clients together.
const OF_CLIENTS: usize = 512;
/// Signatures that a turn is worth.
const TURN_CHECKS: usize = 64;
/// The debt of a peer in signatures, at most, however many it sent.
const DEBT_MAX: usize = 256 * TURN_CHECKS;
/// A thread takes no more frames once it has this many bytes. A signature takes 64 bytes, so these are at most about a
/// thousand signatures, or those of a single larger frame.
const BYTES_AT_ONCE: usize = 64 << 10;

/// The kinds of frames, each of which has a lane of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LaneKind {
    /// Messages of replicas.
    Messages,
    /// Requests that replicas forward.
    Relayed,
    /// Requests that clients send.
    Clients,
}

/// The order in which the lanes take turns.
const TURNS: [LaneKind; 4] = [LaneKind::Messages, LaneKind::Relayed, LaneKind::Messages, LaneKind::Clients];

/// The lane and the sender of a frame, and its share of the sender's budget.
#[derive(Clone, Copy, Debug)]
pub(super) struct Ticket {
    pub(super) kind: LaneKind,
    pub(super) peer: Address,
    pub(super) bytes: usize,
}

/// Three lanes, read by several threads.
#[derive(Debug)]
pub(super) struct Lanes<T> {
    inner: Mutex<Inner<T>>,
    changed: Condvar,
}

#[derive(Debug)]
struct Inner<T> {
    messages: Lane<T>,
    relayed: Lane<T>,
    clients: Lane<T>,
    /// The next turn: an index into [`TURNS`].
    next: usize,
    closed: bool,
}

/// The peers of one lane.
#[derive(Debug)]
struct Lane<T> {
    /// The peers with frames that wait, or were taken and are not done.
    peers: BTreeMap<Address, Peer<T>>,
    /// The peers from which a frame may be taken, each once.
    turns: VecDeque<Address>,
    /// Signatures that peers sent beyond the worth of their turns while others were waiting.
    debts: BTreeMap<Address, usize>,
    waiting: usize,
    taken: usize,
    taken_max: usize,
    taken_of_peer_max: usize,
    bytes_of_peer_max: usize,
}

#[derive(Debug)]
struct Peer<T> {
    waiting: VecDeque<(usize, T)>,
    taken: usize,
    /// Bytes of the frames that wait or were taken.
    bytes: usize,
}

impl<T> Lane<T> {
    fn new(taken_max: usize, taken_of_peer_max: usize, bytes_of_peer_max: usize) -> Self {
        Self {
            peers: BTreeMap::new(),
            turns: VecDeque::new(),
            debts: BTreeMap::new(),
            waiting: 0,
            taken: 0,
            taken_max,
            taken_of_peer_max,
            bytes_of_peer_max,
        }
    }

    /// Appends an item. Returns false if its peer has no capacity for it; a single item is always accepted.
    fn push(&mut self, address: Address, bytes: usize, item: T) -> bool {
        if self.waiting == 0 {
            // Nobody else is waiting, so debts have no purpose.
            self.debts.clear();
        }
        let new = || Peer { waiting: VecDeque::new(), taken: 0, bytes: 0 };
        let peer = self.peers.entry(address).or_insert_with(new);
        if peer.bytes > 0 && peer.bytes + bytes > self.bytes_of_peer_max {
            return false;
        }
        // A peer with waiting frames is in line already, and one at its limit is put back in line by `done`.
        if peer.waiting.is_empty() && peer.taken < self.taken_of_peer_max {
            self.turns.push_back(address);
        }
        peer.bytes += bytes;
        peer.waiting.push_back((bytes, item));
        self.waiting += 1;
        true
    }

    /// The peer whose turn it is. A peer with a debt skips its turn if there is another peer.
    fn next_turn(&mut self) -> Option<Address> {
        loop {
            let address = self.turns.pop_front()?;
            if self.turns.is_empty() {
                return Some(address);
            }
            let Some(debt) = self.debts.get_mut(&address) else { return Some(address) };
            *debt = debt.saturating_sub(TURN_CHECKS);
            if *debt == 0 {
                self.debts.remove(&address);
            }
            self.turns.push_back(address);
        }
    }

    fn pop(&mut self) -> Option<(usize, T)> {
        if self.taken >= self.taken_max {
            return None;
        }
        let address = self.next_turn()?;
        let peer = self.peers.get_mut(&address)?;
        let item = peer.waiting.pop_front()?;
        peer.taken += 1;
        self.taken += 1;
        self.waiting -= 1;
        if !peer.waiting.is_empty() && peer.taken < self.taken_of_peer_max {
            self.turns.push_back(address);
        }
        Some(item)
    }

    /// Charges a peer for the signatures of a frame.
    fn charge(&mut self, address: Address, checks: usize) {
        if checks > TURN_CHECKS {
            let debt = self.debts.entry(address).or_default();
            *debt = (*debt + checks - TURN_CHECKS).min(DEBT_MAX);
        }
    }

    /// Counts a frame as taken that has not waited. Returns false if it has to wait.
    fn pass(&mut self, address: Address, bytes: usize) -> bool {
        let (taken, held) = self.peers.get(&address).map_or((0, 0), |peer| (peer.taken, peer.bytes));
        let has_capacity = self.taken < self.taken_max && taken < self.taken_of_peer_max;
        if self.waiting > 0 || !has_capacity || held + bytes > self.bytes_of_peer_max {
            return false;
        }
        // No frame waits in this lane, so replacing the peer's entry loses none.
        self.peers.insert(address, Peer { waiting: VecDeque::new(), taken: taken + 1, bytes: held + bytes });
        self.taken += 1;
        true
    }

    /// A frame of this peer is done. Returns true if another one may now be taken that had to wait before.
    fn done(&mut self, address: Address, bytes: usize) -> bool {
        let was_full = self.taken >= self.taken_max;
        let Some(peer) = self.peers.get_mut(&address) else { return false };
        let had_enough = peer.taken >= self.taken_of_peer_max;
        peer.taken -= 1;
        peer.bytes -= bytes;
        self.taken -= 1;
        if had_enough && !peer.waiting.is_empty() {
            self.turns.push_back(address);
        }
        if peer.taken == 0 && peer.waiting.is_empty() {
            self.peers.remove(&address);
        }
        (was_full || had_enough) && !self.turns.is_empty()
    }

    fn clear(&mut self) {
        for peer in self.peers.values_mut() {
            peer.bytes -= peer.waiting.drain(..).map(|(bytes, _)| bytes).sum::<usize>();
        }
        self.turns.clear();
        self.waiting = 0;
    }
}

impl<T> Inner<T> {
    fn lane(&mut self, kind: LaneKind) -> &mut Lane<T> {
        match kind {
            LaneKind::Messages => &mut self.messages,
            LaneKind::Relayed => &mut self.relayed,
            LaneKind::Clients => &mut self.clients,
        }
    }

    /// Takes an item from the lane whose turn it is, or from the next one that has any.
    fn pop(&mut self) -> Option<(usize, T)> {
        let first = self.next;
        self.next = (first + 1) % TURNS.len();
        (first..first + TURNS.len()).find_map(|turn| self.lane(TURNS[turn % TURNS.len()]).pop())
    }
}

impl<T> Lanes<T> {
    /// Creates empty lanes. The requests that one replica forwards may use `relayed_bytes_max` bytes of its budget.
    pub(super) fn new(relayed_bytes_max: usize) -> Self {
        let inner = Inner {
            messages: Lane::new(usize::MAX, OF_REPLICA, usize::MAX),
            relayed: Lane::new(usize::MAX, OF_REPLICA, relayed_bytes_max),
            clients: Lane::new(OF_CLIENTS, OF_CLIENT, usize::MAX),
            next: 0,
            closed: false,
        };
        Self { inner: Mutex::new(inner), changed: Condvar::new() }
    }

    fn inner(&self) -> MutexGuard<'_, Inner<T>> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Appends a frame. Returns false if there is no capacity for it.
    pub(super) fn push(&self, Ticket { kind, peer, bytes }: Ticket, item: T) -> bool {
        let has_capacity = self.inner().lane(kind).push(peer, bytes, item);
        self.changed.notify_one();
        has_capacity
    }

    /// Counts a frame as taken at once, if nothing waits in its lane and its peer has capacity. Then the caller must
    /// create a [`Turn`] for it.
    pub(super) fn pass(&self, Ticket { kind, peer, bytes }: Ticket) -> bool {
        self.inner().lane(kind).pass(peer, bytes)
    }

    /// Waits for items, and takes a fair share of them for one of `readers`, at most `maximum`; returns none once the
    /// lanes are closed. The caller must create a [`Turn`] for each item at once.
    pub(super) fn take(&self, readers: usize, maximum: usize) -> Vec<T> {
        let mut inner = self.inner();
        loop {
            if inner.closed {
                return Vec::new();
            }
            let waiting = inner.messages.waiting + inner.relayed.waiting + inner.clients.waiting;
            let share = waiting.div_ceil(readers.max(1)).min(maximum);
            let mut taken = Vec::new();
            let mut bytes = 0;
            while taken.len() < share
                && bytes < BYTES_AT_ONCE
                && let Some((size, item)) = inner.pop()
            {
                bytes += size;
                taken.push(item);
            }
            if !taken.is_empty() {
                return taken;
            }
            inner = self.changed.wait(inner).unwrap_or_else(PoisonError::into_inner);
        }
    }

    /// Charges a peer for the signatures of a frame that was taken.
    pub(super) fn charge(&self, Ticket { kind, peer, .. }: Ticket, checks: usize) {
        // Most frames cause no debt, and need not take the lock.
        if checks > TURN_CHECKS {
            self.inner().lane(kind).charge(peer, checks);
        }
    }

    fn done(&self, Ticket { kind, peer, bytes }: Ticket) {
        if self.inner().lane(kind).done(peer, bytes) {
            self.changed.notify_one();
        }
    }

    /// Wakes all readers, and drops the queued items.
    pub(super) fn close(&self) {
        let mut inner = self.inner();
        inner.closed = true;
        for kind in [LaneKind::Messages, LaneKind::Relayed, LaneKind::Clients] {
            inner.lane(kind).clear();
        }
        drop(inner);
        self.changed.notify_all();
    }
}

/// Represents an item that was taken and is not done. The item is done when this is dropped.
#[derive(Debug)]
pub(super) struct Turn<T> {
    lanes: Arc<Lanes<T>>,
    ticket: Ticket,
}

impl<T> Turn<T> {
    /// Must be created for each item that was taken.
    pub(super) fn new(lanes: &Arc<Lanes<T>>, ticket: Ticket) -> Self {
        Self { lanes: lanes.clone(), ticket }
    }

    /// Charges the peer for the signatures of this item.
    pub(super) fn charge(&self, checks: usize) {
        self.lanes.charge(self.ticket, checks);
    }
}

impl<T> Drop for Turn<T> {
    fn drop(&mut self) {
        self.lanes.done(self.ticket);
    }
}

#[cfg(test)]
mod tests;
