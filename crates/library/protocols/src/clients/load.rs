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

use alloc::collections::BTreeMap;
use synod_kernel::request::REQUEST_MEMORY;
use synod_kernel::{ClientId, ReplicaId};

/// How much of one client may wait that arrived on one path.
const OF_CLIENT: Load = Load { requests: 128, bytes: 8 << 20 };
/// How many times the capacity of a path the primary has for each backup. A backup forwards what clients send to it and
/// what other replicas relay to it, hence twice the capacity of one path; and it may be ahead of the primary in what
/// was executed, hence twice that.
const OF_BACKUP: usize = 4;

/// Bytes that a waiting request takes besides its own, at most: entries in trees, and a timer.
const WAITING_BYTES: usize = 512;

/// The path on which a request arrived first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Path {
    /// From its client.
    Sent,
    /// To a backup, from another replica.
    Relayed,
    /// To the primary, from this backup.
    Forwarded(ReplicaId),
}

impl Path {
    fn factor(self) -> usize {
        match self {
            Self::Sent | Self::Relayed => 1,
            Self::Forwarded(_) => OF_BACKUP,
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

    /// How many requests of one client may wait at the primary of a cluster of size `replicas`.
    pub(crate) fn requests_of_client(replicas: usize) -> usize {
        (2 + OF_BACKUP * replicas.saturating_sub(1)) * OF_CLIENT.requests
    }

    fn plus(self, bytes: usize) -> Self {
        Self { requests: self.requests + 1, bytes: self.bytes + bytes }
    }

    fn minus(self, bytes: usize) -> Self {
        Self { requests: self.requests - 1, bytes: self.bytes - bytes }
    }

    /// Whether at least as much as this is still free when all have taken up so much.
    fn leaves_as_much(self, of_all: Self, capacity: Self) -> bool {
        self.requests + of_all.requests <= capacity.requests && self.bytes + of_all.bytes <= capacity.bytes
    }

    fn fits(self, limit: Self, path: Path) -> bool {
        self.requests <= limit.requests * path.factor() && self.bytes <= limit.bytes * path.factor()
    }
}

/// The load that waits on each path. There are n + 1 paths: two with the capacity, and one for each backup with
/// [`OF_BACKUP`] times that.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Loads {
    capacity: Load,
    of_client: BTreeMap<(ClientId, Path), Load>,
    of_all: BTreeMap<Path, Load>,
}

impl Loads {
    /// Creates empty paths, each with this capacity.
    pub(crate) fn within(capacity: Load) -> Self {
        Self { capacity, of_client: BTreeMap::new(), of_all: BTreeMap::new() }
    }

    /// Takes up capacity for a request of so many bytes. False if there is none.
    pub(crate) fn admit(&mut self, client: ClientId, path: Path, bytes: usize) -> bool {
        let of_client = self.of_client.get(&(client, path)).copied().unwrap_or_default().plus(bytes);
        let of_all = self.of_all.get(&path).copied().unwrap_or_default().plus(bytes);
        if !of_client.fits(OF_CLIENT, path) || !of_all.fits(self.capacity, path) {
            return false;
        }
        // A correct backup forwards no more than it had capacity for, so at the primary its capacity is not divided
        // again.
        if !matches!(path, Path::Forwarded(_)) && !of_client.leaves_as_much(of_all, self.capacity) {
            return false;
        }
        self.of_client.insert((client, path), of_client);
        self.of_all.insert(path, of_all);
        true
    }

    /// Gives back what a request took up.
    pub(crate) fn release(&mut self, client: ClientId, path: Path, bytes: usize) {
        lighten(&mut self.of_client, (client, path), bytes);
        lighten(&mut self.of_all, path, bytes);
    }
}

fn lighten<K: Ord + Copy>(loads: &mut BTreeMap<K, Load>, key: K, bytes: usize) {
    let load = loads.get(&key).map(|load| load.minus(bytes));
    match load.filter(|load| load.requests > 0) {
        Some(load) => drop(loads.insert(key, load)),
        None => drop(loads.remove(&key)),
    }
}

#[cfg(test)]
mod tests;
