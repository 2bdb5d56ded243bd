//! The service side of a replica: performs the tasks that a protocol requests, on the service and its checkpoints.
//!
//! The [`Executor`] executes batches; the [`Saver`] makes states durable, if possible on another thread, so that
//! neither hashing nor the disk delays the execution. A checkpoint is reported and served to peers only when it is
//! durable (C8 of the process contract). After a restart, the loaded state is accepted only if its root is the digest
//! that was saved with it. Chunks of state from peers are verified against a certified root before they are stored, and
//! a fetched state is installed only when it is complete. Checkpoints are kept, also across crashes, until they are
//! discarded; a checkpoint that a peer is fetching is kept until that peer is released.
//!
//! Tasks are performed in the requested order, and states are saved in that order. Later tasks may overtake only the
//! saving of a checkpoint, and only if they do not replace the state. The executor knows no protocol; it is the same in
//! the simulator and in a real process.

mod earlier;
mod epochs;
mod incoming;
mod loading;
pub(crate) mod on_disk;
mod opening;
mod panics;
mod partial;
mod purge;
mod renewal;
mod saver;
mod serial;
mod shrinking;
mod speculation;

use crate::checkpoint::CheckpointError;
use crate::records::{ReadGuard, RecordStore};
use crate::{Disk, Identity, RECORDS_PREFIX, try_read};
use bytes::Bytes;
use incoming::{Donors, Incoming, WantedCheckpoint};
pub use panics::{ServicePanic, is_service_panic, migrate, panic_message, read, read_next, survive};
use purge::Purges;
pub use purge::{Erasing, RESERVE_FILE, is_superseded};
use saver::Purpose;
pub use saver::{Save, Saved, Saver};
pub use serial::SerialExecutor;
use speculation::Speculation;
use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::mem;
use std::sync::Arc;
use synod_kernel::process::{KeyRange, Transfer};
use synod_kernel::{Completion, Digest, ReplicaId, Seq, Task};
use synod_state::map::stored::InStore;
use synod_state::map::{MerkleMap, Snapshot, fetch};
use synod_state::{Service, StateMachine};

/// The approximate size of a chunk of state for a peer, in bytes. The receiver syncs each chunk, which takes about as
/// long as sending a few hundred kilobytes.
pub const CHUNK_BYTES: usize = 512 << 10;
/// Durable checkpoints kept in memory for peers to fetch, in addition to the newest and to those that must be kept.
const SERVED_BESIDES: usize = 2;
/// Sealed states that wait to become checkpoints or rollback targets, and those that are being saved, at most. A
/// protocol whose window moves with its own checkpoints needs far fewer.
const SEALED_MAX: usize = 4096;

/// Performs tasks. It does not save states itself: see [`Performed`].
pub struct Executor<M, D: Disk> {
    service: Service<M>,
    executed: Seq,
    /// The states after batches that are not decided yet.
    speculation: Speculation<M>,
    disk: D,
    identity: Identity,
    /// Sealed states that may become checkpoints or rollback targets.
    sealed: BTreeMap<Seq, Snapshot>,
    /// The states that are being saved, in order. After an installation, no other state is added until it is saved.
    saving: VecDeque<(Seq, Purpose)>,
    /// Durable checkpoints that peers may fetch: those that must be kept, the newest one, [`SERVED_BESIDES`] more, and
    /// one for each peer that is fetching an older one.
    durable: BTreeMap<Seq, Snapshot>,
    /// Checkpoints that are no longer needed. The saver drops them with the next state that it saves, because freeing
    /// what only they held takes longer than a batch.
    retired: Vec<Snapshot>,
    /// The oldest checkpoint that must be kept.
    keep_from: Seq,
    /// The checkpoint from which each peer last read a chunk, and the one that it has already if it takes the
    /// difference, until the peer is released.
    served: BTreeMap<ReplicaId, [Seq; 2]>,
    /// The state that is being fetched.
    incoming: Option<Incoming<D>>,
    chunk_bytes: usize,
    /// The panic of the service in the last batch, if any.
    panicked: Option<ServicePanic>,
    /// Where states go that are too large for memory.
    store: Option<Arc<dyn RecordStore>>,
    guard: ReadGuard,
    /// What can still be read of a damaged checkpoint, until another state is durable.
    salvaged: Option<Snapshot>,
    /// Checkpoints that it still takes until the files of wasteful checkpoints are removed.
    checkpoints_wanted: u32,
    purges: Purges,
}

/// The executor and the saver for an opened folder.
#[derive(Debug)]
pub struct Opened<M, D: Disk> {
    /// Performs the tasks.
    pub executor: Executor<M, D>,
    /// Saves the states that the executor returns.
    pub saver: Saver<D>,
    /// The sequence number of the newest checkpoint, whose state the executor starts with; 0 if there is none.
    pub executed: Seq,
    /// The digest of that state.
    pub state: Digest,
}

/// The result of a task.
#[derive(Debug)]
pub enum Performed {
    /// The task is done. Some tasks have no completion.
    Done(Option<Completion>),
    /// The task is done when this state is durable: pass it to [`Saver::save`], and the result of that to
    /// [`Executor::saved`].
    Save(Save),
}

/// Why a task could not be performed. The error is final: the process has to end.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ExecutorError {
    /// The checkpoint store failed.
    Checkpoint(CheckpointError),
    /// The content of the newest checkpoint does not match its digest.
    WrongState {
        /// Its sequence number.
        seq: Seq,
        /// The digest it was saved with.
        expected: Digest,
        /// The digest of the loaded content.
        found: Digest,
    },
    /// An entry of the newest checkpoint exceeds the limits of the map.
    BadEntry {
        /// Its sequence number.
        seq: Seq,
    },
}

impl ExecutorError {
    /// Whether a write has found no space, so that the write may be tried again.
    pub fn is_for_want_of_room(&self) -> bool {
        matches!(self, Self::Checkpoint(CheckpointError::Disk(error)) if error.is_for_want_of_room())
    }

    /// Whether a record of the state is damaged. The folder is repaired from peers if it is opened again.
    pub fn is_damaged_record(&self) -> bool {
        matches!(self, Self::Checkpoint(CheckpointError::Damaged { file, .. }) if file.starts_with(RECORDS_PREFIX))
    }
}

impl fmt::Display for ExecutorError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Checkpoint(error) => error.fmt(f),
            Self::WrongState { seq, expected, found } => write!(
                f,
                "the checkpoint at {seq} was saved with digest {expected} and its content has {found}: \
                 it is damaged; check the disk, move all checkpoint files elsewhere, leave the log where it is, and \
                 start again: the state is then fetched from the others"
            ),
            Self::BadEntry { seq } => {
                write!(f, "the checkpoint at {seq} holds an entry beyond the limits: it was written by another program")
            }
        }
    }
}

impl std::error::Error for ExecutorError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            Self::Checkpoint(error) => Some(error),
            Self::WrongState { .. } | Self::BadEntry { .. } => None,
        }
    }
}

impl From<CheckpointError> for ExecutorError {
    fn from(error: CheckpointError) -> Self {
        Self::Checkpoint(error)
    }
}

impl<M: StateMachine, D: Disk> Executor<M, D> {
    /// Sets the approximate size of the chunks for peers, in place of [`CHUNK_BYTES`].
    #[must_use]
    pub fn with_chunk_bytes(self, chunk_bytes: usize) -> Self {
        Self { chunk_bytes, ..self }
    }

    /// Whether a task can be performed now. Tasks that replace the state have to wait until all states are saved, and
    /// all tasks have to wait for an installation. The answer changes only with [`Executor::saved`].
    pub fn is_ready_for(&self, task: &Task) -> bool {
        match (self.saving.back(), task) {
            (None, _) => true,
            (Some((_, Purpose::Installation)), _)
            | (Some((_, Purpose::Checkpoint)), Task::Install { .. } | Task::Rollback { .. }) => false,
            (Some((_, Purpose::Checkpoint)), _) => true,
        }
    }

    /// Performs a task, except for saving a state.
    ///
    /// # Errors
    /// [`ExecutorError`], which is final.
    ///
    /// # Panics
    /// If the task cannot be performed now, or if the protocol violates its contract: it executes a batch out of order,
    /// seals a state that is not the current one, stores a chunk of a state that is not being fetched, or installs a
    /// state that was not fetched.
    pub fn carry_out(&mut self, task: Task) -> Result<Performed, ExecutorError> {
        assert!(self.is_ready_for(&task), "whoever drives the executor waits for what is being saved");
        // The log is compacted by another thread, at any time.
        self.end_purge_if_done()?;
        self.guard().run(|| self.perform_unguarded(task))?
    }

    fn perform_unguarded(&mut self, task: Task) -> Result<Performed, ExecutorError> {
        let completion = match task {
            Task::Checkpoint { seq } => return Ok(self.checkpoint(seq)),
            Task::Install { seq, root } => return Ok(self.install(seq, root)),
            // What is ordered behind a switch is dropped. Its clients repeat it in the next epoch.
            Task::Execute { .. } | Task::Speculate { .. } | Task::Seal { .. } if self.service.is_closed() => None,
            Task::Execute { seq, batch } => {
                assert!(seq == self.executed.next(), "batches are executed in order and without gaps");
                self.purges.note_held(self.executed);
                let (outcomes, panicked) = self.speculation.decide(&mut self.service, seq, &batch);
                self.executed = seq;
                self.panicked = panicked;
                // The driver has a closed state saved at once, and the protocol's own seal is ignored from now on.
                if self.service.is_closed() {
                    self.sealed.insert(seq, self.service.seal());
                }
                Some(Completion::Executed { seq, outcomes })
            }
            Task::Speculate { seq, batch, .. } => {
                self.purges.note_held(self.executed);
                let outcomes = self.speculation.extend(&self.service, self.executed, seq, &batch);
                Some(Completion::Executed { seq, outcomes })
            }
            Task::Seal { seq } => {
                assert!(seq == self.executed, "a state is sealed before the next batch is executed");
                let kept = self.sealed.len() + self.saving.len();
                assert!(kept < SEALED_MAX, "sealed states become checkpoints or are dropped");
                self.sealed.insert(seq, self.service.seal());
                None
            }
            Task::Recall { request } => {
                let outcome = self.service.recall(&request);
                Some(Completion::Recalled { request, outcome })
            }
            Task::ReadChunk { to, seq, range } => {
                let chunk = self.read_chunk(to, seq, &range);
                let state_bytes = self.durable.get(&seq).map_or(0, |state| state.map().bytes());
                Some(Completion::ChunkRead { to, seq, range, chunk, state_bytes, full_bytes: self.chunk_bytes })
            }
            Task::Discard { before } => {
                self.keep_from = self.keep_from.max(before);
                self.trim();
                None
            }
            Task::Release { to } => {
                self.served.remove(&to);
                self.trim();
                None
            }
            Task::BeginTransfer { seq, root } => {
                let transfer = self.begin_transfer(seq, root)?;
                Some(Completion::TransferBegun { seq, transfer })
            }
            Task::StoreChunk { from, seq, root, range, chunk } => {
                let incoming = self.incoming.as_mut().filter(|incoming| incoming.is(seq, &root));
                let transfer = incoming.expect("pieces are stored of what is being fetched").store(&range, chunk)?;
                Some(Completion::ChunkStored { from, seq, range, transfer })
            }
            Task::EndTransfer => {
                self.incoming = None;
                incoming::discard_up_to(&self.disk, Seq::new(u64::MAX))?;
                None
            }
            Task::Rollback { to } => {
                let state = self.sealed.get(&to).or_else(|| self.durable.get(&to));
                let map = state.expect("a state to return to is sealed").to_map();
                self.return_to(to, map)?;
                Some(Completion::RolledBack { to })
            }
        };
        Ok(Performed::Done(completion))
    }

    /// Must be called when a state is durable. Peers can fetch it from now on, older states are dropped, and the task
    /// that requested it is done.
    ///
    /// # Errors
    /// [`ExecutorError::Checkpoint`], which is final.
    ///
    /// # Panics
    /// If states are not saved in the requested order.
    pub fn saved(&mut self, saved: Saved) -> Result<Completion, ExecutorError> {
        let Saved { seq, state, root, purpose, recent_merges, rewritten, is_shrinking } = saved;
        assert!(self.saving.pop_front() == Some((seq, purpose)), "states are saved in the order asked");
        if purpose == Purpose::Installation {
            // Our own later checkpoints, if there were any, have been removed from the disk, too.
            self.durable.retain(|&kept, _| kept < seq);
        }
        self.durable.insert(seq, state.clone());
        self.salvaged = None;
        self.count_checkpoint();
        self.checkpoints_wanted = self.checkpoints_wanted.max(is_shrinking.into());
        self.trim();
        if purpose == Purpose::Checkpoint {
            // Execution has gone on while the state was merged. Unless the later states move onto its records, they
            // keep the merged changes in memory.
            self.guard().run(|| {
                self.service.follow(&recent_merges, seq);
                self.speculation.follow(&recent_merges, seq);
            })?;
        }
        if self.incoming.is_none() {
            // Chunks on the disk may be left from a transfer before a restart that is no longer needed.
            incoming::discard_up_to(&self.disk, seq)?;
        }
        self.guard().run(|| self.go_on_purging(&state, rewritten))??;
        Ok(match purpose {
            Purpose::Checkpoint => Completion::CheckpointTaken { seq, state: root },
            Purpose::Installation => {
                self.return_to(seq, state.to_map())?;
                Completion::Installed { seq, state: root }
            }
        })
    }

    /// The sequence number of the last executed batch.
    pub fn executed(&self) -> Seq {
        self.executed
    }

    /// How many entries of the state that is being fetched are here, and of how many; zeros if there is none.
    pub fn fetched(&self) -> (u64, u64) {
        self.incoming.as_ref().map_or((0, 0), Incoming::fetched)
    }

    /// The service, for what needs no entry of its state. Entries of a state on disk are [read](Self::read) instead.
    pub fn service(&self) -> &Service<M> {
        &self.service
    }

    /// The panic of the service in the last batch, if any. Returned only once, to be logged.
    pub fn take_panic(&mut self) -> Option<ServicePanic> {
        self.panicked.take()
    }

    /// The digest of the state at `seq` that we have computed or installed, if that checkpoint is still in memory.
    pub fn checkpoint_digest(&self, seq: Seq) -> Option<Digest> {
        self.durable.get(&seq).map(Snapshot::root)
    }

    fn checkpoint(&mut self, seq: Seq) -> Performed {
        let Some(state) = self.sealed.remove(&seq) else {
            // Another state was installed or restored after this task was requested, which has dropped the sealed
            // state.
            return Performed::Done(None);
        };
        // Checkpoints are saved in ascending order, so no earlier sealed state can become one any more.
        self.sealed = self.sealed.split_off(&seq);
        self.save(seq, state, Purpose::Checkpoint)
    }

    fn save(&mut self, seq: Seq, state: Snapshot, purpose: Purpose) -> Performed {
        self.saving.push_back((seq, purpose));
        self.purges.note_held(seq);
        // An installed state is proved to be right, so everything before it can be removed.
        let keep_from = if purpose == Purpose::Installation { seq } else { self.keep_from.min(seq) };
        let retired = mem::take(&mut self.retired);
        let is_awaited = self.closed() == Some(seq);
        Performed::Save(Save { seq, state, purpose, keep_from, retired, is_awaited, purge: self.purges.current })
    }

    /// Drops checkpoints that are no longer needed.
    fn trim(&mut self) {
        let newest = self.durable.keys().rev().nth(SERVED_BESIDES).copied().unwrap_or_default();
        let kept = newest.min(self.keep_from);
        let is_needed = |seq: &Seq| *seq >= kept || self.served.values().any(|served| served.contains(seq));
        let (needed, retired) = mem::take(&mut self.durable).into_iter().partition(|(seq, _)| is_needed(seq));
        self.durable = needed;
        // A state on disk is dropped at once, because the next checkpoint may need its space.
        self.retired.extend(BTreeMap::into_values(retired).filter(|state| !state.map().is_stored()));
    }

    fn read_chunk(&mut self, to: ReplicaId, seq: Seq, range: &KeyRange) -> Option<Bytes> {
        let state = self.durable.get(&seq)?;
        let root = fetch::named_root(range);
        let earlier = root.and_then(|root| self.durable.iter().find(|(_, state)| state.root() == root));
        let difference =
            earlier.and_then(|(at, earlier)| Some((*at, state.difference_for(earlier, range, self.chunk_bytes)?)));
        let (earlier, chunk) = difference.unwrap_or_else(|| (seq, state.chunk_for(range, self.chunk_bytes)));
        // A peer keeps only the states that it has read last, so those of its earlier reads may be dropped.
        let before = self.served.insert(to, [seq, earlier]);
        if before != Some([seq, earlier]) {
            self.trim();
        }
        Some(chunk)
    }

    fn begin_transfer(&mut self, seq: Seq, root: Digest) -> Result<Transfer, ExecutorError> {
        self.purges.note_held(seq);
        if !self.incoming.as_ref().is_some_and(|incoming| incoming.is(seq, &root)) {
            // The peers may have gone on to a later checkpoint, which mostly has the entries that were fetched so far.
            let before = self.incoming.take().map(Incoming::into_partial);
            let own = self.salvaged.as_ref().or(self.durable.values().next_back()).cloned();
            let own = own.unwrap_or_else(|| self.empty_map().seal());
            let wanted = WantedCheckpoint { seq, root };
            let donors = Donors { attempt: before, own };
            self.incoming = Some(Incoming::begin(&self.disk, self.identity, wanted, donors, self.chunk_bytes)?);
        }
        Ok(self.incoming.as_mut().expect("just begun").transfer())
    }

    fn install(&mut self, seq: Seq, root: Digest) -> Performed {
        let incoming = self.incoming.take().expect("what is installed was fetched");
        assert!(incoming.is(seq, &root), "what is installed is what was fetched");
        self.save(seq, incoming.finish().seal(), Purpose::Installation)
    }

    fn return_to(&mut self, seq: Seq, mut map: MerkleMap) -> Result<(), CheckpointError> {
        self.let_overflow(&mut map);
        self.service = try_read(|| self.service.with_state(Some(map)))?;
        self.executed = seq;
        // The speculative copies, and the sealed states after `seq`, follow from the state that is given up.
        self.speculation = Speculation::default();
        self.sealed.retain(|&sealed, _| sealed <= seq);
        Ok(())
    }
}

impl<M, D: Disk> fmt::Debug for Executor<M, D> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Executor").field("executed", &self.executed).field("service", &self.service).finish()
    }
}

#[cfg(test)]
mod tests;
