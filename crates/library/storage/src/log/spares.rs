//! Files that are kept to become segments: filled with zeros in advance, or obsolete segments.
//!
//! Invariant: no spare would belong to the log after a power cut at this moment. Segments become spares only after the
//! base that makes them obsolete is durable; if a power cut brings their old names back, recovery ignores them,
//! whatever was written to them since.

use super::error::LogError;
use super::parity;
use super::recovery::Live;
use super::segment;
use super::writer::LogOptions;
use crate::{Disk, DiskError, DiskFile};

#[derive(Debug)]
pub(super) struct Spares<D: Disk> {
    disk: D,
    options: LogOptions,
    names: Vec<String>,
    /// The number of the next spare to be created.
    next: u64,
}

/// A file that is about to become a segment.
pub(super) struct Candidate<F> {
    pub(super) name: String,
    pub(super) file: F,
    pub(super) blocks: u32,
}

impl<D: Disk> Spares<D> {
    /// Starts without spares. Removes those of an earlier run, and all `obsolete` segments. These cannot be reused: a
    /// rename that was not synced may leave both names after a crash, so such a file may be a second name of a live
    /// segment. Nothing is synced: if the names come back, they are removed at the next start.
    pub(super) fn start(disk: &D, options: LogOptions, obsolete: &[String]) -> Result<Spares<D>, LogError> {
        let leftover = disk.list()?.into_iter().filter(|name| segment::is_spare(name));
        for name in leftover.chain(obsolete.iter().cloned()) {
            disk.remove(&name)?;
        }
        Ok(Spares { disk: disk.clone(), options, names: Vec::new(), next: 0 })
    }

    /// Turns segments into spares, or removes them. They must be durably obsolete. Nothing is synced, because it does
    /// not matter if a power cut brings their names back.
    pub(super) fn recycle(&mut self, sequences: impl Iterator<Item = u64>) -> Result<(), LogError> {
        for sequence in sequences {
            self.keep_or_remove(&segment::name_of(sequence))?;
        }
        Ok(())
    }

    /// Removes all spares. Nothing is synced.
    pub(super) fn remove_all(&mut self) -> Result<(), DiskError> {
        for name in self.names.drain(..) {
            self.disk.remove(&name)?;
        }
        Ok(())
    }

    /// Creates a spare unless there is one.
    pub(super) fn prepare(&mut self) -> Result<(), LogError> {
        if self.names.is_empty() {
            let mut candidate = self.create(self.options.standard_blocks(), 0)?;
            let synced = candidate.file.sync().and_then(|()| self.disk.sync_dir());
            synced.map_err(|error| self.discard(&candidate.name, error))?;
            self.names.push(candidate.name);
        }
        Ok(())
    }

    /// Returns a file with space for a header and data, `needed` blocks together, and at least of the standard size. In
    /// a new file, the caller must write the first `unfilled` blocks. The file is not synced.
    pub(super) fn take(&mut self, needed: u32, unfilled: u32) -> Result<Candidate<D::File>, LogError> {
        let standard = self.options.standard_blocks();
        let blocks = parity::blocks_for(needed, standard);
        if blocks == standard
            && let Some(name) = self.names.pop()
        {
            let file = self.disk.open(&name)?;
            return Ok(Candidate { name, file, blocks: standard });
        }
        self.create(blocks, unfilled)
    }

    fn create(&mut self, blocks: u32, unfilled: u32) -> Result<Candidate<D::File>, LogError> {
        let name = self.new_name();
        let mut file = self.disk.create(&name)?;
        let filled = segment::fill_with_zeros(&mut file, unfilled, blocks);
        filled.map_err(|error| self.discard(&name, error))?;
        Ok(Candidate { name, file, blocks })
    }

    /// Removes a file that cannot become a segment because of `error`: on a full disk it would use up the remaining
    /// space, and after a failed sync its data may never be written to the disk, even if a later sync succeeds.
    pub(super) fn discard(&self, name: &str, error: DiskError) -> LogError {
        // If this fails, too, the next start removes the file.
        let _ = self.disk.remove(name);
        error.into()
    }

    fn new_name(&mut self) -> String {
        let name = segment::spare_name_of(self.next);
        self.next = self.next.saturating_add(1);
        name
    }

    fn keep_or_remove(&mut self, segment: &str) -> Result<(), LogError> {
        let length = self.disk.open(segment)?.length()?;
        let fits = length == segment::offset_of(self.options.standard_blocks());
        if !fits || self.names.len() >= self.options.spares_max {
            self.disk.remove(segment)?;
            return Ok(());
        }
        let spare = self.new_name();
        self.disk.rename(segment, &spare)?;
        self.names.push(spare);
        Ok(())
    }
}

/// Bytes of all live segments.
pub(super) fn bytes_of(live: &[Live]) -> u64 {
    live.iter().map(|segment| segment::offset_of(segment.blocks)).sum()
}
