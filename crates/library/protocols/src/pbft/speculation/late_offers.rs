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
    pub(crate) fn tell_accepted(&mut self, to: ReplicaId, nonce: u64, out: &mut Out) {
        if self.config.speculates() {
            let open = self.slots.range(..).filter(|(_, slot)| slot.committed().is_none());
            let accepted = open.filter_map(|(_, slot)| slot.accepted()).collect();
            self.help.send(to, Hint::Accepted { nonce, accepted }, out);
        }
    }

    /// A peer reports what it has accepted.
    pub(crate) fn on_accepted(&mut self, from: ReplicaId, nonce: u64, accepted: &[Acceptance], out: &mut Out) {
        if Some(nonce) != self.wanted_answers() {
            return out.applied(Rule::IgnoreUnwanted);
        }
        let view = self.view();
        let Some(check) = self.rollback_check.as_mut().filter(|_| self.config.speculates()) else { return };
        if check.late_offers.heard.insert(from) {
            for acceptance in accepted.iter().filter(|it| it.view >= view && self.slots.keep(it.seq)) {
                check.late_offers.reporters.entry((acceptance.seq, acceptance.digest)).or_default().insert(from);
            }
            self.take_late_offers(out);
            self.begin_if_answered(out);
        }
    }

    /// Whether nothing more is wanted of this peer about its acceptances.
    pub(crate) fn has_accepted_of(&self, peer: ReplicaId) -> bool {
        !self.config.speculates() || self.rollback_check.as_ref().is_none_or(|it| it.late_offers.heard.contains(&peer))
    }

    /// The batches that f+1 peers have reported for numbers at which this replica may vote and has not accepted
    /// anything, each with these peers. They count only in the view in which the replica has started.
    fn late_offers(&self) -> impl Iterator<Item = (Seq, Digest, &BTreeSet<ReplicaId>)> {
        let check = self.rollback_check.iter().filter(|check| check.view == self.view());
        let offers = check.flat_map(|check| &check.late_offers.reporters).map(|((seq, batch), by)| (*seq, *batch, by));
        offers.filter(|(seq, _, by)| {
            let is_accepted = self.slots.get(*seq).is_some_and(|slot| slot.accepted_in(self.view()).is_some());
            by.len() >= self.config.membership().weak() && self.may_vote(*seq) && !is_accepted
        })
    }

    /// The late offers that are taken and whose batches are not here.
    pub(crate) fn missing_late_offers(&self) -> impl Iterator<Item = (Seq, Digest, &BTreeSet<ReplicaId>)> {
        self.late_offers().filter(|(seq, batch, _)| {
            self.slots.get(*seq).is_some_and(|slot| slot.proposed() == Some(*batch)) && !self.batches.contain(*batch)
        })
    }

    /// Takes the late offers where nothing else stands, and asks for their batches.
    pub(crate) fn take_late_offers(&mut self, out: &mut Out) {
        let (view, primary) = (self.view(), self.config.primary(self.view()));
        // The null request counts even where no primary may offer it. A primary can sign it, and the history of a
        // believed batch then depends on it.
        let offers: Vec<(Seq, Digest)> = self.late_offers().map(|(seq, batch, _)| (seq, batch)).collect();
        let mut taken = BTreeSet::new();
        for (seq, batch) in offers {
            if self.config.byte_bounds().is_some() && self.slots.at(seq).proposed() == Some(batch) {
                // The primary's own offer, or the batch that the view began with, may have been beyond the bounds.
                self.slots.at(seq).note_late_offer();
                taken.insert(seq);
                if !self.is_asking() {
                    self.advance(seq, out);
                }
            }
            let slot = self.slots.at(seq);
            let is_free = slot.offered().is_none() && slot.prepare_of(self.config.id()).is_none();
            if is_free && self.check_offer(primary, view, seq).is_ok() && self.slots.at(seq).offer(view, batch) {
                out.applied(Rule::TakeLateOffer);
                self.slots.at(seq).note_late_offer();
                taken.insert(seq);
                if !self.is_asking() {
                    self.advance(seq, out);
                }
            }
        }
        self.fetch_late_offers(|seq| taken.contains(&seq), out);
    }

    /// Asks for the missing batches at the numbers that are wanted, from enough peers that at least one is correct.
    pub(crate) fn fetch_late_offers(&self, is_wanted: impl Fn(Seq) -> bool, out: &mut Out) {
        for (_, batch, reporters) in self.missing_late_offers().filter(|(seq, ..)| is_wanted(*seq)) {
            let peers = reporters.iter().take(self.config.membership().weak());
            peers.for_each(|peer| out.hint(Target::One(*peer), Hint::Fetch(batch)));
        }
    }

    /// A batch arrives before the replica has begun. It is accepted when the replica begins.
    pub(crate) fn on_late_batch(&mut self, batch: Batch, out: &mut Out) {
        if !self.missing_late_offers().any(|(_, missing, _)| missing == batch.digest()) {
            return out.applied(Rule::IgnoreUnwanted);
        }
        out.remember(Fact::Body(batch.clone()));
        self.batches.insert(batch);
        self.begin_if_answered(out);
    }
}
