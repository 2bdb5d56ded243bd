//! Appends records, and removes the files that no map needs. One thread at a time does either.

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
const SYNC_BYTES: usize = 4 << 20;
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
    unsynced_bytes: usize,
    has_unsynced_name: bool,
    /// The positions that each base needs.
    pinned: Vec<Weak<Range<u64>>>,
    /// Whether files may be removed. False until all manifests are open.
    pub(super) may_free: bool,
    /// After a failed write or sync nothing is known about the file, unless it only lacked space.
    poisoned: Option<DiskError>,
}

impl<F: DiskFile> AppendHead<F> {
    pub(super) fn at(end: u64) -> Self {
        let (file, pinned) = (None, Vec::new());
        Self { file, end, unsynced_bytes: 0, has_unsynced_name: false, pinned, may_free: false, poisoned: None }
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
}

/// Appends the records of one merge. If it is dropped unfinished, their space is given back.
pub(super) struct Appender<'a, D: Disk> {
    records: &'a RecordFiles<D>,
    head: MutexGuard<'a, AppendHead<D::File>>,
    buffer: Vec<u8>,
    /// The length from which on a file takes no more records.
    file_bytes: u64,
    /// No record is appended beyond this position.
    position_max: u64,
    /// The position of the appender's first record; `None` before that record, and once the appender has finished.
    begun: Option<u64>,
}

impl<'a, D: Disk> Appender<'a, D> {
    /// An appender that lets all files together grow to `bytes_max`, and then fails as on a full disk.
    pub(super) fn within(records: &'a RecordFiles<D>, bytes_max: u64) -> Self {
        let head = lock(&records.head);
        let position_max = head.end.saturating_add(bytes_max.saturating_sub(records.file_bytes()));
        let mut appender = Self { records, head, buffer: Vec::new(), file_bytes: 0, position_max, begun: None };
        appender.size_files();
        appender
    }

    fn size_files(&mut self) {
        let share = self.records.file_bytes() / FILE_SHARE;
        self.file_bytes = share.min(FILE_BYTES_MAX).max(self.records.options.file_bytes);
    }

    fn flush(&mut self) -> Result<(), DiskError> {
        let (buffer, files) = (&mut self.buffer, &self.records.files);
        self.head.guarded(|head| {
            let Some((start, file)) = head.file.as_mut().filter(|_| !buffer.is_empty()) else { return Ok(()) };
            file.write_at(head.end - *start, buffer)?;
            head.end += buffer.len() as u64;
            head.unsynced_bytes += buffer.len();
            lock(files).entry(*start).and_modify(|file| file.length = head.end - *start);
            buffer.clear();
            if head.unsynced_bytes >= SYNC_BYTES { head.sync_file() } else { Ok(()) }
        })
    }

    fn begin_file(&mut self) -> Result<(), DiskError> {
        self.flush()?;
        self.size_files();
        let records = self.records;
        self.head.guarded(|head| {
            head.sync_file()?;
            head.file = Some((head.end, records.disk().create(&name_of(head.end))?));
            head.has_unsynced_name = true;
            lock(&records.files).insert(head.end, RecordFile { length: 0, protected: 0, reader: None });
            Ok(())
        })
    }

    /// Removes everything from the position `begun` on. No pointer to it exists, so those positions are used again.
    fn give_back(&mut self, begun: u64) -> Result<(), DiskError> {
        let records = self.records;
        let new: Vec<u64> = lock(&records.files).range(begun..).map(|(start, _)| *start).collect();
        self.head.guarded(|head| {
            records.remove_files(head, &new)?;
            head.end = begun;
            // The merge has begun a new file, or has appended to the file that is the last one now.
            let Some(start) = Some(records.start_of(begun)).filter(|_| new.first() != Some(&begun)) else {
                return Ok(());
            };
            let is_cut = |file: &&mut RecordFile<_>| start + file.length >= begun;
            let Some(()) = lock(&records.files).get_mut(&start).filter(is_cut).map(|it| it.length = begun - start)
            else {
                return Ok(());
            };
            records.disk().open(&name_of(start))?.set_length(begun - start)
        })
    }
}

impl<D: Disk> Writer for Appender<'_, D> {
    fn position(&self) -> u64 {
        self.head.end + self.buffer.len() as u64
    }

    fn pinned_with(&self, position: u64) -> u64 {
        self.records.start_of(position)
    }

    fn append(&mut self, digest: &Digest, record: &[u8]) -> Result<(u64, u32), WriteError> {
        let position = self.position();
        let refuse = |failure| Err(DiskError { file: name_of(position), operation: Operation::Write, failure }.into());
        if self.records.is_closed() {
            return refuse(Failure::Locked);
        }
        if position + record.len() as u64 > self.position_max {
            return refuse(Failure::Full);
        }
        self.begun.get_or_insert(position);
        if self.head.file.as_ref().is_none_or(|(start, _)| position - start >= self.file_bytes) {
            self.begin_file()?;
        } else if self.buffer.len() >= BUFFER_BYTES {
            self.flush()?;
        }
        self.buffer.extend_from_slice(record);
        self.buffer.extend_from_slice(TagKey::of(digest.0).tag(record).as_bytes());
        Ok((position, u32::try_from(record.len() + Tag::BYTES).expect("entries are bounded, so records are")))
    }

    fn finish(mut self: Box<Self>, top: Option<&Pointer>) -> Result<FilePin, WriteError> {
        self.flush()?;
        self.begun = None;
        // Every record is written after those below it.
        let span = Arc::new(top.map_or(0..0, |top| top.oldest..top.position + u64::from(top.length)));
        // A manifest may name positions whose file is lost. New records must not be taken for those.
        if self.head.file.is_none() {
            self.head.end = self.head.end.max(span.end);
        }
        self.head.pinned.push(Arc::downgrade(&span));
        self.records.remove_unneeded(&mut self.head)?;
        Ok(span)
    }
}

impl<D: Disk> Drop for Appender<'_, D> {
    fn drop(&mut self) {
        // An error poisons the store, so the next checkpoint reports it.
        let _ = self.begun.map(|begun| self.give_back(begun));
    }
}
