//! Divides the memory that a gateway may use among its parts, so that all of them fit when they are full.

use super::OWN_BYTES;
use crate::CACHE_BYTES;

/// What the program takes besides its shares: the newest and the older events, its watches, and itself.
const BASE_BYTES: usize = 128 << 20;
/// The shares never shrink below this sum, with which the largest request and its answer still fit.
const DIVIDED_BYTES_MIN: usize = 128 << 20;
/// The memory besides the cache is divided into so many parts: 4 for calls, which may overdraw their 2, 6 for long
/// answers, 1 for the answers of streams, and 3 for connections.
const PARTS: usize = 14;

/// The sizes of a gateway's parts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MemoryShares {
    /// The connections of clients, each of which has some memory of its own.
    pub connections: usize,
    /// Bytes for the calls of all connections.
    pub calls_bytes: usize,
    /// Bytes for all long answers.
    pub long_answers_bytes: usize,
    /// Bytes for the short answers that wait in all streams.
    pub stream_answers_bytes: usize,
    /// Bytes to give to [`Cluster::with_cache`](crate::Cluster::with_cache).
    pub cache_bytes: usize,
}

impl MemoryShares {
    /// The sizes where memory is ample.
    pub const FULL: Self = Self {
        connections: 4096,
        calls_bytes: 1 << 30,
        long_answers_bytes: 3 << 30,
        stream_answers_bytes: 512 << 20,
        cache_bytes: CACHE_BYTES,
    };

    /// The sizes for a process that may use `limit_bytes`. A cache of the operator's choice gets up to half of what is
    /// divided, and any other gets up to an eighth.
    pub fn within(limit_bytes: u64, chosen_cache_bytes: Option<usize>) -> Self {
        let limit_bytes = usize::try_from(limit_bytes).unwrap_or(usize::MAX);
        let divided = limit_bytes.saturating_sub(BASE_BYTES).max(DIVIDED_BYTES_MIN);
        let cache_bytes = match chosen_cache_bytes {
            Some(chosen) => chosen.min(divided / 2),
            None => Self::FULL.cache_bytes.min(divided / 8),
        };
        let part = (divided - cache_bytes) / PARTS;
        Self {
            connections: Self::FULL.connections.min(3 * part / OWN_BYTES),
            calls_bytes: Self::FULL.calls_bytes.min(2 * part),
            long_answers_bytes: Self::FULL.long_answers_bytes.min(6 * part),
            stream_answers_bytes: Self::FULL.stream_answers_bytes.min(part),
            cache_bytes,
        }
    }
}

#[cfg(test)]
mod tests;
