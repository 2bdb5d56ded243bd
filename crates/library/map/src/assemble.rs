//! Assembles the content of a map from chunks.

use super::node::Leaf;
use super::stored::Path;
use super::stored::difference::Difference;
use super::verify::Pruned;
use super::{AssembleError, Chunk, Content, MerkleMap, Snapshot, VerifiedChunk};
use crate::stored::InStore;
use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::Digest;

/// Into how many ranges the missing part is divided, at most: enough to ask many peers at once, and so few that most
/// chunks end because they are full, not because their range ends.
const CUTS_MAX: usize = 16;

/// Missing ranges, at most. Beyond that, donors are not used any more, because the parts taken from them leave gaps in
/// between.
const RANGES_MAX: usize = 1024;

/// Donors, at most: other contents from which unchanged parts are taken.
const DONORS_MAX: usize = 4;

/// The maximum number of bytes that each entry is expected to have. The first entries are sessions, which can be far
/// larger.
const ENTRY_BYTES_EXPECTED_MAX: usize = 256;

/// Rebuilds a map from verified chunks, which may come in any order. Every chunk was verified against the root, so no
/// peer can insert a wrong entry or omit one, and the memory is bounded by the size of the content.
///
/// A chunk also shows parts of the trie outside its own range. They show where the missing part can be divided, so that
/// several peers can be asked at once. And if an older content has a large subtree with the same digest, that subtree
/// need not be fetched: see [`Assembler::reuse`].
///
/// A donor on disk is too large to be copied. The map then starts as that donor, and each chunk corrects its range.
#[derive(Clone, Debug)]
pub struct Assembler {
    pub(crate) root: Digest,
    /// The start and the end (exclusive) of each missing range. The ranges do not overlap.
    missing: BTreeMap<Bytes, Option<Bytes>>,
    map: MerkleMap,
    /// Bytes of the keys and values in all chunks so far, each counted once.
    fed: u64,
    /// The entries of the whole content, once a chunk has proved their number.
    total: u64,
    donors: Vec<Snapshot>,
    /// The donor on disk from which the map has started, and how many entries of the map are known to be right.
    start: Option<(Snapshot, u64)>,
}

impl Assembler {
    /// Starts to assemble the content with this root.
    pub fn new(root: Digest) -> Self {
        let missing = BTreeMap::from([(Bytes::new(), None)]);
        Self { root, missing, map: MerkleMap::new(), fed: 0, total: 0, donors: Vec::new(), start: None }
    }

    /// From now on, takes subtrees from `donor` that are also in the wanted content, unless they are much smaller than
    /// a chunk. The donor need not be trusted. Only the first few donors are used.
    pub fn reuse(&mut self, donor: Snapshot) {
        if let Some(store) = donor.map().store() {
            self.map.overflow_into(store);
        }
        if donor.is_empty() || self.start.is_some() {
            return;
        }
        if !donor.map().is_stored() {
            if self.donors.len() < DONORS_MAX {
                self.donors.push(donor);
            }
        } else if donor.map().whole_base().is_some() && self.total == 0 {
            // The map can start as the donor only before the first chunk, whose entries would be lost.
            self.map = donor.to_map();
            self.donors = Vec::from([donor.clone()]);
            self.start = Some((donor, 0));
        }
    }

    /// The donor on disk, from which peers may send the difference.
    pub(crate) fn start(&self) -> Option<&Snapshot> {
        self.start.as_ref().map(|(donor, _)| donor)
    }

    /// The missing ranges in key order: the start and the end (exclusive) of each.
    pub fn missing(&self) -> impl Iterator<Item = (&Bytes, Option<&Bytes>)> {
        self.missing.iter().map(|(from, to)| (from, to.as_ref()))
    }

    /// What a donor has of a range, as the base of a delta: see [`Chunk::encode_against`]. A donor may have gaps, so it
    /// is the one whose entries begin first. The same arguments give the same chunk until a donor is added.
    pub fn base(&self, from: &[u8], to: Option<&[u8]>, max_bytes: usize) -> Option<Chunk> {
        let firsts = self.donors.iter().filter_map(|donor| Some((donor.map().scan(from, to).next()?.0, donor)));
        let (_, donor) = firsts.min_by(|(first, _), (other, _)| first.cmp(other))?;
        donor.prove_range(from, to, max_bytes).ok()
    }

    /// The number of entries so far.
    pub fn len(&self) -> usize {
        let right = self.start.as_ref().map(|(_, right)| usize::try_from(self.total.min(*right)).unwrap_or(usize::MAX));
        right.unwrap_or(self.map.len())
    }

    /// The number of entries in the end; 0 before the first chunk.
    pub fn total(&self) -> u64 {
        self.total
    }

    /// Whether there are no entries yet.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Bytes of the keys and values in all chunks so far, each counted once, even if it came several times.
    pub fn fed(&self) -> u64 {
        self.fed
    }

    /// Adds the entries of a chunk, and what donors have of the rest. A chunk that is refused changes nothing.
    pub fn feed(&mut self, chunk: &VerifiedChunk) -> Result<(), AssembleError> {
        let from = chunk.from();
        let next = chunk.next();
        if chunk.root() != self.root {
            return Err(AssembleError::WrongRoot);
        }
        if self.overlapping(from, next).is_empty() {
            return Err(AssembleError::Superfluous);
        }
        if chunk.entries().is_empty() && !self.finishes_range(next) {
            return Err(AssembleError::NoProgress);
        }
        if chunk.entries().iter().any(|(_, content)| matches!(content, Content::Digest(_))) {
            return Err(AssembleError::ValueMissing);
        }
        if self.total == 0 {
            self.expect(chunk);
        }
        self.total = chunk.map_len();
        self.write(chunk);
        self.cover(from, next);
        // A subtree that is taken splits a range, and each range needs a proof. Small ones come cheaper in a delta.
        let entries_min = chunk.entries().len() / 4;
        for pruned in chunk.beyond() {
            self.take_from_donor(pruned, entries_min);
        }
        // Divides at the largest subtrees first, and only as long as the ranges are larger than a chunk.
        let left = usize::try_from(chunk.map_len()).unwrap_or(usize::MAX).saturating_sub(self.len());
        let worthwhile = CUTS_MAX.min(left / chunk.entries().len().max(1));
        for pruned in chunk.beyond().rev() {
            if self.missing.len() < worthwhile {
                self.cut(pruned.first_key());
            }
        }
        Ok(())
    }

    /// Moves the map to its store at once, if the first chunk shows that the content will be too large for memory.
    fn expect(&mut self, chunk: &VerifiedChunk) {
        let bytes: usize = values(chunk).map(|(key, value, _)| key.len() + value.len()).sum();
        let each = (bytes / chunk.entries().len().max(1)).min(ENTRY_BYTES_EXPECTED_MAX) as u64;
        let limit = self.map.store().map_or(u64::MAX, |store| store.layout().memory_bytes as u64);
        if !self.map.is_stored() && chunk.map_len().saturating_mul(each) > limit {
            // If the disk is full, the map tries again as it grows.
            let _ = self.map.merge();
        }
    }

    /// Gives the range of a chunk the entries of that chunk, and no others.
    fn write(&mut self, chunk: &VerifiedChunk) {
        let before = if self.start.is_some() { self.map.clone() } else { MerkleMap::new() };
        let mut present = before.scan(chunk.from(), chunk.next().map(AsRef::as_ref)).peekable();
        for (key, value, digest) in values(chunk) {
            while let Some((gone, _)) = present.next_if(|(old, _)| **old < **key) {
                self.map.remove(&gone);
            }
            if present.next_if(|(old, _)| **old == **key).is_none_or(|(_, old)| *old != *value) {
                let known = self.map.insert_leaf(key, Arc::new(Leaf::hashed(key, value, *digest)));
                self.fed += if known.as_ref() == Some(value) { 0 } else { (key.len() + value.len()) as u64 };
            }
        }
        for (gone, _) in present {
            self.map.remove(&gone);
        }
        self.count_right(chunk.entries().len() as u64);
    }

    /// Applies a difference from the donor on disk, which was verified from the key `from` on.
    pub(crate) fn apply(&mut self, from: &Bytes, difference: Difference) -> Result<(), AssembleError> {
        let Difference { next, total, entries, changes, beyond } = difference;
        if self.overlapping(from, next.as_ref()).is_empty() {
            return Err(AssembleError::Superfluous);
        }
        let finishes = self.finishes_range(next.as_ref());
        if changes.is_empty() && !finishes {
            return Err(AssembleError::NoProgress);
        }
        for (key, value) in changes {
            self.fed += (key.len() + value.as_ref().map_or(0, Bytes::len)) as u64;
            match value {
                Some(value) => drop(self.map.insert_leaf(&key, Arc::new(Leaf::new(&key, &value)))),
                None => drop(self.map.remove(&key)),
            }
        }
        self.total = total;
        self.count_right(entries);
        self.cover(from, next.as_ref());
        for at in beyond.into_iter().rev() {
            if !finishes && self.missing.len() < CUTS_MAX {
                self.cut(at);
            }
        }
        Ok(())
    }

    fn count_right(&mut self, entries: u64) {
        if let Some((_, right)) = &mut self.start {
            *right = right.saturating_add(entries);
        }
    }

    /// Whether a range that ends at `next` ends where a missing range does.
    fn finishes_range(&self, next: Option<&Bytes>) -> bool {
        next.is_none_or(|next| self.missing.values().any(|end| end.as_ref() == Some(next)))
    }

    /// The part of the content that is here, as a donor for another assembler.
    pub fn into_partial(mut self) -> Snapshot {
        if self.map.is_stored() {
            // If the disk is full, the next assembler does without this donor.
            let _ = self.map.merge();
        }
        self.map.seal()
    }

    /// The part of the content that has reached a store by now, as a donor for an assembler in another process.
    pub fn stored_part(&self) -> Option<Snapshot> {
        Some(self.map.without_layer()?.seal())
    }

    /// The complete map, which has the expected root.
    pub fn finish(self) -> Result<MerkleMap, AssembleError> {
        if !self.missing.is_empty() {
            return Err(AssembleError::Unfinished);
        }
        if self.map.root() != self.root {
            return Err(AssembleError::WrongRoot);
        }
        Ok(self.map)
    }

    /// Takes a subtree from a donor that has one with the same digest, unless it has fewer than `entries_min` entries.
    fn take_from_donor(&mut self, pruned: &Pruned, entries_min: usize) {
        let start = pruned.first_key();
        let end = pruned.end();
        if self.missing.len() >= RANGES_MAX || self.overlapping(&start, end.as_ref()).is_empty() {
            return;
        }
        if let Some(base) = self.start().and_then(|donor| donor.map().whole_base()) {
            let slot = base.slot(&Path { bytes: start.clone(), nibbles: pruned.path.len() });
            if let Some(same) = slot.filter(|slot| slot.digest == pruned.digest && slot.entries >= entries_min as u64) {
                self.count_right(same.entries);
                self.cover(&start, end.as_ref());
            }
            return;
        }
        let has_it = |donor: &&Snapshot| donor.map().layer().slot_digest(&pruned.path) == Some(pruned.digest);
        let is_large = |donor: &&Snapshot| donor.range(&start, end.as_deref()).take(entries_min).count() == entries_min;
        if let Some(donor) = self.donors.iter().find(has_it).filter(is_large) {
            // Shared, so that they take no more memory and are not hashed again.
            for (key, _) in donor.range(&start, end.as_deref()) {
                self.map.insert_leaf(key, Arc::clone(donor.map().layer().leaf(key).expect("the donor has listed it")));
            }
            self.cover(&start, end.as_ref());
        }
    }

    /// The starts of the missing ranges that overlap the range from `from` to `next`.
    fn overlapping(&self, from: &Bytes, next: Option<&Bytes>) -> Vec<Bytes> {
        let begins_before = self.missing.iter().filter(|(start, _)| next.is_none_or(|next| *start < next));
        let overlaps = begins_before.filter(|(_, end)| end.as_ref().is_none_or(|end| end > from));
        overlaps.map(|(start, _)| start.clone()).collect()
    }

    /// Removes a range from the missing ones.
    fn cover(&mut self, from: &Bytes, next: Option<&Bytes>) {
        for start in self.overlapping(from, next) {
            let end = self.missing.remove(&start).flatten();
            if let Some(next) = next.filter(|next| end.as_ref().is_none_or(|end| *next < end)) {
                self.missing.insert(next.clone(), end);
            }
            if start < *from {
                self.missing.insert(start, Some(from.clone()));
            }
        }
    }

    /// Divides the missing range that contains `at`, if there is one.
    fn cut(&mut self, at: Bytes) {
        let Some((start, end)) = self.missing.range_mut(..at.clone()).next_back() else { return };
        if *start < at && end.as_ref().is_none_or(|end| at < *end) {
            let end = end.replace(at.clone());
            self.missing.insert(at, end);
        }
    }
}

/// The entries of a chunk that have their values, each with its digest.
fn values(chunk: &VerifiedChunk) -> impl Iterator<Item = (&Bytes, &Bytes, &Digest)> {
    chunk.entries().iter().zip(chunk.leaves()).filter_map(|((key, content), digest)| match content {
        Content::Value(value) => Some((key, value, digest)),
        Content::Digest(_) => None,
    })
}

#[cfg(test)]
mod tests;
