//! The methods that release 0.2.0 exported, which take [its tasks](synod_kernel::frozen).
#![allow(missing_docs, reason = "the methods that they call have the documentation")]

use crate::{Disk, Executor, ExecutorError, Performed, SerialExecutor};
use synod_kernel::Completion;
use synod_kernel::frozen::Task;
use synod_state::StateMachine;

impl<M: StateMachine, D: Disk> Executor<M, D> {
    pub fn can_perform(&self, task: &Task) -> bool {
        self.is_ready_for(&task.clone().into())
    }

    pub fn perform(&mut self, task: Task) -> Result<Performed, ExecutorError> {
        self.carry_out(task.into())
    }
}

impl<M: StateMachine, D: Disk> SerialExecutor<M, D> {
    pub fn perform(&mut self, task: Task) -> Result<Option<Completion>, ExecutorError> {
        self.carry_out(task.into())
    }
}
