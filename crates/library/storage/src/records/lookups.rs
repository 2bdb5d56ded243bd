//! Hands the results of searches in the records from the thread that reads ahead to the executor.
//!
//! A search passes several records even if all of them are cached. The executor's own results are not kept, because
//! that costs more than it saves.

use bytes::Bytes;
use lru::LruCache;
use std::cell::Cell;
use synod_kernel::Digest;

/// The approximate number of bytes of memory that a result takes besides its key and its value.
const RESULT_BYTES: usize = 160;
/// The size of the longest value that is kept. A longer value is searched each time, which costs less than to copy it.
const VALUE_BYTES_MAX: usize = 8 << 10;

thread_local! {
    /// Whether the searches of this thread are made for another thread.
    pub(super) static READS_AHEAD: Cell<bool> = const { Cell::new(false) };
}

/// Has all stores keep what `work` looks up, so that the executor need not search for it.
pub(crate) fn sharing_lookups(work: impl FnOnce()) {
    /// Ends the sharing also if the work unwinds, because the simulator executes batches on the same thread.
    struct Sharing;

    impl Drop for Sharing {
        fn drop(&mut self) {
            READS_AHEAD.set(false);
        }
    }

    READS_AHEAD.set(true);
    let _sharing = Sharing;
    work();
}

/// The latest result for each key.
pub(super) struct Lookups {
    results: LruCache<Vec<u8>, Found>,
    bytes: usize,
    bytes_max: usize,
}

/// The result of a search.
pub(super) struct Found {
    /// The digest of the base that was searched.
    top: Digest,
    /// The value that was found; `None` if the base does not have the key.
    pub(super) value: Option<Bytes>,
}

impl Lookups {
    pub(super) fn new(bytes_max: usize) -> Self {
        Self { results: LruCache::unbounded(), bytes: 0, bytes_max }
    }

    pub(super) fn get(&mut self, top: &Digest, key: &[u8]) -> Option<&Found> {
        self.results.get(key).filter(|found| found.top == *top)
    }

    /// Keeps a copy of the value, because a slice would keep its whole record in memory.
    pub(super) fn insert(&mut self, top: Digest, key: &[u8], value: Option<&[u8]>) {
        if value.is_some_and(|value| value.len() > VALUE_BYTES_MAX) {
            return;
        }
        let size = |key: &[u8], found: &Found| RESULT_BYTES + key.len() + found.value.as_ref().map_or(0, Bytes::len);
        let found = Found { top, value: value.map(Bytes::copy_from_slice) };
        self.bytes += size(key, &found);
        self.bytes -= self.results.put(key.to_vec(), found).map_or(0, |earlier| size(key, &earlier));
        while self.bytes > self.bytes_max {
            self.bytes -= self.results.pop_lru().map_or(self.bytes, |(key, oldest)| size(&key, &oldest));
        }
    }
}

#[cfg(test)]
mod tests;
