//! Bounds how many requests wait, for each client and for each path on which requests arrive: from the client itself,
//! or forwarded by another replica.
//!
//! Every path has capacity of its own. Requests that a client sends to the primary itself must not take the capacity of
//! those that backups forward: otherwise a client could fill the primary, which would then turn away requests that
//! backups wait for, and they would replace a correct primary.
//!
//! No client fills a path alone: it gets no more capacity than it leaves free. When many clients have taken what they
//! can, capacity that becomes free goes to those that have least, because a client that has more than is free gets
//! nothing.
//!
//! Several clients together can still keep a path so full that a large request never fits. So a few places for requests
//! of any size are reserved, and clients that were turned away get them in the order in which they have asked.

use super::replica_clients::ReplicaClients;
use alloc::collections::{BTreeMap, VecDeque};
use core::time::Duration;
use synod_kernel::request::REQUEST_MEMORY;
use synod_kernel::{ClientId, ReplicaId, RequestKey};

/// How much of one client may wait that arrived on one path.
const OF_CLIENT: Load = Load { requests: 128, bytes: 8 << 20 };
/// The same for the client of a replica, which is enough for the votes on a thousand leases and a few reports.
const OF_REPLICA_CLIENT: Load = Load { requests: 8, bytes: 64 << 10 };
/// How many times the capacity of a path the primary has for each backup. A backup forwards what clients send to it and
/// what other replicas relay to it, hence twice the capacity of one path; and it may be ahead of the primary in what
/// was executed, hence twice that.
const OF_BACKUP: usize = 4;

/// The reserved places. With the largest requests they take less than the half of a path that relayed requests leave.
const RESERVED_PLACES: usize = 4;
/// The most clients that can stand in line for these places, which is more than can be connected.
const LINE_MAX: usize = 2048;

/// Bytes that a waiting request takes besides its own, at most: entries in trees, and a timer.
const WAITING_BYTES: usize = 512;

/// The path on which a request arrived first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Path {
    /// From its client.
    Sent,
    /// From its client, into one of the reserved places.
    Reserved,
    /// From another client, or to a backup from another replica.
    Relayed,
    /// To the primary, from this backup.
    Forwarded(ReplicaId),
}

impl Path {
    /// How much of a limit applies on this path.
    fn scale(self, limit: Load) -> Load {
        match self {
            Self::Sent => limit,
            Self::Reserved | Self::Relayed => Load { requests: limit.requests / 2, bytes: limit.bytes / 2 },
            Self::Forwarded(_) => Load { requests: limit.requests * OF_BACKUP, bytes: limit.bytes * OF_BACKUP },
        }
    }
}

/// An amount of requests.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Load {
    requests: usize,
    bytes: usize,
}

impl Load {
    /// The capacity of one path for all clients together. All replicas of a cluster need the same, whatever memory
    /// they have, or a correct primary could turn away what a backup waits for.
    pub(crate) const USUAL: Self = Self { requests: 1 << 14, bytes: 32 << 20 };
    /// The capacity where the window is bounded in bytes.
    pub(crate) const BOUNDED: Self = Self { requests: 1 << 13, bytes: 16 << 20 };

    /// The bytes of memory that all paths take at one replica in a cluster of `replicas`, if each path is filled to
    /// this capacity.
    pub(crate) fn memory_max(self, replicas: usize) -> usize {
        let of_path = self.bytes + self.requests * (REQUEST_MEMORY + WAITING_BYTES);
        (2 + OF_BACKUP * replicas.saturating_sub(1)) * of_path
    }

    fn plus(self, bytes: usize) -> Self {
        Self { requests: self.requests + 1, bytes: self.bytes + bytes }
    }

    fn minus(self, bytes: usize) -> Self {
        Self { requests: self.requests - 1, bytes: self.bytes - bytes }
    }

    /// Whether a client with this load leaves at least as much free as it takes. `of_all` includes the client's load.
    fn leaves_as_much(self, of_all: Self, capacity: Self) -> bool {
        self.requests + of_all.requests <= capacity.requests && self.bytes + of_all.bytes <= capacity.bytes
    }

    fn fits(self, limit: Self) -> bool {
        self.requests <= limit.requests && self.bytes <= limit.bytes
    }
}

/// The load that waits on each path. Clients' own requests have the capacity, relayed ones and the reserved places
/// share as much, and each backup has [`OF_BACKUP`] times that.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Loads {
    capacity: Load,
    of_client: BTreeMap<(ClientId, Path), Load>,
    of_all: BTreeMap<Path, Load>,
    /// The clients that wait for a reserved place, the first to have asked first.
    line: VecDeque<Applicant>,
    replica_clients: ReplicaClients,
}

/// A client that was turned away, with the earliest of its requests that were.
#[derive(Clone, Copy, Debug, Hash)]
struct Applicant {
    request: RequestKey,
    /// Status intervals since that request was turned away last.
    absent: u32,
}

impl Loads {
    /// Creates empty paths, each with this capacity.
    pub(crate) fn within(capacity: Load) -> Self {
        Self {
            capacity,
            of_client: BTreeMap::new(),
            of_all: BTreeMap::new(),
            line: VecDeque::new(),
            replica_clients: ReplicaClients::default(),
        }
    }

    /// These clients belong to replicas, and get less than others.
    pub(crate) fn with_replica_clients(self, clients: &[ClientId]) -> Self {
        Self { replica_clients: ReplicaClients::new(clients), ..self }
    }

    /// How long the client of a replica has to wait for its allowances.
    pub(crate) fn wait_of_replica_client(&self, client: ClientId) -> Duration {
        self.replica_clients.wait(client)
    }

    /// This much time has passed for the allowances of those clients.
    pub(crate) fn pass_time(&mut self, elapsed: Duration) {
        self.replica_clients.pass_time(elapsed);
    }

    /// Takes up capacity for a request of so many bytes that has arrived on this path. Returns the path whose capacity
    /// it takes, or nothing if it is turned away.
    pub(crate) fn admit(&mut self, request: RequestKey, path: Path, bytes: usize) -> Option<Path> {
        let client = request.client;
        // A reserved place does not lift these limits. It only gets such a client past others that keep the path full.
        if self.replica_clients.contains(client) {
            let waiting = self.of_client.get(&(client, path)).copied().unwrap_or_default().plus(bytes);
            if !waiting.fits(path.scale(OF_REPLICA_CLIENT)) || !self.replica_clients.take(request, path, bytes) {
                return None;
            }
        }
        let taken = if self.has_room(client, path, bytes) {
            path
        } else if path == Path::Sent && self.apply_for_place(request) {
            Path::Reserved
        } else {
            return None;
        };
        // The request may have stood in line for a reserved place, and needs none any more.
        self.line.retain(|applicant| applicant.request != request);
        add_request(&mut self.of_client, (client, taken), bytes);
        add_request(&mut self.of_all, taken, bytes);
        Some(taken)
    }

    fn has_room(&self, client: ClientId, path: Path, bytes: usize) -> bool {
        let of_client = self.of_client.get(&(client, path)).copied().unwrap_or_default().plus(bytes);
        let of_all = self.of_all.get(&path).copied().unwrap_or_default().plus(bytes);
        let capacity = path.scale(self.capacity);
        // A correct backup forwards no more than it had capacity for, so at the primary its capacity is not divided
        // again.
        let is_fair = matches!(path, Path::Forwarded(_)) || of_client.leaves_as_much(of_all, capacity);
        of_client.fits(path.scale(OF_CLIENT)) && of_all.fits(capacity) && is_fair
    }

    /// Puts a request in line for a reserved place, unless an earlier one of its client stands there. Returns whether
    /// the request gets a place now.
    fn apply_for_place(&mut self, request: RequestKey) -> bool {
        let applicant = Applicant { request, absent: 0 };
        // Each client stands in line only once, so it cannot crowd out the others.
        let position = match self.line.iter().position(|standing| standing.request.client == request.client) {
            // The place is for the client's earliest request, which its later ones could otherwise overtake for ever.
            Some(position) if self.line[position].request < request => return false,
            Some(position) => {
                self.line[position] = applicant;
                position
            }
            None if self.line.len() < LINE_MAX => {
                self.line.push_back(applicant);
                self.line.len() - 1
            }
            None => return false,
        };
        let occupied = self.of_all.get(&Path::Reserved).map_or(0, |load| load.requests);
        // A place must stay free for each client that stands before this one.
        let is_its_turn = occupied + position < RESERVED_PLACES;
        // A client holds one place at a time, or it could come to occupy all of them.
        let has_place = self.of_client.contains_key(&(request.client, Path::Reserved));
        is_its_turn && !has_place
    }

    /// A status interval has passed. Clients that have not asked again for so many `intervals` leave the line.
    pub(crate) fn drop_abandoned(&mut self, intervals: u32) {
        for applicant in &mut self.line {
            applicant.absent += 1;
        }
        self.line.retain(|applicant| applicant.absent < intervals);
    }

    /// Gives back what a request took up.
    pub(crate) fn release(&mut self, client: ClientId, path: Path, bytes: usize) {
        remove_request(&mut self.of_client, (client, path), bytes);
        remove_request(&mut self.of_all, path, bytes);
    }
}

fn add_request<K: Ord>(loads: &mut BTreeMap<K, Load>, key: K, bytes: usize) {
    let load = loads.entry(key).or_default();
    *load = load.plus(bytes);
}

/// Takes a request off a load. An empty load has no entry, so the maps grow only with the requests that wait.
fn remove_request<K: Ord>(loads: &mut BTreeMap<K, Load>, key: K, bytes: usize) {
    let Some(load) = loads.get_mut(&key) else { return };
    *load = load.minus(bytes);
    if load.requests == 0 {
        loads.remove(&key);
    }
}

#[cfg(test)]
mod tests;
