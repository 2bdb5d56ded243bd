//! Sorts the keys from several pieces by values that the answer leaves out.
//!
//! The values may be far larger than the memory. So only a part of each is kept, which becomes shorter as more keys
//! arrive. Different values with equal parts are *tied*. They are read in a further pass over the range, which keeps
//! the next part of each. The order is always that of the whole values.

use super::rank::digest;
use crate::answer::KeyValue;
use crate::operation::{RangeRequest, SortOrder};
use crate::range::KeyRange;
use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::Digest;

/// Bytes of all parts together, at most, unless they cannot become shorter.
pub(super) const PARTS_BYTES_MAX: usize = 64 << 20;
/// The length of a part: at first that of any whole value, and in the end enough for a pass to make progress.
const WIDTH_MAX: usize = synod_kernel::request::MAX_REQUEST_BYTES;
const WIDTH_MIN: usize = 16;

/// The keys that were offered, without those that are known to be beyond the limit.
pub(super) struct Passes {
    order: SortOrder,
    limit: usize,
    parts_bytes_max: usize,
    entries: Vec<Entry>,
    /// How many entries the last sorting has left.
    sorted: usize,
    /// Bytes of the keys of all entries, and of their parts.
    keys_bytes: usize,
    parts_bytes: usize,
    /// Where the parts of this pass begin in their values, and how long they are at most.
    offset: usize,
    width: usize,
    /// What all values of this pass begin with. The next pass skips that.
    common: Option<Bytes>,
    /// The keys that a further pass has yet to read, with the indices of their entries.
    tied: BTreeMap<Bytes, usize>,
}

struct Entry {
    /// The order that earlier passes have found. Values of one group are equal, or have the same bytes before the part.
    group: usize,
    part: Box<[u8]>,
    digest: Digest,
    /// The key, without its value.
    kv: KeyValue,
}

impl Passes {
    pub(super) fn new(request: &RangeRequest, parts_bytes_max: usize) -> Self {
        Self {
            order: request.sort_order,
            limit: request.keys_max(),
            parts_bytes_max,
            entries: Vec::new(),
            sorted: 0,
            keys_bytes: 0,
            parts_bytes: 0,
            offset: 0,
            width: WIDTH_MAX,
            common: None,
            tied: BTreeMap::new(),
        }
    }

    /// Adds a key in the first pass. Returns whether there are more keys than the limit now.
    pub(super) fn offer(&mut self, kv: &KeyValue) -> bool {
        // The key is a part of the message that has the value, and would keep that message in memory.
        let bare = KeyValue { key: Bytes::copy_from_slice(&kv.key), value: Bytes::new(), ..*kv };
        self.keys_bytes += kv.key.len();
        self.entries.push(Entry { group: 0, part: Box::default(), digest: digest(&kv.value), kv: bare });
        self.keep_part(self.entries.len() - 1, &kv.value);
        let has_more = self.entries.len() > self.limit;
        if self.entries.len() / 2 >= self.limit.max(self.sorted) {
            self.sort();
        }
        has_more
    }

    /// The keys that are still to be read again; `None` if the order is known.
    pub(super) fn rest(&self) -> Option<KeyRange> {
        let (first, _) = self.tied.first_key_value()?;
        let (last, _) = self.tied.last_key_value()?;
        Some(KeyRange { key: first.clone(), range_end: [&last[..], &[0]].concat().into() })
    }

    /// Takes a piece of the [rest](Self::rest), which has all keys before `next`.
    pub(super) fn reread(&mut self, kvs: &[KeyValue], next: Option<&Bytes>) {
        for kv in kvs {
            if let Some(&index) = self.tied.get(&kv.key) {
                self.keep_part(index, &kv.value);
            }
        }
        self.tied = next.map(|next| self.tied.split_off(next)).unwrap_or_default();
        if self.tied.is_empty() {
            self.end_pass();
        }
    }

    /// Sorts by the parts of this pass, and finds the keys that need a further one.
    pub(super) fn end_pass(&mut self) {
        self.sort();
        let mut index = 0;
        for run in self.entries.chunk_by_mut(Entry::is_level_with) {
            let group = index;
            let is_tied = run[0].part.len() == self.width && !are_equal(run);
            for entry in run {
                entry.group = group;
                entry.part = Box::default();
                if is_tied {
                    self.tied.insert(entry.kv.key.clone(), index);
                }
                index += 1;
            }
        }
        self.offset = (self.offset + self.width).max(self.common.take().map_or(0, |common| common.len()));
        self.width = WIDTH_MAX;
        self.parts_bytes = 0;
    }

    /// How many keys are kept, and the bytes that they take besides a [`KeyValue`] for each.
    pub(super) fn size(&self) -> (usize, usize) {
        let entries = self.entries.len() * (size_of::<Entry>() - size_of::<KeyValue>());
        let tied = self.tied.len() * size_of::<(Bytes, usize)>();
        (self.entries.len(), entries + tied + self.keys_bytes + self.parts_bytes)
    }

    /// The keys, which are in order after the last pass.
    pub(super) fn finish(self) -> Vec<KeyValue> {
        self.entries.into_iter().take(self.limit).map(|entry| entry.kv).collect()
    }

    fn keep_part(&mut self, index: usize, value: &[u8]) {
        let common = self.common.get_or_insert_with(|| Bytes::copy_from_slice(value));
        if !value.starts_with(common) {
            common.truncate(common.iter().zip(value).take_while(|(one, other)| one == other).count());
        }
        let rest = value.get(self.offset..).unwrap_or_default();
        self.entries[index].part = rest[..rest.len().min(self.width)].into();
        self.parts_bytes += self.entries[index].part.len();
        while self.parts_bytes > self.parts_bytes_max && self.width > WIDTH_MIN {
            self.width = WIDTH_MIN.max(self.width / 2);
            for entry in self.entries.iter_mut().filter(|entry| entry.part.len() > self.width) {
                self.parts_bytes -= entry.part.len() - self.width;
                entry.part = entry.part[..self.width].into();
            }
        }
    }

    /// Sorts the entries, and drops those that are beyond the limit whatever further passes find.
    fn sort(&mut self) {
        self.entries.sort_unstable_by(|one, other| {
            let by_part = || self.order.applied_to(one.part.cmp(&other.part));
            one.group.cmp(&other.group).then_with(by_part).then_with(|| one.kv.key.cmp(&other.kv.key))
        });
        let mut kept = 0;
        for run in self.entries.chunk_by(Entry::is_level_with) {
            kept += run.len();
            if kept >= self.limit {
                kept = if are_equal(run) { self.limit } else { kept };
                break;
            }
        }
        for dropped in self.entries.drain(kept..) {
            self.keys_bytes -= dropped.kv.key.len();
            self.parts_bytes -= dropped.part.len();
        }
        self.sorted = kept;
    }
}

impl Entry {
    fn is_level_with(&self, other: &Self) -> bool {
        self.group == other.group && self.part == other.part
    }
}

/// Whether these keys have the same value.
fn are_equal(run: &[Entry]) -> bool {
    run.iter().all(|entry| entry.digest == run[0].digest)
}
