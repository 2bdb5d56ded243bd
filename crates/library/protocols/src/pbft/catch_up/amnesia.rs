//! A replica that may have forgotten what it signed, and how it comes to vote again.
//!
//! A log can be lost, damaged, or replaced by an older copy. A replica that went on voting could contradict what it
//! signed, and in a view change it would leave out what it had prepared. Beside f faulty replicas, that is one too
//! many. So the replica has to learn how far its lost votes can reach, and get back what it has to report. What others
//! have seen it sign is no bound, because its votes may have reached only faulty replicas.
//!
//! # The rules
//! 1. **Noticing.** A replica has forgotten if its log is lost or damaged, if its operator says so, or if a peer shows
//!    a vote of it that the log does not hold: see [`old_copy`](super::old_copy).
//! 2. **Silence.** A replica that has forgotten signs no vote and no VIEW-CHANGE message. It asks a strong quorum of
//!    *others*, none of which has forgotten anything, for the view that each is in itself, and counts an answer once
//!    that view is proved to it. Its *first view* is the one after the highest of them.
//! 3. **Voting.** From its first view on it votes again.
//! 4. **Rejoining.** In that view it takes over what the NEW-VIEW message proves to have been prepared: once it has the
//!    stable checkpoint that the view started from, and every certificate and batch above it, it has forgotten nothing
//!    that matters, and is a replica like any other. If the view is left before that, it leaves without a VIEW-CHANGE
//!    message.
//!
//! # Why it is safe
//! *The replica never voted in its first view or later.* To vote in view v it had entered v, so a strong quorum had
//! left for v. That quorum shares another correct replica with the strong quorum of others that answered, and that
//! replica was in v or later when it answered. To send VIEW-CHANGE for v+1, the recovering replica had proof that a
//! correct replica suspected the primary of v, and none does before a strong quorum has left for v. So its lost votes
//! are for views below its first view, and its lost VIEW-CHANGE messages are for its first view at most. These messages
//! are still true, because it has not voted in a lower view since.
//!
//! *Nothing that was decided is lost.* The view in which it votes again was started by VIEW-CHANGE messages of others
//! alone, or by ones that it sent before it forgot. What was decided below is proved in them, because a strong quorum
//! had prepared it. From then on this replica includes these proofs in its VIEW-CHANGE messages as if it had kept them.
//!
//! Where replicas speculate, it has by then accepted all of O in that view, like any replica. O has whatever a client
//! has believed, because the reports in V are those of others. It never takes over what others report to have accepted:
//! the invention of f faulty replicas would have f+1 authors then.
//!
//! # What it costs
//! Once the replica has caught up, it asks the others to begin its first view. Otherwise it would not count until a
//! view changes for another reason, and could not help with that view change. The
//! [monitor](crate::pbft::view_change::monitor) keeps a faulty replica from gaining by such requests. All this takes a
//! strong quorum of others, so a replica that has forgotten counts as one of the f faulty ones until it votes again.

use super::old_copy::RollbackCheck;
use crate::pbft::message::{Hint, Inquiry};
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::{Rule, Timer};
use crate::pbft::speculation::round::Certified;
use crate::pbft::statement::{NewView, Prepare};
use crate::pbft::view_change::new_view;
use alloc::collections::BTreeMap;
use synod_kernel::allowance::Rationed;
use synod_kernel::process::Memory;
use synod_kernel::{Digest, ReplicaId, Seq, Signed, Target, View};

/// After so many status intervals a replica that still waits for answers says again how many are missing: half a
/// minute.
const EXPLAIN_EVERY: u32 = 120;
/// What going through the window for a peer's votes counts for, in bytes of its allowance.
const SEARCH_BYTES: usize = 4096;

/// What a replica knows of its own past.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Past {
    stage: Stage,
    /// Names the questions of this start, so that answers to earlier ones do not count.
    nonce: u64,
    /// Who has answered, and the view that each is in, if it has forgotten nothing itself.
    answers: BTreeMap<ReplicaId, Option<View>>,
    /// Status intervals since it has learned that it forgot something.
    waited: u32,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
enum Stage {
    /// It remembers everything, as far as it can know.
    #[default]
    Known,
    /// It has forgotten something, and votes from this view on, once that is known.
    Forgotten(Option<View>),
}

/// What a restart has read from the disk, besides the records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Restart {
    /// How many records there were.
    pub(crate) records: usize,
    /// The batch after which the service has its state.
    pub(crate) executed: Seq,
    /// The digest of that state.
    pub(crate) state: Digest,
}

impl Past {
    /// What names the questions of this start.
    pub(crate) fn nonce(&self) -> u64 {
        self.nonce
    }

    /// Whether the replica has forgotten something, and has not finished its recovery.
    pub(crate) fn is_forgotten(&self) -> bool {
        matches!(self.stage, Stage::Forgotten(_))
    }

    /// Whether the replica may vote in this view, or start it.
    pub(crate) fn allows(&self, view: View) -> bool {
        match self.stage {
            Stage::Known => true,
            Stage::Forgotten(None) => false,
            Stage::Forgotten(Some(first)) => first <= view,
        }
    }
}

impl Replica {
    /// What is known of the log that comes with `Start`. False if this replica cannot start so.
    pub(crate) fn resume_with(&mut self, memory: Memory, nonce: u64) -> bool {
        let members = self.config.membership();
        let others = usize::from(members.size()) - 1;
        // Recovery takes a strong quorum of others. A cluster that is too small for that has to trust its logs.
        if others < members.strong() {
            return memory == Memory::Kept;
        }
        self.past.nonce = nonce;
        match memory {
            Memory::Kept => self.rollback_check = Some(RollbackCheck::default()),
            Memory::Lost => self.past.stage = Stage::Forgotten(None),
        }
        true
    }

    /// The records of the log are read. The replica begins, or first checks with its peers that the log is current.
    pub(crate) fn restart(&mut self, restart: Restart, out: &mut Out) {
        if self.rollback_check.is_some() {
            self.open_rollback_check(restart, out);
            return;
        }
        if self.past.is_forgotten() {
            self.begin_recovery(out);
        }
        self.begin(restart, out);
    }

    /// A peer has proved that the log is an older copy. `restart` is what this replica begins with, or None if it has
    /// begun already.
    pub(super) fn recover_from_old_copy(&mut self, restart: Option<Restart>, out: &mut Out) {
        self.past.stage = Stage::Forgotten(None);
        if restart.is_none() {
            // The replica has voted since the others answered, so they have to say anew how far they are.
            self.past.nonce = self.past.nonce.wrapping_add(1);
            self.past.answers.clear();
        }
        self.begin_recovery(out);
        if let Some(restart) = restart {
            self.begin(restart, out);
        }
    }

    /// The nonce of this replica's inquiry, while it still wants answers.
    pub(crate) fn wanted_answers(&self) -> Option<u64> {
        let is_wanted = self.past.is_forgotten() || self.rollback_check.is_some();
        if is_wanted { Some(self.past.nonce) } else { None }
    }

    /// A status interval has passed: asks again for what is missing.
    pub(crate) fn repeat_inquiry(&mut self, out: &mut Out) {
        if self.past.is_forgotten() && !self.is_active() {
            self.inquire(out);
        }
        if self.past.stage == Stage::Forgotten(None) {
            self.past.waited = self.past.waited.saturating_add(1);
            if self.past.waited.is_multiple_of(EXPLAIN_EVERY) {
                let sure = self.past.answers.values().flatten().count();
                self.explain_missing_answers(sure, out);
            }
        }
    }

    /// Asks the others for their views, and to begin the first view once this replica knows it and has caught up.
    fn inquire(&self, out: &mut Out) {
        // Views on request are rationed, and a replica that lags could not finish its recovery in the view that it
        // gets.
        let has_caught_up = !self.transfer.is_in_progress() && self.lag() <= self.config.checkpoint_interval();
        let wanted = match self.past.stage {
            Stage::Forgotten(Some(_)) if has_caught_up => self.view(),
            Stage::Forgotten(_) | Stage::Known => View::default(),
        };
        out.hint(Target::Others, Hint::Inquiry(Inquiry::Ask { nonce: self.past.nonce, view: self.view(), wanted }));
    }

    /// A peer asks which of its votes this replica holds, or answers that question.
    pub(crate) fn on_inquiry(&mut self, from: ReplicaId, inquiry: Inquiry, out: &mut Out) {
        match inquiry {
            Inquiry::Ask { nonce, view, wanted } => self.answer_inquiry(from, nonce, view, wanted, out),
            // This replica may have voted since the answer to an earlier inquiry was given.
            Inquiry::Tell { nonce, .. } if Some(nonce) != self.wanted_answers() => out.applied(Rule::IgnoreUnwanted),
            Inquiry::Tell { view, is_sure, held, .. } => {
                // A peer that has forgotten votes itself may have been in a later view than it names.
                let sure_view = if is_sure { Some(view) } else { None };
                // The view is noted even while the log is only being checked, so that the answer counts if the log is
                // old.
                self.past.answers.insert(from, sure_view);
                self.find_first_view(out);
                self.on_held(from, &held, out);
            }
        }
    }

    fn answer_inquiry(&mut self, from: ReplicaId, nonce: u64, theirs: View, wanted: View, out: &mut Out) {
        // An answer can hold thousands of votes, and a faulty peer may ask without end.
        if !self.help.allows(from, Rationed::Inquiries) {
            out.applied(Rule::DeferHelp);
            return;
        }
        // The peer has just started, and is to know whether it lags before it begins.
        if !self.is_checking_log() {
            let progress = self.progress(out);
            self.help.send(from, Rationed::Inquiries, Hint::Progress(progress), out);
        }
        // A replica that still checks its log may be about to learn that it has been in a later view.
        let is_sure = !self.is_checking_log() && !self.past.is_forgotten();
        let answer = Inquiry::Tell { nonce, view: self.view(), is_sure, held: self.held_of(from, theirs) };
        self.help.send(from, Rationed::Inquiries, Hint::Inquiry(answer), out);
        // To look for the votes takes time even if there are none.
        self.help.charge(from, Rationed::Inquiries, SEARCH_BYTES);
        self.send_acceptances(from, nonce, out);
        if is_sure && wanted > self.view() {
            self.on_view_wanted(from, out);
        }
    }

    /// From now on this replica is between views, without a view-change message of its own, and asks the others.
    fn begin_recovery(&mut self, out: &mut Out) {
        self.observe_leaving();
        self.stop_request_timers(out);
        out.disarm(Timer::NewView(self.view()));
        self.view.leave_for(self.view());
        self.slots.leave_view();
        self.view_changes.clear();
        self.suspicions.clear();
        self.inquire(out);
        self.find_first_view(out);
    }

    /// A view has begun in which this replica may not vote: it only notes how far the others are.
    pub(crate) fn follow_view(&mut self, view: View, out: &mut Out) {
        if view > self.view() {
            self.view.leave_for(view);
            self.suspicions.clear();
        }
        self.find_first_view(out);
    }

    /// Fixes the first view in which this replica has certainly not voted, once enough others have named their views.
    pub(crate) fn find_first_view(&mut self, out: &mut Out) {
        if self.past.stage != Stage::Forgotten(None) {
            return;
        }
        // An answer counts only when this replica has followed a proof into that view, because a faulty peer could
        // invent any view. So the replica's own view is at least the highest of the answers that count.
        let sure_views = self.past.answers.values().flatten();
        let answered = sure_views.filter(|view| **view <= self.view()).count();
        if answered < self.config.membership().strong() {
            return;
        }
        let first_view = self.view().next();
        self.view.leave_for(first_view);
        self.past.stage = Stage::Forgotten(Some(first_view));
        self.explain_first_view(out);
        self.inquire(out);
        self.suspicions.clear();
    }

    /// Takes over the certificates that the view began with, once this replica holds all that belongs to them. From
    /// then on it can send VIEW-CHANGE messages like any other. This is the action `finish_recovery` of the
    /// specification.
    pub(crate) fn try_finish_recovery(&mut self, out: &mut Out) {
        if !self.past.is_forgotten() || !self.is_active() {
            return;
        }
        let Some(message) = self.view.proof() else { return };
        let message = message.statement();
        if !self.holds_start_of_view(message) {
            return;
        }

        // Where acceptances have won against a certificate, its batch was not decided, and need not be here. So only
        // the certificates for the batches of O are taken over.
        let low = self.slots.low();
        let proposals = message.proposals().iter().map(Signed::statement);
        let proposed: BTreeMap<Seq, Digest> = proposals.map(|proposal| (proposal.seq, proposal.digest)).collect();
        let is_kept =
            |proof: &Certified<Prepare>| proof.seq() > low && proposed.get(&proof.seq()) == Some(&proof.batch());
        for (seq, proof) in new_view::newest_prepared(message.view_changes(), is_kept) {
            self.slots.at(seq).note_prepared(proof);
        }
        self.past.stage = Stage::Known;
        self.explain_recovered(out);
        // The certificates reach the log with this rewrite.
        self.compact(out);
    }

    /// Whether this replica has the stable checkpoint of this NEW-VIEW message, and every batch of O above its own.
    fn holds_start_of_view(&self, message: &NewView) -> bool {
        // Without that checkpoint, its next VIEW-CHANGE message would prove nothing about the batches up to min-s.
        if self.slots.low() < self.view.min_s() {
            return false;
        }
        message.proposals().iter().all(|proposal| self.holds_proposal(proposal.statement()))
    }

    /// Whether this replica could answer for a proposal of O in its next VIEW-CHANGE message.
    fn holds_proposal(&self, proposal: &Prepare) -> bool {
        if proposal.seq <= self.slots.low() {
            return true;
        }
        if proposal.seq > self.slots.high() || !self.batches.contains(proposal.digest) {
            return false;
        }
        if !self.config.speculates() {
            return true;
        }
        // A client may have believed the batch, so the replica has to report it as accepted. It does not accept a batch
        // where it knows that a later view has decided otherwise, and then recovers in a later view.
        self.slots.get(proposal.seq).is_some_and(|slot| slot.accepted_in(proposal.view).is_some())
    }
}
