//! Appends records, and removes the files that no map needs. One thread at a time does either.
//!
//! The merge of a checkpoint can take seconds, and an executor whose layer is full cannot go on without a merge of its
//! own. So a checkpoint locks the end of the store for one record at a time, and an early merge puts all its records
//! between two of those. Each record still lies behind those below it.

use super::{RecordFile, RecordFiles, lock, name_of, parity, remove};
use crate::tag::{Tag, TagKey};
use crate::{Disk, DiskError, DiskFile, Failure, Operation};
use std::ops::Range;
use std::sync::{Arc, MutexGuard, Weak};
use synod_kernel::Digest;
use synod_state::map::stored::{FilePin, Pointer, WriteError, Writer};

/// Records are written in pieces of this many bytes.
const BUFFER_BYTES: usize = 256 << 10;
/// The written records are synced each time this many bytes were written. One large sync at the end would delay those
/// of the log.
const SYNC_BYTES: usize = 1 << 20;
/// A file takes at most `1 / FILE_SHARE` of the store, so that there are few files, and space is freed in small steps.
const FILE_SHARE: u64 = 32;
/// The maximum number of bytes of a file. Its parity mends only one stretch.
const FILE_BYTES_MAX: u64 = 1 << 30;

/// The end of the store, and who needs its files.
pub(super) struct AppendHead<F> {
    /// The file that is appended to, and its first position.
    file: Option<(u64, F)>,
    /// The position behind the last byte that was written.
    end: u64,
    /// The records behind `end`, which are not written yet. They belong to one merge.
    buffer: Vec<u8>,
    /// The position behind the records of the last merge that has finished. No space before it is given back.
    finished: u64,
    unsynced_bytes: usize,
    has_unsynced_name: bool,
    /// The positions that each base needs, and those that a merge or the parity is working on.
    pinned: Vec<Weak<Range<u64>>>,
    /// Whether files may be removed. False until all manifests are open.
    pub(super) may_free: bool,
    /// After a failed write or sync nothing is known about the file, unless it only lacked space.
    poisoned: Option<DiskError>,
}

impl<F: DiskFile> AppendHead<F> {
    pub(super) fn at(end: u64) -> Self {
        Self {
            file: None,
            end,
            buffer: Vec::new(),
            finished: end,
            unsynced_bytes: 0,
            has_unsynced_name: false,
            pinned: Vec::new(),
            may_free: false,
            poisoned: None,
        }
    }

    /// The position of the next record.
    fn position(&self) -> u64 {
        self.end + self.buffer.len() as u64
    }

    /// Keeps the files with these positions until the result is dropped.
    pub(super) fn pin(&mut self, positions: Range<u64>) -> Arc<Range<u64>> {
        let pin = Arc::new(positions);
        self.pinned.push(Arc::downgrade(&pin));
        pin
    }

    /// Runs `work` unless the store is poisoned, and poisons it if the disk fails.
    fn guarded(&mut self, work: impl FnOnce(&mut Self) -> Result<(), DiskError>) -> Result<(), DiskError> {
        let result = self.poisoned.clone().map_or_else(|| work(self), Err);
        self.poisoned = result.clone().err().filter(|error| !error.is_for_want_of_room());
        result
    }

    fn sync_file(&mut self) -> Result<(), DiskError> {
        match (&mut self.file, std::mem::take(&mut self.unsynced_bytes)) {
            (Some((_, file)), 1..) => file.sync(),
            _ => Ok(()),
        }
    }

    pub(super) fn sync(&mut self, disk: &impl Disk) -> Result<(), DiskError> {
        self.guarded(|head| {
            head.sync_file()?;
            if std::mem::take(&mut head.has_unsynced_name) { disk.sync_dir() } else { Ok(()) }
        })
    }

    /// Appends nothing more to the newest file. Returns the position at which the next file begins.
    pub(super) fn end_file(&mut self, disk: &impl Disk) -> Result<u64, DiskError> {
        self.sync(disk)?;
        self.file = None;
        Ok(self.end)
    }
}

impl<D: Disk> RecordFiles<D> {
    /// Locks the end of the store. A thread that is waiting for it comes before the thread that has it now.
    pub(super) fn head(&self) -> MutexGuard<'_, AppendHead<D::File>> {
        // A mutex is not fair, so a checkpoint could lock it for record after record before a waiting thread wakes up.
        let _first_in_line = lock(&self.turnstile);
        lock(&self.head)
    }

    /// The bytes of all files.
    fn file_bytes(&self) -> u64 {
        lock(&self.files).values().map(|file| file.length).sum()
    }

    pub(super) fn remove_unneeded(&self, head: &mut AppendHead<D::File>) -> Result<(), DiskError> {
        head.pinned.retain(|span| span.strong_count() > 0);
        if !head.may_free || self.is_closed() {
            return Ok(());
        }
        let spans: Vec<Arc<Range<u64>>> = head.pinned.iter().filter_map(Weak::upgrade).collect();
        let starts: Vec<u64> = lock(&self.files).keys().copied().collect();
        // A file that was cut short is still needed for the positions up to the next file: its parity may restore them.
        let files = starts.iter().zip(starts.iter().skip(1).chain([&u64::MAX]));
        let is_needed = |start, end| spans.iter().any(|span| span.start < end && start < span.end);
        let unneeded: Vec<u64> = files.filter(|(start, end)| !is_needed(**start, **end)).map(|(it, _)| *it).collect();
        head.guarded(|head| self.remove_files(head, &unneeded))
    }

    fn remove_files(&self, head: &mut AppendHead<D::File>, starts: &[u64]) -> Result<(), DiskError> {
        let disk = self.disk();
        for &start in starts {
            head.file.take_if(|(open, _)| *open == start);
            lock(&self.files).remove(&start);
            remove(&disk, &name_of(start))?;
            remove(&disk, &parity::name_of(start))?;
        }
        // Their space is free only when their names are gone durably.
        if starts.is_empty() { Ok(()) } else { disk.sync_dir() }
    }

    /// The length from which on a file takes no more records.
    fn file_bytes_max(&self) -> u64 {
        let share = self.file_bytes() / FILE_SHARE;
        share.min(FILE_BYTES_MAX).max(self.options.file_bytes)
    }

    fn flush(&self, head: &mut AppendHead<D::File>) -> Result<(), DiskError> {
        head.guarded(|head| {
            if head.buffer.is_empty() {
                return Ok(());
            }
            let Some((start, file)) = &mut head.file else { return Ok(()) };
            file.write_at(head.end - *start, &head.buffer)?;
            head.end += head.buffer.len() as u64;
            head.unsynced_bytes += head.buffer.len();
            lock(&self.files).entry(*start).and_modify(|file| file.length = head.end - *start);
            head.buffer.clear();
            if head.unsynced_bytes >= SYNC_BYTES { head.sync_file() } else { Ok(()) }
        })
    }

    /// Begins a new file. The buffer has to be empty.
    fn begin_file(&self, head: &mut AppendHead<D::File>) -> Result<(), DiskError> {
        head.guarded(|head| {
            // Later syncs reach only the newest file, so this one has to be durable before it is left.
            head.sync_file()?;
            head.file = Some((head.end, self.disk().create(&name_of(head.end))?));
            head.has_unsynced_name = true;
            lock(&self.files).insert(head.end, RecordFile { length: 0, protected: 0, reader: None });
            Ok(())
        })
    }

    /// Removes everything from the position `begun` on. No pointer to it exists, so those positions are used again.
    fn give_back(&self, head: &mut AppendHead<D::File>, begun: u64) -> Result<(), DiskError> {
        head.buffer = Vec::new();
        let new: Vec<u64> = lock(&self.files).range(begun..).map(|(start, _)| *start).collect();
        head.guarded(|head| {
            self.remove_files(head, &new)?;
            head.end = begun;
            // The merge has begun a new file, or has appended to the file that is the last one now.
            if new.first() == Some(&begun) {
                return Ok(());
            }
            let start = self.start_of(begun);
            match lock(&self.files).get_mut(&start) {
                Some(file) if start + file.length >= begun => file.length = begun - start,
                _ => return Ok(()),
            }
            self.disk().open(&name_of(start))?.set_length(begun - start)
        })
    }
}

/// Appends the records of one merge. If it is dropped unfinished, their space is given back, except for those that lie
/// before the records of an early merge. These become obsolete records.
pub(super) struct Appender<'a, D: Disk> {
    records: &'a RecordFiles<D>,
    access: Access<'a, D::File>,
    /// The length from which on a file takes no more records.
    file_bytes: u64,
    /// No record is appended beyond this position.
    position_max: u64,
    /// Pins all positions from the appender's first record on, which no base needs yet. `None` before that record, and
    /// once the appender has finished.
    unfinished: Option<Arc<Range<u64>>>,
}

/// How an appender gets at the end of the store.
enum Access<'a, F> {
    /// It has the lock all the time, so nothing delays it once it has begun.
    Exclusive(MutexGuard<'a, AppendHead<F>>),
    /// It takes the lock for each record. Its turn keeps out all merges but the early ones.
    Shared { _turn: MutexGuard<'a, ()> },
}

impl<F> Access<'_, F> {
    fn with_head<D, T>(&mut self, records: &RecordFiles<D>, work: impl FnOnce(&mut AppendHead<F>) -> T) -> T
    where
        D: Disk<File = F>,
    {
        match self {
            Self::Exclusive(head) => work(head),
            Self::Shared { .. } => work(&mut records.head()),
        }
    }
}

impl<'a, D: Disk> Appender<'a, D> {
    /// An appender that may use all the room on the disk. It waits until the last one of its kind has ended.
    pub(super) fn in_turn(records: &'a RecordFiles<D>) -> Self {
        let access = Access::Shared { _turn: lock(&records.turn) };
        Self { records, access, file_bytes: records.file_bytes_max(), position_max: u64::MAX, unfinished: None }
    }

    /// An appender that interrupts the one whose turn it is. It lets all files together grow to `bytes_max`, and then
    /// fails as on a full disk.
    pub(super) fn early(records: &'a RecordFiles<D>, bytes_max: u64) -> Self {
        let head = records.head();
        let position_max = head.end.saturating_add(bytes_max.saturating_sub(records.file_bytes()));
        let access = Access::Exclusive(head);
        Self { records, access, file_bytes: records.file_bytes_max(), position_max, unfinished: None }
    }
}

impl<D: Disk> Writer for Appender<'_, D> {
    fn position(&self) -> u64 {
        match &self.access {
            Access::Exclusive(head) => head.position(),
            Access::Shared { .. } => self.records.head().position(),
        }
    }

    fn pinned_with(&self, position: u64) -> u64 {
        self.records.start_of(position)
    }

    fn append(&mut self, digest: &Digest, record: &[u8]) -> Result<(u64, u32), WriteError> {
        let records = self.records;
        let tag = TagKey::of(digest.0).tag(record);
        let position = self.access.with_head(records, |head| {
            let position = head.position();
            let refuse = |failure| Err(DiskError { file: name_of(position), operation: Operation::Write, failure });
            if records.is_closed() {
                return refuse(Failure::Locked);
            }
            if position + record.len() as u64 > self.position_max {
                return refuse(Failure::Full);
            }
            if self.unfinished.is_none() {
                // The buffer may have records of an interrupted merge, which have to stay if this merge fails.
                records.flush(head)?;
                self.unfinished = Some(head.pin(position..u64::MAX));
            }
            if head.file.as_ref().is_none_or(|(start, _)| position - start >= self.file_bytes) {
                records.flush(head)?;
                self.file_bytes = records.file_bytes_max();
                records.begin_file(head)?;
            } else if head.buffer.len() >= BUFFER_BYTES {
                records.flush(head)?;
            }
            head.buffer.extend_from_slice(record);
            head.buffer.extend_from_slice(tag.as_bytes());
            Ok(position)
        })?;
        Ok((position, u32::try_from(record.len() + Tag::BYTES).expect("entries are bounded, so records are")))
    }

    fn finish(mut self: Box<Self>, top: Option<&Pointer>) -> Result<FilePin, WriteError> {
        let records = self.records;
        let Self { access, unfinished, .. } = &mut *self;
        access.with_head(records, |head| {
            records.flush(head)?;
            // One large record would keep the buffer large.
            head.buffer = Vec::new();
            if unfinished.take().is_some() {
                head.finished = head.end;
            }
            // Every record is written after those below it.
            let span = head.pin(top.map_or(0..0, |top| top.oldest..top.position + u64::from(top.length)));
            // A manifest may name positions whose file is lost. New records must not be taken for those.
            if head.file.is_none() {
                head.end = head.end.max(span.end);
            }
            records.remove_unneeded(head)?;
            Ok(span as FilePin)
        })
    }
}

impl<D: Disk> Drop for Appender<'_, D> {
    fn drop(&mut self) {
        let Some(unfinished) = self.unfinished.take() else { return };
        let records = self.records;
        // An error poisons the store, so the next checkpoint reports it.
        let _ = self.access.with_head(records, |head| records.give_back(head, unfinished.start.max(head.finished)));
    }
}

#[cfg(test)]
mod tests;
