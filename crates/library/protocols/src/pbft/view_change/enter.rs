//! Entering a view: the NEW-VIEW message. [PBFT-OSDI99 §4.4]
//!
//! The timeout doubles with each view that brings nothing and returns to its base with progress; the timer for a new
//! view starts only when a strong quorum asks for it, so that all correct replicas are in the same view long enough.
//! [PBFT-TOCS02]

use super::justified::JustifiedViewChange;
use super::new_view;
use super::notes::{Cause, Reason};
use super::view::{Mode, Wait};
use crate::pbft::message::{Fact, Hint, Vow};
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::{Rule, Timer};
use crate::pbft::statement::{NewView, Prepare, ViewChange};
use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use synod_kernel::{Digest, ReplicaId, Seq, Signed, Target, View};

/// Batches asked for at once from the author of one view-change message, at most.
const FETCH_MAX: usize = 32;

impl Replica {
    /// With a strong quorum of view-change messages the new primary starts the view, and everybody starts to wait
    /// for that. [PBFT-OSDI99 §4.4] [PBFT-TOCS02]
    pub(crate) fn try_new_view(&mut self, out: &mut Out) {
        let (view, Mode::ViewChange(wait)) = (self.view(), self.view.mode()) else { return };
        let members = *self.config.membership();
        // If this replica had heard of a later view, it would have left for that one.
        let left = self.view_changes.asking_for(view).count();
        if left >= members.strong() && wait == Wait::Quorum {
            self.view.wait(Wait::Start);
            self.observe_turn();
            self.tell_waiting(left, out);
            out.arm(Timer::NewView(view), self.view_timeout());
        }
        if !self.config.is_primary(view) || !self.past.allows(view) {
            return;
        }
        let Ok(view_changes) = self.usable_view_changes(view) else { return };
        let proposals = NewView::wanted_of(view, &view_changes, self.config.membership())
            .expect("genuine certificates lie within three windows");
        let proposals = proposals.into_iter().map(|proposal| self.config.sign(proposal)).collect();
        let message = NewView::new(view, view_changes, proposals, &members).expect("O was computed from this V");
        let message = self.config.sign(message);
        out.applied(Rule::SendNewView);
        out.vow(Target::Others, Vow::NewView(message.clone()));
        self.enter_view(message, out);
    }

    /// The needed batches that view-change messages name for the view that this replica is to start. The view may
    /// have to begin with these batches.
    pub(crate) fn named_in_view_changes(&self) -> impl Iterator<Item = Digest> {
        let starts = !self.is_active() && self.config.is_primary(self.view());
        let messages =
            || self.view_changes.asking_for(self.view()).filter(move |_| starts).map(|it| it.vote().statement());
        let accepted = new_view::supported(messages(), self.config.membership().weak());
        let named = messages().flat_map(ViewChange::proved).map(|it| (it.seq, it.digest));
        let named = named.chain(accepted.into_iter().map(|it| (it.seq, it.digest)));
        named.filter(|(seq, _)| self.needs_batch_at(*seq)).map(|(_, digest)| digest)
    }

    /// Whether the new primary takes a batch for the view that it is about to start. Where the window is bounded in
    /// bytes, it takes only what O lacks, because a faulty replica can name many batches that were prepared once. And
    /// it takes nothing while it lags by more than a window, because it would then hold several windows.
    pub(crate) fn wants_for_new_view(&self, digest: Digest) -> bool {
        let is_lacking = || self.usable_view_changes(self.view()).is_err_and(|it| it.iter().any(|it| it.1 == digest));
        let is_near = |message: &JustifiedViewChange| message.vote().statement().stable_seq() <= self.slots.high();
        self.named_in_view_changes().any(|named| named == digest)
            && (self.config.byte_bounds().is_none()
                || self.view_changes.asking_for(self.view()).all(is_near) && is_lacking())
    }

    /// Whether the new primary has to hold the batch that it proposes at this number. Up to h it needs none for itself.
    /// But where there are rounds, only the batch shows that the digest which it signs is not that of a round.
    fn needs_batch_at(&self, seq: Seq) -> bool {
        seq > self.slots.low() || self.config.speculates()
    }

    /// V, if there is one by now: a strong quorum of view-change messages such that every batch O needs is here. A
    /// faulty replica may name a batch that nobody else has, and a view that starts with it would never get past it.
    /// So until the batch comes, that message does not count. Fails with the batches that are missing, and who named
    /// them.
    fn usable_view_changes(&self, view: View) -> Result<Vec<Signed<ViewChange>>, Vec<(ReplicaId, Digest)>> {
        let view_changes = self.view_changes.asking_for(view);
        let mut view_changes: Vec<Signed<ViewChange>> =
            view_changes.map(|justified| justified.vote().clone()).collect();
        let mut lacking = Vec::new();
        while view_changes.len() >= self.config.membership().strong() {
            let proposals = NewView::wanted_of(view, &view_changes, self.config.membership())
                .expect("genuine certificates lie within three windows");
            let is_missing = |p: &&Prepare| self.needs_batch_at(p.seq) && !self.batches.contain(p.digest);
            // A correct replica may report a missing batch at another number, where it was not decided and is
            // forgotten.
            let missing: BTreeSet<(Seq, Digest)> =
                proposals.iter().filter(is_missing).map(|p| (p.seq, p.digest)).collect();
            if missing.is_empty() {
                return Ok(view_changes);
            }
            view_changes.retain(|message| {
                let accepted = message.statement().reports().accepted.iter().map(|it| (it.seq, it.digest));
                let named = message.statement().proved().map(|it| (it.seq, it.digest)).chain(accepted);
                let unbacked: BTreeSet<Digest> = named.filter(|it| missing.contains(it)).map(|it| it.1).collect();
                lacking.extend(unbacked.iter().take(FETCH_MAX).map(|&digest| (message.signer(), digest)));
                unbacked.is_empty()
            });
        }
        Err(lacking)
    }

    /// Asks for the batches without which the view cannot be started here.
    pub(crate) fn fetch_for_new_view(&self, out: &mut Out) {
        if self.is_active() || !self.config.is_primary(self.view()) {
            return;
        }
        for (author, digest) in self.usable_view_changes(self.view()).err().unwrap_or_default() {
            out.hint(Target::One(author), Hint::Fetch(digest));
        }
    }

    /// The NEW-VIEW message of another replica. Its form was checked when it was decoded: V is a strong quorum for this
    /// view, and O follows from V ([`NewView::new`]). [PBFT-OSDI99 §4.4]
    pub(crate) fn on_new_view(&mut self, message: Signed<NewView>, out: &mut Out) {
        let view = message.statement().view();
        let is_news = view > self.view() || (view == self.view() && !self.is_active());
        if !is_news || message.signer() != self.config.primary(view) {
            return out.applied(Rule::IgnoreOldView);
        }
        if !message.statement().view_changes().iter().all(|it| self.understands(it.statement())) {
            return out.applied(Rule::IgnoreUnwanted);
        }
        if !self.past.allows(view) {
            return self.follow_view(view, out);
        }
        out.remember(Fact::NewView(message.clone()));
        self.enter_view(message, out);
    }

    fn enter_view(&mut self, message: Signed<NewView>, out: &mut Out) {
        out.applied(Rule::EnterView);
        self.tell_entry(message.statement(), out);
        self.view.tell_decision();
        if message.statement().view() > self.view() {
            self.observe_leaving();
        }
        self.stop_request_timers(out);
        out.disarm(Timer::NewView(self.view()));
        self.adopt_view(message.clone());
        self.observe_entry(self.view.max_s());
        self.forget_batches();
        // Bounds the log by what was said since the view or the last checkpoint, whichever is later.
        self.compact(out);
        let newest = message.statement().view_changes().iter().filter_map(|vc| vc.statement().stable());
        if let Some(certificate) = newest.max_by_key(|certificate| certificate.statement().seq) {
            self.learn_stable(certificate.clone(), out);
        }
        for proposal in message.statement().proposals() {
            let seq = proposal.statement().seq;
            if self.slots.keep(seq) {
                self.fetch_missing(seq, out);
                self.advance(seq, out);
            }
        }
        self.take_early(self.view(), out);
        self.resume_requests(out);
    }

    /// Makes the view ours, without saying anything: what `Start` does too, from the log.
    pub(crate) fn adopt_view(&mut self, message: Signed<NewView>) {
        self.view.enter(message);
        self.slots.leave_view();
        self.speculation.begin_view();
        // None of them asks for a later view, or this replica would have left for that one.
        self.view_changes.clear();
        // In Byzantine Paxos a leader can be proved suspect before its view is entered, and gains no time by entering
        // it.
        if self.suspicions.proof().is_none_or(|proof| proof.statement().view != self.view()) {
            self.suspicions.clear();
        }
        self.adopt_proposals();
    }

    /// Takes over the part of O that is within reach, when the view is entered and whenever the window moves. Nothing
    /// was accepted for these numbers before they came within reach, so no vote stands against them.
    pub(crate) fn adopt_proposals(&mut self) {
        let Some(message) = self.view.proof().filter(|_| self.is_active()) else { return };
        for proposal in message.statement().proposals() {
            let seq = proposal.statement().seq;
            if self.slots.keep(seq) && self.slots.at(seq).proposal().is_none() {
                self.slots.at(seq).accept(proposal.clone());
            }
        }
    }

    /// The new view did not start in time, or was not asked for: its primary is no better. [PBFT-OSDI99 §4.4]
    pub(crate) fn on_new_view_timeout(&mut self, view: View, out: &mut Out) {
        if let Some(proof) = self.suspicions.proof().filter(|proof| proof.statement().view.next() == view) {
            // Nobody asked for that view in time, although its turn has come.
            return self.leave_view(proof.clone(), Cause::Suspected, out);
        }
        // Before a strong quorum has left, this is the timer with which it waited to be asked.
        if view != self.view() || self.view.mode() != Mode::ViewChange(Wait::Start) {
            return out.applied(Rule::IgnoreStaleTimer);
        }
        self.view.wait(Wait::Over);
        self.suspect(&Reason::NotStarted, out);
    }
}
