//! The service behind an honest replica: a real executor and a saver, on a simulated disk.
//!
//! In a real process each has a thread. Here the world decides when a state has been saved; other tasks go on
//! meanwhile, within the same bounds as in a real process.

use crate::read_ahead::ReadAhead;
use crate::scenario::{Booted, Engine, EngineError, Setting};
use std::collections::VecDeque;
use std::fmt;
use std::sync::Arc;
use synod_driver::disk::{Demand, Intake, Unsaved};
use synod_kernel::process::{Completion, Task, Transfer};
use synod_kernel::{ReplicaId, Request};
use synod_state::StateMachine;
use synod_state::map::Snapshot;
use synod_state::map::stored::Layout;
use synod_storage::{CHUNK_BYTES, Executor, ExecutorError, Opened, Performed, Save, Saver, StateOptions};
use synod_testkit::disk::MemoryDisk;

/// Bytes of a chunk of state for every second seed, and of the parts in which full checkpoints are written.
const CHUNK_BYTES_SMALL: usize = 100;
/// States that are being saved or wait for it, at most. Tasks that need another save wait then, as in a real process.
const SAVES_MAX: usize = 4;
/// The bits that differ in a forged chunk. Attacks and faults flip single bits, so no forgery mends a damaged chunk.
const FORGED_BITS: u8 = 0x5A;

/// An executor and its saver, on a simulated disk.
pub struct Backend<M> {
    executor: Executor<M, MemoryDisk>,
    saver: Saver<MemoryDisk>,
    saves: VecDeque<Save>,
    read_ahead: ReadAhead,
    /// What is left to save, if the disk is small. A state that finds no space is then saved later, as in a real
    /// process. Otherwise the replica stops.
    unsaved: Option<Unsaved>,
    /// Whether the last attempt to save a state has found no space.
    is_short: bool,
    /// Whether the last state that was saved had to wait for space.
    was_short: bool,
}

impl<M: StateMachine> Engine for Backend<M> {
    fn perform(&mut self, task: Task) -> Result<Option<Completion>, EngineError> {
        if let Some(forged) = forged_chunk(&task) {
            let done = self.executor.carry_out(forged)?;
            let is_refused =
                matches!(done, Performed::Done(Some(Completion::ChunkStored { transfer: Transfer::Refused, .. })));
            assert!(is_refused, "the executor has taken a forged chunk of a state");
        }
        if let Some(unsaved) = &mut self.unsaved {
            unsaved.note(&task);
        }
        let performed = self.executor.carry_out(task)?;
        if let Some(unsaved) = &mut self.unsaved {
            unsaved.see(&self.executor.service().seal());
        }
        match performed {
            Performed::Done(completion) => match self.executor.take_panic() {
                // A real replica survives a panic of its service. Here it is a violation, like every panic.
                Some(panic) => std::panic::resume_unwind(Box::new(panic.message)),
                None => Ok(completion),
            },
            Performed::Save(save) => {
                self.saves.push_back(save);
                Ok(None)
            }
        }
    }

    fn read_ahead(&mut self, task: &Task) -> bool {
        self.read_ahead.offer(self.executor.service(), task)
    }

    fn is_ready_for(&self, task: &Task) -> bool {
        self.saves.len() < SAVES_MAX && self.executor.is_ready_for(task)
    }

    fn is_saving(&self) -> bool {
        !self.saves.is_empty()
    }

    fn save(&mut self) -> Result<Option<Completion>, EngineError> {
        let Some(save) = self.saves.pop_front() else { return Ok(None) };
        self.was_short = self.is_short;
        // Saving consumes the state, and a small disk may call for another attempt.
        let again = if self.unsaved.is_some() { Some(save.clone()) } else { None };
        let saved = if self.was_short { self.saver.save_compactly(save) } else { self.saver.save(save) };
        self.is_short = again.is_some() && saved.as_ref().is_err_and(ExecutorError::is_for_want_of_room);
        if self.is_short
            && let Some(mut save) = again
        {
            self.executor.release_records();
            self.saver.make_room(&mut save, self.executor.keep_from())?;
            self.saves.push_front(save);
            return Ok(None);
        }
        let completion = self.executor.saved(saved?)?;
        if let Some(unsaved) = &mut self.unsaved {
            unsaved.complete(&completion, &self.executor.service().seal());
        }
        Ok(Some(completion))
    }

    fn renew(&mut self) -> Result<(), EngineError> {
        Ok(if self.was_short { self.saver.protect() } else { self.saver.renew() }?)
    }

    fn demand(&self) -> Option<Demand> {
        self.unsaved.as_ref().map(Unsaved::demand)
    }

    fn takes(&self, intake: Intake, request: &Request) -> bool {
        intake.takes(&**self.executor.service().machine(), request)
    }

    fn state(&self) -> Option<Snapshot> {
        Some(self.executor.service().seal())
    }
}

/// The same task with a wrong last byte in its chunk of a state.
///
/// Transfers are rare, and a liar is seldom the peer that is asked. So a forgery arrives before each chunk.
fn forged_chunk(task: &Task) -> Option<Task> {
    let Task::StoreChunk { from, seq, root, range, chunk } = task else { return None };
    let mut forged = chunk.to_vec();
    *forged.last_mut()? ^= FORGED_BITS;
    Some(Task::StoreChunk { from: *from, seq: *seq, root: *root, range: range.clone(), chunk: forged.into() })
}

impl<M> fmt::Debug for Backend<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Backend").field("executor", &self.executor).field("saves", &self.saves.len()).finish()
    }
}

/// How the machine with this number keeps its state. Every third seed has [states on disk](state_options_on_disk).
pub fn state_options(seed: u64, machine: usize, window: u64) -> StateOptions {
    if seed % 3 == 2 {
        state_options_on_disk(seed / 3, machine, window)
    } else {
        StateOptions::within(u64::MAX, window)
    }
}

/// Three of four machines move their state to the disk at once or after a few writes, each with tiny records, files and
/// caches of its own. The others keep it in memory, so the digests of all are compared with those of a map in memory.
pub fn state_options_on_disk(seed: u64, machine: usize, window: u64) -> StateOptions {
    let mut number = seed.wrapping_add(machine as u64);
    if number.is_multiple_of(4) {
        return StateOptions::within(u64::MAX, window);
    }
    let mut draw = |[first, second, third]: [usize; 3]| {
        let drawn = match number % 3 {
            0 => first,
            1 => second,
            _ => third,
        };
        number /= 3;
        drawn
    };
    let bucket_bytes = draw([0, 150, 600]);
    let memory_bytes = draw([0, 4000, 16_000]);
    let layer_bytes = draw([1 << 20, 3000, 1000]);
    let cache_bytes = draw([0, 2000, 1 << 20]);
    let layout = Layout { bucket_bytes, memory_bytes, layer_bytes, obsolete_percent: 75, slack_bytes: 1024 };
    StateOptions { layout, cache_bytes, file_bytes: 4096, window }
}

impl Setting {
    /// Opens the executor and the saver of a replica on this disk.
    ///
    /// # Errors
    /// If the disk fails, or what it holds is refused.
    pub fn backend<M: StateMachine>(
        &self,
        id: ReplicaId,
        disk: MemoryDisk,
        machine: Arc<M>,
    ) -> Result<Booted<Backend<M>>, EngineError> {
        let options = state_options(self.options.seed, id.index(), self.scope.window);
        let Opened { executor, mut saver, executed, state } =
            Executor::open_within(disk, self.identity(id), machine, options)?;
        // Budgets are tiny here, so a state that moves at once would hardly ever move in parts.
        if self.options.seed % 3 == 2 {
            saver.count_earlier_checkpoints();
        }
        // States are small here: only small chunks make a transfer take several of them, and a full checkpoint.
        let (executor, saver) = if self.options.seed.is_multiple_of(2) {
            (executor.with_chunk_bytes(CHUNK_BYTES), saver)
        } else {
            (executor.with_chunk_bytes(CHUNK_BYTES_SMALL), saver.with_part_bytes(CHUNK_BYTES_SMALL as u64))
        };
        let unsaved = (self.options.faults.small_disk > 0).then(|| Unsaved::after(&executor.service().seal()));
        let read_ahead = ReadAhead::default();
        let saves = VecDeque::new();
        let engine = Backend { executor, saver, saves, read_ahead, unsaved, is_short: false, was_short: false };
        Ok(Booted { engine, executed, state })
    }
}
