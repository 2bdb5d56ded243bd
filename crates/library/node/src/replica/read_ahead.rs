//! The thread that reads the entries which a batch will need from a state on disk, while the batch waits for the
//! executor.
//!
//! It only fills caches, from a copy of the state, and the executor never waits for it. So no result depends on how far
//! it gets. It drops a batch as soon as the executor is done with that batch.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc};
use std::{io, mem, thread};
use synod_kernel::{Batch, Request, Seq};
use synod_state::map::Snapshot;
use synod_state::map::stored::InStore;
use synod_state::{Space, StateMachine};

/// With fewer cores, the thread takes more time from the other threads than it saves the executor.
const CORES_MIN: usize = 4;
/// The maximum number of batches that wait. Further batches are not read ahead.
const WAITING_MAX: usize = 8;
/// A batch with fewer operations is not worth waking the thread.
const OPERATIONS_MIN: u64 = 8;
/// The misses of the cache are counted over this many operations at a time.
const SAMPLE_OPERATIONS: u64 = 1024;

/// Finds out whether operations need records that are not cached. Otherwise reading ahead only repeats work.
#[derive(Default)]
struct Sample {
    operations: u64,
    misses_before: u64,
    was_cold: bool,
}

impl Sample {
    /// Counts further operations, and says whether the last whole sample had a miss for every second operation.
    fn is_cold(&mut self, operations: u64, misses: u64) -> bool {
        self.operations += operations;
        if self.operations >= SAMPLE_OPERATIONS {
            let was_cold = misses.saturating_sub(self.misses_before) >= self.operations / 2;
            *self = Self { operations: 0, misses_before: misses, was_cold };
        }
        self.was_cold
    }
}

/// What the executor shows to the thread.
#[derive(Default)]
pub(super) struct Progress {
    /// The latest state, if that is on disk.
    state: Mutex<Option<Snapshot>>,
    /// The highest batch that was executed, speculatively or not.
    executed: AtomicU64,
}

impl Progress {
    pub(super) fn show(&self, state: &Snapshot) {
        // The earlier state is freed outside the lock, which the protocol's thread takes, too.
        let _earlier = mem::replace(&mut *self.state(), state.map().is_stored().then(|| state.clone()));
    }

    pub(super) fn note_executed(&self, seq: Seq) {
        self.executed.fetch_max(seq.get(), Ordering::Relaxed);
    }

    fn state(&self) -> MutexGuard<'_, Option<Snapshot>> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn cache_misses(&self) -> Option<u64> {
        Some(self.state().as_ref()?.map().store()?.cache_misses())
    }

    fn awaits(&self, seq: Seq) -> bool {
        self.executed.load(Ordering::Relaxed) < seq.get()
    }
}

/// A handle to the thread, which ends when this is dropped.
pub(super) struct ReadAhead {
    pub(super) progress: Arc<Progress>,
    /// The queue of batches to read ahead; `None` if the thread has nothing more to do.
    batches: Option<mpsc::SyncSender<(Seq, Batch)>>,
    thread: Option<thread::JoinHandle<()>>,
    /// The highest batch that was offered. A speculative batch is offered again when it is decided.
    offered: Seq,
    sample: Sample,
}

impl ReadAhead {
    pub(super) fn start(machine: Arc<dyn StateMachine>) -> io::Result<Self> {
        let (batches, waiting) = mpsc::sync_channel(WAITING_MAX);
        let progress = Arc::new(Progress::default());
        let shown = progress.clone();
        let run = move || waiting.iter().for_each(|(seq, batch)| read(&*machine, &shown, seq, &batch));
        let thread = thread::Builder::new().name("read-ahead".to_owned()).spawn(run)?;
        let batches = thread::available_parallelism().is_ok_and(|cores| cores.get() >= CORES_MIN).then_some(batches);
        Ok(Self { progress, batches, thread: Some(thread), offered: Seq::default(), sample: Sample::default() })
    }

    /// Asks the thread to read ahead for a batch, if that may save the executor time.
    pub(super) fn offer(&mut self, seq: Seq, batch: &Batch) {
        if seq <= self.offered {
            return;
        }
        self.offered = seq;
        let Some(misses) = self.progress.cache_misses() else { return };
        let operations = batch.requests().iter().map(|request| request.operations().len() as u64).sum();
        if self.sample.is_cold(operations, misses)
            && operations >= OPERATIONS_MIN
            && let Some(batches) = &self.batches
        {
            let _ = batches.try_send((seq, batch.clone()));
        }
    }

    /// Ends the thread after its present operation, and lets go of the state, so that its records can be removed.
    pub(super) fn end(&mut self) {
        self.progress.note_executed(Seq::new(u64::MAX));
        self.batches = None;
        let _ = self.thread.take().map(thread::JoinHandle::join);
        self.progress.state().take();
    }
}

fn read(machine: &dyn StateMachine, progress: &Progress, seq: Seq, batch: &Batch) {
    let Some(mut state) = progress.state().as_ref().map(Snapshot::to_map) else { return };
    let operations = batch.requests().iter().flat_map(Request::operations).take_while(|_| progress.awaits(seq));
    synod_storage::share_lookups_of_this_thread();
    // The store remembers a record that cannot be read, so the executor reports it.
    synod_storage::survive(|| {
        operations.for_each(|operation| machine.read_ahead(&mut Space::new(&mut state), &operation))
    });
}

#[cfg(test)]
mod tests;
