//! The open log: appending, group commit and compaction.
//!
//! Invariant: the cursor is behind everything durable, in a segment that is durable under its name; the records of the
//! pending batch are not on the disk. After a failure nothing is written any more.

use super::batch::{Batch, Cursor};
use super::block::BLOCK_BYTES;
use super::error::LogError;
use super::parity::{self, Parity, Region};
use super::recovery::{self, Live, Segment};
use super::repair::{Repaired, Repairs};
use super::segment::{self, SegmentHeader};
use super::spares::{self, Spares};
use super::{MAX_PENDING, MAX_RECORD, Wipe};
use crate::tag::Tag;
use crate::{Disk, DiskError, DiskFile, Failure, Identity};
use std::mem;

const LOCK: &str = "log.lock";

/// The approximate size of one write when a base batch is written, in bytes.
const STREAM_BYTES: usize = 1 << 20;

/// The smallest segment: a header and a block, in bytes.
const SEGMENT_MIN: u64 = 2 * BLOCK_BYTES as u64;
/// The largest segment, in bytes, unless a batch needs a larger one.
const SEGMENT_MAX: u64 = 1 << 30;

/// How a log uses its disk. The options may change from one opening to the next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogOptions {
    /// The size of a segment in bytes, rounded up to whole blocks of 4096, between 8 KiB and 1 GiB. A batch that does
    /// not fit gets a larger segment of its own.
    pub segment_bytes: u64,
    /// How many obsolete segments are kept for reuse, at most.
    pub spares_max: usize,
}

impl Default for LogOptions {
    fn default() -> LogOptions {
        LogOptions { segment_bytes: 16 << 20, spares_max: 4 }
    }
}

impl LogOptions {
    pub(super) fn standard_blocks(&self) -> u32 {
        let blocks = self.segment_bytes.clamp(SEGMENT_MIN, SEGMENT_MAX).div_ceil(BLOCK_BYTES as u64);
        u32::try_from(blocks).unwrap_or(u32::MAX)
    }
}

/// The number of records that were appended to the log since it was created, up to and including a certain one. It
/// never decreases; the records of [`Log::replace_all`] are not counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Position(u64);

impl Position {
    /// The number of records.
    #[must_use]
    pub fn get(self) -> u64 {
        self.0
    }
}

/// The content of a log when it was opened.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Recovered {
    /// The records, oldest first.
    pub records: Vec<Vec<u8>>,
    /// Bytes of an incomplete batch at the end that were dropped. Zero after an orderly shutdown. They were never
    /// reported as durable, unless they were damaged later.
    pub torn_bytes: u64,
    /// Blocks that were not as they had been written. Nothing was lost, but something is wrong with the disk or the
    /// machine.
    pub repaired: Vec<Repaired>,
}

/// A write-ahead log. At most one can be open in a folder at a time.
#[derive(Debug)]
pub struct Log<D: Disk> {
    disk: D,
    identity: Identity,
    _lock: D::Lock,
    spares: Spares<D>,
    /// The segments of the log in ascending order; the last one is being written.
    live: Vec<Live>,
    base: u64,
    file: D::File,
    cursor: Cursor,
    /// The parity of the last segment, up to the cursor.
    parity: Parity,
    pending: Batch,
    appended: u64,
    durable: u64,
    wipe: Wipe,
    poisoned: Option<LogError>,
}

impl<D: Disk> Log<D> {
    /// Whether this folder has a log, complete or not.
    ///
    /// # Errors
    /// If the folder cannot be listed.
    pub fn exists(disk: &D) -> Result<bool, LogError> {
        Ok(!sequences_in(&disk.list()?).is_empty())
    }

    /// The identity that the newest segment names. Changes nothing. Parity puts a damaged header right only if it is
    /// that of `presumed`.
    ///
    /// # Errors
    /// If there is no log, or that header cannot be read or is not valid.
    pub fn owner(disk: &D, presumed: Identity) -> Result<Identity, LogError> {
        let newest = sequences_in(&disk.list()?).pop().ok_or(LogError::NotFound)?;
        match Segment::open(disk, presumed, newest, &mut Repairs::default()) {
            Ok(_) => Ok(presumed),
            Err(LogError::ForeignIdentity { found, .. }) => Ok(found),
            Err(error) => Err(error),
        }
    }

    /// Whether somebody has the log on this disk open.
    pub fn is_open(disk: &D) -> bool {
        disk.lock(LOCK).is_err_and(|error| error.failure == crate::Failure::Locked)
    }

    /// Creates an empty log, which is durable on return.
    ///
    /// # Errors
    /// [`LogError::AlreadyExists`] if there is a log, even a damaged one; [`LogError::Disk`].
    pub fn create(disk: D, identity: Identity, options: LogOptions) -> Result<Log<D>, LogError> {
        let lock = disk.lock(LOCK)?;
        if let Some(&newest) = sequences_in(&disk.list()?).last() {
            return Err(LogError::AlreadyExists { file: segment::name_of(newest) });
        }
        let mut spares = Spares::start(&disk, options, &[])?;
        let header = SegmentHeader {
            identity,
            blocks: 0,
            sequence: 1,
            base: 1,
            first_batch: 1,
            first_position: 0,
            previous: Tag::default(),
        };
        let (file, cursor, parity, live) = write_base(&disk, &mut spares, header, &[], Vec::<Vec<u8>>::new())?;
        Ok(Log {
            disk,
            identity,
            _lock: lock,
            spares,
            live: vec![live],
            base: 1,
            file,
            cursor,
            parity,
            pending: Batch::default(),
            appended: 0,
            durable: 0,
            wipe: Wipe::default(),
            poisoned: None,
        })
    }

    /// The records that [`Log::open`] would return now. Changes nothing, and does not check whether the log is open.
    ///
    /// # Errors
    /// As [`Log::open`].
    pub fn read(disk: &D, identity: Identity) -> Result<Vec<Vec<u8>>, LogError> {
        Ok(recovery::scan(disk, identity, &sequences_in(&disk.list()?))?.records)
    }

    /// Opens an existing log. Everything it returns is durable.
    ///
    /// # Errors
    /// [`LogError::NotFound`], [`LogError::Damaged`], [`LogError::Missing`], [`LogError::ForeignIdentity`],
    /// [`LogError::UnsupportedVersion`], all of which leave the disk unchanged; [`LogError::Disk`].
    pub fn open(disk: D, identity: Identity, options: LogOptions) -> Result<(Log<D>, Recovered), LogError> {
        // This precedes the lock, which would create its file in a folder that has no log.
        if !Log::exists(&disk)? {
            return Err(LogError::NotFound);
        }
        let lock = disk.lock(LOCK)?;
        let sequences = sequences_in(&disk.list()?);
        let mut scan = recovery::scan(&disk, identity, &sequences)?;
        let repaired = scan.repairs.write_back(&disk)?;
        write_again(&mut scan.file, scan.unproven.clone())?;
        // The name of the last segment may not be durable yet, either.
        disk.sync_dir()?;
        let base = scan.live.first().map_or(0, |live| live.sequence);
        let obsolete = sequences.iter().filter(|&&sequence| sequence < base);
        let obsolete: Vec<String> = obsolete.map(|&sequence| segment::name_of(sequence)).collect();
        let spares = Spares::start(&disk, options, &obsolete)?;
        // Parity is computed from the blocks on the disk, so the repaired ones had to be written back first.
        let parity = Parity::resume(scan.parity, &scan.file, scan.cursor.position)?;
        let log = Log {
            disk,
            identity,
            _lock: lock,
            spares,
            live: scan.live,
            base,
            file: scan.file,
            cursor: scan.cursor,
            parity,
            pending: Batch::default(),
            appended: scan.position,
            durable: scan.position,
            wipe: Wipe::default(),
            poisoned: None,
        };
        Ok((log, Recovered { records: scan.records, torn_bytes: scan.torn_bytes, repaired }))
    }

    /// Appends a record of at most [`MAX_RECORD`] bytes. It is durable when [`Log::sync`] has returned its position or
    /// a later one. If too much is pending, this call syncs first.
    ///
    /// # Errors
    /// [`LogError::RecordTooLarge`], which changes nothing; the first error, once the log is poisoned.
    pub fn append(&mut self, record: &[u8]) -> Result<Position, LogError> {
        self.guarded(|log| {
            check_length(record.len())?;
            if log.pending.bytes() + record.len() > MAX_PENDING && !log.pending.is_empty() {
                log.commit()?;
            }
            log.pending.push(record);
            log.appended += 1;
            Ok(Position(log.appended))
        })
    }

    /// Makes everything appended so far durable, with one write and one sync, and returns the last durable position.
    ///
    /// # Errors
    /// Any error is final: the log is poisoned, and records that were not durable may or may not be there after a
    /// restart.
    pub fn sync(&mut self) -> Result<Position, LogError> {
        self.guarded(|log| {
            if !log.pending.is_empty() {
                log.commit()?;
            }
            Ok(Position(log.durable))
        })
    }

    /// Writes parity for what has none yet, and syncs it, so that any lost block can be put right. To be called when
    /// idle: while much is appended, it happens by itself now and then.
    ///
    /// # Errors
    /// As [`Log::sync`].
    pub fn protect(&mut self) -> Result<(), LogError> {
        self.guarded(Self::cover)
    }

    /// Syncs, protects, and then writes a proof that the sync has succeeded, so that later damage to the last records
    /// is not mistaken for a torn tail. For an orderly shutdown.
    ///
    /// # Errors
    /// As [`Log::sync`].
    pub fn seal(&mut self) -> Result<Position, LogError> {
        self.sync()?;
        self.protect()?;
        self.guarded(|log| {
            log.pending.open_block();
            log.commit()?;
            Ok(Position(log.durable))
        })
    }

    /// Replaces the whole content by `records`, atomically and durably. Appended records that are not synced yet are
    /// dropped, too, so `records` must include everything that is still needed. Returns the position of the last record
    /// ever appended: nobody has to wait any longer for a record up to there.
    ///
    /// A power cut during the call leaves the old content or the new one.
    ///
    /// # Errors
    /// [`LogError::RecordTooLarge`], which changes nothing; any other error poisons the log.
    pub fn replace_all(&mut self, records: &[Vec<u8>]) -> Result<Position, LogError> {
        self.replace_from(&records.iter().map(Vec::len).collect::<Vec<_>>(), records)
    }

    /// Replaces all records like `replace_all`, with records that are made one after the other, and have these lengths.
    ///
    /// # Errors
    /// As [`Log::replace_all`].
    ///
    /// # Panics
    /// If the records do not fill the blocks that their lengths call for.
    pub fn replace_from(
        &mut self,
        lengths: &[usize],
        records: impl IntoIterator<Item: AsRef<[u8]>>,
    ) -> Result<Position, LogError> {
        self.guarded(|log| {
            // All lengths are checked first, so that a record that is too large changes nothing.
            for &length in lengths {
                check_length(length)?;
            }
            let wipe = log.wipe.pending();
            if wipe.is_some() {
                // A spare may be an old segment, in whose unused blocks an erased value would live on.
                log.spares.remove_all()?;
            }
            let sequence = log.next_sequence();
            let header = SegmentHeader {
                identity: log.identity,
                blocks: 0,
                sequence,
                base: sequence,
                first_batch: log.cursor.batch,
                first_position: log.appended,
                previous: Tag::default(),
            };
            let (file, cursor, parity, live) = write_base(&log.disk, &mut log.spares, header, lengths, records)?;
            log.file = file;
            log.cursor = cursor;
            log.parity = parity;
            log.base = sequence;
            // The new base is durable, and stands for all that was appended, whether that was synced or not.
            log.pending.clear();
            log.durable = log.appended;
            let obsolete = mem::replace(&mut log.live, vec![live]);
            log.spares.recycle(obsolete.iter().map(|segment| segment.sequence))?;
            if let Some(seq) = wipe {
                // The obsolete segments have just become spares, with the erased value still in them.
                log.spares.remove_all()?;
                log.wipe.note_done(seq);
            }
            Ok(Position(log.durable))
        })
    }

    /// Asks for a [`Log::replace_all`] that takes a new file, and keeps no obsolete segment for reuse.
    pub(crate) fn wipe(&self) -> Wipe {
        self.wipe.clone()
    }

    /// Creates a spare segment unless there is one, so that starting the next segment is fast. To be called when idle.
    ///
    /// # Errors
    /// As [`Log::sync`], except that a full disk does not poison the log.
    pub fn prepare(&mut self) -> Result<(), LogError> {
        let prepared = self.guarded(|log| match log.spares.prepare() {
            Err(LogError::Disk(error)) if error.failure == Failure::Full => Ok(Err(LogError::Disk(error))),
            result => result.map(Ok),
        });
        prepared?
    }

    /// The position of the last record appended.
    #[must_use]
    pub fn appended(&self) -> Position {
        Position(self.appended)
    }

    /// The position of the last record known to be durable.
    #[must_use]
    pub fn durable(&self) -> Position {
        Position(self.durable)
    }

    /// Bytes on disk that [`Log::replace_all`] would free: the sizes of all segments of the log, without spares.
    #[must_use]
    pub fn disk_bytes(&self) -> u64 {
        spares::bytes_of(&self.live)
    }

    /// Runs `work` unless the log is poisoned, and poisons it if `work` fails on the disk.
    fn guarded<T>(&mut self, work: impl FnOnce(&mut Self) -> Result<T, LogError>) -> Result<T, LogError> {
        if let Some(error) = &self.poisoned {
            return Err(error.clone());
        }
        let result = work(self);
        if let Err(error @ LogError::Disk(_)) = &result {
            self.poisoned = Some(error.clone());
        }
        result
    }

    fn next_sequence(&self) -> u64 {
        self.live.last().map_or(1, |segment| segment.sequence + 1)
    }

    /// Writes and syncs the pending batch.
    fn commit(&mut self) -> Result<(), LogError> {
        let needed = u32::try_from(self.pending.bytes() / BLOCK_BYTES).unwrap_or(u32::MAX);
        let size = self.live.last().map_or(0, |segment| segment.blocks);
        if needed > parity::data_end(size, self.cursor.position) - self.cursor.position {
            self.next_segment(needed)?;
        }
        let offset = segment::offset_of(self.cursor.position);
        let blocks = self.pending.finish(&mut self.cursor);
        self.file.write_at(offset, blocks)?;
        if self.parity.is_due() {
            // It covers what was synced before, and costs no sync of its own.
            self.parity.write(&mut self.file)?;
        }
        self.file.sync()?;
        // The batch joins the parity only after its sync. If a slot covered it earlier, a torn write would look like
        // damage, and the log would not open.
        self.parity.add(blocks);
        self.pending.clear();
        self.durable = self.appended;
        Ok(())
    }

    /// Writes and syncs parity for all blocks of the last segment that have none. They must be durable.
    fn cover(&mut self) -> Result<(), LogError> {
        if self.parity.is_behind() {
            self.parity.write(&mut self.file)?;
            self.file.sync()?;
        }
        Ok(())
    }

    /// Starts a segment with space for a batch of `needed` blocks. Everything before it must be durable.
    fn next_segment(&mut self, needed: u32) -> Result<(), LogError> {
        // Nothing is written to a segment once it has a successor, so this is the last chance for its parity.
        self.cover()?;
        let mut candidate = self.spares.take(needed.saturating_add(1), 0)?;
        let sequence = self.next_sequence();
        let header = SegmentHeader {
            identity: self.identity,
            blocks: candidate.blocks,
            sequence,
            base: self.base,
            first_batch: self.cursor.batch,
            first_position: self.durable,
            previous: self.cursor.previous,
        };
        let (block, tag, key) = header.encode();
        let written = candidate.file.write_at(0, &block).and_then(|()| candidate.file.sync());
        written.map_err(|error| self.spares.discard(&candidate.name, error))?;
        self.file = segment::publish(&self.disk, &candidate.name, sequence)?;
        self.live.push(Live { sequence, blocks: candidate.blocks });
        self.parity = Parity::start(Region::of(self.identity, sequence, candidate.blocks), &block);
        self.cursor = Cursor { key, previous: tag, batch: self.cursor.batch, position: 1, index: 0 };
        Ok(())
    }
}

fn check_length(length: usize) -> Result<(), LogError> {
    if length > MAX_RECORD { Err(LogError::RecordTooLarge { length }) } else { Ok(()) }
}

/// Writes a base segment with `records` as its first batch, and makes it the new log.
fn write_base<D: Disk>(
    disk: &D,
    spares: &mut Spares<D>,
    mut header: SegmentHeader,
    lengths: &[usize],
    records: impl IntoIterator<Item: AsRef<[u8]>>,
) -> Result<(D::File, Cursor, Parity, Live), LogError> {
    let blocks = u32::try_from(Batch::blocks_for(lengths) + 1).unwrap_or(u32::MAX);
    let mut candidate = spares.take(blocks, blocks)?;
    header.blocks = candidate.blocks;
    let written = fill_base(&mut candidate.file, header, records);
    let (cursor, parity) = written.map_err(|error| spares.discard(&candidate.name, error))?;
    assert!(cursor.position == blocks, "a base batch fills the blocks that were counted for it");
    let file = segment::publish(disk, &candidate.name, header.sequence)?;
    Ok((file, cursor, parity, Live { sequence: header.sequence, blocks: candidate.blocks }))
}

/// Writes and syncs the header of a base segment, its first batch, and parity for both. The segment does not exist
/// before all of that is durable.
fn fill_base(
    file: &mut impl DiskFile,
    header: SegmentHeader,
    records: impl IntoIterator<Item: AsRef<[u8]>>,
) -> Result<(Cursor, Parity), DiskError> {
    let (block, tag, key) = header.encode();
    file.write_at(0, &block)?;
    let mut parity = Parity::start(Region::of(header.identity, header.sequence, header.blocks), &block);
    let mut cursor = Cursor { key, previous: tag, batch: header.first_batch, position: 1, index: 0 };
    let mut batch = Batch::default();
    // Even a base without records needs its first batch, because recovery takes a missing one for damage.
    batch.open_block();
    for record in records {
        batch.push(record.as_ref());
        if batch.bytes() > STREAM_BYTES {
            let offset = segment::offset_of(cursor.position);
            let blocks = batch.finish_full(&mut cursor);
            file.write_at(offset, blocks)?;
            parity.add(blocks);
            batch.drop_full();
        }
    }
    let offset = segment::offset_of(cursor.position);
    let blocks = batch.finish(&mut cursor);
    file.write_at(offset, blocks)?;
    parity.add(blocks);
    if parity.is_behind() {
        parity.write(file)?;
    }
    file.sync()?;
    Ok((cursor, parity))
}

/// Writes the blocks of the last batch again and syncs them, because they may have been read from the page cache only.
fn write_again(file: &mut impl DiskFile, blocks: std::ops::Range<u32>) -> Result<(), LogError> {
    let mut offset = segment::offset_of(blocks.start);
    let end = segment::offset_of(blocks.end);
    let mut piece = Vec::new();
    while offset < end {
        piece.resize(usize::try_from(end - offset).unwrap_or(usize::MAX).min(STREAM_BYTES), 0);
        file.read_at(offset, &mut piece)?;
        file.write_at(offset, &piece)?;
        offset += piece.len() as u64;
    }
    file.sync()?;
    Ok(())
}

/// The numbers of the segments among `names`. They are ascending if `names` are, because all numbers have the same
/// number of digits.
pub(super) fn sequences_in(names: &[String]) -> Vec<u64> {
    names.iter().filter_map(|name| segment::sequence_of(name)).collect()
}
