//! The service behind an honest replica: a real executor and a saver, on a simulated disk.
//!
//! In a real process each has a thread. Here the world decides when a state has been saved; other tasks go on
//! meanwhile, within the same bounds as in a real process.

use crate::scenario::{Booted, Engine, EngineError, Setting};
use std::collections::VecDeque;
use std::fmt;
use std::sync::Arc;
use synod_kernel::ReplicaId;
use synod_kernel::process::{Completion, Task};
use synod_state::StateMachine;
use synod_storage::{CHUNK_BYTES, Executor, Opened, Performed, Save, Saver};
use synod_testkit::disk::MemoryDisk;

/// Bytes of a chunk of state for every second seed, and of the parts in which full checkpoints are written.
const CHUNK_BYTES_SMALL: usize = 100;
/// States that are being saved or wait for it, at most. Tasks that need another save wait then, as in a real process.
const SAVES_MAX: usize = 4;

/// An executor and its saver, on a simulated disk.
pub struct Backend<M> {
    executor: Executor<M, MemoryDisk>,
    saver: Saver<MemoryDisk>,
    saves: VecDeque<Save>,
}

impl<M: StateMachine> Engine for Backend<M> {
    fn perform(&mut self, task: Task) -> Result<Option<Completion>, EngineError> {
        match self.executor.carry_out(task)? {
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

    fn is_ready_for(&self, task: &Task) -> bool {
        self.saves.len() < SAVES_MAX && self.executor.is_ready_for(task)
    }

    fn is_saving(&self) -> bool {
        !self.saves.is_empty()
    }

    fn save(&mut self) -> Result<Option<Completion>, EngineError> {
        let Some(save) = self.saves.pop_front() else { return Ok(None) };
        let completion = self.executor.saved(self.saver.save(save)?)?;
        self.saver.renew()?;
        Ok(Some(completion))
    }
}

impl<M> fmt::Debug for Backend<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Backend").field("executor", &self.executor).field("saves", &self.saves.len()).finish()
    }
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
        let Opened { executor, saver, executed, state } = Executor::open(disk, self.identity(id), machine)?;
        // States are small here: only small chunks make a transfer take several of them, and a full checkpoint.
        let (executor, saver) = if self.options.seed.is_multiple_of(2) {
            (executor.with_chunk_bytes(CHUNK_BYTES), saver)
        } else {
            (executor.with_chunk_bytes(CHUNK_BYTES_SMALL), saver.with_part_bytes(CHUNK_BYTES_SMALL as u64))
        };
        Ok(Booted { engine: Backend { executor, saver, saves: VecDeque::new() }, executed, state })
    }
}
