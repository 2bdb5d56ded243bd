//! The steps of `spec/agreement.ivy`, for the records in a replica's log.

use crate::durable::Item;
use crate::new_view::Beginning;
use crate::steps::Steps;
use crate::{Conformance, Verdict, id};
use std::collections::{BTreeMap, BTreeSet};
use synod_kernel::process::Record;
use synod_kernel::{Batch, Digest, ReplicaId, Seq, View};
use synod_protocols::pbft::{Acceptance, Certified, Commit, Fact, Prepare, Replica, Round, ViewChange, Vow};

/// What is needed to turn records into steps.
pub(crate) struct Votes {
    /// The rounds that correct replicas have logged, by their digests.
    rounds: BTreeMap<Digest, Round>,
    /// The views in which correct replicas have signed Commit for each batch.
    pub(crate) commits: BTreeMap<(Seq, Digest), BTreeSet<View>>,
    pub(crate) replicas: Vec<Voter>,
}

/// What is known of one replica.
#[derive(Default)]
pub(crate) struct Voter {
    /// The view that it has entered last.
    pub(crate) view: View,
    pub(crate) beginning: Beginning,
    /// The last VIEW-CHANGE message that it has signed.
    view_change: Option<ViewChange>,
    /// The views whose messages the specification has been given.
    given: BTreeSet<View>,
    /// The view of each prepared certificate that it kept when it last rewrote its log.
    pub(crate) kept: BTreeMap<Seq, View>,
}

impl Votes {
    pub(crate) fn new(replicas: usize, steps: &mut Steps) -> Self {
        let replicas = (0..replicas).map(|_| Voter::default()).collect();
        note_batch(&Batch::null(), steps);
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
        match record {
            Record::Vow(Vow::PrePrepare(message)) => {
                note_batch(message.batch(), &mut self.steps);
                self.on_prepare(at, message.vote().statement())?;
            }
            Record::Vow(Vow::Prepare(vote)) => self.on_prepare(at, vote.statement())?,
            Record::Vow(Vow::Commit(vote)) => {
                let Commit { view, seq, digest } = *vote.statement();
                for (seq, batch) in self.votes.batches_of(seq, digest) {
                    self.vote("commit", at, &Prepare { view, seq, digest: batch })?;
                    self.votes.commits.entry((seq, batch)).or_default().insert(view);
                }
            }
            Record::Vow(Vow::Checkpoint(vote)) => self.on_announcement(at, vote.statement())?,
            Record::Vow(Vow::ViewChange(justified)) => self.on_view_change(at, justified.vote().statement())?,
            Record::Vow(Vow::NewView(message)) => {
                self.on_new_view(at, message)?;
                return Ok(self.votes.replicas[at.index()]
                    .beginning
                    .proposals
                    .iter()
                    .copied()
                    .map(Item::Proposal)
                    .collect());
            }
            Record::Fact(fact) => self.on_fact(at, fact)?,
        }
        Ok(Vec::new())
    }

    fn on_fact(&mut self, at: ReplicaId, fact: &Fact) -> Verdict {
        match fact {
            Fact::Body(batch) => note_batch(batch, &mut self.steps),
            Fact::Round { round, .. } => drop(self.votes.rounds.insert(round.digest(), round.clone())),
            Fact::Accepted(Acceptance { view, seq, digest }) => {
                let batch = Prepare { view: *view, seq: *seq, digest: *digest };
                self.vote("choose", at, &batch).and_then(|()| self.vote("accept", at, &batch))?;
            }
            Fact::Prepared(certificate) => self.hold(at, certificate.statement())?,
            Fact::PreparedInRound(proof) => self.hold(at, &proved(proof))?,
            Fact::Stable(certificate) => self.on_stable(at, certificate.statement())?,
            Fact::NewView(message) => self.on_new_view(at, message)?,
            Fact::Proposal(_) | Fact::Evidence(_) | Fact::Decided(_) | Fact::DecidedInRound(_) => {}
        }
        Ok(())
    }

    /// A rewritten log is durable. Only its stable checkpoint and its VIEW-CHANGE message can be new, and the
    /// certificates that a recovering replica has adopted.
    pub(crate) fn on_rewritten_log(&mut self, at: ReplicaId, records: &[Record<Replica>]) -> Verdict {
        let mut kept = BTreeMap::new();
        for record in records {
            match record {
                Record::Fact(fact @ (Fact::Stable(_) | Fact::Body(_))) => self.on_fact(at, fact)?,
                Record::Fact(Fact::Prepared(it)) => drop(kept.insert(it.statement().seq, it.statement().view)),
                Record::Fact(Fact::PreparedInRound(proof)) => drop(kept.insert(proof.seq(), proof.view())),
                Record::Vow(Vow::ViewChange(justified)) => self.on_view_change(at, justified.vote().statement())?,
                Record::Vow(_) | Record::Fact(_) => {}
            }
        }
        self.votes.replicas[at.index()].kept = kept;
        Ok(())
    }

    /// A primary that has the state at a number proposes there without the batch, so it may sign the digest of a round.
    /// No correct backup can vote for that digest, so the primary's vote is no step.
    pub(crate) fn on_own_proposal(&mut self, at: ReplicaId, proposal: &Prepare) -> Verdict {
        if self.is_round(proposal.digest) { Ok(()) } else { self.on_prepare(at, proposal) }
    }

    fn on_prepare(&mut self, at: ReplicaId, &Prepare { view, seq, digest }: &Prepare) -> Verdict {
        self.votes.batches_of(seq, digest).into_iter().try_for_each(|(seq, digest)| {
            let batch = Prepare { view, seq, digest };
            self.vote("choose", at, &batch).and_then(|()| self.vote("prepare", at, &batch))
        })
    }

    fn vote(&mut self, action: &str, at: ReplicaId, batch: &Prepare) -> Verdict {
        let digest = self.steps.value(batch.digest);
        self.steps.take(action, &[id(at), batch.view.get(), batch.seq.get(), digest])
    }

    /// The steps for a prepared certificate with this statement, which may be that of a round.
    pub(crate) fn certify(&mut self, &Prepare { view, seq, digest }: &Prepare) -> Verdict {
        self.votes.batches_of(seq, digest).into_iter().try_for_each(|(seq, batch)| {
            let batch = self.steps.value(batch);
            self.steps.take("certify", &[view.get(), seq.get(), batch])
        })
    }

    pub(crate) fn hold(&mut self, at: ReplicaId, batch: &Prepare) -> Verdict {
        self.certify(batch).and_then(|()| self.vote("hold", at, batch))
    }

    pub(crate) fn is_round(&self, digest: Digest) -> bool {
        self.votes.rounds.contains_key(&digest)
    }

    fn on_view_change(&mut self, at: ReplicaId, message: &ViewChange) -> Verdict {
        let voter = &mut self.votes.replicas[at.index()];
        if voter.view_change.as_ref() == Some(message) {
            return Ok(());
        }
        let [n, v] = [id(at), message.view().get()];
        if voter.given.insert(message.view()) {
            self.steps.give("omits", &[n, v, message.stable_seq().get()]);
            let certificates = message.all_prepared().map(|proof| ("shows", proof.seq(), proof.batch(), proof.view()));
            let reports = message.reports().accepted.iter().map(|it| ("reports", it.seq, it.digest, it.view));
            for (relation, seq, digest, view) in certificates.chain(reports) {
                let digest = self.steps.value(digest);
                self.steps.give(relation, &[n, v, seq.get(), digest, view.get()]);
            }
        }
        message.stable().map_or(Ok(()), |stable| self.on_stable(at, stable.statement()))?;
        // After a recovery a replica may show a certificate from its old log that is newer than one it has adopted.
        message.all_prepared().for_each(|proof| drop(self.hold(at, &proved(&proof))));
        self.steps.take("leave", &[n, v])?;
        self.votes.replicas[at.index()].view_change = Some(message.clone());
        Ok(())
    }
}

pub(crate) fn proved(proof: &Certified<Prepare>) -> Prepare {
    Prepare { view: proof.view(), seq: proof.seq(), digest: proof.batch() }
}

fn note_batch(batch: &Batch, steps: &mut Steps) {
    let digest = steps.value(batch.digest());
    steps.give("is_batch", &[digest]);
}
