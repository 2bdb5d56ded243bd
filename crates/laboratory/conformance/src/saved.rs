//! The steps of `spec/states.ivy` by which states come to a replica's disk and leave it, and by which a replica
//! discards its log for such a state.

use crate::states::UNKNOWN;
use crate::{Conformance, Verdict, id};
use std::collections::{BTreeMap, BTreeSet};
use synod_kernel::{Certificate, ReplicaId, Seq};
use synod_protocols::pbft::Checkpoint;
use synod_spec::Value;

/// The states of one replica.
#[derive(Clone, Default)]
pub(crate) struct SavedStates {
    /// The states that are saved according to the specification.
    saved: BTreeMap<Seq, Value>,
    /// The states that the replica has ever saved. An old copy of its folder may have any of them.
    ever_saved: BTreeSet<Value>,
    /// The state for which the replica has last discarded its log, unless it has lost that log since.
    pub(crate) stable: Option<Value>,
}

impl Conformance {
    pub(crate) fn save(&mut self, at: ReplicaId, seq: Seq, state: Value) -> Verdict {
        self.steps.take("save", &[id(at), state])?;
        let disk = &mut self.disks[at.index()];
        disk.saved.insert(seq, state);
        disk.ever_saved.insert(state);
        Ok(())
    }

    /// A replica starts from the newest state on its disk, so that disk has lost all later states.
    pub(crate) fn start_from(&mut self, at: ReplicaId, seq: Seq, state: Value) -> Verdict {
        for lost in self.disks[at.index()].saved.split_off(&seq.next()).into_values() {
            self.steps.take("lose_state", &[id(at), lost])?;
        }
        self.save(at, seq, state)
    }

    /// The service may delete the states before this number, and is taken to do so at once.
    pub(crate) fn on_discard(&mut self, at: ReplicaId, before: Seq) -> Verdict {
        let later = self.states.stable.range(before..).next().map_or(UNKNOWN, |(_, state)| *state);
        while let Some(oldest) = self.disks[at.index()].saved.first_entry().filter(|it| *it.key() < before) {
            self.steps.take("delete_state", &[id(at), *oldest.get(), before.get(), later])?;
            oldest.remove();
        }
        Ok(())
    }

    /// Each rewritten log and each VIEW-CHANGE message names the stable checkpoint again, also if the disk has lost
    /// that state meanwhile. Only the first time is a step.
    pub(crate) fn on_stable(&mut self, at: ReplicaId, certificate: &Certificate<Checkpoint>) -> Verdict {
        let seq = certificate.statement().seq;
        let state = self.stabilize(certificate)?;
        let disk = &self.disks[at.index()];
        if disk.stable == Some(state) {
            return Ok(());
        }
        // The trace shows only the newest state of the folder with which a recovering replica has started.
        if self.votes.replicas[at.index()].is_recovering && disk.ever_saved.contains(&state) {
            self.save(at, seq, state)?;
        }
        self.steps.take("discard", &[id(at), seq.get(), state])?;
        self.disks[at.index()].stable = Some(state);
        Ok(())
    }
}
