//! Takes an executor and its checkpoints from one epoch to the next, so that no state is written or loaded for that.

use super::saver::Purpose;
use super::{Executor, ExecutorError, Performed, Save, Saver, incoming};
use crate::checkpoint::CheckpointError;
use crate::{Disk, try_read};
use std::collections::BTreeMap;
use std::sync::Arc;
use synod_kernel::Seq;
use synod_kernel::descriptor::Cluster;
use synod_state::map::{MerkleMap, Snapshot};
use synod_state::{Service, StateMachine};

impl<M: StateMachine, D: Disk> Executor<M, D> {
    /// The states that are durable and in memory. The empty state always is, while there is no other.
    pub fn durable_states(&self) -> BTreeMap<Seq, Snapshot> {
        match self.durable.is_empty() {
            true => BTreeMap::from([(Seq::default(), self.empty_map().seal())]),
            false => self.durable.clone(),
        }
    }

    /// The sequence number of the current state, if that has closed the epoch.
    pub fn closed(&self) -> Option<Seq> {
        self.service.is_closed().then_some(self.executed)
    }

    /// Forgets everything that is not durable, as a restart would, after the instance of a protocol has ended.
    ///
    /// # Errors
    /// [`ExecutorError`], which is final.
    pub fn rewind(&mut self, saver: &Saver<D>) -> Result<(), ExecutorError> {
        self.incoming = None;
        self.panicked = None;
        self.saving.clear();
        self.sealed.clear();
        self.served.clear();
        // The saver may have finished a state that was not reported any more.
        let (seq, state) = saver.newest_state().unwrap_or_else(|| (Seq::default(), MerkleMap::new().seal()));
        self.durable.retain(|&kept, _| kept < seq);
        if seq > Seq::default() {
            self.durable.insert(seq, state.clone());
        }
        self.return_to(seq, state.to_map())?;
        Ok(incoming::discard_up_to(&self.disk, Seq::new(u64::MAX))?)
    }

    /// Makes a state that was fetched outside any protocol the current one, durably. Only its changes are written;
    /// call [`Saver::renew`] afterwards unless clients wait for this replica.
    ///
    /// # Errors
    /// [`ExecutorError`], which is final.
    pub fn adopt(&mut self, saver: &mut Saver<D>, seq: Seq, state: Snapshot) -> Result<(), ExecutorError> {
        // A state that is not ahead of ours has to replace the checkpoints from its number on, which only an
        // installation does.
        let purpose = if seq > self.executed { Purpose::Checkpoint } else { Purpose::Installation };
        self.keep_from = seq;
        let Performed::Save(save) = self.save(seq, state.clone(), purpose) else { unreachable!("that is a save") };
        self.saved(saver.save(Save { is_awaited: true, ..save })?)?;
        // The saver may have moved it to the disk.
        let saved = saver.newest_state().map_or(state, |(_, saved)| saved);
        Ok(self.return_to(seq, saved.to_map())?)
    }

    /// Has the service of this epoch compute a [digest of the writes](Service::digest_writes) of each batch.
    pub fn digest_writes(&mut self, last_old: Seq) {
        self.service.digest_writes(last_old);
    }

    /// Executes the batches of this cluster's epoch from now on, with this state machine.
    ///
    /// # Errors
    /// As [`Executor::read`].
    pub fn enter(&mut self, cluster: Arc<Cluster>, machine: Arc<M>) -> Result<(), CheckpointError> {
        self.keep_from = cluster.start();
        self.speculation = super::Speculation::default();
        self.service = try_read(|| Service::restore(machine, self.service.seal().to_map()).in_epoch(cluster))?;
        self.trim();
        Ok(())
    }
}
