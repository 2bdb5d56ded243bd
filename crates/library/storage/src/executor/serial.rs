//! An executor for a single thread: it also saves the states, so every task is done when the call returns.
//!
//! The same states are saved in the same order as with two threads; only nothing else is executed meanwhile.

use super::{Executor, ExecutorError, Performed, Saver, ServicePanic};
use crate::Disk;
use std::fmt;
use synod_kernel::{Completion, Seq, Task};
use synod_state::{Service, StateMachine};

/// An [`Executor`] together with its [`Saver`].
pub struct SerialExecutor<M, D: Disk> {
    pub(super) executor: Executor<M, D>,
    saver: Saver<D>,
}

impl<M: StateMachine, D: Disk> SerialExecutor<M, D> {
    /// Combines an executor and a saver that were opened together.
    pub fn new(executor: Executor<M, D>, saver: Saver<D>) -> Self {
        Self { executor, saver }
    }

    /// Performs a task completely. Some tasks have no completion.
    ///
    /// # Errors
    /// [`ExecutorError`], which is final.
    ///
    /// # Panics
    /// As [`Executor::carry_out`], except that every task can be performed at any time.
    pub fn carry_out(&mut self, task: Task) -> Result<Option<Completion>, ExecutorError> {
        match self.executor.carry_out(task)? {
            Performed::Done(completion) => Ok(completion),
            Performed::Save(save) => {
                let completion = self.executor.saved(self.saver.save(save)?)?;
                self.saver.renew()?;
                Ok(Some(completion))
            }
        }
    }

    /// The sequence number of the last executed batch.
    pub fn executed(&self) -> Seq {
        self.executor.executed()
    }

    /// The panic of the service in the last batch, if any. Returned only once, to be logged.
    pub fn take_panic(&mut self) -> Option<ServicePanic> {
        self.executor.take_panic()
    }

    /// The service, for reading.
    pub fn service(&self) -> &Service<M> {
        self.executor.service()
    }
}

impl<M, D: Disk> fmt::Debug for SerialExecutor<M, D> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.executor.fmt(f)
    }
}
