//! What the primary proposes next: the oldest request of each client in turn.
//!
//! Clients take turns in the order of their ids, going on after the one that was served last, so nobody gains by
//! sending more, sooner or from more sides. Of one client's requests the one that arrived first goes first: it cannot
//! put one of its own behind others for ever, which backups would hold against the primary.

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

/// Requests by client, and of each client by arrival. As many as are pushed and not taken or removed.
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

    /// Takes out what stands there.
    pub(crate) fn remove(&mut self, position: Position) {
        if let Some(Queued { bytes, .. }) = self.waiting.remove(&position) {
            self.bytes -= bytes;
        }
    }

    /// How many requests wait, and their bytes.
    pub(crate) fn size(&self) -> (usize, usize) {
        (self.waiting.len(), self.bytes)
    }

    /// Whose turn it is, and with what.
    fn next(&self) -> Option<(Position, RequestKey)> {
        let after_served = self.served.and_then(|client| {
            let last = Position { client, arrival: u64::MAX };
            self.waiting.range((Bound::Excluded(last), Bound::Unbounded)).next()
        });
        after_served.or_else(|| self.waiting.first_key_value()).map(|(position, queued)| (*position, queued.key))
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

    /// Forgets what waits. Whose turn it is stays.
    pub(crate) fn clear(&mut self) {
        self.waiting.clear();
        self.bytes = 0;
    }
}

#[cfg(test)]
mod tests;
