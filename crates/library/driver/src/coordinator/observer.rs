//! Picks out of an executor's work the little that concerns epochs, so that most batches never reach the coordinator.

use alloc::collections::BTreeMap;
use synod_kernel::{Completion, Seq};
use synod_state::StateMachine;
use synod_state::map::Snapshot;
use synod_storage::checkpoint::CheckpointError;
use synod_storage::{Disk, Executor};

/// Looks at the executor of one epoch: when it starts, and after each task, before the protocol learns of that task.
#[derive(Debug, Default)]
pub struct Observer {
    /// The version of the records of governance that was reported last.
    version: Option<u64>,
    /// The tick of the cluster's clock that was reported last.
    tick: u64,
}

/// What the [coordinator](super::EpochCoordinator::observe) has to know.
#[derive(Debug)]
pub struct Observation {
    /// The last batch and the state, if the records of governance have changed.
    pub(super) governed: Option<(Seq, Snapshot)>,
    /// All durable states, if one was saved.
    pub(super) durable: Option<BTreeMap<Seq, Snapshot>>,
    /// The current tick of the cluster's clock.
    pub(super) tick: u64,
}

impl Observer {
    /// What is new after a task with this completion, if anything is.
    ///
    /// # Errors
    /// If a record cannot be read.
    pub fn look<M: StateMachine, D: Disk + 'static>(
        &mut self,
        executor: &Executor<M, D>,
        completion: Option<&Completion>,
    ) -> Result<Option<Observation>, CheckpointError> {
        let (version, tick) =
            executor.read(|service| (Some(service.system_tables().version()), service.audit_log().tick()))?;
        // A closed state is left out, so that a client that leaves with the switch still gets its answers.
        let is_new = self.version != version && executor.closed().is_none();
        let has_saved = matches!(completion, Some(Completion::CheckpointTaken { .. } | Completion::Installed { .. }));
        let has_ticked = self.tick != tick;
        self.version = version;
        self.tick = tick;
        if !is_new && !has_saved && !has_ticked {
            return Ok(None);
        }
        Ok(Some(Observation {
            tick,
            governed: is_new.then(|| (executor.executed(), executor.service().seal())),
            durable: has_saved.then(|| executor.durable_states()),
        }))
    }
}
