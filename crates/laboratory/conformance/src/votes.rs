//! The steps of `spec/agreement.ivy`, for the records in a replica's log.

use crate::batches::batch_in;
use crate::durable::Item;
use crate::memory::Memory;
use crate::new_view::Beginning;
use crate::{Conformance, Verdict, id};
use std::collections::{BTreeMap, BTreeSet};
use synod_kernel::process::Record;
use synod_kernel::{Digest, ReplicaId, Seq, View};
use synod_protocols::pbft::{Acceptance, Certified, Commit, Fact, Prepare, Replica, Round, ViewChange, Vote, Vow};

/// What is needed to turn records into steps.
pub(crate) struct Votes {
    /// The rounds that correct replicas have logged, by their digests.
    rounds: BTreeMap<Digest, Round>,
    /// The correct replicas that have signed Commit for each batch, in each view.
    commits: BTreeMap<(Seq, Digest), BTreeMap<View, BTreeSet<ReplicaId>>>,
    pub(crate) replicas: Vec<Voter>,
}

/// What is known of one replica.
#[derive(Default)]
pub(crate) struct Voter {
    /// The view that the replica has entered last.
    pub(crate) view: View,
    pub(crate) beginning: Beginning,
    /// The last VIEW-CHANGE message that the replica has signed.
    view_change: Option<ViewChange>,
    /// The views whose messages the specification has been given.
    given: BTreeSet<View>,
    /// What the replica's log says.
    pub(crate) memory: Memory,
    /// Whether the replica has lost its log and not finished recovery. Until then it starts as if it had no log.
    pub(crate) is_recovering: bool,
}

impl Votes {
    pub(crate) fn new(replicas: usize) -> Self {
        let replicas = (0..replicas).map(|_| Voter::default()).collect();
        Self { rounds: BTreeMap::new(), commits: BTreeMap::new(), replicas }
    }

    /// The batches that a vote at this number is for.
    fn batches_of(&self, seq: Seq, digest: Digest) -> Vec<(Seq, Digest)> {
        let round = self.rounds.get(&digest).filter(|round| round.last() == seq);
        round.map_or_else(|| vec![(seq, digest)], |round| round.batches().collect())
    }
}

impl Conformance {
    /// A record that was appended to the log is durable.
    pub(crate) fn on_record(&mut self, at: ReplicaId, record: &Record<Replica>) -> Result<Vec<Item>, String> {
        self.votes.replicas[at.index()].memory.note(record);
        if let Some(batch) = batch_in(record) {
            self.store(at, batch);
        }
        match record {
            Record::Vow(Vow::PrePrepare(message)) => self.on_prepare(at, message.vote().statement())?,
            Record::Vow(Vow::Prepare(vote)) => self.on_prepare(at, vote.statement())?,
            Record::Vow(Vow::Commit(vote)) => {
                let Commit { view, seq, digest } = *vote.statement();
                for (seq, batch) in self.votes.batches_of(seq, digest) {
                    self.vote("commit", at, &Prepare { view, seq, digest: batch })?;
                    self.votes.commits.entry((seq, batch)).or_default().entry(view).or_default().insert(at);
                }
            }
            Record::Vow(Vow::Checkpoint(vote)) => self.on_announcement(at, vote.statement())?,
            Record::Vow(Vow::ViewChange(justified)) => self.on_view_change(at, justified.vote().statement())?,
            Record::Vow(Vow::NewView(message)) => {
                self.on_new_view(at, message)?;
                let proposals = self.votes.replicas[at.index()].beginning.proposals.clone();
                for proposal in &proposals {
                    self.store_from_old_log(at, proposal.digest);
                }
                return Ok(proposals.into_iter().map(Item::Proposal).collect());
            }
            Record::Fact(fact) => self.on_fact(at, fact)?,
        }
        Ok(Vec::new())
    }

    fn on_fact(&mut self, at: ReplicaId, fact: &Fact) -> Verdict {
        match fact {
            Fact::Round { round, .. } => drop(self.votes.rounds.insert(round.digest(), round.clone())),
            Fact::Accepted(Acceptance { view, seq, digest }) => {
                let batch = Prepare { view: *view, seq: *seq, digest: *digest };
                self.vote("choose", at, &batch)?;
                self.vote("accept", at, &batch)?;
            }
            Fact::Prepared(certificate) => self.hold(at, &certificate.clone().into())?,
            Fact::PreparedInRound(proof) => self.hold(at, proof)?,
            Fact::Stable(certificate) => self.on_stable(at, certificate)?,
            Fact::NewView(message) => self.on_new_view(at, message)?,
            Fact::Decided(certificate) => self.certify("certify_commit", &Certified::from(certificate.clone()))?,
            Fact::DecidedInRound(proof) => self.certify("certify_commit", proof)?,
            Fact::Body(_) | Fact::Proposal(_) | Fact::Evidence(_) => {}
        }
        Ok(())
    }

    /// A rewritten log is durable. Only its stable checkpoint, its commit certificates and its VIEW-CHANGE message can
    /// be new, and the batches and certificates that a recovering replica has kept or adopted.
    pub(crate) fn on_rewritten_log(&mut self, at: ReplicaId, records: &[Record<Replica>]) -> Verdict {
        let mut memory = Memory::default();
        for record in records {
            memory.note(record);
        }
        let voter = &self.votes.replicas[at.index()];
        if !voter.is_recovering {
            voter.memory.is_kept_by(&memory)?;
        }
        for batch in records.iter().filter_map(batch_in) {
            self.store(at, batch);
        }
        for record in records {
            match record {
                Record::Fact(fact @ (Fact::Stable(_) | Fact::Decided(_) | Fact::DecidedInRound(_))) => {
                    self.on_fact(at, fact)?
                }
                Record::Vow(Vow::ViewChange(justified)) => self.on_view_change(at, justified.vote().statement())?,
                Record::Vow(_) | Record::Fact(_) => {}
            }
        }
        self.drop_batches(at, records)?;
        self.votes.replicas[at.index()].memory = memory;
        Ok(())
    }

    pub(crate) fn on_prepare(&mut self, at: ReplicaId, &Prepare { view, seq, digest }: &Prepare) -> Verdict {
        for (seq, digest) in self.votes.batches_of(seq, digest) {
            let batch = Prepare { view, seq, digest };
            self.vote("choose", at, &batch)?;
            self.vote("prepare", at, &batch)?;
        }
        Ok(())
    }

    pub(crate) fn vote(&mut self, action: &str, at: ReplicaId, batch: &Prepare) -> Verdict {
        let digest = self.steps.value(batch.digest);
        self.steps.take(action, &[id(at), batch.view.get(), batch.seq.get(), digest])
    }

    /// The steps for a certificate, which may be that of a round, also where it is shown as that of a batch.
    pub(crate) fn certify<S: Vote>(&mut self, action: &str, proof: &Certified<S>) -> Verdict {
        let quorum = self.steps.quorum(proof.certificate().signers().collect(), None)?;
        for (seq, batch) in self.votes.batches_of(proof.seq(), proof.batch()) {
            let batch = self.steps.value(batch);
            self.steps.take(action, &[proof.view().get(), quorum, seq.get(), batch])?;
        }
        Ok(())
    }

    fn hold(&mut self, at: ReplicaId, proof: &Certified<Prepare>) -> Verdict {
        self.certify("certify", proof)?;
        self.vote("hold", at, &Prepare { view: proof.view(), seq: proof.seq(), digest: proof.batch() })
    }

    /// A replica logs a commit certificate only at a checkpoint. So this makes one, if that can be done, from the votes
    /// of correct replicas so far and those that faulty replicas may have cast.
    pub(crate) fn try_certify_commit(&mut self, seq: Seq, batch: Digest) {
        for (view, voters) in self.votes.commits.get(&(seq, batch)).into_iter().flatten() {
            if let Ok(quorum) = self.steps.quorum(voters.union(&self.setting.faulty).copied().collect(), None) {
                let batch = self.steps.value(batch);
                self.steps.try_take("certify_commit", &[view.get(), quorum, seq.get(), batch]);
            }
        }
    }

    pub(crate) fn is_round(&self, digest: Digest) -> bool {
        self.votes.rounds.contains_key(&digest)
    }

    fn on_view_change(&mut self, at: ReplicaId, message: &ViewChange) -> Verdict {
        let voter = &mut self.votes.replicas[at.index()];
        if voter.view_change.as_ref() == Some(message) {
            return Ok(());
        }
        let n = id(at);
        let v = message.view().get();
        if voter.given.insert(message.view()) {
            self.steps.give("omits", &[n, v, message.stable_seq().get()]);
            let certificates = message.all_prepared().map(|proof| ("shows", proof.seq(), proof.batch(), proof.view()));
            let reports = message.reports().accepted.iter().map(|it| ("reports", it.seq, it.digest, it.view));
            for (relation, seq, digest, view) in certificates.chain(reports) {
                let digest = self.steps.value(digest);
                self.steps.give(relation, &[n, v, seq.get(), digest, view.get()]);
            }
        }
        if let Some(stable) = message.stable() {
            self.on_stable(at, stable)?;
        }
        // After a recovery a replica may show a certificate from its old log that is newer than one it has adopted.
        for proof in message.all_prepared() {
            drop(self.hold(at, &proof));
        }
        self.steps.take("leave", &[n, v])?;
        self.votes.replicas[at.index()].view_change = Some(message.clone());
        Ok(())
    }
}
