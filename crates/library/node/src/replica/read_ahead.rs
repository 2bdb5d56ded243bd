//! The thread that reads the entries which a batch will need from a state on disk, while the batch waits for the
//! executor.
//!
//! It only fills caches, from a copy of the state, and the executor never waits for it. So no result depends on how far
//! it gets. It drops a batch as soon as the executor is done with that batch. [`read_ahead`] selects the batches and
//! reads them.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc};
use std::{io, mem, thread};
use synod_kernel::{Batch, Seq};
use synod_state::StateMachine;
use synod_state::map::Snapshot;
use synod_state::map::stored::InStore;
use synod_storage::read_ahead::{self, Selector, Thresholds};

/// With fewer cores, the thread takes more time from the other threads than it saves the executor.
pub(super) const CORES_MIN: usize = 4;
/// The maximum number of batches that wait. Further batches are not read ahead.
const WAITING_MAX: usize = 8;
/// A batch with fewer operations than these is not worth waking the thread.
pub(super) const THRESHOLDS: Thresholds = Thresholds { operations_min: 8, sample_operations: 1024 };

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
        read_ahead::cache_misses(self.state().as_ref()?)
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
    selector: Selector,
}

impl ReadAhead {
    /// Starts the thread for a process that may use so many cores.
    pub(super) fn start(machine: Arc<dyn StateMachine>, cores: usize) -> io::Result<Self> {
        let (batches, waiting) = mpsc::sync_channel(WAITING_MAX);
        let progress = Arc::new(Progress::default());
        let shown = progress.clone();
        let run = move || {
            for (seq, batch) in &waiting {
                read(&*machine, &shown, seq, &batch);
            }
        };
        let thread = thread::Builder::new().name("read-ahead".to_owned()).spawn(run)?;
        let batches = (cores >= CORES_MIN).then_some(batches);
        Ok(Self { progress, batches, thread: Some(thread), selector: Selector::new(THRESHOLDS) })
    }

    /// Asks the thread to read ahead for a batch, if that may save the executor time.
    pub(super) fn offer(&mut self, seq: Seq, batch: &Batch) {
        if self.selector.offer(seq, batch, self.progress.cache_misses())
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
    let Some(state) = progress.state().clone() else { return };
    read_ahead::read(machine, &state, batch, || progress.awaits(seq));
}
