//! What the primary proposes next: the oldest request of each client in turn.
//!
//! Clients take turns in the order of their ids, going on after the one that was served last, so nobody gains by
//! sending more, sooner or through more replicas. The requests of one client go in the order of their arrival.
//! Otherwise a client could keep one of them behind its others for ever, and the backups would suspect the primary.

use alloc::collections::BTreeMap;
use core::ops::Bound;
use synod_kernel::{ClientId, RequestKey};

/// Where a request stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Position {
    client: ClientId,
    arrival: u64,
}

/// A request that stands in the queue.
#[derive(Clone, Copy, Debug, Hash)]
struct Queued {
    key: RequestKey,
    bytes: usize,
}

/// Requests by client, and of each client by arrival. The backlog bounds their number.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Queue {
    waiting: BTreeMap<Position, Queued>,
    /// The sizes of these requests together.
    bytes: usize,
    /// Who was served last.
    served: Option<ClientId>,
}

impl Queue {
    /// Puts a request of so many bytes behind those of its client that have a lower number of arrival. No other request
    /// in the queue may have the same number.
    pub(crate) fn push(&mut self, key: RequestKey, arrival: u64, bytes: usize) -> Position {
        let position = Position { client: key.client, arrival };
        self.waiting.insert(position, Queued { key, bytes });
        self.bytes += bytes;
        position
    }

    /// Takes out the request at this position.
    pub(crate) fn remove(&mut self, position: Position) {
        if let Some(Queued { bytes, .. }) = self.waiting.remove(&position) {
            self.bytes -= bytes;
        }
    }

    /// How many requests wait, and their bytes.
    pub(crate) fn size(&self) -> (usize, usize) {
        (self.waiting.len(), self.bytes)
    }

    /// The request whose turn it is, and its position.
    fn next(&self) -> Option<(Position, RequestKey)> {
        if let Some(client) = self.served {
            let end_of_served = Position { client, arrival: u64::MAX };
            let mut of_later_clients = self.waiting.range((Bound::Excluded(end_of_served), Bound::Unbounded));
            if let Some((position, queued)) = of_later_clients.next() {
                return Some((*position, queued.key));
            }
        }
        // The turns begin again with the lowest client.
        let (position, queued) = self.waiting.first_key_value()?;
        Some((*position, queued.key))
    }

    /// The request whose turn it is.
    pub(crate) fn first(&self) -> Option<RequestKey> {
        self.next().map(|(_, key)| key)
    }

    /// Takes out the request whose turn it is. Its client has had its turn.
    pub(crate) fn pop_first(&mut self) {
        if let Some((position, _)) = self.next() {
            self.remove(position);
            self.served = Some(position.client);
        }
    }

    /// Forgets all requests, but not which client was served last.
    pub(crate) fn clear(&mut self) {
        self.waiting.clear();
        self.bytes = 0;
    }
}

#[cfg(test)]
mod tests;
