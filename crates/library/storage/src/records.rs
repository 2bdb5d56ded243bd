//! The files with the records of a state that is larger than memory: the [`Store`] of its maps.
//!
//! Records are appended to the newest file and never changed. A file is named by the position of its first byte, and is
//! removed when no map in memory needs any position in it. The saver keeps a map for each manifest on the disk.
//!
//! Each record ends with a tag whose key is the digest of its subtree, which the reader knows from the parent. So a
//! damaged, stale or misplaced record is never accepted. It is mended from the parity of its file if possible.
//! Otherwise the read unwinds to [`try_read`], and the store counts as failed until it is opened again.

mod appending;
mod cache;
mod guard;
mod lookups;
mod parity;

pub use guard::try_read;
pub(crate) use guard::{ReadGuard, Unreadable};
pub(crate) use lookups::sharing_lookups;

use crate::checkpoint::{CheckpointError, number_of, numbered};
use crate::tag::{Tag, TagKey};
use crate::{Disk, DiskError, DiskFile, Failure, Operation};
use appending::{AppendHead, Appender};
use bytes::Bytes;
use cache::Cache;
use lookups::Lookups;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use synod_kernel::Digest;
use synod_state::map::stored::{InStore, Layout, Pointer, Store, WriteError, Writer};
use synod_state::map::{MAX_VALUE_BYTES, MerkleMap};

/// What the names of all files of records begin with.
pub const RECORDS_PREFIX: &str = "records-";
/// An empty file that makes the next start read all records.
const MARKER: &str = "records-damaged";
/// Bytes of a record, at most: a bucket with the largest entry.
const RECORD_BYTES_MAX: usize = 2 * MAX_VALUE_BYTES;
/// The maximum number of files that are open for reading.
const READERS_MAX: usize = 64;
/// The maximum number of names of repaired files that wait to be reported.
const REPAIRS_MAX: usize = 16;
/// Results of searches take an eighth of the cache, up to this many bytes. That is enough for several batches.
const LOOKUP_BYTES_MAX: usize = 4 << 20;
/// Obsolete records that are tolerated on a disk that is short of space, in percent of the live records.
const OBSOLETE_PERCENT_TIGHT: u64 = 25;

/// How a replica keeps its state within a budget of memory. No result depends on these numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StateOptions {
    /// The sizes of records and layers. A state begins to move to the disk at half of `memory_bytes`.
    pub layout: Layout,
    /// Bytes of records that are kept in memory.
    pub cache_bytes: usize,
    /// A file takes records until it has this many bytes, or more in a large store.
    pub file_bytes: u64,
    /// Checkpoints that lie more than this many batches before the newest are not moved to the disk.
    pub window: u64,
}

impl StateOptions {
    /// The options for a budget of `budget` bytes, and a protocol with this window.
    pub fn within(budget: u64, window: u64) -> Self {
        let memory_bytes = usize::try_from(budget).unwrap_or(usize::MAX);
        // The executor waits while it merges a layer, so a layer stays small however large the budget is.
        let layer_bytes = (memory_bytes / 4).min(64 << 20);
        // A put has all entries of its bucket hashed again. Smaller buckets would need more pointers.
        let layout =
            Layout { bucket_bytes: 2048, memory_bytes, layer_bytes, obsolete_percent: 75, slack_bytes: 8 << 20 };
        Self { layout, cache_bytes: memory_bytes / 2, file_bytes: 4 << 20, window }
    }
}

/// What the saver does with a store, whatever its disk is.
pub(crate) trait RecordStore: Store {
    /// Makes all records durable that were appended so far.
    fn sync(&self) -> Result<(), DiskError>;

    /// Removes the files that no map needs, now and after each merge. All manifests have to be open by then.
    fn free(&self) -> Result<(), DiskError>;

    /// Lets all records [expire](Store::expired_before) that were appended so far. The next record begins a new file.
    fn expire(&self) -> Result<(), DiskError>;

    /// Whether a file with expired records is left.
    fn has_expired_files(&self) -> bool;

    /// Brings the parity of all files up to date, as far as there is space.
    fn protect(&self) -> Result<(), DiskError>;

    /// Changes no file any more, because the folder is no longer locked. Records can still be read.
    fn close(&self);

    /// Whether the disk is short of space, so that merges tolerate fewer obsolete records.
    fn set_tight(&self, is_tight: bool);

    /// Lets [early merges](Store::early_writer) go on only while all files together have at most `bytes` bytes.
    fn limit_early_merges(&self, bytes: u64);

    /// Why a record could not be read, if one could not.
    fn failure(&self) -> Option<CheckpointError>;

    /// Whether a read has failed in an earlier process, and the state was not replaced since.
    fn is_marked(&self) -> Result<bool, DiskError>;

    /// Removes the marker that says that a read has failed.
    fn unmark(&self) -> Result<(), DiskError>;

    /// The files that were mended from their parity since the last call.
    fn take_repaired(&self) -> Vec<String>;

    /// The record from the disk itself.
    fn read_uncached(&self, pointer: &Pointer) -> Option<Bytes>;
}

/// The records in one folder. Locks are taken in the order of the fields.
pub(crate) struct RecordFiles<D: Disk> {
    /// Held for the whole of a merge that is not early, and by work that must not meet the unfinished records of one.
    turn: Mutex<()>,
    /// Held by the thread that gets `head` next.
    turnstile: Mutex<()>,
    /// Whoever holds this lock may append and remove files.
    head: Mutex<AppendHead<D::File>>,
    /// Held while parity is read or written. It has the files that were mended.
    repaired: Mutex<Vec<String>>,
    files: Mutex<BTreeMap<u64, RecordFile<D::File>>>,
    disk: Mutex<D>,
    cache: Mutex<Cache>,
    lookups: Mutex<Lookups>,
    options: StateOptions,
    cache_misses: AtomicU64,
    expired_before: AtomicU64,
    early_bytes_max: AtomicU64,
    is_tight: AtomicBool,
    is_closed: AtomicBool,
    failure: OnceLock<CheckpointError>,
}

/// A file, which is known by its first position.
struct RecordFile<F> {
    length: u64,
    /// The length that the file's parity is known to cover.
    protected: u64,
    reader: Option<Arc<Mutex<F>>>,
}

/// Locks a mutex even if it is poisoned. A failed read unwinds through locks, and leaves what they guard whole.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn name_of(start: u64) -> String {
    numbered(RECORDS_PREFIX, start)
}

/// Removes a file, if it is there.
pub(crate) fn remove(disk: &impl Disk, name: &str) -> Result<(), DiskError> {
    disk.remove(name).or_else(|error| if error.failure == Failure::NotFound { Ok(()) } else { Err(error) })
}

/// The content of a record, if its tag is right.
fn verified<'a>(pointer: &Pointer, bytes: &'a [u8]) -> Option<&'a [u8]> {
    let (record, tag) = bytes.split_last_chunk()?;
    (TagKey::of(pointer.digest.0).tag(record) == Tag::from_bytes(*tag)).then_some(record)
}

/// The error of a merge.
pub(crate) fn write_error(error: WriteError) -> DiskError {
    *error.downcast().expect("this store has no other errors")
}

/// An empty map that moves into files on this disk when it outgrows its budget. Nothing is made durable, so this is
/// for a temporary folder.
///
/// # Errors
/// If the folder cannot be listed.
pub fn scratch_map<D: Disk + 'static>(disk: D, options: StateOptions) -> Result<MerkleMap, DiskError> {
    let records = Arc::new(RecordFiles::open(disk, options)?);
    let mut map = MerkleMap::new();
    records.free()?;
    map.overflow_into(&(records as Arc<dyn Store>));
    Ok(map)
}

impl<D: Disk> RecordFiles<D> {
    /// Opens the records of a folder that the caller has locked. No earlier file is appended to.
    pub(crate) fn open(disk: D, options: StateOptions) -> Result<Self, DiskError> {
        let names = disk.list()?;
        let mut files = BTreeMap::new();
        for start in names.iter().filter_map(|name| number_of(name, RECORDS_PREFIX)).filter(|start| *start < 1 << 56) {
            files.insert(
                start,
                RecordFile { length: disk.open(&name_of(start))?.length()?, protected: 0, reader: None },
            );
        }
        for name in names.iter().filter(|name| parity::owner_of(name).is_some_and(|it| !files.contains_key(&it))) {
            disk.remove(name)?;
        }
        // A crash may have left an empty file.
        let end = files.iter().map(|(start, file)| start + file.length.max(1)).max().unwrap_or(0);
        let lookup_bytes = LOOKUP_BYTES_MAX.min(options.cache_bytes / 8);
        Ok(Self {
            turn: Mutex::default(),
            turnstile: Mutex::default(),
            head: Mutex::new(AppendHead::at(end)),
            repaired: Mutex::default(),
            files: Mutex::new(files),
            disk: Mutex::new(disk),
            cache: Mutex::new(Cache::new(options.cache_bytes - lookup_bytes)),
            lookups: Mutex::new(Lookups::new(lookup_bytes)),
            options,
            cache_misses: AtomicU64::new(0),
            expired_before: AtomicU64::new(0),
            early_bytes_max: AtomicU64::new(u64::MAX),
            is_tight: AtomicBool::new(false),
            is_closed: AtomicBool::new(false),
            failure: OnceLock::new(),
        })
    }

    fn disk(&self) -> D {
        lock(&self.disk).clone()
    }

    fn is_closed(&self) -> bool {
        self.is_closed.load(Ordering::Relaxed)
    }

    /// The first position of the file that has this position.
    fn start_of(&self, position: u64) -> u64 {
        lock(&self.files).range(..=position).next_back().map_or(position, |(start, _)| *start)
    }

    /// A handle for reading. Files are not `Sync`, so threads that read the same file take turns.
    fn reader(&self, start: u64) -> Result<Arc<Mutex<D::File>>, DiskError> {
        let mut files = lock(&self.files);
        if let Some(reader) = files.get(&start).and_then(|file| file.reader.clone()) {
            return Ok(reader);
        }
        if files.values().filter(|file| file.reader.is_some()).count() >= READERS_MAX {
            files.values_mut().find_map(|file| file.reader.take());
        }
        let reader = Arc::new(Mutex::new(self.disk().open(&name_of(start))?));
        files.entry(start).and_modify(|file| file.reader = Some(reader.clone()));
        Ok(reader)
    }

    /// Reads and verifies a record.
    fn load(&self, pointer: &Pointer) -> Result<Bytes, CheckpointError> {
        let start = self.start_of(pointer.position);
        let offset = pointer.position - start;
        let damaged = || CheckpointError::Damaged { file: name_of(start), offset };
        let length = Some(pointer.length as usize).filter(|it| *it <= RECORD_BYTES_MAX && offset < 1 << 56);
        let mut bytes = vec![0; length.ok_or_else(damaged)?];
        let is_damage = |error: &DiskError| match error.failure {
            Failure::PowerOff => false,
            _ => error.operation == Operation::Read || error.failure == Failure::NotFound,
        };
        match self.reader(start).and_then(|reader| lock(&reader).read_at(offset, &mut bytes)) {
            Ok(()) if verified(pointer, &bytes).is_some() => {}
            Err(error) if !is_damage(&error) => return Err(error.into()),
            Ok(()) | Err(_) => bytes = self.mend(start, pointer).ok_or_else(damaged)?,
        }
        bytes.truncate(bytes.len() - Tag::BYTES);
        Ok(bytes.into())
    }

    fn mend(&self, start: u64, pointer: &Pointer) -> Option<Vec<u8>> {
        let mut repaired = lock(&self.repaired);
        let mended = parity::mend(&self.disk(), start, pointer, !self.is_closed())?;
        if repaired.len() < REPAIRS_MAX && !repaired.contains(&name_of(start)) {
            repaired.push(name_of(start));
        }
        Some(mended)
    }
}

impl<D: Disk> Store for RecordFiles<D> {
    fn layout(&self) -> Layout {
        let layout = self.options.layout;
        let is_tight = self.is_tight.load(Ordering::Relaxed);
        if is_tight { Layout { obsolete_percent: OBSOLETE_PERCENT_TIGHT, ..layout } } else { layout }
    }

    fn read(&self, pointer: &Pointer) -> Option<Bytes> {
        if let Some(record) = lock(&self.cache).get(pointer) {
            return Some(record);
        }
        self.cache_misses.fetch_add(1, Ordering::Relaxed);
        self.read_uncached(pointer).inspect(|record| lock(&self.cache).insert(pointer, record.clone()))
    }

    fn cache_misses(&self) -> u64 {
        self.cache_misses.load(Ordering::Relaxed)
    }

    fn look_up(&self, top: &Digest, key: &[u8], search: &dyn Fn() -> Option<Bytes>) -> Option<Bytes> {
        if let Some(found) = lock(&self.lookups).get(top, key) {
            return found.value.clone();
        }
        let value = search();
        if lookups::READS_AHEAD.get() {
            lock(&self.lookups).insert(*top, key, value.as_deref());
        }
        value
    }

    fn fail(&self, pointer: &Pointer) -> ! {
        let start = self.start_of(pointer.position);
        let damaged = || CheckpointError::Damaged { file: name_of(start), offset: pointer.position - start };
        // The read that failed has returned no reason, so the record is loaded once more to learn it.
        let failure = self.failure.get_or_init(|| self.load(pointer).err().unwrap_or_else(damaged));
        if matches!(failure, CheckpointError::Damaged { .. }) && !self.is_closed() {
            // Without the marker, the next start comes to this record again.
            let disk = self.disk();
            let _ = disk.create(MARKER).and_then(|_| disk.sync_dir());
        }
        guard::unwind(failure)
    }

    fn check(&self) {
        if let Some(failure) = self.failure.get() {
            guard::unwind(failure);
        }
    }

    fn expired_before(&self) -> u64 {
        self.expired_before.load(Ordering::Relaxed)
    }

    fn writer(&self) -> Box<dyn Writer + '_> {
        Box::new(Appender::in_turn(self))
    }

    fn early_writer(&self) -> Box<dyn Writer + '_> {
        Box::new(Appender::early(self, self.early_bytes_max.load(Ordering::Relaxed)))
    }
}

impl<D: Disk> RecordStore for RecordFiles<D> {
    fn sync(&self) -> Result<(), DiskError> {
        self.head().sync(&self.disk())
    }

    fn free(&self) -> Result<(), DiskError> {
        let mut head = self.head();
        head.may_free = true;
        self.remove_unneeded(&mut head)
    }

    fn expire(&self) -> Result<(), DiskError> {
        // A merge that is under way may write what has to expire, so it must end before the boundary is drawn.
        let _turn = lock(&self.turn);
        let mut head = self.head();
        let end = head.end_file(&self.disk())?;
        self.expired_before.store(end, Ordering::Relaxed);
        Ok(())
    }

    fn has_expired_files(&self) -> bool {
        lock(&self.files).range(..self.expired_before()).next().is_some()
    }

    fn protect(&self) -> Result<(), DiskError> {
        let disk = self.disk();
        let turn = lock(&self.turn);
        let mut head = self.head();
        head.sync(&disk)?;
        let is_behind =
            |(start, file): (&u64, &RecordFile<_>)| (file.protected < file.length).then_some((*start, file.length));
        let behind: Vec<(u64, u64)> = lock(&self.files).iter().filter_map(is_behind).collect();
        // These bytes never change, so merges can go on meanwhile, as long as they remove no file.
        let _pin = head.pin(0..u64::MAX);
        drop(head);
        drop(turn);
        for &(start, length) in &behind {
            let _turn = lock(&self.repaired);
            match parity::extend(&disk, start, length) {
                Err(error) if error.is_for_want_of_room() => return Ok(()),
                extended => extended?,
            }
            lock(&self.files).entry(start).and_modify(|file| file.protected = length);
        }
        if behind.is_empty() { Ok(()) } else { disk.sync_dir() }
    }

    fn close(&self) {
        // Taking these locks waits for every write that is under way, so that none follows the unlocking of the folder.
        let _turns = (lock(&self.turn), self.head(), lock(&self.repaired));
        self.is_closed.store(true, Ordering::Relaxed);
    }

    fn set_tight(&self, is_tight: bool) {
        self.is_tight.store(is_tight, Ordering::Relaxed);
    }

    fn limit_early_merges(&self, bytes: u64) {
        self.early_bytes_max.store(bytes, Ordering::Relaxed);
    }

    fn failure(&self) -> Option<CheckpointError> {
        self.failure.get().cloned()
    }

    fn is_marked(&self) -> Result<bool, DiskError> {
        Ok(self.disk().list()?.iter().any(|name| name == MARKER))
    }

    fn unmark(&self) -> Result<(), DiskError> {
        remove(&self.disk(), MARKER)
    }

    fn take_repaired(&self) -> Vec<String> {
        std::mem::take(&mut lock(&self.repaired))
    }

    fn read_uncached(&self, pointer: &Pointer) -> Option<Bytes> {
        self.load(pointer).ok()
    }
}

impl<D: Disk> fmt::Debug for RecordFiles<D> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Records").field("options", &self.options).finish_non_exhaustive()
    }
}

/// A view of a store that reads every record from the disk.
#[derive(Debug)]
pub(crate) struct Uncached(pub(crate) Arc<dyn RecordStore>);

impl Store for Uncached {
    fn layout(&self) -> Layout {
        self.0.layout()
    }

    fn read(&self, pointer: &Pointer) -> Option<Bytes> {
        self.0.read_uncached(pointer)
    }

    fn fail(&self, pointer: &Pointer) -> ! {
        self.0.fail(pointer)
    }

    fn check(&self) {
        self.0.check();
    }

    fn writer(&self) -> Box<dyn Writer + '_> {
        self.0.writer()
    }
}
