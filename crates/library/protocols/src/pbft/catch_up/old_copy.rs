//! How a replica finds out that its log is an older copy: it asks the others which of its votes they hold.
//!
//! # The rules
//! 1. A replica that starts with a log asks all others, and does nothing else until all have answered. If some do not,
//!    it begins a second after as many have answered as make a strong quorum with itself.
//! 2. It goes on asking the others for ten seconds, and their answers count all the same.
//! 3. If an answer shows a statement with its own signature that it neither found in its log nor has signed since,
//!    the log is an older copy, and the replica has forgotten votes: see [`amnesia`](super::amnesia).
//! 4. Where replicas speculate, it waits in the same way for their acceptances, and for the batches of
//!    [late offers](crate::pbft::speculation::late_offers).
//!
//! An answer can leave votes out, but it cannot invent any. So a log that is whole is never taken for an older copy,
//! and an older copy is noticed whenever a correct replica that answers holds a later vote. If only faulty replicas
//! hold its later votes, or only replicas that do not answer, nothing shows: the replica then counts as one of the f
//! that may be faulty. That is why an operator who puts a copy back says so, with `synod recover`.

use super::amnesia::Restart;
use crate::pbft::message::{HELD_MAX, Hint, Inquiry, Vow, answer_of_view_change};
use crate::pbft::proofs::promises;
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::{Rule, Timer};
use crate::pbft::speculation::late_offers::LateOffers;
use crate::pbft::statement::{NewView, ViewChange};
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use synod_kernel::process::{Binding, Question, Record};
use synod_kernel::{Digest, Effect, Input, Message, ReplicaId, Seq, Signed, Statement, Target, View};

/// Status intervals for which a replica waits for the last answers when it has enough: one second by default.
const STRAGGLERS_MAX: u32 = 4;
/// Status intervals for which answers still count after it has begun: ten seconds. Each answer may hold thousands of
/// signatures, which a faulty replica must not be able to have checked for ever.
const LATE_MAX: u32 = 40;
/// A peer that reports its progress in so many of our status intervals and does not answer is of the first release,
/// which does not know the question. Reports are not counted one by one: many may have been queued for this replica.
const UNANSWERED_MAX: u32 = 40;
/// Windows' worth of statements that are remembered for late answers, at most. That takes several views.
const WINDOWS_MAX: u64 = 16;

/// The questions of a replica that has started, while answers to them count.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct RollbackCheck {
    /// What the replica begins with, as long as it has not begun.
    restart: Option<Restart>,
    /// The view of its log. What it signed in earlier views is forgotten on purpose.
    pub(crate) view: View,
    /// Whether that view had begun.
    is_active: bool,
    /// Its statements from that view on and above `low`: those in its log, and those that it has signed since.
    signed: BTreeSet<(Question, Digest)>,
    low: Seq,
    answered: BTreeSet<ReplicaId>,
    /// For each other peer, in how many status intervals it has reported its progress, and whether it has in this one.
    unanswered: BTreeMap<ReplicaId, (u32, bool)>,
    /// Status intervals since enough have answered, or since the replica has begun.
    waited: u32,
    pub(crate) late_offers: LateOffers,
}

impl RollbackCheck {
    /// Notes the statements in a log.
    pub(crate) fn read(&mut self, records: &[Record<Replica>]) {
        for record in records {
            if let Record::Vow(vow) = record {
                self.signed.extend(promises(vow));
            }
        }
    }

    /// Whether the replica has not begun yet.
    pub(crate) fn is_open(&self) -> bool {
        self.restart.is_some()
    }

    /// Whether the statement was forgotten on purpose: its view was left, or a stable checkpoint covers it.
    fn is_past(&self, question: &Question) -> bool {
        let is_left = match (question.view, question.seq) {
            (Some(of), Some(_)) => of < self.view,
            // A view-change message is dropped when its view begins.
            (Some(of), None) => of < self.view || (of == self.view && self.is_active),
            (None, _) => false,
        };
        is_left || question.seq.is_some_and(|seq| seq <= self.low)
    }

    fn forget_up_to(&mut self, low: Seq) {
        self.low = low;
        let mut signed = core::mem::take(&mut self.signed);
        signed.retain(|(question, _)| !self.is_past(question));
        self.signed = signed;
    }

    fn knows(&self, statement: &(Question, Digest)) -> bool {
        self.is_past(&statement.0) || self.signed.contains(statement)
    }

    /// Whether replica `own` knows of all its own signatures in this message.
    fn explains(&self, own: ReplicaId, vow: &Vow) -> bool {
        let is_known = |view_change: &Signed<ViewChange>| {
            let view = Some(view_change.statement().view());
            let question = Question { statement: ViewChange::KIND.statement, view, seq: None };
            view_change.signer() != own || self.knows(&(question, answer_of_view_change(view_change.statement())))
        };
        let view_changes = if let Vow::NewView(message) = vow { message.statement().view_changes() } else { &[] };
        view_changes.iter().all(is_known) && (vow.signer() != own || self.knows(&(vow.question(), vow.answer())))
    }
}

/// The latest PREPARE or COMMIT of each peer, at most n. Views and checkpoints pass while a replica is away, and its
/// votes would be forgotten with them.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct LatestVotes(BTreeMap<ReplicaId, Vow>);

impl LatestVotes {
    /// Keeps a vow if it is a vote of one of the three phases, and no later vote of its author is known.
    pub(crate) fn note(&mut self, vow: &Vow) {
        if self.0.get(&vow.signer()).and_then(Vow::view_and_seq) < vow.view_and_seq() {
            let vote =
                if let Vow::PrePrepare(message) = vow { Vow::Prepare(message.vote().clone()) } else { vow.clone() };
            self.0.insert(vow.signer(), vote);
        }
    }
}

impl Replica {
    /// The records are read: asks the others, also if there were none. Perhaps somebody has made the folder anew for a
    /// replica that has voted.
    pub(super) fn open_rollback_check(&mut self, restart: Restart, out: &mut Out) {
        let (view, is_active, low) = (self.view(), self.is_active(), self.slots.low());
        let Some(check) = &mut self.rollback_check else { return };
        (check.restart, check.view, check.is_active) = (Some(restart), view, is_active);
        check.forget_up_to(low);
        out.arm(Timer::Status, self.config.status_interval());
        self.ask_unanswered(out);
    }

    /// Whether this replica does nothing but ask.
    pub(crate) fn is_asking(&self) -> bool {
        self.rollback_check.as_ref().is_some_and(RollbackCheck::is_open)
    }

    /// Takes an input while this replica only asks. What it ignores comes again: the network might have lost it.
    pub(crate) fn step_while_asking(&mut self, input: Input<Self>, out: &mut Out) {
        let strong = self.config.membership().strong();
        let Some(check) = &mut self.rollback_check else { return };
        match input {
            Input::Deliver { from, message: Message::Hint(Hint::Inquiry(inquiry)) } => {
                self.on_inquiry(from, inquiry, out);
            }
            Input::Deliver { from, message: Message::Hint(Hint::Accepted { nonce, accepted }) } => {
                self.on_accepted(from, nonce, &accepted, out);
            }
            Input::Deliver { from, message: Message::Hint(Hint::Fetch(batch)) } => self.on_fetch(from, batch, out),
            Input::Deliver { message: Message::Hint(Hint::Body(batch)), .. } => self.on_late_batch(batch, out),
            Input::Deliver { from, message: Message::Hint(Hint::Progress(_)) } => {
                let (intervals, has_reported) = check.unanswered.entry(from).or_default();
                *intervals += u32::from(!core::mem::replace(has_reported, true));
                if *intervals > UNANSWERED_MAX {
                    check.answered.insert(from);
                }
            }
            Input::Timeout(Timer::Status) => {
                check.unanswered.values_mut().for_each(|(_, has_reported)| *has_reported = false);
                check.waited += u32::from(check.answered.len() + 1 >= strong);
                out.arm(Timer::Status, self.config.status_interval());
                self.renew_shares(out);
                self.ask_unanswered(out);
                self.fetch_late_offers(|_| true, out);
                self.begin_if_answered(out);
            }
            _ => out.applied(Rule::IgnoreUnwanted),
        }
    }

    fn ask_unanswered(&self, out: &mut Out) {
        let Some(check) = &self.rollback_check else { return };
        let ask = Hint::Inquiry(Inquiry::Ask { nonce: self.past.nonce(), view: check.view, wanted: View::default() });
        if check.answered.is_empty() {
            return out.hint(Target::Others, ask);
        }
        // A peer of an earlier release never reports its acceptances, and each of its answers may be long.
        let peers = self.unanswered_peers().filter(|id| check.is_open() || !check.answered.contains(id));
        peers.for_each(|id| out.hint(Target::One(id), ask.clone()));
    }

    /// The peers of which an answer is missing.
    fn unanswered_peers(&self) -> impl Iterator<Item = ReplicaId> {
        let has_told = |id: &ReplicaId| self.rollback_check.as_ref().is_none_or(|check| check.answered.contains(id));
        let others = self.config.membership().replicas().filter(|id| *id != self.config.id());
        others.filter(move |id| !(has_told(id) && self.has_accepted_of(*id)))
    }

    /// A peer tells which statements of this replica it holds.
    pub(super) fn on_held(&mut self, from: ReplicaId, held: &[Vow], out: &mut Out) {
        let Some(check) = &mut self.rollback_check else { return };
        if held.iter().all(|vow| check.explains(self.config.id(), vow)) {
            check.answered.insert(from);
            return self.begin_if_answered(out);
        }
        let restart = check.restart;
        self.rollback_check = None;
        self.tell_forgotten(from, out);
        self.find_forgotten(restart, out);
    }

    /// Begins with the log as it is, once all have answered, or enough of them and the others have had their time.
    pub(crate) fn begin_if_answered(&mut self, out: &mut Out) {
        let is_complete = self.unanswered_peers().next().is_none() && self.missing_late_offers().next().is_none();
        let Some(check) = &mut self.rollback_check else { return };
        let restart = check.restart.take_if(|_| is_complete || check.waited >= STRAGGLERS_MAX);
        if restart.is_some() {
            check.waited = 0;
        }
        if is_complete {
            self.rollback_check = None;
        }
        if let Some(restart) = restart {
            self.begin(restart, out);
        }
    }

    /// A status interval has passed since this replica has begun: asks those again that have not answered.
    pub(crate) fn repeat_rollback_check(&mut self, out: &mut Out) {
        if let Some(check) = &mut self.rollback_check {
            check.waited += 1;
        }
        self.rollback_check.take_if(|check| check.waited >= LATE_MAX);
        self.ask_unanswered(out);
        self.fetch_late_offers(|_| true, out);
    }

    /// Notes what this replica has just signed, so that a late answer can be told from what it has done since.
    pub(crate) fn note_signed(&mut self, out: &Out) {
        let Some(check) = &mut self.rollback_check else { return };
        for effect in out.effects() {
            if let Effect::Persist(Record::Vow(vow)) = effect {
                check.signed.extend(promises(vow));
            }
        }
        if check.low < self.slots.low() {
            check.forget_up_to(self.slots.low());
        }
        let most = WINDOWS_MAX * self.config.window();
        self.rollback_check.take_if(|check| !check.is_open() && check.signed.len() as u64 > most);
    }

    /// What is kept here of another replica's statements: its latest vote, its votes above the stable checkpoint, its
    /// last checkpoint, its view-change message, and the NEW-VIEW message of this view, if it signed that or a
    /// view-change message in it.
    pub(super) fn held_of(&self, id: ReplicaId, theirs: View) -> Vec<Vow> {
        let mut held: Vec<Vow> = self.latest_votes.0.get(&id).cloned().into_iter().collect();
        let stable = self.slots.stable().and_then(|proof| proof.vote_of(id));
        held.extend(self.checkpoints.votes_of(id).last().cloned().or(stable).map(Vow::Checkpoint));
        held.extend(self.view_changes.of(id).cloned().map(Vow::ViewChange));
        let is_signed_by_it = |message: &&Signed<NewView>| {
            let (view, view_changes) = (message.statement().view(), message.statement().view_changes());
            (theirs <= view && message.signer() == id)
                || (theirs < view && view_changes.iter().any(|it| it.signer() == id))
        };
        held.extend(self.view.proof().filter(is_signed_by_it).cloned().map(Vow::NewView));
        for (_, slot) in self.slots.range(..) {
            // A vote in a certificate may be of an earlier view than the vote beside it.
            let prepares =
                [slot.prepare_of(id).cloned(), slot.prepared().and_then(|proof| proof.certificate().vote_of(id))];
            let commits =
                [slot.commit_of(id).cloned(), slot.committed().and_then(|proof| proof.certificate().vote_of(id))];
            held.extend(prepares.into_iter().flatten().map(Vow::Prepare));
            held.extend(commits.into_iter().flatten().map(Vow::Commit));
        }
        held.dedup();
        held.truncate(HELD_MAX);
        held
    }
}
