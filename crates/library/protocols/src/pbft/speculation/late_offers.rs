//! Late offers: a replica that starts takes the batches that f+1 peers have accepted and that its log lacks.
//!
//! An acceptance has no signature, so no peer can prove that a log is an old copy that lacks one. But all correct
//! replicas have accepted a batch that a client has believed. So their reports give that batch back to the replica, and
//! the reports of faulty peers cannot name another batch there.
//!
//! A late offer is taken under the rules for offers, and safety does not depend on who has made an offer. Reports never
//! make a replica recover, and delay its start only as long as a silent peer does: see
//! [`old_copy`](crate::pbft::catch_up::old_copy).

use crate::pbft::message::{Fact, Hint};
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::Rule;
use crate::pbft::statement::Acceptance;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use synod_kernel::allowance::Rationed;
use synod_kernel::{Batch, Digest, ReplicaId, Seq, Target};

/// What peers have reported to a replica that has started.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct LateOffers {
    /// The peers that have reported. Only the first report of each counts.
    heard: BTreeSet<ReplicaId>,
    /// The peers that have accepted each batch in this replica's view or in a later view.
    reporters: BTreeMap<(Seq, Digest), BTreeSet<ReplicaId>>,
}

impl Replica {
    /// Tells a peer that has started what this replica has accepted last at each number. A committed batch needs no
    /// report: its certificates protect it, as in PBFT.
    pub(crate) fn send_acceptances(&mut self, to: ReplicaId, nonce: u64, out: &mut Out) {
        if !self.config.speculates() {
            return;
        }
        let uncommitted = self.slots.range(..).filter(|(_, slot)| slot.committed().is_none());
        let accepted = uncommitted.filter_map(|(_, slot)| slot.accepted()).collect();
        self.help.send(to, Rationed::Inquiries, Hint::Accepted { nonce, accepted }, out);
    }

    /// A peer reports what it has accepted.
    pub(crate) fn on_accepted(&mut self, from: ReplicaId, nonce: u64, accepted: &[Acceptance], out: &mut Out) {
        if Some(nonce) != self.wanted_answers() {
            out.applied(Rule::IgnoreUnwanted);
            return;
        }
        if !self.config.speculates() {
            return;
        }
        let view = self.view();
        let Some(check) = &mut self.rollback_check else { return };
        // A faulty peer could otherwise make `reporters` grow without end.
        let is_first_report = check.late_offers.heard.insert(from);
        if !is_first_report {
            return;
        }
        for acceptance in accepted {
            // A peer may have accepted a believed batch again in a later view, and then reports only that view.
            if acceptance.view >= view && self.slots.keeps(acceptance.seq) {
                let reporters = check.late_offers.reporters.entry((acceptance.seq, acceptance.digest)).or_default();
                reporters.insert(from);
            }
        }
        self.take_late_offers(out);
        self.begin_if_answered(out);
    }

    /// Whether this peer has reported its acceptances, or no such report is wanted.
    pub(crate) fn has_acceptances_of(&self, peer: ReplicaId) -> bool {
        if !self.config.speculates() {
            return true;
        }
        self.rollback_check.as_ref().is_none_or(|check| check.late_offers.heard.contains(&peer))
    }

    /// The batches that f+1 peers have reported for numbers at which this replica may vote and has not accepted
    /// anything, each with these peers. They count only in the view in which the replica has started.
    fn late_offers(&self) -> impl Iterator<Item = (Seq, Digest, &BTreeSet<ReplicaId>)> {
        let reports = match &self.rollback_check {
            Some(check) if check.view == self.view() => Some(&check.late_offers.reporters),
            Some(_) | None => None,
        };
        let reports = reports.into_iter().flatten().map(|(&(seq, batch), reporters)| (seq, batch, reporters));
        reports.filter(|(seq, _, reporters)| {
            let has_correct_reporter = reporters.len() >= self.config.membership().weak();
            let is_accepted = self.slots.get(*seq).is_some_and(|slot| slot.accepted_in(self.view()).is_some());
            has_correct_reporter && self.may_vote(*seq) && !is_accepted
        })
    }

    /// The late offers that are taken and whose batches are not here.
    pub(crate) fn missing_late_offers(&self) -> impl Iterator<Item = (Seq, Digest, &BTreeSet<ReplicaId>)> {
        self.late_offers().filter(|(seq, batch, _)| {
            let is_taken = self.slots.get(*seq).is_some_and(|slot| slot.proposed() == Some(*batch));
            is_taken && !self.batches.contains(*batch)
        })
    }

    /// Takes the late offers where nothing else stands, and asks for their batches.
    pub(crate) fn take_late_offers(&mut self, out: &mut Out) {
        let view = self.view();
        let primary = self.config.primary(view);
        // The null request counts even where no primary may offer it. A primary can sign it, and the history of a
        // believed batch then depends on it.
        let offers: Vec<(Seq, Digest)> = self.late_offers().map(|(seq, batch, _)| (seq, batch)).collect();
        let mut taken = BTreeSet::new();
        for (seq, batch) in offers {
            // The primary's own offer, or the batch that the view began with, may have been beyond the bounds.
            if self.config.byte_bounds().is_some() && self.slots.at(seq).proposed() == Some(batch) {
                self.adopt_late_offer(seq, out);
                taken.insert(seq);
            }

            // A batch that is not offered yet follows the rules for offers, so that peers cannot replace what this
            // replica has voted for or what its view began with.
            let slot = self.slots.at(seq);
            let is_free = slot.offered().is_none() && slot.prepare_of(self.config.id()).is_none();
            if !is_free || self.check_offer(primary, view, seq).is_err() {
                continue;
            }
            let stands = self.slots.at(seq).offer(view, batch);
            if stands {
                out.applied(Rule::TakeLateOffer);
                self.adopt_late_offer(seq, out);
                taken.insert(seq);
            }
        }
        self.fetch_late_offers(|seq| taken.contains(&seq), out);
    }

    /// Marks the batch that is proposed at `seq` as a late offer, and applies the rules there.
    fn adopt_late_offer(&mut self, seq: Seq, out: &mut Out) {
        // A client may have believed the batch, so this exempts it from the bounds in bytes.
        self.slots.at(seq).note_late_offer();
        // A replica that has not begun applies the rules at all numbers when it begins.
        if !self.is_checking_log() {
            self.advance(seq, out);
        }
    }

    /// Asks for the missing batches at the numbers that are wanted, from enough peers that at least one is correct.
    pub(crate) fn fetch_late_offers(&self, is_wanted: impl Fn(Seq) -> bool, out: &mut Out) {
        for (seq, batch, reporters) in self.missing_late_offers() {
            if !is_wanted(seq) {
                continue;
            }
            for &peer in reporters.iter().take(self.config.membership().weak()) {
                out.hint(Target::One(peer), Hint::Fetch(batch));
            }
        }
    }

    /// A batch arrives before the replica has begun. It is accepted when the replica begins.
    pub(crate) fn on_late_batch(&mut self, batch: Batch, out: &mut Out) {
        if !self.missing_late_offers().any(|(_, missing, _)| missing == batch.digest()) {
            out.applied(Rule::IgnoreUnwanted);
            return;
        }
        out.remember(Fact::Body(batch.clone()));
        self.batches.insert(batch);
        self.begin_if_answered(out);
    }
}
