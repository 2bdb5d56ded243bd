//! Merges changes into a base, and cleans the oldest part of its store on the way.
//!
//! Each pointer has the lowest position of the records below it. So the top says which positions a base needs, and a
//! merge finds the oldest live records without reading any others. It appends them again, after which the store can
//! free everything before them. Every merge cleans in proportion to what was written, whichever thread runs it.

use super::builder::{BuildError, Builder};
use super::walker::Walker;
use super::{Base, Content, Manifest, OpenWriter, Part, Pointer, WriteError, Writer};
use crate::trie::Trie;
use alloc::boxed::Box;
use alloc::vec::Vec;
use bytes::Bytes;
use core::cmp::Ordering;
use synod_kernel::Digest;

/// Bytes that a merge may move for each byte that changes have taken. To get past records that never change then takes
/// at most a third of their size in addition.
const PACE: u64 = 3;
/// Positions are cleaned in rounds, each for at most this share of the live bytes. A round goes through the keys in
/// order, so it writes each branch once, and it needs no more free space than its share.
const ROUND_SHARE: u64 = 8;

/// Which records a merge moves.
#[derive(Debug, Default)]
pub(super) struct Cleaning {
    /// The records before this position are moved.
    before: u64,
    bytes_max: u64,
    moved_bytes: u64,
}

impl Cleaning {
    fn plan(base: &Base, writer: &dyn Writer, moved_max: u64) -> Self {
        let layout = base.store.layout();
        let live = base.manifest.record_bytes;
        let tolerated = live + live / 100 * layout.obsolete_percent + layout.slack_bytes;
        let wasted = |top: &Pointer| writer.position().saturating_sub(writer.pinned_with(top.oldest) + tolerated);
        let excess = |top: &Pointer| wasted(top).max(base.store.expired_before().saturating_sub(top.oldest));
        let Some(top) = base.manifest.top.filter(|top| excess(top) > 0) else { return Self::default() };
        // Rounds end at multiples of a power of two, so that a merge goes on with the round of the merge before it.
        let round = 1 << (live / ROUND_SHARE).max(layout.slack_bytes).max(1).ilog2();
        // Other maps may have written since. That counts only so far, or two maps would outbid each other's cleaning.
        let others = writer.position().saturating_sub(top.position).min(base.changed_bytes + layout.slack_bytes);
        let bytes_max = ((base.changed_bytes + others) * PACE).max(layout.slack_bytes).min(moved_max);
        // A merge that may move more than a round takes several rounds at once.
        let rounds = (bytes_max.min(excess(&top)) / round).saturating_add(1);
        Self { before: (top.oldest / round + rounds) * round, bytes_max, moved_bytes: 0 }
    }

    fn is_due(&self, pointer: &Pointer) -> bool {
        pointer.oldest < self.before && self.moved_bytes < self.bytes_max
    }

    /// Arranges for the next part of a walk to be written again.
    fn begin_to_move(&mut self, pointer: &Pointer, walker: &mut Walker<'_>) -> Option<Part> {
        self.moved_bytes += u64::from(pointer.length);
        if !pointer.is_branch {
            return walker.take().map(|part| Part { content: Content::Moving(*pointer), ..part });
        }
        // Small buckets go along. Otherwise their branch would be written again for each of them.
        let is_small = |child: &Pointer| !child.is_branch && child.length / 2 < pointer.length;
        for part in walker.open() {
            if let Some(bucket) = part.pointer().copied().filter(is_small) {
                self.moved_bytes += u64::from(bucket.length);
                part.content = Content::Moving(bucket);
            }
        }
        None
    }
}

/// Gives the builder the parts of a walk, with the changes in place of the entries that they replace or remove.
pub(super) fn merge(
    walker: &mut Walker<'_>,
    changes: impl Iterator<Item = (Bytes, Option<Bytes>)>,
    builder: &mut Builder<'_>,
    cleaning: &mut Cleaning,
) -> Result<(), BuildError> {
    let mut changes = changes.peekable();
    loop {
        let part = walker.peek();
        let order = match (part, changes.peek()) {
            (None, None) => return Ok(()),
            (None, Some(_)) => Ordering::Greater,
            (Some(part), change) => change.map_or(Ordering::Less, |(key, _)| part.compare(key)),
        };
        let is_moving = part.is_some_and(|part| matches!(part.content, Content::Moving(_)));
        let next = match (order, part.and_then(Part::pointer).copied()) {
            (Ordering::Less, Some(pointer)) if !is_moving && cleaning.is_due(&pointer) => {
                cleaning.begin_to_move(&pointer, walker)
            }
            (Ordering::Less, _) => walker.take(),
            (Ordering::Equal, Some(_)) => {
                walker.open();
                None
            }
            (Ordering::Equal, None) => {
                walker.take();
                None
            }
            (Ordering::Greater, _) => changes.next().and_then(|(key, value)| Some(Part::entry(key, value?))),
        };
        next.map(|part| builder.push(part)).transpose()?;
    }
}

impl BuildError {
    fn into_write_error(self) -> WriteError {
        match self {
            Self::Write(error) => error,
            Self::Misfit => unreachable!("a walk and a layer have their parts in order"),
        }
    }
}

impl Base {
    /// The base with the changes of a layer. Its keys and values have `bytes` bytes. On a disk without room for a
    /// merge, the changes come before the cleaning.
    pub(crate) fn merged(&self, layer: &Trie, bytes: u64, open: OpenWriter) -> Result<Self, WriteError> {
        let moving = |moved_max| self.merged_moving(open(&*self.store), layer.changes(), bytes, moved_max);
        moving(u64::MAX).or_else(|_| moving(self.store.layout().slack_bytes)).or_else(|_| moving(0))
    }

    /// Returns the base with the changes of a layer, like `merged`, but does no cleaning.
    pub(crate) fn merged_without_cleaning(
        &self,
        layer: &Trie,
        bytes: u64,
        open: OpenWriter,
    ) -> Result<Self, WriteError> {
        self.merged_moving(open(&*self.store), layer.changes(), bytes, 0)
    }

    fn merged_moving(
        &self,
        mut writer: Box<dyn Writer + '_>,
        changes: impl Iterator<Item = (Bytes, Option<Bytes>)>,
        bytes: u64,
        moved_max: u64,
    ) -> Result<Self, WriteError> {
        let mut walker = self.walk(&[], None);
        let mut cleaning = Cleaning::plan(self, &*writer, moved_max);
        let mut builder = Builder::new(&*self.store, Some(&mut *writer));
        let top = merge(&mut walker, changes, &mut builder, &mut cleaning).and_then(|()| builder.finish());
        let written = builder.written_bytes;
        let replaced = builder.replaced_bytes + walker.opened_bytes;
        let record_bytes = (self.manifest.record_bytes + written).saturating_sub(replaced);
        let manifest = Manifest { top: top.map_err(BuildError::into_write_error)?, bytes, record_bytes };
        Self::finish(&self.store, writer, manifest, written.saturating_sub(cleaning.moved_bytes))
    }

    /// The digest that the top would have after these changes. Writes nothing.
    pub(crate) fn digest_with(&self, changes: impl Iterator<Item = (Bytes, Option<Bytes>)>) -> Option<Digest> {
        let mut builder = Builder::new(&*self.store, None);
        let merged = merge(&mut self.walk(&[], None), changes, &mut builder, &mut Cleaning::default());
        merged
            .and_then(|()| builder.close())
            .expect("the parts are in order, and nothing is written")
            .map(|top| top.digest)
    }

    /// The length of the key that has `rank` entries before it. This reads one record on each level.
    pub(crate) fn key_bytes_at(&self, mut rank: u64) -> Option<usize> {
        let mut part = Part::top(self.manifest.top?);
        while part.pointer().is_some() {
            let mut parts = Vec::new();
            part.try_open(&*self.store, &mut parts)?;
            part = parts.into_iter().find(|part| {
                let entries = part.pointer().map_or(1, |pointer| pointer.entries);
                rank.checked_sub(entries).map(|rest| rank = rest).is_none()
            })?;
        }
        Some(part.path.bytes.len())
    }

    /// Whether all records can be read.
    pub(crate) fn is_readable(&self) -> bool {
        let mut pending = Vec::from_iter(self.manifest.top.map(Part::top));
        while let Some(part) = pending.pop() {
            if part.pointer().is_some() && part.try_open(&*self.store, &mut pending).is_none() {
                return false;
            }
        }
        true
    }

    /// The base without the subtrees whose records cannot be read. This reads all records.
    pub(crate) fn salvaged(&self) -> Result<Self, WriteError> {
        let mut writer = self.store.writer();
        let mut pending = Vec::from_iter(self.manifest.top.map(Part::top));
        let mut builder = Builder::new(&*self.store, Some(&mut *writer));
        let mut bytes = 0;
        let mut kept = 0;
        while let Some(part) = pending.pop() {
            let mut parts = Vec::new();
            let Some(&pointer) = part.try_open(&*self.store, &mut parts).and(part.pointer()) else { continue };
            if pointer.is_branch {
                pending.extend(parts.into_iter().rev());
                continue;
            }
            for entry in parts {
                if let Content::Value(value) = entry.content {
                    bytes += (entry.path.bytes.len() + value.len()) as u64;
                }
            }
            kept += u64::from(pointer.length);
            builder.push(part).map_err(BuildError::into_write_error)?;
        }
        let top = builder.finish().map_err(BuildError::into_write_error)?;
        let record_bytes = (kept + builder.written_bytes).saturating_sub(builder.replaced_bytes);
        Self::finish(&self.store, writer, Manifest { top, bytes, record_bytes }, 0)
    }
}
