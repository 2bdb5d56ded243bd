//! Which states replicas announced, which of them are proved, and which are durable here.

use crate::pbft::statement::Checkpoint;
use alloc::collections::BTreeMap;
use synod_kernel::{Certificate, Digest, Equivocation, Membership, ReplicaId, Seq, Signed, Tally};

/// Everything about checkpoints above the last stable one, and that one's state.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Checkpoints {
    /// CHECKPOINT messages above h, within twice the window.
    votes: BTreeMap<Seq, Tally<Checkpoint>>,
    /// Our own durable states, from h on.
    taken: BTreeMap<Seq, Digest>,
    /// Proofs of checkpoints that this replica will come to, within twice the window.
    proved: BTreeMap<Seq, Certificate<Checkpoint>>,
    /// The highest proved checkpoint that this replica had not reached when it heard of it.
    target: Option<Certificate<Checkpoint>>,
}

#[allow(clippy::result_large_err, reason = "evidence is rare")]
impl Checkpoints {
    /// Counts a CHECKPOINT. Fails if its author announced another state before: that is evidence.
    pub(crate) fn count(&mut self, vote: Signed<Checkpoint>) -> Result<(), Equivocation<Checkpoint>> {
        self.votes.entry(vote.statement().seq).or_default().cast(vote)
    }

    /// The proof that a strong quorum announced the same state, if it did.
    pub(crate) fn certificate(&self, seq: Seq, members: &Membership) -> Option<Certificate<Checkpoint>> {
        let tally = self.votes.get(&seq)?;
        tally.votes().find_map(|vote| tally.certificate(vote.statement(), members))
    }

    /// What one replica announced.
    pub(crate) fn votes_of(&self, id: ReplicaId) -> impl Iterator<Item = &Signed<Checkpoint>> {
        self.votes.values().filter_map(move |tally| tally.vote_of(id))
    }

    /// Our own state is durable.
    pub(crate) fn note_durable(&mut self, seq: Seq, state: Digest) {
        self.taken.insert(seq, state);
    }

    /// Our own state at a checkpoint, if it is durable.
    pub(crate) fn durable(&self, seq: Seq) -> Option<Digest> {
        self.taken.get(&seq).copied()
    }

    /// Another state was installed: nothing else is durable.
    pub(crate) fn restart_after(&mut self, seq: Seq, state: Digest) {
        self.taken = BTreeMap::from([(seq, state)]);
    }

    /// Keeps the proof of a checkpoint that this replica will come to.
    pub(crate) fn keep_proof(&mut self, certificate: Certificate<Checkpoint>) {
        self.proved.insert(certificate.statement().seq, certificate);
    }

    /// Takes out what was proved about a checkpoint before this replica came to it.
    pub(crate) fn take_proof(&mut self, seq: Seq) -> Option<Certificate<Checkpoint>> {
        self.proved.remove(&seq)
    }

    /// The highest proved checkpoint that this replica has not reached, as far as it knows.
    pub(crate) fn target(&self) -> Option<&Certificate<Checkpoint>> {
        self.target.as_ref()
    }

    /// Notes a proved checkpoint that this replica has not reached, if it is the highest.
    pub(crate) fn raise_target(&mut self, certificate: Certificate<Checkpoint>) {
        if self.target.as_ref().is_none_or(|target| target.statement().seq < certificate.statement().seq) {
            self.target = Some(certificate);
        }
    }

    /// Takes the [target](Self::target) out.
    pub(crate) fn take_target(&mut self) -> Option<Certificate<Checkpoint>> {
        self.target.take()
    }

    /// After a crash, the target is the last stable checkpoint, because its state may have been lost.
    pub(crate) fn restore_target(&mut self, stable: Option<Certificate<Checkpoint>>) {
        self.target = stable;
    }

    /// Forgets what a stable checkpoint at `seq` makes superfluous.
    pub(crate) fn forget_below(&mut self, seq: Seq) {
        self.proved = self.proved.split_off(&seq.next());
        self.votes = self.votes.split_off(&seq.next());
        self.taken = self.taken.split_off(&seq);
    }
}
