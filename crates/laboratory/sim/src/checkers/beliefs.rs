//! Nothing that a client believes is ever undone, even if it believes before anything is committed.
//!
//! A fork of a speculative protocol takes three views and a liar that times its reports well, so random runs would
//! rarely show one. This checker therefore does not wait for the fork. When a client believes a speculative answer,
//! each batch up to that answer must be in the agreed order, or all honest replicas must have accepted it durably in
//! one view. From then on no honest replica may accept or execute another batch there. And an honest replica that
//! leaves a view has to report what it has accepted last, and must not vote against what it has accepted,
//! or accept anything else where its view has begun with a batch.
//!
//! For answers when prepared, the honest members of a strong quorum must instead have a durable certificate of one view
//! for each batch. An equivocating primary may still have other replicas accept another batch in that view.
//!
//! Only a primary can make honest replicas accept different batches in its view: by lying, or by crashing between an
//! offer and its sync. If a backup could do so, no fork would follow, but no view would last.

use super::{Acceptance, Account, Rule, ViewChanges, Violation};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use synod_kernel::{Digest, ReplicaId, RequestKey, Seq, View};

/// An outcome that a client believes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Belief {
    /// The client's number and that of its submission.
    pub submission: super::Submission,
    /// The request.
    pub key: RequestKey,
    /// The batch in which it was executed.
    pub seq: Seq,
    /// Its results.
    pub results: Vec<Bytes>,
}

/// What honest replicas have accepted durably, and what clients believe because of that.
#[derive(Clone, Debug)]
pub struct Beliefs {
    accepted: BTreeMap<Seq, BTreeMap<(View, Digest), BTreeSet<ReplicaId>>>,
    /// The honest replicas that durably hold a prepared certificate, by sequence number, view and batch.
    prepared: BTreeMap<Seq, BTreeMap<(View, Digest), BTreeSet<ReplicaId>>>,
    /// The batches on which beliefs rest, each with the view from which on no other batch may be accepted.
    fixed: BTreeMap<Seq, (View, Digest)>,
    /// The beliefs whose batches are not in the agreed order yet.
    open: Vec<Belief>,
    reports: ViewChanges,
    /// The batches with which the last view of each replica has begun.
    begun: BTreeMap<ReplicaId, Vec<Acceptance>>,
    /// The batches of each round, by its digest.
    rounds: BTreeMap<Digest, Vec<(Seq, Digest)>>,
}

impl Beliefs {
    /// The checker before anything was accepted, for this many replicas.
    pub fn new(replicas: usize) -> Self {
        Self {
            accepted: BTreeMap::new(),
            prepared: BTreeMap::new(),
            fixed: BTreeMap::new(),
            open: Vec::new(),
            reports: ViewChanges::new(replicas),
            rounds: BTreeMap::new(),
            begun: BTreeMap::new(),
        }
    }

    /// A record of an honest replica is durable.
    ///
    /// # Errors
    /// If it accepts another batch where a client relies on one, or leaves a view without reporting an acceptance.
    pub fn heard(&mut self, at: ReplicaId, account: &Account) -> Result<(), Violation> {
        match account {
            Account::Accepts(acceptance @ Acceptance { seq, ballot, value }) => {
                self.accepted.entry(*seq).or_default().entry((*ballot, *value)).or_default().insert(at);
                self.reports.heard(at, &Account::Owes(*acceptance))?;
                self.check_beginning(at, acceptance)?;
                let is_later = self.fixed.get(seq).is_some_and(|(view, _)| ballot >= view);
                if is_later { self.keeps(at, "accepts", *seq, *value) } else { Ok(()) }
            }
            Account::Round(digest, batches) => {
                self.rounds.insert(*digest, batches.clone());
                Ok(())
            }
            Account::Begins(batches) => {
                self.begun.insert(at, batches.clone());
                Ok(())
            }
            Account::Votes(vote) => self.check_vote(at, vote),
            Account::Reports { view, stable, accepted } => self
                .reports
                .heard(at, &Account::ViewChange { view: *view, stable: *stable, accepted: accepted.clone() }),
            Account::Owes(Acceptance { seq, ballot, value }) => {
                if !self.rounds.contains_key(value) {
                    self.prepared.entry(*seq).or_default().entry((*ballot, *value)).or_default().insert(at);
                }
                Ok(())
            }
            Account::RecoveryFinished(_) | Account::ViewChange { .. } => Ok(()),
        }
    }

    fn check_beginning(&self, at: ReplicaId, &Acceptance { seq, ballot, value }: &Acceptance) -> Result<(), Violation> {
        let begun = self.begun.get(&at).into_iter().flatten().find(|it| (it.seq, it.ballot) == (seq, ballot));
        let Some(other) = begun.map(|it| it.value).filter(|other| *other != value) else { return Ok(()) };
        let sentence = format!("replica {at} accepts {value} at {seq}, where view {ballot} has begun with {other}");
        Err(Violation::of(Rule::ViewsFollow, sentence))
    }

    fn check_vote(&self, at: ReplicaId, &Acceptance { seq, ballot, value }: &Acceptance) -> Result<(), Violation> {
        for (seq, batch) in self.rounds.get(&value).map_or(&[(seq, value)][..], Vec::as_slice) {
            let of_replica = self.accepted.get(seq).into_iter().flatten().filter(|(_, by)| by.contains(&at));
            let accepted: Vec<Digest> =
                of_replica.filter(|((view, _), _)| *view == ballot).map(|((_, batch), _)| *batch).collect();
            if let Some(other) = accepted.first()
                && !accepted.contains(batch)
            {
                let sentence =
                    format!("replica {at} votes for {batch} at {seq} in view {ballot}, where it has accepted {other}");
                return Err(Violation::of(Rule::NoContradiction, sentence));
            }
        }
        Ok(())
    }

    /// An honest replica has accepted a batch in a view whose primary is honest and has never crashed.
    ///
    /// # Errors
    /// If an honest replica has accepted another batch there.
    pub fn check_sole_proposer(&self, at: ReplicaId, acceptance: &Acceptance) -> Result<(), Violation> {
        let &Acceptance { seq, ballot, value } = acceptance;
        let accepted = || self.accepted.get(&seq).into_iter().flat_map(BTreeMap::keys);
        // A late offer may come from a later view, and then this view is over anyway.
        let is_late = |batch: Digest| accepted().any(|(view, later)| *view > ballot && *later == batch);
        let is_rival = |(view, batch): &&(View, Digest)| *view == ballot && *batch != value && !is_late(*batch);
        let Some((_, other)) = accepted().find(is_rival) else { return Ok(()) };
        if is_late(value) {
            return Ok(());
        }
        let sentence = format!(
            "replica {at} accepts {value} at {seq} in view {ballot}, where {other} is accepted under an honest primary"
        );
        Err(Violation::of(Rule::SoleProposer, sentence))
    }

    /// The log of a replica is lost, and with it what the replica could report.
    pub fn forgot(&mut self, at: ReplicaId) {
        self.reports.forgot(at, |_| None);
    }

    /// A client believes speculative answers. The agreed order is known up to `agreed`.
    ///
    /// # Errors
    /// If a later view may still replace a batch on which the outcome rests.
    pub fn believe(&mut self, belief: Belief, agreed: Seq, honest: &[ReplicaId]) -> Result<(), Violation> {
        let key = belief.key;
        let last = belief.seq;
        self.open.push(belief);
        for seq in (agreed.get() + 1..=last.get()).map(Seq::new) {
            let batches = self.accepted.get(&seq).into_iter().flatten();
            let Some((batch, _)) = batches.rev().find(|(_, by)| honest.iter().all(|id| by.contains(id))) else {
                let sentence = format!(
                    "{key:?} was acknowledged at {last}, and at {seq} no batch is committed, or durably accepted by \
                     all honest replicas in one view"
                );
                return Err(Violation::of(Rule::AcknowledgedWrites, sentence));
            };
            self.fixed.entry(seq).or_insert(*batch);
        }
        Ok(())
    }

    /// A client believes answers when prepared. A strong quorum has at least `needed` honest members.
    ///
    /// # Errors
    /// As for [`Beliefs::believe`].
    pub fn believe_prepared(&mut self, belief: Belief, agreed: Seq, needed: usize) -> Result<(), Violation> {
        let key = belief.key;
        let last = belief.seq;
        self.open.push(belief);
        for seq in (agreed.get() + 1..=last.get()).map(Seq::new) {
            let batches = self.prepared.get(&seq).into_iter().flatten();
            let Some(((view, batch), _)) = batches.rev().find(|(_, by)| by.len() >= needed) else {
                let sentence = format!(
                    "{key:?} was acknowledged at {last}, and at {seq} no batch is committed, or durably prepared by \
                     {needed} honest replicas in one view"
                );
                return Err(Violation::of(Rule::AcknowledgedWrites, sentence));
            };
            self.fixed.entry(seq).or_insert((view.next(), *batch));
        }
        Ok(())
    }

    /// An honest replica does something with a batch at this sequence number.
    ///
    /// # Errors
    /// If a client relies on another batch there.
    pub fn keeps(&self, at: ReplicaId, does: &str, seq: Seq, batch: Digest) -> Result<(), Violation> {
        let Some((_, fixed)) = self.fixed.get(&seq).filter(|(_, fixed)| *fixed != batch) else { return Ok(()) };
        let sentence = format!("replica {at} {does} {batch} at {seq}, where a client has believed {fixed}");
        Err(Violation::of(Rule::AcknowledgedWrites, sentence))
    }

    /// Whether every belief has been compared with the agreed order.
    pub fn are_agreed(&self) -> bool {
        self.open.is_empty()
    }

    /// Takes out the beliefs that can be compared with the agreed order, which is known up to `agreed`.
    pub fn take_agreed(&mut self, agreed: Seq) -> Vec<Belief> {
        self.open.extract_if(.., |belief| belief.seq <= agreed).collect()
    }
}

#[cfg(test)]
mod tests;
