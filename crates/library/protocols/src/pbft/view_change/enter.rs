//! Entering a view: the NEW-VIEW message. [PBFT-OSDI99 §4.4]
//!
//! The timeout doubles with each view that brings nothing and returns to its base with progress; the timer for a new
//! view starts only when a strong quorum asks for it, so that all correct replicas are in the same view long enough.
//! [PBFT-TOCS02]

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
        let Mode::ViewChange(wait) = self.view.mode() else { return };
        let view = self.view();
        // No message asks for a later view: if this replica had heard of one, it would have left for that view.
        let left = self.view_changes.asking_for(view).count();
        if left >= self.config.membership().strong() && wait == Wait::Quorum {
            // The timer is armed only once, or each further VIEW-CHANGE message would put it off.
            self.view.wait(Wait::Start);
            self.observe_turn();
            self.explain_waiting(left, out);
            out.arm(Timer::NewView(view), self.view_timeout());
        }
        // A replica that has forgotten votes may have started this view before, with another NEW-VIEW message.
        if !self.config.is_primary(view) || !self.past.allows(view) {
            return;
        }
        if let Ok(view_changes) = self.usable_view_changes(view) {
            self.send_new_view(view, view_changes, out);
        }
    }

    /// The new primary computes O from V, sends NEW-VIEW, and enters the view. [PBFT-OSDI99 §4.4]
    fn send_new_view(&mut self, view: View, view_changes: Vec<Signed<ViewChange>>, out: &mut Out) {
        let members = self.config.membership();
        let wanted =
            NewView::wanted_of(view, &view_changes, members).expect("genuine certificates lie within three windows");
        let proposals = wanted.into_iter().map(|proposal| self.config.sign(proposal)).collect();
        let message = NewView::new(view, view_changes, proposals, members).expect("O was computed from this V");
        let message = self.config.sign(message);
        out.applied(Rule::SendNewView);
        out.vow(Target::Others, Vow::NewView(message.clone()));
        self.enter_view(message, out);
    }

    /// The batches that the view-change messages name and that O may need, if this replica is the primary that has yet
    /// to start the view.
    pub(crate) fn named_in_view_changes(&self) -> Vec<Digest> {
        if self.is_active() || !self.config.is_primary(self.view()) {
            return Vec::new();
        }
        let messages = || self.view_changes.asking_for(self.view()).map(|justified| justified.vote().statement());
        let mut named = Vec::new();
        for prepared in messages().flat_map(ViewChange::proved) {
            if self.needs_batch_at(prepared.seq) {
                named.push(prepared.digest);
            }
        }
        for accepted in new_view::supported(messages(), self.config.membership().weak()) {
            if self.needs_batch_at(accepted.seq) {
                named.push(accepted.digest);
            }
        }
        named
    }

    /// Whether the new primary takes a batch for the view that it is about to start.
    pub(crate) fn wants_for_new_view(&self, digest: Digest) -> bool {
        if !self.named_in_view_changes().contains(&digest) {
            return false;
        }
        if self.config.byte_bounds().is_none() {
            return true;
        }
        if self.lags_beyond_bounds() {
            return false;
        }
        // It takes only what O lacks, because a faulty replica can name many batches that were prepared once.
        match self.usable_view_changes(self.view()) {
            Ok(_) => false,
            Err(lacking) => lacking.iter().any(|(_, missing)| *missing == digest),
        }
    }

    /// Whether the new primary lags by more than a window. It takes no batches then, or it would hold several windows.
    fn lags_beyond_bounds(&self) -> bool {
        let mut messages = self.view_changes.asking_for(self.view()).map(|justified| justified.vote().statement());
        self.config.byte_bounds().is_some() && messages.any(|message| message.stable_seq() > self.slots.high())
    }

    /// Whether the new primary has to hold the batch that it proposes at this number. Up to h it needs none for itself.
    /// But where there are rounds, only the batch shows that the digest which it signs is not that of a round.
    fn needs_batch_at(&self, seq: Seq) -> bool {
        seq > self.slots.low() || self.config.speculates()
    }

    /// V, if there is one by now: a strong quorum of view-change messages such that every batch O needs is here. Fails
    /// with the batches that are missing, each with a replica that has named it.
    ///
    /// Deviation: a message does not count while a batch is missing that it names and that O needs. A faulty replica
    /// may name a batch that nobody else has, and a view that starts with that batch would never get past it.
    fn usable_view_changes(&self, view: View) -> Result<Vec<Signed<ViewChange>>, Vec<(ReplicaId, Digest)>> {
        let mut view_changes: Vec<Signed<ViewChange>> =
            self.view_changes.asking_for(view).map(|justified| justified.vote().clone()).collect();
        let mut lacking = Vec::new();
        // To leave messages out changes O, which may then need other batches.
        while view_changes.len() >= self.config.membership().strong() {
            let missing = self.missing_batches(view, &view_changes);
            if missing.is_empty() {
                return Ok(view_changes);
            }
            // Some message names each missing batch, so every pass leaves one out at least, and the loop ends.
            let mut usable = Vec::new();
            for message in view_changes {
                let named_but_missing = named_among(message.statement(), &missing);
                if named_but_missing.is_empty() {
                    usable.push(message);
                    continue;
                }
                // A correct author holds the batches that it names, so it is the one to ask.
                let author = message.signer();
                for digest in named_but_missing.into_iter().take(FETCH_MAX) {
                    lacking.push((author, digest));
                }
            }
            view_changes = usable;
        }
        Err(lacking)
    }

    /// The batches that the O of these messages needs and that are not here. Each comes with its number, because a
    /// correct replica may name the same batch at another number, where it was not decided and is forgotten.
    fn missing_batches(&self, view: View, view_changes: &[Signed<ViewChange>]) -> BTreeSet<(Seq, Digest)> {
        let proposals = NewView::wanted_of(view, view_changes, self.config.membership())
            .expect("genuine certificates lie within three windows");
        let is_missing =
            |proposal: &Prepare| self.needs_batch_at(proposal.seq) && !self.batches.contains(proposal.digest);
        proposals.into_iter().filter(is_missing).map(|proposal| (proposal.seq, proposal.digest)).collect()
    }

    /// Asks for the batches without which the view cannot be started here, even for those that it has asked for before.
    pub(crate) fn fetch_for_new_view(&mut self, out: &mut Out) {
        self.asked_for_new_view.clear();
        self.fetch_more_for_new_view(out);
    }

    /// Asks for the next of those batches. Each batch that has come makes room for a question, so that the time for a
    /// whole window of batches depends on the links and not on a timer.
    pub(crate) fn fetch_more_for_new_view(&mut self, out: &mut Out) {
        if self.is_active() || !self.config.is_primary(self.view()) || self.lags_beyond_bounds() {
            return;
        }
        let Err(lacking) = self.usable_view_changes(self.view()) else { return };
        for (author, digest) in lacking {
            if self.asked_for_new_view.insert((author, digest)) {
                out.hint(Target::One(author), Hint::Fetch(digest));
            }
        }
    }

    /// The NEW-VIEW message of another replica. Its form was checked when it was decoded: V is a strong quorum for this
    /// view, and O follows from V ([`NewView::new`]). [PBFT-OSDI99 §4.4]
    pub(crate) fn on_new_view(&mut self, message: Signed<NewView>, out: &mut Out) {
        let view = message.statement().view();
        let is_news = view > self.view() || (view == self.view() && !self.is_active());
        // Any peer may pass the message on, so it is the signer that has to be the primary, and not the sender.
        if !is_news || message.signer() != self.config.primary(view) {
            out.applied(Rule::IgnoreOldView);
            return;
        }
        let view_changes = message.statement().view_changes();
        if !view_changes.iter().all(|view_change| self.is_allowed_in_mode(view_change.statement())) {
            out.applied(Rule::IgnoreUnwanted);
            return;
        }
        // A replica that has forgotten votes may have voted in this view before.
        if !self.past.allows(view) {
            self.follow_view(view, out);
            return;
        }
        // This record precedes every vote in the view, so a restart finds the view, min-s and O before it reads the
        // votes.
        out.remember(Fact::NewView(message.clone()));
        self.enter_view(message, out);
    }

    /// Enters the view of a NEW-VIEW message that the caller has logged, and resumes the normal case.
    fn enter_view(&mut self, message: Signed<NewView>, out: &mut Out) {
        out.applied(Rule::EnterView);
        self.explain_entry(message.statement(), out);
        self.view.await_first_decision();
        // A replica can learn of a later view from its NEW-VIEW message alone, without having left its own.
        if message.statement().view() > self.view() {
            self.observe_leaving();
        }
        self.stop_request_timers(out);
        out.disarm(Timer::NewView(self.view()));
        self.adopt_view(message.clone());
        self.observe_entry(self.view.max_s());
        self.forget_batches();
        // This bounds the log by what was said since the view or the last checkpoint began, whichever is later.
        self.compact(out);

        self.learn_min_s(message.statement(), out);
        self.advance_proposals(message.statement(), out);
        // The votes that have overtaken the NEW-VIEW message count from now on.
        self.replay_early_votes(self.view(), out);
        self.resume_requests(out);
    }

    /// Learns the latest stable checkpoint that V proves.
    ///
    /// Deviation: h moves to min-s only when this replica has that state. Until then it votes on nothing up to min-s.
    fn learn_min_s(&mut self, message: &NewView, out: &mut Out) {
        let checkpoints = message.view_changes().iter().filter_map(|signed| signed.statement().stable());
        let latest = checkpoints.max_by_key(|certificate| certificate.statement().seq);
        if let Some(certificate) = latest {
            self.learn_stable(certificate.clone(), out);
        }
    }

    /// Takes the proposals of O into the three phases. [PBFT-OSDI99 §4.4]
    fn advance_proposals(&mut self, message: &NewView, out: &mut Out) {
        for proposal in message.proposals() {
            let seq = proposal.statement().seq;
            if self.slots.keeps(seq) {
                // O has only digests, and a backup sends no PREPARE without the batch.
                self.fetch_missing(seq, out);
                self.advance(seq, out);
            }
        }
    }

    /// Enters the view without any effect. A restart does the same when it finds the NEW-VIEW message in the log.
    pub(crate) fn adopt_view(&mut self, message: Signed<NewView>) {
        self.view.enter(message);
        // A replica that skips to this view has not left its own, so the slots may still hold the votes of that one.
        self.slots.leave_view();
        // An early answer names its view, so it must not build on batches that were accepted only in an earlier view.
        self.speculation.begin_view();
        // No view-change message asks for a later view, or this replica would have left for that one.
        self.view_changes.clear();
        // In Byzantine Paxos, f+1 replicas can suspect a leader before its view is entered here. That proof stays, so
        // that the leader gains no time by starting the view.
        let is_proved_suspect = self.suspicions.proof().is_some_and(|proof| proof.statement().view == self.view());
        if !is_proved_suspect {
            self.suspicions.clear();
        }
        self.adopt_proposals();
    }

    /// Takes over the proposals of O at the numbers that are kept, when the view is entered and whenever the window
    /// moves. No message was taken for these numbers before they were kept, so no vote stands against the proposals.
    pub(crate) fn adopt_proposals(&mut self) {
        if !self.is_active() {
            return;
        }
        let Some(message) = self.view.proof() else { return };
        for proposal in message.statement().proposals() {
            let seq = proposal.statement().seq;
            if self.slots.keeps(seq) && self.slots.at(seq).proposal().is_none() {
                self.slots.at(seq).set_proposal(proposal.clone());
            }
        }
    }

    /// The primary of `view` has not started that view in time, or in Byzantine Paxos has not asked for it.
    /// [PBFT-OSDI99 §4.4]
    pub(crate) fn on_new_view_timeout(&mut self, view: View, out: &mut Out) {
        if let Some(proof) = self.suspicions.proof()
            && proof.statement().view.next() == view
        {
            // The next leader has not asked for its ballot, so this replica leaves by itself, as in PBFT.
            self.leave_view(proof.clone(), Cause::Suspected, out);
            return;
        }
        // No primary is suspected before a strong quorum has left for its view, and recovery relies on that. A timer
        // that fires earlier is the one with which this replica has waited to be asked.
        if view != self.view() || self.view.mode() != Mode::ViewChange(Wait::Start) {
            out.applied(Rule::IgnoreStaleTimer);
            return;
        }
        self.view.wait(Wait::Over);
        self.suspect(&Reason::NotStarted, out);
    }
}

/// The batches among `missing` that a view-change message names at the same number, as prepared or as accepted.
fn named_among(message: &ViewChange, missing: &BTreeSet<(Seq, Digest)>) -> BTreeSet<Digest> {
    let prepared = message.proved().map(|prepared| (prepared.seq, prepared.digest));
    let accepted = message.reports().accepted.iter().map(|accepted| (accepted.seq, accepted.digest));
    prepared.chain(accepted).filter(|named| missing.contains(named)).map(|(_, digest)| digest).collect()
}
