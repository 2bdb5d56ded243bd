//! Makes states durable, separately from the execution.
//!
//! All hashing, comparing, writing and waiting for the disk happens here, so the saver can have a thread of its own.
//! States are saved in the requested order, each as the changes since the one before it, unless a full checkpoint is
//! due. On a disk without space for a full checkpoint, the changes will do. A large full checkpoint is written a little
//! at a time, by [`Saver::renew`]. Once the saver is open, nothing else uses the checkpoint store.
//!
//! A state that is too large for memory is saved by [`OnDisk`] instead.
//!
//! The saver does not decide which states are saved, and does not serve them to peers.

use super::ExecutorError;
use super::on_disk::{Move, OnDisk};
use super::partial::Partial;
use super::renewal::Renewal;
use super::shrinking::Shrinking;
use crate::checkpoint::{CheckpointError, CheckpointStore};
use crate::records::ReadGuard;
use crate::{Disk, Inspector};
use std::fmt;
use synod_kernel::{Digest, Seq};
use synod_state::map::Snapshot;
use synod_state::map::stored::{InStore, RecentMerges};

/// Saves states in the order in which an executor returns them.
pub struct Saver<D: Disk> {
    /// The checkpoints that are kept as records; `None` if every state stays in memory. It is dropped before the store
    /// unlocks the folder.
    on_disk: Option<OnDisk>,
    store: CheckpointStore<D>,
    /// The state that was saved or loaded last, which is the parent of the next one.
    newest: Option<(Seq, Snapshot)>,
    /// Checkpoints since a full one was due and found no space.
    crowded: u32,
    /// The bytes of the state for which a full checkpoint last found no space.
    crowded_bytes: u64,
    /// The large full checkpoint that is being written.
    renewal: Option<Renewal<D::File>>,
    /// Checkpoints to wait for before another one is begun, because the last one failed.
    postponed: u32,
    part_bytes: u64,
    /// The [purge](super::purge) that is under way.
    purge: Option<Purge>,
    shrinking: Shrinking,
    /// The owner of the log beside the checkpoints, if it is another one than theirs.
    log: Option<crate::Identity>,
    pub(super) repaired: Vec<String>,
    /// Whether the checkpoints in the store are damaged, and are kept only until another state is durable.
    pub(super) replaces_damaged: bool,
    /// The partly fetched state; `None` if every state stays in memory.
    pub(super) partial: Option<Partial<D>>,
}

/// A purge, as far as it concerns the checkpoints.
#[derive(Clone, Copy)]
struct Purge {
    /// The batch by which the purge is known.
    seq: Seq,
    /// The first checkpoint that was saved during the purge.
    first: u64,
}

/// After a full checkpoint has found no space, another is tried after this many checkpoints, unless the state shrinks
/// earlier. Each attempt uses up all free space for a moment.
const TRY_EVERY: u32 = 16;
/// A full checkpoint with more bytes is written in parts of at least as many.
const PART_BYTES: u64 = 1 << 20;
/// It has at most so many parts, however little changes: until it is complete, every save adds a file.
const PARTS_MAX: u64 = 32;
/// After each save, so many times its bytes are written of the next full checkpoint. With twice as many the changes
/// that come meanwhile would be half as large as the state.
const PACE: u64 = 4;
/// Bytes that are copied to the disk after one save, at most, unless the state is so large that it needs larger parts.
const COPIED_BYTES_MAX: usize = 64 << 20;

/// A state to be made durable. Clones share the state.
#[derive(Clone, Debug)]
pub struct Save {
    pub(super) seq: Seq,
    pub(super) state: Snapshot,
    pub(super) purpose: Purpose,
    /// Older checkpoints than this are no longer needed.
    pub(super) keep_from: Seq,
    /// States to be dropped.
    pub(super) retired: Vec<Snapshot>,
    /// Whether clients wait for it, as at the end of an epoch.
    pub(super) is_awaited: bool,
    /// The purge that is under way.
    pub(super) purge: Option<Seq>,
}

impl Save {
    /// Whether clients wait until the next epoch starts from this state. Only its changes are written then, and
    /// [`Saver::renew`] can wait for the next checkpoint.
    pub fn is_awaited(&self) -> bool {
        self.is_awaited
    }
}

/// A state that is durable now.
#[derive(Debug)]
pub struct Saved {
    pub(super) seq: Seq,
    pub(super) state: Snapshot,
    pub(super) root: Digest,
    pub(super) purpose: Purpose,
    /// Moves later states onto the records of the saved state.
    pub(super) recent_merges: RecentMerges,
    /// The purge that is under way, if no checkpoint and no record from before it is left.
    pub(super) rewritten: Option<Seq>,
    /// Whether further checkpoints will remove the files of a much larger state.
    pub(super) is_shrinking: bool,
}

/// Why a state is saved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    /// It is a checkpoint that we have executed up to.
    Checkpoint,
    /// It was fetched from peers, and will replace our state.
    Installation,
}

impl<D: Disk> Saver<D> {
    pub(super) fn new(store: CheckpointStore<D>, newest: Option<(Seq, Snapshot)>, on_disk: Option<OnDisk>) -> Self {
        if let Some(on_disk) = &on_disk
            && let Some((seq, state)) = &newest
        {
            on_disk.show(*seq, state);
        }
        Self {
            on_disk,
            shrinking: Shrinking::of(&store),
            replaces_damaged: false,
            partial: None,
            store,
            newest,
            crowded: 0,
            crowded_bytes: 0,
            renewal: None,
            postponed: 0,
            part_bytes: PART_BYTES,
            purge: None,
            log: None,
            repaired: Vec::new(),
        }
    }

    pub(super) fn newest_state(&self) -> Option<(Seq, Snapshot)> {
        self.newest.clone()
    }

    /// The files that were damaged when the store was opened, and were repaired from their parity.
    #[must_use]
    pub fn repaired(&self) -> &[String] {
        &self.repaired
    }

    /// The same beside a log with this identity, which an [inspector](Self::inspector) reads, too.
    #[must_use]
    pub fn with_log_of(self, log: crate::Identity) -> Self {
        Self { log: Some(log), ..self }
    }

    /// From now on, earlier checkpoints in memory count towards the budget of the state.
    pub fn count_earlier_checkpoints(&mut self) {
        if let Some(on_disk) = &mut self.on_disk {
            on_disk.earlier.get_or_insert_default();
        }
    }

    /// Writes full checkpoints in parts of so many bytes at least, in place of a mebibyte.
    #[must_use]
    pub fn with_part_bytes(self, part_bytes: u64) -> Self {
        Self { part_bytes, ..self }
    }

    /// Makes a state durable, and removes files that are no longer needed. Pass the result to
    /// [`Executor::saved`](super::Executor::saved).
    ///
    /// # Errors
    /// [`ExecutorError::Checkpoint`], which is final: nothing can be saved after it. Only if the error
    /// [`is_for_want_of_room`](crate::DiskError::is_for_want_of_room), the same state may be saved again later.
    pub fn save(&mut self, save: Save) -> Result<Saved, ExecutorError> {
        if let Some(on_disk) = &self.on_disk {
            on_disk.records.set_tight(false);
        }
        self.follow_purge(&save)?;
        if self.shrinking.note(&save) {
            // A draft keeps the entries that were removed after it had written them.
            self.stop_renewal()?;
        }
        let is_due = self.store.should_rebase() && !self.store.is_compact(self.state_bytes());
        // Writing a base here holds the checkpoint up. A large one is left to `renew`, and an awaited save is a delta.
        let is_due = (is_due || self.must_renew_base()) && !self.is_large() && !save.is_awaited;
        let moves = if self.exceeds_budget(&save) && !save.is_awaited { Move::Now } else { Move::IfLarge };
        match self.save_as(save.clone(), is_due, moves) {
            Err(ExecutorError::Checkpoint(CheckpointError::Disk(error)))
                if error.is_for_want_of_room() && self.renewal.is_some() =>
            {
                // The draft takes space, and nothing depends on it.
                self.postpone_renewal()?;
                self.save_as(save, is_due, moves)
            }
            saved => saved,
        }
    }

    /// Writes parity, and some of the next full checkpoint if the state is large and one is due. Call this after each
    /// [`Saver::save`], when its result has been passed on, but not on a disk that is short of space.
    ///
    /// # Errors
    /// [`ExecutorError::Checkpoint`], which is final. A full disk is none: it is tried again later.
    pub fn renew(&mut self) -> Result<(), ExecutorError> {
        match self.guard().run(|| self.move_part())? {
            Some(Err(error)) if error.is_for_want_of_room() => self.postponed = TRY_EVERY,
            Some(moved) => moved?,
            None => self.renew_base()?,
        }
        self.protect()
    }

    /// Moves a few mebibytes of expired records. Call this while no state waits to be saved, but not on a disk that is
    /// short of space. Returns whether there is more to move. Until then, further checkpoints would not hasten a purge.
    ///
    /// # Errors
    /// As [`Saver::renew`].
    pub fn move_expired(&mut self) -> Result<bool, ExecutorError> {
        let guard = self.guard();
        let Some((on_disk, (_, newest))) = self.on_disk.as_mut().zip(self.newest.as_ref()) else { return Ok(false) };
        let Some(before) = on_disk.next_to_move(newest) else { return Ok(false) };
        if found_no_space(guard.run(|| on_disk.move_expired(newest))?)? {
            return Ok(false);
        }
        // On a disk that is nearly full, a merge can succeed by moving nothing.
        let goes_on = on_disk.next_to_move(newest).is_some_and(|next| next != before);
        self.protect()?;
        Ok(goes_on)
    }

    /// Writes only the parity, as far as there is space. Call this in place of [`Saver::renew`] on a disk that is short
    /// of space.
    ///
    /// # Errors
    /// As [`Saver::renew`].
    pub fn protect(&mut self) -> Result<(), ExecutorError> {
        if let Some(on_disk) = &self.on_disk {
            on_disk.records.protect().map_err(CheckpointError::Disk)?;
        }
        Ok(self.store.protect()?)
    }

    /// Copies a part of a state that has outgrown memory to the disk. None if the state is small, or its copy has to
    /// wait.
    fn move_part(&mut self) -> Option<Result<(), ExecutorError>> {
        let (on_disk, (seq, state)) = self.on_disk.as_mut().zip(self.newest.as_ref())?;
        if state.map().is_stored() || on_disk.recent_merges.begins_in_memory() {
            return Some(Ok(()));
        }
        // The copy has to gain on a state that grows.
        let bytes = usize::try_from(self.part_bytes.max(PACE * self.store.last_bytes())).unwrap_or(usize::MAX);
        let is_due = on_disk.is_for(state.map()) || on_disk.is_copying();
        if !is_due {
            return None;
        }
        self.postponed = self.postponed.saturating_sub(1);
        (self.postponed == 0).then(|| on_disk.copy_part(*seq, state, bytes.min(COPIED_BYTES_MAX)))
    }

    fn renew_base(&mut self) -> Result<(), CheckpointError> {
        match self.write_part() {
            Err(CheckpointError::Disk(error)) if !error.is_for_want_of_room() => Err(CheckpointError::Disk(error)),
            // Nothing depends on a draft, so a damaged one is no reason to end either.
            Err(_) => self.postpone_renewal(),
            Ok(()) => Ok(()),
        }
    }

    /// Keeps the part of a large state that was fetched so far, until a whole state is saved. A replica that has a
    /// state on disk keeps none, because peers send it only differences from that state.
    ///
    /// # Errors
    /// [`ExecutorError::Checkpoint`], which is final. A full disk is none.
    pub fn keep_partly_fetched(&mut self, part: Snapshot) -> Result<(), ExecutorError> {
        let has_state = self.newest.as_ref().is_some_and(|(_, state)| state.map().is_stored());
        if !has_state
            && let Some(partial) = &mut self.partial
            && let Some(on_disk) = &self.on_disk
        {
            found_no_space(partial.keep(part, &*on_disk.records).map_err(CheckpointError::Disk))?;
        }
        Ok(())
    }

    /// The part of a large state that was fetched so far, even if an earlier process has fetched it.
    pub fn partly_fetched(&self) -> Option<&Snapshot> {
        self.partial.as_ref()?.part()
    }

    /// Tells of a failed read that anybody has made of the saved states.
    ///
    /// # Errors
    /// As [`Executor::read`](super::Executor::read).
    pub fn check_records(&self) -> Result<(), CheckpointError> {
        self.guard().check()
    }

    /// The files of records that were mended from their parity since anybody last asked.
    pub fn take_repaired(&self) -> Vec<String> {
        self.guard().take_repaired()
    }

    fn guard(&self) -> ReadGuard {
        self.on_disk.as_ref().map(OnDisk::guard).unwrap_or_default()
    }

    fn write_part(&mut self) -> Result<(), CheckpointError> {
        let Some((_, state)) = &self.newest else { return Ok(()) };
        let is_worthwhile = || self.store.should_begin_draft() && !self.store.is_compact(size(state));
        let renewal = match self.renewal.take() {
            Some(renewal) => renewal,
            None if !self.is_large() || !(is_worthwhile() || self.must_renew_base()) => return Ok(()),
            None if self.postponed > 0 => {
                self.postponed -= 1;
                return Ok(());
            }
            None => Renewal::begin(&mut self.store, state.clone())?,
        };
        let share = self.store.newest_bytes() / PARTS_MAX;
        let bytes = self.part_bytes.max(PACE * self.store.last_bytes()).max(share);
        self.renewal = renewal.go_on(&mut self.store, state, bytes)?;
        Ok(())
    }

    /// Begins or ends a purge, as the executor has before it asked for this save.
    fn follow_purge(&mut self, save: &Save) -> Result<(), CheckpointError> {
        if save.purge == self.purge.map(|purge| purge.seq) {
            return Ok(());
        }
        if save.purge.is_some() {
            // A draft keeps entries of the state with which it has begun.
            self.stop_renewal()?;
            if let Some(on_disk) = &mut self.on_disk {
                on_disk.expire()?;
            }
        }
        self.purge = save.purge.map(|seq| Purge { seq, first: save.seq.get() });
        Ok(())
    }

    /// Whether the newest checkpoint builds on a base from before the purge, or from before the state has shrunk.
    fn must_renew_base(&self) -> bool {
        let first = self.purge.map(|purge| purge.first).max(self.shrinking.since());
        first.is_some() && self.store.newest_base() < first
    }

    /// Whether no checkpoint and no record from before a purge is left.
    fn is_rewritten(&self, purge: &Purge) -> bool {
        self.store.sequences().all(|sequence| sequence >= purge.first)
            && !self.on_disk.iter().any(|on_disk| on_disk.records.has_expired_files())
    }

    /// Gives up the full checkpoint that is being written, if there is one.
    fn stop_renewal(&mut self) -> Result<(), CheckpointError> {
        if self.renewal.take().is_some() { self.store.discard_draft() } else { Ok(()) }
    }

    /// Gives up the full checkpoint that is being written, and begins another one only later.
    fn postpone_renewal(&mut self) -> Result<(), CheckpointError> {
        self.renewal = None;
        self.postponed = TRY_EVERY;
        self.store.discard_draft()
    }

    /// Whether a full checkpoint is written in parts. If one part would be enough, it replaces the changes:
    /// otherwise a state that changes all over would be written twice at each checkpoint.
    fn is_large(&self) -> bool {
        self.renewal.is_some() || self.store.newest_bytes() > self.part_bytes.max(PACE * self.store.last_bytes())
    }

    /// Saves a checkpoint on a disk that is short of space: prefers a full checkpoint also if it takes at most three
    /// quarters of what the last checkpoint takes with all the changes before it, such as after many deletions. Files
    /// that are no longer needed are removed first.
    ///
    /// # Errors
    /// As [`Saver::save`].
    pub fn save_compactly(&mut self, save: Save) -> Result<Saved, ExecutorError> {
        self.stop_renewal()?;
        if let Some(on_disk) = &self.on_disk {
            on_disk.records.set_tight(true);
        }
        self.follow_purge(&save)?;
        self.shrinking.note(&save);
        // An installed state makes the older ones superfluous only once it is durable.
        if save.keep_from < save.seq {
            self.prune(save.keep_from)?;
        }
        let is_due = self.store.should_rebase() || size(&save.state) <= self.store.newest_bytes() / 4 * 3;
        // The checkpoint is counted, but there may be no room for the state as records.
        self.exceeds_budget(&save);
        self.save_as(save, is_due || self.must_renew_base(), Move::IfLarge)
    }

    /// Prepares another attempt at a checkpoint that has found no space. It then needs no records but those of the
    /// newest checkpoint, and keeps no checkpoint that the protocol has [discarded](super::Executor::keep_from) since.
    ///
    /// # Errors
    /// As [`Saver::save`].
    pub fn make_room(&mut self, save: &mut Save, keep_from: Seq) -> Result<(), ExecutorError> {
        if save.purpose != Purpose::Checkpoint {
            return Ok(());
        }
        let Some((newest, _)) = &self.newest else { return Ok(()) };
        save.keep_from = save.keep_from.max(keep_from.min(*newest));
        if let Some(on_disk) = &self.on_disk {
            let mut map = save.state.to_map();
            self.guard().run(|| on_disk.recent_merges.follow(&mut map))?;
            save.state = map.seal();
        }
        Ok(self.prune(save.keep_from.min(*newest))?)
    }

    /// The bytes of the files from which the last state is loaded. It may itself have less than half of that.
    #[must_use]
    pub fn newest_bytes(&self) -> u64 {
        self.store.newest_bytes()
    }

    /// The bytes that the last state takes as a full checkpoint, approximately.
    #[must_use]
    pub fn state_bytes(&self) -> u64 {
        self.newest.as_ref().map_or(0, |(_, state)| size(state))
    }

    fn exceeds_budget(&mut self, save: &Save) -> bool {
        let (Some(on_disk), Some((_, before))) = (&mut self.on_disk, &self.newest) else { return false };
        on_disk.exceeds_budget(before, &save.state)
    }

    fn save_as(&mut self, save: Save, is_due: bool, moves: Move) -> Result<Saved, ExecutorError> {
        let Save { seq, mut state, purpose, keep_from, retired, is_awaited: _, purge: _ } = save;
        if purpose == Purpose::Installation || self.replaces_damaged {
            // The state replaces our own later checkpoints, if there are any, because they were wrong or damaged.
            self.stop_renewal()?;
            self.store.discard_from(seq.get())?;
            if let Some(on_disk) = &mut self.on_disk {
                on_disk.begin_anew();
            }
            self.newest = None;
        }
        // No delta builds on a manifest.
        let parent = self.newest.clone().filter(|(_, before)| !before.map().is_stored() && !self.store.must_rebase());
        let moves = if parent.is_some() && matches!(moves, Move::IfLarge) { Move::Later } else { moves };
        let guard = self.guard();
        let merged = match &mut self.on_disk {
            Some(on_disk) => guard.run(|| on_disk.save(&mut self.store, seq, &state, moves))??,
            None => None,
        };
        match merged {
            Some(merged) => {
                self.stop_renewal()?;
                state = merged;
            }
            None => self.save_entries(seq, &state, parent, is_due)?,
        }
        self.newest = Some((seq, state.clone()));
        if let Some(on_disk) = &self.on_disk {
            on_disk.show(seq, &state);
        }
        // This state is durable now, so damaged checkpoints and a fetched part are not needed any more.
        if std::mem::take(&mut self.replaces_damaged) {
            self.prune(seq)?;
            if let Some(on_disk) = &self.on_disk {
                on_disk.records.unmark().map_err(CheckpointError::Disk)?;
            }
        }
        if let Some(partial) = &mut self.partial {
            partial.forget().map_err(CheckpointError::Disk)?;
        }
        self.prune(keep_from)?;
        drop(retired);
        let recent_merges = match &self.on_disk {
            Some(on_disk) if state.map().is_stored() => on_disk.recent_merges.clone(),
            _ => RecentMerges::default(),
        };
        let rewritten = self.purge.filter(|purge| self.is_rewritten(purge)).map(|purge| purge.seq);
        let is_shrinking = self.shrinking.goes_on(&self.store);
        Ok(Saved { seq, root: state.root(), state, purpose, recent_merges, rewritten, is_shrinking })
    }

    fn prune(&mut self, keep_from: Seq) -> Result<(), CheckpointError> {
        self.store.prune(keep_from.get())?;
        // Records are freed only after the manifests that need them are gone.
        if let Some(on_disk) = &mut self.on_disk {
            on_disk.release(&self.store)?;
        }
        Ok(())
    }

    /// Saves a state in memory: its changes since `parent`, or all its entries.
    fn save_entries(
        &mut self,
        seq: Seq,
        state: &Snapshot,
        parent: Option<(Seq, Snapshot)>,
        is_due: bool,
    ) -> Result<(), CheckpointError> {
        let root = state.root();
        match parent {
            Some((parent, before)) => {
                let has_shrunk = size(state) < self.crowded_bytes / 4 * 3;
                let is_tried = is_due && (has_shrunk || self.crowded.is_multiple_of(TRY_EVERY));
                if is_tried && !found_no_space(save_base(&mut self.store, seq, state))? {
                    self.crowded = 0;
                } else {
                    self.store.save(seq.get(), root.0, Some(parent.get()), before.diff(state))?;
                    self.crowded = if is_due { self.crowded + 1 } else { 0 };
                    if is_tried {
                        self.crowded_bytes = size(state);
                    }
                }
            }
            None => {
                self.stop_renewal()?;
                save_base(&mut self.store, seq, state)?;
            }
        }
        Ok(())
    }

    /// Will read the files again, while they are in use.
    pub fn inspector(&self) -> Inspector<D> {
        let records = self.on_disk.as_ref().map(|on_disk| (on_disk.shown.clone(), on_disk.guard()));
        self.store.inspector().with_log_of(self.log).with_records(records)
    }

    /// Makes a damaged checkpoint superfluous: saves the newest state anew, completely, and removes the damaged file.
    /// False if it was removed already.
    ///
    /// # Errors
    /// As [`Saver::save`], but a full disk changes nothing, and is not final. A damaged record is final: there is no
    /// other copy of it here.
    pub fn replace(&mut self, damaged: Seq) -> Result<bool, ExecutorError> {
        self.check_records()?;
        let is_there = self.store.sequences().any(|sequence| sequence == damaged.get());
        self.stop_renewal()?;
        if !is_there {
            return Ok(false);
        }
        let Some((seq, state)) = &self.newest else { return Ok(false) };
        match &mut self.on_disk {
            Some(on_disk) if state.map().is_stored() => on_disk.publish(&mut self.store, *seq, state)?,
            _ => save_base(&mut self.store, *seq, state)?,
        }
        // The damaged file goes only now, when the newest checkpoint no longer builds on it.
        self.store.remove_older(damaged.get())?;
        self.store.protect()?;
        Ok(true)
    }
}

/// Saves a state with all its entries.
fn save_base<D: Disk>(store: &mut CheckpointStore<D>, seq: Seq, state: &Snapshot) -> Result<(), CheckpointError> {
    let entries = state.range(&[], None).map(|(key, value)| (key, Some(value)));
    store.save(seq.get(), state.root().0, None, entries)
}

/// The bytes of all entries, each with its lengths.
pub(super) fn size(state: &Snapshot) -> u64 {
    (2 * size_of::<u32>() * state.len() + state.map().bytes()) as u64
}

/// Whether a checkpoint was not saved because it found no space.
fn found_no_space(saved: Result<(), CheckpointError>) -> Result<bool, CheckpointError> {
    match saved {
        Ok(()) => Ok(false),
        Err(CheckpointError::Disk(error)) if error.is_for_want_of_room() => Ok(true),
        Err(error) => Err(error),
    }
}

impl<D: Disk> fmt::Debug for Saver<D> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Saver").field("newest", &self.newest.as_ref().map(|(seq, _)| seq)).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
