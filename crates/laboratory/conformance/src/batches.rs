//! The steps of `spec/agreement.ivy` by which batches come into a replica's log, and leave it.

use crate::{Conformance, Verdict, id};
use std::collections::BTreeSet;
use synod_kernel::process::Record;
use synod_kernel::{Batch, Digest, ReplicaId};
use synod_protocols::pbft::{Fact, Replica, Vow};

/// The batches of one replica.
#[derive(Clone, Default)]
pub(crate) struct Batches {
    /// The batches that the replica stores according to the specification.
    stored: BTreeSet<Digest>,
    /// The batches that the replica has ever logged. An old copy of its log may have any of them.
    logged: BTreeSet<Digest>,
}

/// The digest of the batch that this record has in full.
pub(crate) fn batch_in(record: &Record<Replica>) -> Option<Digest> {
    match record {
        Record::Vow(Vow::PrePrepare(message)) => Some(message.batch().digest()),
        Record::Fact(Fact::Body(batch)) => Some(batch.digest()),
        Record::Vow(_) | Record::Fact(_) => None,
    }
}

impl Conformance {
    /// The log is new or lost, so the replica has only the null request.
    pub(crate) fn begin_log(&mut self, at: ReplicaId) {
        self.batches[at.index()].stored.clear();
        self.store(at, Batch::null().digest());
    }

    pub(crate) fn store(&mut self, at: ReplicaId, batch: Digest) {
        let batches = &mut self.batches[at.index()];
        if batches.stored.insert(batch) {
            batches.logged.insert(batch);
            let batch = self.steps.value(batch);
            self.steps.give("is_batch", &[batch]);
            self.steps.take("store", &[id(at), batch]).expect("that step has no guard");
        }
    }

    /// A recovering replica may have this batch from the log that it has started with. The trace shows that log only
    /// when it is rewritten, which the replica does as it enters a view.
    pub(crate) fn store_from_old_log(&mut self, at: ReplicaId, batch: Digest) {
        if self.votes.replicas[at.index()].is_recovering && self.batches[at.index()].logged.contains(&batch) {
            self.store(at, batch);
        }
    }

    /// Drops the batches that this rewritten log lacks.
    pub(crate) fn drop_batches(&mut self, at: ReplicaId, records: &[Record<Replica>]) -> Verdict {
        let kept: BTreeSet<Digest> = records.iter().filter_map(batch_in).chain([Batch::null().digest()]).collect();
        for batch in &self.batches[at.index()].stored - &kept {
            let value = self.steps.value(batch);
            self.steps.take("drop_batch", &[id(at), value])?;
            self.batches[at.index()].stored.remove(&batch);
        }
        Ok(())
    }
}
