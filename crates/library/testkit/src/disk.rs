//! A [`Disk`] in memory that uses every freedom that the contract of [`Disk`] allows, for tests and for the simulator.
//!
//! It separates what readers see from what is durable, for contents and for directory entries. At a power cut, the
//! caller decides which of the unsynced changes survive. The disk is deterministic: it draws no random numbers, and
//! asks the caller in ascending order of file and offset. It does not model time.

#[cfg(test)]
mod conformance;
mod contents;
mod file;

use contents::Contents;
pub use file::MemoryFile;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use synod_disk::{Disk, DiskError, Failure, Operation, is_valid_name};

/// The unit that survives a power cut or is lost as a whole, in bytes.
const SECTOR_BYTES: usize = 512;

/// A simulated disk. Clones are handles to the same disk; [`MemoryDisk::fork`] makes an independent copy.
///
/// After [`MemoryDisk::power_cut`] or [`MemoryDisk::restart`], only the handle on which it was called works, and clones
/// made of it later. All others fail with [`Failure::PowerOff`], like the handles of a process that has died.
#[derive(Clone, Default)]
pub struct MemoryDisk {
    state: Arc<Mutex<State>>,
    boot: u64,
}

/// The operations on a simulated disk since it was created.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counters {
    /// Operations that change something or make it durable.
    pub operations: u64,
    /// Syncs of files and of the directory.
    pub syncs: u64,
    /// Bytes written to files.
    pub bytes_written: u64,
}

#[derive(Clone, Default)]
struct State {
    boot: u64,
    files: BTreeMap<u64, Contents>,
    next_file: u64,
    current: BTreeMap<Arc<str>, u64>,
    synced: BTreeMap<Arc<str>, u64>,
    /// Names for which the visible and the durable state may differ.
    changed: BTreeSet<Arc<str>>,
    locks: BTreeSet<String>,
    counters: Counters,
    failing_syncs: BTreeMap<String, Failure>,
    failing_reads: BTreeSet<String>,
    /// The file from whose next read on all reads fail, and whether that read has come.
    first_unreadable: Option<String>,
    is_unreadable: bool,
    /// How many syncs will succeed before one fails; `None` if none will fail. `reads_left` is the same for reads.
    syncs_left: Option<u64>,
    reads_left: Option<u64>,
    /// Operations that failed because a fault was injected, or because the disk was full.
    failures: u64,
    capacity: Option<u64>,
    stop_at: Option<u64>,
}

impl fmt::Debug for MemoryDisk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let state = self.lock_state();
        f.debug_struct("MemoryDisk").field("files", &state.current).field("counters", &state.counters).finish()
    }
}

impl MemoryDisk {
    /// The offset that stands for a directory entry in [`MemoryDisk::power_cut`].
    pub const DIRECTORY_ENTRY: u64 = u64::MAX;

    /// An empty disk without a capacity limit.
    #[must_use]
    pub fn new() -> MemoryDisk {
        MemoryDisk::default()
    }

    /// Cuts the power and starts the machine again.
    ///
    /// Calls `keep(file, offset)` for every unsynced 512-byte sector, and with [`MemoryDisk::DIRECTORY_ENTRY`] for
    /// every name whose creation, replacement or removal was not synced. Where it returns false, the change is undone.
    /// An unsynced truncation is decided together with the sector at the new end. Names are decided one by one, so a
    /// rename may leave both names, or none. All locks are released, and injected faults are cancelled, except for the
    /// capacity.
    pub fn power_cut(&mut self, mut keep: impl FnMut(&str, u64) -> bool) {
        let mut guard = self.lock_state();
        let state = &mut *guard;
        // A file that was renamed is decided once, under the name that readers see, or if there is none, under its
        // durable name.
        let mut names: BTreeMap<u64, &Arc<str>> = state.synced.iter().map(|(name, &id)| (id, name)).collect();
        names.extend(state.current.iter().map(|(name, &id)| (id, name)));
        for (id, contents) in &mut state.files {
            if let Some(name) = names.get(id) {
                contents.power_cut(|offset| keep(name, offset));
            }
        }
        for name in std::mem::take(&mut state.changed) {
            let current = state.current.get(&name).copied();
            let synced = state.synced.get(&name).copied();
            if current != synced && keep(&name, MemoryDisk::DIRECTORY_ENTRY) {
                match current {
                    Some(id) => state.synced.insert(name, id),
                    None => state.synced.remove(&name),
                };
            }
        }
        state.current = state.synced.clone();
        let live: BTreeSet<u64> = state.current.values().copied().collect();
        state.files.retain(|id, _| live.contains(id));
        let boot = state.reboot();
        drop(guard);
        self.boot = boot;
    }

    /// Kills the process but not the machine: no data are lost, but unsynced data are still not durable.
    pub fn restart(&mut self) {
        let mut state = self.lock_state();
        let boot = state.reboot();
        for contents in state.files.values_mut() {
            contents.handles = 0;
        }
        state.collect_garbage();
        drop(state);
        self.boot = boot;
    }

    /// An independent copy of the disk, with the same durable and unsynced contents, but without locks and injected
    /// faults. Its cost depends on the number of files, not on their sizes.
    #[must_use]
    pub fn fork(&self) -> MemoryDisk {
        let mut state = self.lock_state().clone();
        let boot = state.reboot();
        MemoryDisk { state: Arc::new(Mutex::new(state)), boot }
    }

    /// The operations on this disk so far.
    #[must_use]
    pub fn counters(&self) -> Counters {
        self.lock_state().counters
    }

    /// Makes the next sync of `file` fail. A power cut then loses the data that it covered, whatever is synced later.
    /// The name `.` stands for the directory.
    pub fn fail_next_sync(&self, file: &str) {
        self.fail_next_sync_as(file, input_output());
    }

    /// The same with another reason: some systems allocate space only when they write data, and report a full disk at a
    /// sync.
    pub fn fail_next_sync_as(&self, file: &str, failure: Failure) {
        self.lock_state().failing_syncs.insert(file.to_owned(), failure);
    }

    /// Makes the next read of `file` fail.
    pub fn fail_next_read(&self, file: &str) {
        self.lock_state().failing_reads.insert(file.to_owned());
    }

    /// Makes the next read of `file` fail, and all later reads of any file, until the machine is restarted.
    pub fn fail_reads_from(&self, file: &str) {
        self.lock_state().first_unreadable = Some(file.to_owned());
    }

    /// Makes a sync of any file or of the directory fail, after `syncs` that succeed.
    pub fn fail_sync_after(&self, syncs: u64) {
        self.lock_state().syncs_left = Some(syncs);
    }

    /// Makes a read of any file fail, after `reads` that succeed.
    pub fn fail_read_after(&self, reads: u64) {
        self.lock_state().reads_left = Some(reads);
    }

    /// How many operations have failed because a fault was injected, or because the disk was full.
    #[must_use]
    pub fn failures(&self) -> u64 {
        self.lock_state().failures
    }

    /// The sum of the lengths of all files, in bytes.
    #[must_use]
    pub fn used(&self) -> u64 {
        self.lock_state().used()
    }

    /// The limit on the sum of the lengths of all files, if there is one.
    #[must_use]
    pub fn capacity(&self) -> Option<u64> {
        self.lock_state().capacity
    }

    /// Limits the sum of the lengths of all files, in bytes. `None` lifts the limit.
    pub fn set_capacity(&self, bytes: Option<u64>) {
        self.lock_state().capacity = bytes;
    }

    /// Lets `operations` more changing operations succeed; then everything fails until the machine is restarted.
    pub fn stop_after(&self, operations: u64) {
        let mut state = self.lock_state();
        state.stop_at = Some(state.counters.operations.saturating_add(operations));
    }

    /// Changes the bytes of `file` directly and durably, as a fault of the disk or an operator would. Returns false if
    /// the file does not exist.
    pub fn edit(&self, file: &str, change: impl FnOnce(&mut Vec<u8>)) -> bool {
        let mut state = self.lock_state();
        let id = state.current.get(file).copied();
        match id.and_then(|id| state.files.get_mut(&id)) {
            Some(contents) => {
                contents.edit(change);
                true
            }
            None => false,
        }
    }

    /// Loses bytes of `file`, as worn-out disks do: reading any of them fails until they are written again. Returns
    /// false if the file does not exist.
    pub fn wear_out(&self, file: &str, offset: usize, length: usize) -> bool {
        let mut state = self.lock_state();
        let id = state.current.get(file).copied();
        let contents = id.and_then(|id| state.files.get_mut(&id));
        contents.map(|contents| contents.wear_out(offset, length)).is_some()
    }

    fn lock_state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The state, if this handle is still valid.
    fn read_state(&self, file: &str, operation: Operation) -> Result<MutexGuard<'_, State>, DiskError> {
        let state = self.lock_state();
        let stopped = state.stop_at.is_some_and(|stop_at| state.counters.operations >= stop_at);
        if self.boot != state.boot || stopped {
            return Err(failed(file, operation, Failure::PowerOff));
        }
        Ok(state)
    }

    /// As `read_state`, for an operation that changes something and is counted.
    fn write_state(&self, file: &str, operation: Operation) -> Result<MutexGuard<'_, State>, DiskError> {
        let mut state = self.read_state(file, operation)?;
        state.counters.operations += 1;
        Ok(state)
    }

    fn handle(&self, name: &str, id: u64) -> MemoryFile {
        MemoryFile { disk: self.clone(), name: name.to_owned(), id }
    }
}

impl State {
    fn reboot(&mut self) -> u64 {
        self.boot += 1;
        self.locks.clear();
        self.failing_syncs.clear();
        self.failing_reads.clear();
        self.first_unreadable = None;
        self.is_unreadable = false;
        self.syncs_left = None;
        self.reads_left = None;
        self.stop_at = None;
        self.boot
    }

    fn id_of(&self, name: &str, operation: Operation) -> Result<u64, DiskError> {
        self.current.get(name).copied().ok_or_else(|| failed(name, operation, Failure::NotFound))
    }

    /// Frees files that no name, durable or not, and no handle refers to.
    fn collect_garbage(&mut self) {
        let named: BTreeSet<u64> = self.current.values().chain(self.synced.values()).copied().collect();
        self.files.retain(|id, contents| contents.handles > 0 || named.contains(id));
    }

    /// Lets a name refer to a file, or removes it.
    fn bind(&mut self, name: &str, id: Option<u64>) {
        let name: Arc<str> = name.into();
        let before = match id {
            Some(id) => self.current.insert(name.clone(), id),
            None => self.current.remove(&name),
        };
        self.changed.insert(name);
        if let Some(before) = before {
            self.collect(before);
        }
    }

    /// Makes every name durable.
    fn sync_names(&mut self) {
        for name in std::mem::take(&mut self.changed) {
            let before = match self.current.get(&name) {
                Some(&id) => self.synced.insert(name, id),
                None => self.synced.remove(&name),
            };
            if let Some(before) = before {
                self.collect(before);
            }
        }
    }

    /// Frees a file if no name and no handle refers to it.
    fn collect(&mut self, id: u64) {
        let is_open = self.files.get(&id).is_some_and(|contents| contents.handles > 0);
        if !is_open && !self.current.values().chain(self.synced.values()).any(|&named| named == id) {
            self.files.remove(&id);
        }
    }

    fn has_space(&self, growth: u64) -> bool {
        self.capacity.is_none_or(|capacity| self.used().saturating_add(growth) <= capacity)
    }

    fn used(&self) -> u64 {
        self.files.values().map(|contents| contents.length() as u64).sum()
    }

    /// The injected error for this sync; `None` if it succeeds.
    fn sync_fails(&mut self, file: &str) -> Option<Failure> {
        self.counters.syncs += 1;
        let is_over = is_over(&mut self.syncs_left);
        let failure = self.failing_syncs.remove(file).or_else(|| is_over.then(input_output));
        self.failures += u64::from(failure.is_some());
        failure
    }

    /// Whether an error was injected for this read.
    fn read_fails(&mut self, file: &str) -> bool {
        self.is_unreadable |= self.first_unreadable.as_deref() == Some(file);
        let fails = self.failing_reads.remove(file) | is_over(&mut self.reads_left) | self.is_unreadable;
        self.failures += u64::from(fails);
        fails
    }
}

impl Disk for MemoryDisk {
    type File = MemoryFile;
    type Lock = MemoryLock;

    fn create(&self, name: &str) -> Result<MemoryFile, DiskError> {
        let mut state = self.write_state(name, Operation::Create)?;
        if !is_valid_name(name) {
            return Err(failed(name, Operation::Create, Failure::InvalidName));
        }
        if state.current.contains_key(name) {
            return Err(failed(name, Operation::Create, Failure::AlreadyExists));
        }
        let id = state.next_file;
        state.next_file += 1;
        state.files.insert(id, Contents::opened());
        state.bind(name, Some(id));
        Ok(self.handle(name, id))
    }

    fn open(&self, name: &str) -> Result<MemoryFile, DiskError> {
        let mut state = self.read_state(name, Operation::Open)?;
        let id = state.id_of(name, Operation::Open)?;
        if let Some(contents) = state.files.get_mut(&id) {
            contents.handles += 1;
        }
        Ok(self.handle(name, id))
    }

    fn rename(&self, from: &str, to: &str) -> Result<(), DiskError> {
        let mut state = self.write_state(from, Operation::Rename)?;
        if !is_valid_name(to) {
            return Err(failed(to, Operation::Rename, Failure::InvalidName));
        }
        let id = state.id_of(from, Operation::Rename)?;
        state.bind(to, Some(id));
        if from != to {
            state.bind(from, None);
        }
        Ok(())
    }

    fn remove(&self, name: &str) -> Result<(), DiskError> {
        let mut state = self.write_state(name, Operation::Remove)?;
        state.id_of(name, Operation::Remove)?;
        state.bind(name, None);
        Ok(())
    }

    fn list(&self) -> Result<Vec<String>, DiskError> {
        let state = self.read_state(".", Operation::List)?;
        Ok(state.current.keys().map(|name| name.to_string()).collect())
    }

    fn sync_dir(&self) -> Result<(), DiskError> {
        let mut state = self.write_state(".", Operation::SyncDirectory)?;
        if let Some(failure) = state.sync_fails(".") {
            return Err(failed(".", Operation::SyncDirectory, failure));
        }
        state.sync_names();
        Ok(())
    }

    fn lock(&self, name: &str) -> Result<MemoryLock, DiskError> {
        let mut state = self.read_state(name, Operation::Lock)?;
        if !state.locks.insert(name.to_owned()) {
            return Err(failed(name, Operation::Lock, Failure::Locked));
        }
        Ok(MemoryLock { disk: self.clone(), name: name.to_owned() })
    }
}

/// A lock on a simulated disk, released when dropped or when the machine or process dies.
#[derive(Debug)]
pub struct MemoryLock {
    disk: MemoryDisk,
    name: String,
}

impl Drop for MemoryLock {
    fn drop(&mut self) {
        let mut state = self.disk.lock_state();
        if state.boot == self.disk.boot {
            state.locks.remove(&self.name);
        }
    }
}

/// Counts down, and returns whether the count has reached its end.
fn is_over(left: &mut Option<u64>) -> bool {
    match left {
        Some(0) => {
            *left = None;
            true
        }
        Some(more) => {
            *more -= 1;
            false
        }
        None => false,
    }
}

fn failed(file: &str, operation: Operation, failure: Failure) -> DiskError {
    DiskError { file: file.to_owned(), operation, failure }
}

fn input_output() -> Failure {
    Failure::System { code: Some(5), message: "input/output error".to_owned() }
}

#[cfg(test)]
mod tests;
