//! A replica that may have forgotten what it signed, and how it comes to vote again.
//!
//! A log can be lost, damaged, or replaced by an older copy. A replica that went on voting could contradict what it
//! signed, and in a view change it would leave out what it had prepared: with f liars, that is one faulty replica too
//! many. So it has to know how far its lost votes can reach, and to make up for them. What others have seen it sign is
//! no bound: its votes may have reached liars only.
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
//! *It never voted in its first view or later.* To vote in view v it had entered v, so a strong quorum had left for v.
//! It shares a correct replica other than this one with the strong quorum of others that answered, and that one was in
//! v or later when it did. To send VIEW-CHANGE for v+1 it had proof that a correct replica suspected the primary of v,
//! and none does before a strong quorum has left for v. So its lost votes are for views below its first, its lost
//! VIEW-CHANGE messages for that one at most, and those are true: it has not voted in a lower view since.
//!
//! *Nothing that was decided is lost.* The view in which it votes again was started by VIEW-CHANGE messages of others
//! alone, or by ones that it sent before it forgot. What was decided below is proved in them, because a strong quorum
//! had prepared it. From then on this replica includes these proofs in its VIEW-CHANGE messages as if it had kept them.
//!
//! Where replicas speculate, it has by then accepted all of O in that view, like any replica. O has whatever a client
//! has believed, because the reports in V are those of others. It never takes over what others report to have accepted:
//! a liar's invention would have f+1 authors then.
//!
//! # What it costs
//! The others begin a view for it when it asks, once it has caught up: otherwise it would not count until one begins by
//! itself, and could not help to begin one. The [monitor](crate::pbft::view_change::monitor) keeps a faulty replica
//! from gaining by that. All this takes a strong quorum of others, so a replica that has forgotten counts as one of the
//! f that may be faulty until it votes again.

use super::old_copy::RollbackCheck;
use crate::pbft::message::{Hint, Inquiry};
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::{Rule, Timer};
use crate::pbft::speculation::round::Certified;
use crate::pbft::statement::Prepare;
use crate::pbft::view_change::new_view;
use alloc::collections::BTreeMap;

use synod_kernel::process::Memory;
use synod_kernel::{Digest, ReplicaId, Seq, Signed, Target, View};

/// After so many status intervals a replica that still waits for answers says again how many are missing: half a
/// minute.
const TELL_EVERY: u32 = 120;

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

    /// Whether it has forgotten something, and has not made up for it.
    pub(crate) fn is_forgotten(&self) -> bool {
        matches!(self.stage, Stage::Forgotten(_))
    }

    /// Whether it may vote in this view, or start it.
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

    /// The records are read. Begins, or asks the others first.
    pub(crate) fn restart(&mut self, restart: Restart, out: &mut Out) {
        if self.rollback_check.is_some() {
            return self.open_rollback_check(restart, out);
        }
        if self.past.is_forgotten() {
            self.forget(out);
        }
        self.begin(restart, out);
    }

    /// A peer has proved that the log is an older copy. `restart` is what this replica begins with, unless it has.
    pub(super) fn find_forgotten(&mut self, restart: Option<Restart>, out: &mut Out) {
        self.past.stage = Stage::Forgotten(None);
        if restart.is_none() {
            // It has voted since the others answered, so they have to say anew how far they are.
            self.past.nonce = self.past.nonce.wrapping_add(1);
            self.past.answers.clear();
        }
        self.forget(out);
        if let Some(restart) = restart {
            self.begin(restart, out);
        }
    }

    /// The questions whose answers are still wanted.
    pub(crate) fn wanted_answers(&self) -> Option<u64> {
        (self.past.is_forgotten() || self.rollback_check.is_some()).then_some(self.past.nonce)
    }

    /// A status interval has passed: asks again for what is missing.
    pub(crate) fn repeat_inquiry(&mut self, out: &mut Out) {
        if self.past.is_forgotten() && !self.is_active() {
            self.inquire(out);
        }
        if self.past.stage == Stage::Forgotten(None) {
            self.past.waited = self.past.waited.saturating_add(1);
            if self.past.waited.is_multiple_of(TELL_EVERY) {
                self.tell_missing_answers(self.past.answers.values().flatten().count(), out);
            }
        }
    }

    fn inquire(&self, out: &mut Out) {
        let is_close = !self.transfer.is_in_progress() && self.lag() <= self.config.checkpoint_interval();
        let wanted = match self.past.stage {
            Stage::Forgotten(Some(_)) if is_close => self.view(),
            Stage::Forgotten(_) | Stage::Known => View::default(),
        };
        out.hint(Target::Others, Hint::Inquiry(Inquiry::Ask { nonce: self.past.nonce, view: self.view(), wanted }));
    }

    /// Another replica asks what this one holds of it, or answers that.
    pub(crate) fn on_inquiry(&mut self, from: ReplicaId, inquiry: Inquiry, out: &mut Out) {
        match inquiry {
            Inquiry::Ask { nonce, view, wanted } => self.answer_inquiry(from, nonce, view, wanted, out),
            Inquiry::Tell { nonce, .. } if Some(nonce) != self.wanted_answers() => out.applied(Rule::IgnoreUnwanted),
            Inquiry::Tell { view, is_sure, held, .. } => {
                self.past.answers.insert(from, is_sure.then_some(view));
                self.find_first_view(out);
                self.on_held(from, &held, out);
            }
        }
    }

    fn answer_inquiry(&mut self, from: ReplicaId, nonce: u64, theirs: View, wanted: View, out: &mut Out) {
        if !self.help.has_share(from) {
            return out.applied(Rule::DeferHelp);
        }
        let is_sure = !self.is_asking() && !self.past.is_forgotten();
        let answer = Inquiry::Tell { nonce, view: self.view(), is_sure, held: self.held_of(from, theirs) };
        self.help.send(from, Hint::Inquiry(answer), out);
        self.tell_accepted(from, nonce, out);
        if is_sure && wanted > self.view() {
            self.on_view_wanted(from, out);
        }
    }

    /// From now on this replica is between views, without a view-change message of its own.
    fn forget(&mut self, out: &mut Out) {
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

    /// The first view in which this replica has certainly not voted, once enough others have told how far they are. An
    /// answer counts when the view in it is proved: this replica has followed the others there.
    pub(crate) fn find_first_view(&mut self, out: &mut Out) {
        let reached = |told: &&Option<View>| told.is_some_and(|view| view <= self.view());
        let answered = self.past.answers.values().filter(reached).count();
        if self.past.stage == Stage::Forgotten(None) && answered >= self.config.membership().strong() {
            self.view.leave_for(self.view().next());
            self.past.stage = Stage::Forgotten(Some(self.view()));
            self.tell_first_view(out);
            self.inquire(out);
            self.suspicions.clear();
        }
    }

    /// Takes over what the view started with, once all of it is within reach. From then on this replica can report what
    /// it prepared, like any other.
    pub(crate) fn make_up(&mut self, out: &mut Out) {
        let Some(message) = self.view.proof().filter(|_| self.past.is_forgotten() && self.is_active()) else { return };
        let (low, high) = (self.slots.low(), self.slots.high());
        let mut proposals = message.statement().proposals().iter().map(Signed::statement);
        // It does not accept a proposal where it knows that a later view has decided otherwise. Then it recovers there.
        let is_accepted = |vote: &Prepare| {
            !self.config.speculates()
                || self.slots.get(vote.seq).is_some_and(|slot| slot.accepted_in(vote.view).is_some())
        };
        let is_there = |vote: &Prepare| {
            vote.seq <= low || (vote.seq <= high && self.batches.contain(vote.digest) && is_accepted(vote))
        };
        if low < self.view.min_s() || !proposals.all(is_there) {
            return;
        }
        // Where acceptances have won against a certificate, its batch was not decided, and need not be here.
        let proposed: BTreeMap<Seq, Digest> = message
            .statement()
            .proposals()
            .iter()
            .map(|vote| (vote.statement().seq, vote.statement().digest))
            .collect();
        let is_kept =
            |proof: &Certified<Prepare>| proof.seq() > low && proposed.get(&proof.seq()) == Some(&proof.batch());
        for (seq, proof) in new_view::newest_prepared(message.statement().view_changes(), is_kept) {
            self.slots.at(seq).note_prepared(proof);
        }
        self.past.stage = Stage::Known;
        self.tell_made_up(out);
        self.compact(out);
    }
}
