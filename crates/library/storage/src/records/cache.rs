//! Keeps the records that were read last in memory.
//!
//! Every read passes branches, and there are far fewer branches than buckets. So buckets leave first, which also keeps
//! a long scan from emptying the cache.

use bytes::Bytes;
use lru::LruCache;
use synod_state::map::stored::Pointer;

/// The approximate number of bytes of memory that a cached record takes besides its content.
const RECORD_BYTES: usize = 160;

/// Records by their positions.
pub(super) struct Cache {
    /// Buckets, and branches.
    kinds: [Kind; 2],
    bytes_max: usize,
}

struct Kind {
    records: LruCache<u64, Bytes>,
    bytes: usize,
}

impl Cache {
    pub(super) fn new(bytes_max: usize) -> Self {
        Self { kinds: [(); 2].map(|()| Kind { records: LruCache::unbounded(), bytes: 0 }), bytes_max }
    }

    pub(super) fn get(&mut self, pointer: &Pointer) -> Option<Bytes> {
        self.kinds[usize::from(pointer.is_branch)].records.get(&pointer.position).cloned()
    }

    pub(super) fn insert(&mut self, pointer: &Pointer, record: Bytes) {
        let size = |record: &Bytes| RECORD_BYTES + record.len();
        let kind = &mut self.kinds[usize::from(pointer.is_branch)];
        kind.bytes += size(&record);
        kind.bytes -= kind.records.put(pointer.position, record).as_ref().map_or(0, size);
        let [buckets, branches] = &mut self.kinds;
        while buckets.bytes + branches.bytes > self.bytes_max {
            // A merge needs the buckets again that the executor has read.
            let kind = if branches.bytes > self.bytes_max / 2 { &mut *branches } else { &mut *buckets };
            kind.bytes -= kind.records.pop_lru().map_or(kind.bytes, |(_, record)| size(&record));
        }
    }
}
