//! The part of the replicated map that a state machine can access.
//!
//! The first byte of every key in the map says whom the key belongs to. A [`Space`] adds the byte of the service to
//! each key that it is given, and removes it from each key that it returns. So a state machine cannot access the part
//! with the client sessions.

mod journal;
mod terms;

pub(crate) use journal::Journal;
pub use terms::Terms;

use crate::map::stored::InStore;
use crate::map::{Entries, Entry, MAX_KEY_BYTES, MapError, MerkleMap};
use alloc::borrow::Cow;
use alloc::boxed::Box;
use alloc::sync::Arc;
use bytes::Bytes;
use core::any::Any;
use journal::Write;
use smallvec::SmallVec;
use synod_governance::audit::{Log, Recorder};
use synod_governance::{Rights, SystemTables};
use synod_kernel::rulebook::SpentBudgets;

/// The first byte of the keys of the service.
const SERVICE: u8 = 1;

/// Bytes of a key in a [`Space`], at most.
pub const MAX_SPACE_KEY_BYTES: usize = MAX_KEY_BYTES - 1;

/// A key that is being put together. It needs no memory of its own unless it is long.
pub type Key = SmallVec<[u8; 64]>;

/// What an entry counts in [`Space::growth`] besides its key and its value.
const ENTRY_BYTES: usize = 64;

/// An ordered map from byte strings to byte strings: the part of the replicated map that belongs to the service.
/// Keys have at most [`MAX_SPACE_KEY_BYTES`] bytes, values [`MAX_VALUE_BYTES`](crate::map::MAX_VALUE_BYTES).
#[derive(Debug)]
pub struct Space<'a> {
    map: &'a mut MerkleMap,
    /// Records overwritten values, if writes may have to be undone.
    journal: Option<&'a mut Journal>,
    /// The first write by [`Space::set`] that was refused.
    refused: Option<MapError>,
    is_aborted: bool,
    has_erased: bool,
    has_defect: bool,
    work: u64,
    growth: i64,
    terms: Terms,
    /// Whether the service has taken it upon itself to enforce the client's rights.
    are_rights_enforced: bool,
    past: Past,
    /// Records the changes in the audit log; `None` without a retention.
    recorder: Option<&'a mut Recorder>,
}

/// What the collections of a service have to know of their cluster's past.
#[derive(Clone, Copy, Debug, Default)]
pub struct Past {
    /// Whether values are stored that cannot be decoded again, as in a cluster whose replicas have no clocks.
    pub stores_any_value: bool,
    /// The batch from which a restored cluster has started, and otherwise 0. Its events have higher numbers.
    pub restored_at: u64,
    /// Whether collections store their shapes and check them, and whether the bytes of the state are counted.
    pub is_checked: bool,
    /// Whether a migration is running, which may give a single value another type.
    pub is_migrating: bool,
}

impl<'a> Space<'a> {
    /// The service's part of `map`.
    pub fn new(map: &'a mut MerkleMap) -> Self {
        Self {
            map,
            journal: None,
            refused: None,
            is_aborted: false,
            has_erased: false,
            has_defect: false,
            work: 0,
            growth: 0,
            terms: Terms::default(),
            are_rights_enforced: false,
            past: Past::default(),
            recorder: None,
        }
    }

    /// The service's part of `map`, with writes that can be undone.
    pub(crate) fn journaled(map: &'a mut MerkleMap, journal: &'a mut Journal) -> Self {
        Self { journal: Some(journal), ..Self::new(map) }
    }

    /// Returns this space for an operation with these terms.
    #[must_use]
    pub fn on_terms(self, terms: Terms) -> Self {
        Self { terms, ..self }
    }

    /// What the operation may do, and by which rules it is executed.
    pub fn terms(&self) -> &Terms {
        &self.terms
    }

    /// The work that the service has [counted](Space::count_work) for this client in this batch. By this a service can
    /// allow a client an expensive operation, and postpone the next to another batch. For a read that is not ordered
    /// this is `u64::MAX`, because batches would have to wait for an expensive read.
    pub fn work(&self) -> u64 {
        self.work
    }

    /// Adds to [`Space::work`], in units of the service's choice. The work counts even if the operation is aborted.
    pub fn count_work(&mut self, work: u64) {
        self.work = self.work.saturating_add(work);
    }

    /// Says that the service enforces the [rights](Terms::rights) of the client in this operation, and returns them.
    ///
    /// Otherwise an operation of a restricted client is undone and has no result, unless the client may read everything
    /// and the operation has written nothing.
    pub fn take_over_rights(&mut self) -> Option<Arc<Rights>> {
        self.are_rights_enforced = true;
        self.terms.rights.clone()
    }

    /// Returns this space for an operation whose changes are recorded.
    pub(crate) fn recorded_by(self, recorder: Option<&'a mut Recorder>) -> Self {
        Self { recorder, ..self }
    }

    /// What records the operation under a retention.
    pub fn recorder(&self) -> Option<&Recorder> {
        self.recorder.as_deref()
    }

    /// Mutable access to the recorder, for a service that describes its changes.
    pub fn recorder_mut(&mut self) -> Option<&mut Recorder> {
        self.recorder.as_deref_mut()
    }

    /// Has the recorder write what it has noted, if that is much. A service that describes its changes calls this after
    /// each of them, and not within an [attempt](Space::attempt).
    pub fn relieve_recorder(&mut self) {
        if let Some(recorder) = self.recorder.as_deref_mut()
            && recorder.is_full()
            && let Some(journal) = self.journal.as_deref_mut()
        {
            // The journal does not list these writes, so only its copy can take them back.
            journal.copy.get_or_insert_with(|| self.map.clone());
            journal.is_writing = true;
            recorder.write_early(self.map);
            journal.is_writing = false;
        }
    }

    /// The audit log before this request.
    pub fn audit_log(&self) -> Log<'_> {
        Log::of(self.map)
    }

    /// What governance knows of the clients.
    pub fn system_tables(&self) -> SystemTables<'_> {
        SystemTables::of(self.map)
    }

    /// Whether this operation has written something. Always false in a space that was made with [`Space::new`].
    pub fn has_written(&self) -> bool {
        self.journal.as_ref().is_some_and(|journal| journal.has_written())
    }

    /// How many bytes the writes to this space have added, less those that they have removed.
    pub fn growth(&self) -> i64 {
        self.growth
    }

    /// Whether the operation has gone beyond rights that the service has not enforced.
    fn exceeds_rights(&self) -> bool {
        if self.are_rights_enforced {
            return false;
        }
        self.terms.rights.as_ref().is_some_and(|rights| !rights.may_read_all() || self.has_written())
    }

    /// Takes what the service has [left](Space::leave_memo) here, if it is still true.
    pub fn take_memo<T: Any>(&mut self) -> Option<Box<T>> {
        self.journal.as_mut()?.memo.take()?.downcast().ok()
    }

    /// Leaves what the service has decoded for the next operation of the same request or query. The memo is dropped as
    /// soon as anything is written or undone, so whoever takes it finds the state for which it was left.
    pub fn leave_memo<T: Any + Send + Sync>(&mut self, memo: Box<T>) {
        if let Some(journal) = &mut self.journal {
            journal.memo = Some(memo);
        }
    }

    /// The value of `key`. If the state is on disk, the value stays in memory until the next write or the end of the
    /// operation.
    pub fn get(&self, key: &[u8]) -> Option<&Bytes> {
        self.map.get(&map_key(key))
    }

    /// The value of `key`, which stays in memory only as long as the caller keeps it.
    pub fn value(&self, key: &[u8]) -> Option<Cow<'_, Bytes>> {
        self.map.value(&map_key(key))
    }

    /// Sets the value of `key`, and returns the previous one. Fails for a key or a value that is too long, and then
    /// changes nothing.
    pub fn insert(&mut self, key: &[u8], value: &[u8]) -> Result<Option<Bytes>, MapError> {
        if key.len() > MAX_SPACE_KEY_BYTES {
            return Err(MapError::KeyTooLong { bytes: key.len() });
        }
        let key = map_key(key);
        self.begin();
        let replaced = self.map.insert(&key, value);
        self.wrote(replaced.as_ref().ok().map(|before| Write { key, before: before.as_ref(), after: Some(value) }));
        replaced
    }

    /// Sets the value of `key`. If the key or the value is too long, nothing is written, and [`Space::refused`] says
    /// why. An operation that ends so has no result, and everything that it wrote is undone, unless it calls
    /// [`Space::abort`] and returns a result of its own.
    pub fn set(&mut self, key: &[u8], value: &[u8]) {
        if let Err(error) = self.insert(key, value) {
            self.refused.get_or_insert(error);
        }
    }

    /// Why [`Space::set`] has refused a write of this operation, if it has.
    pub fn refused(&self) -> Option<&MapError> {
        self.refused.as_ref()
    }

    /// Undoes, once the operation has returned, everything that it wrote. Its result stands.
    ///
    /// A replica does this. In a space that was made with [`Space::new`], writes stay.
    pub fn abort(&mut self) {
        self.is_aborted = true;
    }

    /// Whether [`Space::abort`] was called.
    pub fn is_aborted(&self) -> bool {
        self.is_aborted
    }

    /// The operation has erased a value. The sessions and the replicas' files forget it, too.
    pub fn note_erasure(&mut self) {
        self.has_erased = true;
    }

    pub(crate) fn has_erased(&self) -> bool {
        self.has_erased
    }

    /// The service has panicked, so a corrected program would give this operation another result. This changes nothing
    /// in the state: see [`Service::has_defect_in_replay`](crate::Service::has_defect_in_replay).
    pub fn note_defect(&mut self) {
        self.has_defect = true;
    }

    pub(crate) fn has_defect(&self) -> bool {
        self.has_defect
    }

    /// Whether the service has to [abort](Space::abort) the operation and say why, because it has written although its
    /// client has used up its budget of history.
    pub fn must_refuse_for_budget(&self) -> bool {
        match self.terms.rules.spent_budgets {
            SpentBudgets::Stated => self.exceeds_budget(),
            SpentBudgets::Legacy => false,
        }
    }

    fn exceeds_budget(&self) -> bool {
        self.has_written() && self.recorder().is_some_and(|recorder| !recorder.allows_writes())
    }

    /// Whether the writes of this operation count, and whether its result does.
    pub(crate) fn end(&self) -> End {
        // This comes before an abort, because the result alone could show what the client may not read.
        if self.exceeds_rights() {
            return End::Refused;
        }
        if self.is_aborted {
            return End::Aborted;
        }
        if self.refused.is_some() || self.exceeds_budget() { End::Refused } else { End::Complete }
    }

    /// Removes `key` and returns the value it had.
    pub fn remove(&mut self, key: &[u8]) -> Option<Bytes> {
        let key = map_key(key);
        self.begin();
        let removed = self.map.remove(&key);
        self.wrote(removed.is_some().then_some(Write { key, before: removed.as_ref(), after: None }));
        removed
    }

    /// The entries with `from <= key`, and `key < to` if there is an end, in key order. The first one costs one descent
    /// of the trie, each further one O(1) amortised. If the state is on disk, the entries that were taken stay in
    /// memory until the next write or the end of the operation. The iterators of a `Map` keep nothing.
    pub fn range<'s>(
        &'s self,
        from: &[u8],
        to: Option<&[u8]>,
    ) -> impl Iterator<Item = (&'s [u8], &'s Bytes)> + use<'s, 'a> {
        let end = to.map_or_else(|| Key::from_slice(&[SERVICE + 1]), map_key);
        self.map.range(&map_key(from), Some(&end)).map(|(key, value)| (&key[1..], value))
    }

    /// The entries of a key range, each of which stays in memory only as long as the caller keeps it.
    pub fn scan(&self, from: &[u8], to: Option<&[u8]>) -> Entries<'_> {
        let end = to.map_or_else(|| Key::from_slice(&[SERVICE + 1]), map_key);
        self.map.scan(&map_key(from), Some(&end)).without_prefix(1)
    }

    /// Removes the entries with `from <= key`, and `key < to` if there is an end, however many they are.
    pub fn remove_range(&mut self, from: &[u8], to: Option<&[u8]>) {
        // The keys are read from a copy, so they can be removed one by one without a list of them in memory.
        let mut before = self.map.clone();
        for (key, _) in Space::new(&mut before).scan(from, to) {
            self.remove(&key);
        }
    }

    /// The last entry with `from <= key < to`. It costs one descent of the trie.
    pub fn last(&self, from: &[u8], to: &[u8]) -> Option<Entry<'_>> {
        let (key, value) = self.map.last_before(&map_key(to))?;
        service_key(&key).filter(|key| *key >= from).map(|key| (key.to_vec().into(), value))
    }

    /// Unwinds if a record of the state could not be read, so that nothing which has needed it counts.
    pub fn check_store(&self) {
        if let Some(store) = self.map.store() {
            store.check();
        }
    }

    /// What the service has said of its cluster's past.
    pub fn past(&self) -> Past {
        self.past
    }

    /// Sets [`Space::past`].
    pub fn set_past(&mut self, past: Past) {
        self.past = past;
    }

    /// A copy of the whole map, in O(1).
    pub fn to_map(&self) -> MerkleMap {
        self.map.clone()
    }

    /// Runs a part of an operation. If that part fails, its writes are undone, and the operation goes on.
    ///
    /// # Errors
    /// Those of `part`.
    pub fn attempt<E>(&mut self, part: impl FnOnce(&mut Self) -> Result<(), E>) -> Result<(), E> {
        // What the journal records meanwhile stays true: these are the values before the operation.
        let map = self.map.clone();
        let refused = self.refused;
        let is_aborted = self.is_aborted;
        let growth = self.growth;
        let checksum = self.journal.as_ref().and_then(|journal| journal.checksum);
        let result = part(self);
        if result.is_err() {
            *self.map = map;
            self.refused = refused;
            self.is_aborted = is_aborted;
            self.growth = growth;
            if let Some(journal) = &mut self.journal {
                journal.checksum = checksum;
                journal.memo = None;
            }
        }
        result
    }

    /// Whether every write was completed. If not, the map itself has panicked during a write. That is not the fault of
    /// the service, and the state cannot be used any more.
    pub fn is_whole(&self) -> bool {
        self.journal.as_ref().is_none_or(|journal| !journal.is_writing)
    }

    fn begin(&mut self) {
        if let Some(journal) = &mut self.journal {
            journal.begin_write(self.map);
        }
    }

    fn wrote(&mut self, write: Option<Write<'_>>) {
        if let Some(Write { key, before, after }) = &write {
            let bytes = |value: Option<&[u8]>| value.map_or(0, |value| (ENTRY_BYTES + key.len() + value.len()) as i64);
            self.growth += bytes(*after) - bytes(before.map(Bytes::as_ref));
        }
        if let Some(journal) = &mut self.journal {
            journal.end_write(write);
        }
    }
}

/// How an operation ended that did not panic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum End {
    /// What it wrote and its result both count.
    Complete,
    /// Its result counts, and what it wrote does not.
    Aborted,
    /// Nothing counts: one of the operation's writes was refused, or its client lacks the right or the budget.
    Refused,
}

/// The key of the service that a key of the map stands for; none if the key is synod's own.
pub fn service_key(key: &[u8]) -> Option<&[u8]> {
    key.strip_prefix(&[SERVICE])
}

/// The key in the map that belongs to a key of the service.
pub fn map_key(key: &[u8]) -> Key {
    let mut placed = Key::with_capacity(key.len() + 1);
    placed.push(SERVICE);
    placed.extend_from_slice(key);
    placed
}

#[cfg(test)]
mod tests;
