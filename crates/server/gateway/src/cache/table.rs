//! Some ranges of the store, with all the keys that they had at one revision.

use bytes::Bytes;
use std::collections::BTreeMap;
use synod_etcd::{Event, EventKind, EventsResponse, KeyRange, KeyValue, RangeRequest, RangeResponse, Ranges, Revision};

/// The memory of a key besides its bytes: its place in the tree, whose nodes may be half empty, and its allocations.
const KEY_OVERHEAD: usize = 2 * size_of::<(Bytes, KeyValue)>() + 64;
/// The same for a range.
const RANGE_OVERHEAD: usize = 2 * size_of::<KeyRange>() + 64;

pub(super) struct Table {
    revision: Revision,
    /// Whether the keys have their values.
    has_values: bool,
    /// A key of these ranges is in `keys` exactly if it has existed at the revision.
    covered: Ranges,
    keys: BTreeMap<Bytes, KeyValue>,
    bytes: usize,
}

impl Table {
    pub(super) fn empty_at(revision: Revision, has_values: bool) -> Self {
        Self { revision, has_values, covered: Ranges::default(), keys: BTreeMap::new(), bytes: 0 }
    }

    pub(super) fn revision(&self) -> Revision {
        self.revision
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(super) fn covers(&self, range: &KeyRange) -> bool {
        // Most reads are of one key that exists. Its answer needs this look-up, too, and then finds the way in the
        // processor's cache.
        let has_key = range.is_one() && self.keys.contains_key(&range.key);
        has_key || self.covered.contain(range)
    }

    /// The smallest range that has all ranges of the table.
    pub(super) fn hull(&self) -> Option<KeyRange> {
        self.covered.hull()
    }

    /// Adds a range with all the keys that it had at the table's revision.
    pub(super) fn fill(&mut self, range: &KeyRange, kvs: &[KeyValue]) {
        // The key is a part of a client's request, which it would keep in memory.
        self.covered.add(&KeyRange { key: Bytes::copy_from_slice(&range.key), range_end: range.range_end.clone() });
        self.bytes += RANGE_OVERHEAD + 2 * range.key.len() + range.range_end.len();
        for kv in kvs {
            self.put(kv);
        }
    }

    /// Moves on to the revision of an answer that has all changes of the table's ranges since the table's revision.
    pub(super) fn advance(&mut self, changes: &EventsResponse) {
        for Event { kind, kv, .. } in &changes.events {
            match kind {
                EventKind::Put if self.covers(&KeyRange::one(kv.key.clone())) => self.put(kv),
                // The changes are those of the hull, which has gaps.
                EventKind::Put => {}
                EventKind::Delete => self.delete(&kv.key),
            }
        }
        self.revision = changes.revision;
    }

    /// What the store has answered at the table's revision. None if the table lacks keys, or if they are too many.
    pub(super) fn answer(&self, read: &RangeRequest) -> Option<RangeResponse> {
        if !self.covers(&read.range) {
            return None;
        }
        let keys = self.keys.range::<[u8], _>(read.range.bounds()).map(|(_, kv)| kv);
        read.answer_from(self.revision, keys)
    }

    fn put(&mut self, kv: &KeyValue) {
        // The tree would keep its old key, and with it the old value, which shares the key's memory.
        self.delete(&kv.key);
        let value = if self.has_values { kv.value.clone() } else { Bytes::new() };
        let kv = KeyValue { value, ..kv.clone() }.detached();
        self.bytes += size(&kv);
        self.keys.insert(kv.key.clone(), kv);
    }

    fn delete(&mut self, key: &Bytes) {
        if let Some(old) = self.keys.remove(key) {
            self.bytes -= size(&old);
        }
    }
}

fn size(kv: &KeyValue) -> usize {
    KEY_OVERHEAD + kv.key.len() + kv.value.len()
}
