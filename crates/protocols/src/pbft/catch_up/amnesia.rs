//! A replica that may have forgotten what it signed, and how it comes to vote again.
//!
//! A log can be lost, damaged, or replaced by an older copy. A replica that went on voting could contradict what it
//! signed, and in a view change it would leave out what it had prepared: with f liars, that is one faulty replica too
//! many. So it has to know how far its lost votes can reach, and to make up for them. What others have seen it sign is
//! no bound: its votes may have reached liars only.
//!
//! # The rules
//! 1. **Asking.** A replica that starts with a log asks the others what they hold of it, and does nothing else until as
//!    many have answered as make a strong quorum with itself. If one of them shows a vote with its own signature that
//!    its log does not explain, the log is an older copy, and the replica has forgotten. An answer can leave out votes,
//!    but not invent any.
//! 2. **Silence.** A replica that has forgotten signs no vote and no report. It asks a strong quorum of *others*, none
//!    of which has forgotten anything, for the view that each is in itself, and counts an answer once that view is
//!    proved to it. Its *first view* is the one after the highest of them.
//! 3. **Voting.** From its first view on it votes again.
//! 4. **Reporting.** In that view it takes over what the NEW-VIEW message proves to have been prepared: once it has the
//!    stable checkpoint that the view started from, and every certificate and batch above it, it has forgotten nothing
//!    that matters, and is a replica like any other. If the view is left before that, it leaves without a report.
//!
//! # Why it is safe
//! *It never voted in its first view or later.* To vote in view v it had entered v, so a strong quorum had left for v.
//! It shares a correct replica other than this one with the strong quorum of others that answered, and that one was in
//! v or later when it did. To report for v+1 it had proof that a correct replica suspected the primary of v, and none
//! does before a strong quorum has left for v. So its lost votes are for views below its first, its lost reports for
//! that one at most, and those are true: it has not voted in a lower view since.
//!
//! *Nothing that was decided is lost.* The view in which it votes again was started by reports of others alone, or by
//! reports that it made before it forgot. What was decided below is proved in them, because a strong quorum had
//! prepared it. From then on this replica reports these proofs as if it had kept them.
//!
//! # What it costs
//! The others begin a view for it when it asks, once it has caught up: otherwise it would not count until one begins by
//! itself, and could not help to begin one. How often is bounded for each replica, so that a faulty one can disturb the
//! others only a little, however many there are. All this takes a strong quorum of others, so a replica that has
//! forgotten counts as one of the f that may be faulty until it votes again.

use crate::pbft::message::{Hint, Inquiry, Vow};
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::{Rule, Timer};
use crate::pbft::statement::{NewView, Prepare};
use crate::pbft::view_change::new_view;
use crate::pbft::view_change::story::Reason;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::cmp::Ordering;
use synod_kernel::process::{Binding, Memory};
use synod_kernel::{Certificate, Digest, Input, Message, ReplicaId, Seq, Signed, Target, View};

/// Reports of progress after which a peer that has not answered counts as having answered that it holds nothing: the
/// first releases do not know the question.
const UNANSWERED_MAX: u32 = 4;
/// Status intervals after which this replica may leave another view because somebody asks for the next one: two and a
/// half minutes, with the default interval.
const FAVOUR_INTERVALS: u32 = 600;
/// Views that it may leave so in a row.
const FAVOURS_MAX: u32 = 8;
/// Status intervals for which it stays in a view in any case: two seconds.
const VIEW_MIN: u32 = 8;
/// After so many status intervals a replica that still waits for answers says again how many are missing: half a
/// minute.
const TELL_EVERY: u32 = 120;

/// Status intervals for which answers still count that come after enough others: ten seconds.
const LATE_MAX: u32 = 40;

/// What a replica knows of its own past.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Past {
    stage: Stage,
    /// Names the questions of this start, so that answers to earlier ones do not count.
    nonce: u64,
    /// Who has answered, and the view that each is in, if it has forgotten nothing itself.
    answers: BTreeMap<ReplicaId, Option<View>>,
    /// Reports of progress from those who have not.
    unanswered: BTreeMap<ReplicaId, u32>,
    /// Status intervals until it has made up for the views that it left because somebody asked.
    favours: u32,
    /// Status intervals since its view began.
    view_age: u32,
    /// Status intervals since it has begun with these questions, or has learned that it forgot something.
    waited: u32,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
enum Stage {
    /// It remembers everything, as far as it can know.
    #[default]
    Known,
    /// It asks the others before it begins.
    Asking(Option<Restart>),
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
    /// Whether it does nothing but ask.
    pub(crate) fn is_asking(&self) -> bool {
        matches!(self.stage, Stage::Asking(_))
    }

    /// Whether it has forgotten something, and has not made up for it.
    pub(crate) fn is_forgotten(&self) -> bool {
        matches!(self.stage, Stage::Forgotten(_))
    }

    /// Whether it may vote in this view, or start it.
    pub(crate) fn allows(&self, view: View) -> bool {
        match self.stage {
            Stage::Known => true,
            Stage::Asking(_) | Stage::Forgotten(None) => false,
            Stage::Forgotten(Some(first)) => first <= view,
        }
    }

    /// Whether this replica may leave its view because somebody asks for the next one. If so, it is counted.
    fn grants(&mut self) -> bool {
        let is_granted = self.view_age >= VIEW_MIN && self.favours <= (FAVOURS_MAX - 1) * FAVOUR_INTERVALS;
        self.favours += if is_granted { FAVOUR_INTERVALS } else { 0 };
        is_granted
    }

    /// The questions whose answers are still wanted. Each may hold thousands of signatures, which a faulty replica must
    /// not be able to have checked for ever.
    pub(crate) fn wanted(&self) -> Option<u64> {
        (self.stage != Stage::Known || self.waited < LATE_MAX).then_some(self.nonce)
    }

    /// A view was entered.
    pub(crate) fn note_view(&mut self) {
        self.view_age = 0;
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
        self.past.stage = match memory {
            Memory::Kept => Stage::Asking(None),
            Memory::Lost => Stage::Forgotten(None),
        };
        true
    }

    /// The records are read. Begins, or asks the others first.
    pub(crate) fn restart(&mut self, restart: Restart, out: &mut Out) {
        match self.past.stage {
            // Also without any record: perhaps somebody has made the folder of a replica anew that has voted.
            Stage::Asking(_) => {
                self.past.stage = Stage::Asking(Some(restart));
                out.arm(Timer::Status, self.config.status_interval());
                self.inquire(out);
            }
            Stage::Known => self.begin(restart, out),
            Stage::Forgotten(_) => {
                self.forget(out);
                self.begin(restart, out);
            }
        }
    }

    /// Takes an input while this replica only asks. What it ignores comes again: the network might have lost it.
    pub(crate) fn step_while_asking(&mut self, input: Input<Self>, out: &mut Out) {
        match input {
            Input::Deliver { from, message: Message::Hint(Hint::Inquiry(inquiry)) } => {
                self.on_inquiry(from, inquiry, out);
            }
            Input::Deliver { from, message: Message::Hint(Hint::Progress(_)) } => {
                let reports = self.past.unanswered.entry(from).or_default();
                *reports += 1;
                if *reports > UNANSWERED_MAX {
                    self.past.answers.entry(from).or_default();
                    self.begin_if_answered(out);
                }
            }
            Input::Timeout(Timer::Status) => {
                out.arm(Timer::Status, self.config.status_interval());
                self.inquire(out);
            }
            _ => out.applied(Rule::IgnoreUnwanted),
        }
    }

    /// A status interval has passed: asks again for what is missing.
    pub(crate) fn repeat_inquiry(&mut self, out: &mut Out) {
        self.past.favours = self.past.favours.saturating_sub(1);
        self.past.view_age = self.past.view_age.saturating_add(1);
        if self.past.is_forgotten() && !self.is_active() {
            self.inquire(out);
        }
        self.past.waited = self.past.waited.saturating_add(1);
        if self.past.stage == Stage::Forgotten(None) && self.past.waited.is_multiple_of(TELL_EVERY) {
            let sure = self.past.answers.values().flatten().count();
            self.tell_missing_answers(sure, out);
        }
    }

    fn inquire(&self, out: &mut Out) {
        let is_close = !self.transfer.is_under_way() && self.lag() <= self.config.checkpoint_interval();
        let wanted = match self.past.stage {
            Stage::Forgotten(Some(_)) if is_close => self.view(),
            _ => View::default(),
        };
        out.hint(Target::Others, Hint::Inquiry(Inquiry::Ask { nonce: self.past.nonce, view: self.view(), wanted }));
    }

    /// Another replica asks what this one holds of it, or answers that.
    pub(crate) fn on_inquiry(&mut self, from: ReplicaId, inquiry: Inquiry, out: &mut Out) {
        match inquiry {
            Inquiry::Ask { nonce, view, wanted } => self.answer_inquiry(from, nonce, (view, wanted), out),
            Inquiry::Tell { nonce, .. } if nonce != self.past.nonce => out.applied(Rule::IgnoreUnwanted),
            Inquiry::Tell { view, is_sure, held, .. } => {
                self.past.answers.insert(from, is_sure.then_some(view));
                let unknown = held.iter().any(|vow| !self.explains(vow));
                match self.past.stage {
                    Stage::Asking(Some(restart)) if unknown => {
                        self.tell_forgotten(from, out);
                        self.past.stage = Stage::Forgotten(None);
                        self.forget(out);
                        self.begin(restart, out);
                    }
                    Stage::Asking(_) => self.begin_if_answered(out),
                    Stage::Forgotten(None) => self.find_first_view(out),
                    // It has voted since the others answered, so they have to say anew how far they are.
                    Stage::Known if unknown => {
                        self.tell_forgotten(from, out);
                        self.past.stage = Stage::Forgotten(None);
                        self.past.nonce = self.past.nonce.wrapping_add(1);
                        self.past.answers.clear();
                        self.past.waited = 0;
                        self.forget(out);
                    }
                    Stage::Forgotten(Some(_)) | Stage::Known => {}
                }
            }
        }
    }

    fn answer_inquiry(&mut self, from: ReplicaId, nonce: u64, (theirs, wanted): (View, View), out: &mut Out) {
        if !self.help.has_share(from) {
            return out.applied(Rule::DeferHelp);
        }
        let is_sure = self.past.stage == Stage::Known;
        let answer = Inquiry::Tell { nonce, view: self.view(), is_sure, held: self.held_of(from, theirs) };
        self.help.send(from, Hint::Inquiry(answer), out);
        let begins = is_sure && self.is_active() && wanted > self.view() && !self.is_suspecting();
        if begins && self.past.grants() {
            self.suspect(&Reason::Wanted(from), out);
        }
    }

    /// What is kept here of another replica's statements: its votes above the stable checkpoint, its last checkpoint,
    /// and its report, alone or in the message that began this view, if the replica is not as far as that.
    fn held_of(&self, id: ReplicaId, theirs: View) -> Vec<Vow> {
        let mut held = Vec::new();
        for (_, slot) in self.slots.range(..) {
            let prepare = slot.prepare_of(id).cloned().or_else(|| slot.prepared()?.vote_of(id));
            let commit = slot.commit_of(id).cloned().or_else(|| slot.committed()?.vote_of(id));
            held.extend(prepare.map(Vow::Prepare).into_iter().chain(commit.map(Vow::Commit)));
        }
        let stable = self.slots.stable().and_then(|proof| proof.vote_of(id));
        held.extend(self.checkpoints.votes_of(id).last().cloned().or(stable).map(Vow::Checkpoint));
        held.extend(self.departures.of(id).cloned().map(Vow::ViewChange));
        let reported = |message: &&Signed<NewView>| {
            let message = message.statement();
            theirs < message.view() && message.view_changes().iter().any(|report| report.signer() == id)
        };
        held.extend(self.view.proof().filter(reported).cloned().map(Vow::NewView));
        held
    }

    /// Whether this replica knows that it made this statement, or has gone so far that it need not: views that were
    /// left and places below a stable checkpoint are forgotten on purpose.
    fn explains(&self, vow: &Vow) -> bool {
        let (own, question) = (self.config.id(), vow.question());
        if let Vow::NewView(message) = vow {
            // Shown because of the reports that it began with.
            let reports = message.statement().view_changes();
            return message.statement().view() <= self.view() || reports.iter().all(|report| report.signer() != own);
        }
        if vow.signer() != own {
            return true;
        }
        match question.view.unwrap_or(self.view()).cmp(&self.view()) {
            Ordering::Less => return true,
            Ordering::Greater => return false,
            Ordering::Equal if question.seq.is_some_and(|seq| seq <= self.slots.low()) => return true,
            Ordering::Equal => {}
        }
        let slot = question.seq.and_then(|seq| self.slots.get(seq));
        match vow {
            Vow::PrePrepare(_) | Vow::Prepare(_) => {
                let proposed = self.view.proof().into_iter().flat_map(|message| message.statement().proposals());
                let mut voted = proposed.chain(slot.and_then(|slot| slot.prepare_of(own)));
                voted.any(|vote| question.seq == Some(vote.statement().seq) && vow.answer() == vote.statement().digest)
            }
            Vow::Commit(_) => {
                let voted = slot.and_then(|slot| slot.commit_of(own));
                voted.is_some_and(|vote| vow.answer() == vote.statement().digest)
            }
            Vow::Checkpoint(vote) => self.checkpoints.votes_of(own).any(|known| known.statement() == vote.statement()),
            Vow::ViewChange(_) | Vow::NewView(_) => true,
        }
    }

    /// Begins with the log as it is, once enough have answered.
    fn begin_if_answered(&mut self, out: &mut Out) {
        if let Stage::Asking(Some(restart)) = self.past.stage
            && self.past.answers.len() + 1 >= self.config.membership().strong()
        {
            self.past.stage = Stage::Known;
            self.begin(restart, out);
        }
    }

    /// From now on this replica is between views, without a report of its own.
    fn forget(&mut self, out: &mut Out) {
        self.stop_request_timers(out);
        out.disarm(Timer::NewView(self.view()));
        self.view.leave_for(self.view());
        self.slots.leave_view();
        self.departures.clear();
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
        let is_there = |vote: &Prepare| vote.seq <= low || (vote.seq <= high && self.batches.contain(vote.digest));
        if low < self.view.min_s() || !proposals.all(is_there) {
            return;
        }
        let proved = new_view::newest_prepared(message.statement().view_changes()).into_values();
        let proved: Vec<Certificate<_>> = proved.filter(|proof| proof.statement().seq > low).cloned().collect();
        for certificate in proved {
            let slot = self.slots.at(certificate.statement().seq);
            if slot.prepared().is_none_or(|known| known.statement().view < certificate.statement().view) {
                slot.note_prepared(certificate);
            }
        }
        self.past.stage = Stage::Known;
        self.tell_made_up(out);
        self.compact(out);
    }
}
