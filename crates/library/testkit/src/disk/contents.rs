//! The bytes of one simulated file: those that readers see, and those that would survive a power cut.
//!
//! Invariant: if the two differ in a sector, the sector is either dirty, and the next sync makes it durable, or it was
//! lost by a failed sync, and only writing it again can make it durable.

use super::SECTOR_BYTES;
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

#[derive(Clone, Debug, Default)]
pub(super) struct Contents {
    current: Arc<Vec<u8>>,
    synced: Arc<Vec<u8>>,
    /// The numbers of the sectors written since the last sync. Ranges may overlap, and may have been cut off since.
    dirty: Vec<Range<usize>>,
    /// The numbers of sectors that cannot be read until they are written.
    unreadable: BTreeSet<usize>,
    /// The number of open handles, which keep the file alive after its name is removed.
    pub(super) handles: u32,
}

impl Contents {
    /// An empty file with one open handle.
    pub(super) fn opened() -> Contents {
        Contents { handles: 1, ..Contents::default() }
    }

    pub(super) fn length(&self) -> usize {
        self.current.len()
    }

    pub(super) fn read(&self, offset: usize, length: usize) -> Option<&[u8]> {
        self.current.get(offset..offset.checked_add(length)?)
    }

    /// Whether the disk can read all of these bytes.
    pub(super) fn is_readable(&self, offset: usize, length: usize) -> bool {
        let sectors = offset / SECTOR_BYTES..offset.saturating_add(length).div_ceil(SECTOR_BYTES);
        sectors.is_empty() || self.unreadable.range(sectors).next().is_none()
    }

    /// Loses these bytes: they cannot be read until they are written again.
    pub(super) fn wear_out(&mut self, offset: usize, length: usize) {
        let end = offset.saturating_add(length).min(self.length());
        self.edit(|bytes| bytes[offset.min(end)..end].fill(0xee));
        self.unreadable.extend(offset / SECTOR_BYTES..end.div_ceil(SECTOR_BYTES));
    }

    pub(super) fn write(&mut self, offset: usize, bytes: &[u8]) {
        if bytes.is_empty() {
            return;
        }
        let end = offset + bytes.len();
        if end > self.current.len() {
            self.set_length(end);
        }
        let current = Arc::make_mut(&mut self.current);
        current[offset..end].copy_from_slice(bytes);
        let sectors = offset / SECTOR_BYTES..end.div_ceil(SECTOR_BYTES);
        self.unreadable.retain(|sector| !sectors.contains(sector));
        self.mark_dirty(sectors);
    }

    pub(super) fn set_length(&mut self, length: usize) {
        let grown_from = self.current.len() / SECTOR_BYTES;
        Arc::make_mut(&mut self.current).resize(length, 0);
        // The zeros of a grown file count as written, because an earlier, longer version may have left other bytes
        // there.
        self.mark_dirty(grown_from..length.div_ceil(SECTOR_BYTES));
    }

    fn mark_dirty(&mut self, sectors: Range<usize>) {
        match self.dirty.last_mut() {
            _ if sectors.is_empty() => {}
            Some(last) if (last.start..=last.end).contains(&sectors.start) => last.end = last.end.max(sectors.end),
            Some(_) | None => self.dirty.push(sectors),
        }
    }

    pub(super) fn sync(&mut self) {
        let synced = Arc::make_mut(&mut self.synced);
        synced.resize(self.current.len(), 0);
        for sectors in self.dirty.drain(..) {
            let [start, end] = [sectors.start, sectors.end].map(|sector| (sector * SECTOR_BYTES).min(synced.len()));
            synced[start..end].copy_from_slice(&self.current[start..end]);
        }
    }

    /// A failed sync, as common file systems behave: the pages are marked clean although they were not written, so
    /// readers still see them, but no later sync writes them.
    pub(super) fn lose_sync(&mut self) {
        self.dirty.clear();
    }

    /// Undoes all unsynced changes, except for the sectors and the change of length for which `keep` returns true.
    pub(super) fn power_cut(&mut self, mut keep: impl FnMut(u64) -> bool) {
        let is_there = |sector: &usize| sector * SECTOR_BYTES < self.current.len();
        let dirty: BTreeSet<usize> = self.dirty.drain(..).flatten().filter(is_there).collect();
        if !dirty.is_empty() || self.current.len() != self.synced.len() {
            let mut survivor = self.synced.as_ref().clone();
            let cut = self.current.len();
            if cut < survivor.len() && keep(offset_of(cut / SECTOR_BYTES)) {
                survivor.truncate(cut);
            }
            for sector in dirty {
                if keep(offset_of(sector)) {
                    let start = sector * SECTOR_BYTES;
                    let end = (start + SECTOR_BYTES).min(cut);
                    survivor.resize(survivor.len().max(end), 0);
                    survivor[start..end].copy_from_slice(&self.current[start..end]);
                }
            }
            self.synced = Arc::new(survivor);
        }
        self.current = Arc::clone(&self.synced);
        self.handles = 0;
    }

    /// Changes both the visible and the durable bytes.
    pub(super) fn edit(&mut self, change: impl FnOnce(&mut Vec<u8>)) {
        change(Arc::make_mut(&mut self.current));
        self.synced = Arc::clone(&self.current);
        self.dirty.clear();
    }
}

fn offset_of(sector: usize) -> u64 {
    (sector as u64).saturating_mul(SECTOR_BYTES as u64)
}
