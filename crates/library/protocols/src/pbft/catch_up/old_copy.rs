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
/// Status intervals for which answers still count after the replica has begun: ten seconds. Each answer may hold
/// thousands of signatures, and a faulty peer must not be able to have such answers checked for ever.
const LATE_MAX: u32 = 40;
/// Windows' worth of statements that are remembered for late answers, at most. That takes several views.
const WINDOWS_MAX: u64 = 16;

/// The questions of a replica that has started, while answers to them count.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct RollbackCheck {
    /// What the replica begins with, as long as it has not begun.
    restart: Option<Restart>,
    /// The view that the log shows. What the replica signed in earlier views is forgotten on purpose.
    pub(crate) view: View,
    /// Whether that view had begun.
    is_active: bool,
    /// The replica's statements from that view on and above `low`: those in its log, and those that it has signed
    /// since.
    signed: BTreeSet<(Question, Digest)>,
    low: Seq,
    answered: BTreeSet<ReplicaId>,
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

    /// A status interval has passed before the replica has begun. `strong` is the size of a strong quorum.
    fn pass_interval(&mut self, strong: usize) {
        // The replica is itself a member of the quorum.
        if self.answered.len() + 1 >= strong {
            self.waited += 1;
        }
    }

    /// Whether the statement was forgotten on purpose: its view was left, or a stable checkpoint covers it.
    fn is_past(&self, question: &Question) -> bool {
        let is_left = match (question.view, question.seq) {
            (Some(view), Some(_)) => view < self.view,
            // A view-change message is dropped when its view begins.
            (Some(view), None) => view < self.view || (view == self.view && self.is_active),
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

    /// Whether the replica knows that it has given this answer, or has forgotten the question on purpose.
    fn knows(&self, question: Question, answer: Digest) -> bool {
        self.is_past(&question) || self.signed.contains(&(question, answer))
    }

    fn knows_view_change(&self, view_change: &ViewChange) -> bool {
        let question = Question { statement: ViewChange::KIND.statement, view: Some(view_change.view()), seq: None };
        self.knows(question, answer_of_view_change(view_change))
    }

    /// Whether replica `own` knows of all its own signatures in this message.
    fn knows_signatures_in(&self, own: ReplicaId, vow: &Vow) -> bool {
        // The NEW-VIEW message of another replica may hold a view-change message that the log lacks.
        if let Vow::NewView(message) = vow {
            for view_change in message.statement().view_changes() {
                if view_change.signer() == own && !self.knows_view_change(view_change.statement()) {
                    return false;
                }
            }
        }
        vow.signer() != own || self.knows(vow.question(), vow.answer())
    }
}

/// The latest PREPARE or COMMIT of each peer, at most n. Views and checkpoints pass while a replica is away, and its
/// votes would be forgotten with them.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct LatestVotes(BTreeMap<ReplicaId, Vow>);

impl LatestVotes {
    /// Keeps a vow if it is a vote of one of the three phases, and no later vote of its author is known.
    pub(crate) fn note(&mut self, vow: &Vow) {
        let Some(view_and_seq) = vow.view_and_seq() else { return };
        let known = self.0.get(&vow.signer()).and_then(Vow::view_and_seq);
        if known.is_some_and(|known| known >= view_and_seq) {
            return;
        }
        // The signed part of a PRE-PREPARE is proof enough, so its batch is not kept.
        let vote = if let Vow::PrePrepare(message) = vow { Vow::Prepare(message.vote().clone()) } else { vow.clone() };
        self.0.insert(vow.signer(), vote);
    }
}

impl Replica {
    /// The records are read: asks the others which votes of this replica they hold. It asks even if the log is empty,
    /// because somebody may have made the folder anew for a replica that has voted.
    pub(super) fn open_rollback_check(&mut self, restart: Restart, out: &mut Out) {
        let is_active = self.is_active();
        let Some(check) = &mut self.rollback_check else { return };
        check.restart = Some(restart);
        check.view = self.view.number();
        check.is_active = is_active;
        check.forget_up_to(self.slots.low());
        out.arm(Timer::Status, self.config.status_interval());
        self.ask_unanswered(out);
    }

    /// Whether this replica has not begun, because it still waits for its peers to confirm that its log is current.
    pub(crate) fn is_checking_log(&self) -> bool {
        self.rollback_check.as_ref().is_some_and(RollbackCheck::is_open)
    }

    /// Takes an input before this replica has begun. To ignore a message is safe, because the network could have lost
    /// it.
    pub(crate) fn step_while_checking_log(&mut self, input: Input<Self>, out: &mut Out) {
        let strong = self.config.membership().strong();
        let Some(check) = &mut self.rollback_check else { return };
        match input {
            Input::Deliver { from, message: Message::Hint(Hint::Inquiry(inquiry)) } => {
                self.on_inquiry(from, inquiry, out);
            }
            Input::Deliver { from, message: Message::Hint(Hint::Accepted { nonce, accepted }) } => {
                self.on_accepted(from, nonce, &accepted, out);
            }
            Input::Deliver { from, message: Message::Hint(Hint::Progress(theirs)) } => {
                self.peers.note_ordered(from, theirs.ordered);
            }
            // After a power cut all replicas start at once, and may need each other's batches for their late offers.
            Input::Deliver { from, message: Message::Hint(Hint::Fetch(batch)) } => self.on_fetch(from, batch, out),
            Input::Deliver { message: Message::Hint(Hint::Body(batch)), .. } => self.on_late_batch(batch, out),
            Input::Timeout(Timer::Status) => {
                check.pass_interval(strong);
                out.arm(Timer::Status, self.config.status_interval());
                // Peers that start at the same time ask this replica, too, and its answers count against them.
                self.renew_allowances(out);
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
            out.hint(Target::Others, ask);
            return;
        }
        for peer in self.unanswered_peers() {
            // Once this replica has begun, it does not ask again for acceptances alone. A faulty peer may never
            // report them, and each of its answers may be long.
            if check.is_open() || !check.answered.contains(&peer) {
                out.hint(Target::One(peer), ask.clone());
            }
        }
    }

    /// The peers of which an answer is missing.
    fn unanswered_peers(&self) -> impl Iterator<Item = ReplicaId> {
        let others = self.config.membership().replicas().filter(|id| *id != self.config.id());
        others.filter(|id| !self.has_answered(*id))
    }

    /// Whether a peer has told which votes of this replica it holds and, where replicas speculate, what it has
    /// accepted.
    fn has_answered(&self, peer: ReplicaId) -> bool {
        let has_told_votes = self.rollback_check.as_ref().is_none_or(|check| check.answered.contains(&peer));
        has_told_votes && self.has_acceptances_of(peer)
    }

    /// A peer tells which statements of this replica it holds.
    pub(super) fn on_held(&mut self, from: ReplicaId, held: &[Vow], out: &mut Out) {
        let Some(check) = &mut self.rollback_check else { return };
        let knows_all = held.iter().all(|vow| check.knows_signatures_in(self.config.id(), vow));
        if knows_all {
            check.answered.insert(from);
            self.begin_if_answered(out);
            return;
        }
        // The peer cannot forge a signature, so one answer proves that the log is an older copy.
        let restart = check.restart;
        self.rollback_check = None;
        self.explain_old_copy(from, out);
        self.recover_from_old_copy(restart, out);
    }

    /// Begins with the log as it is, once all have answered, or enough of them and the others have had their time.
    pub(crate) fn begin_if_answered(&mut self, out: &mut Out) {
        let is_complete = self.unanswered_peers().next().is_none() && self.missing_late_offers().next().is_none();
        let Some(check) = &mut self.rollback_check else { return };
        let has_waited_enough = check.waited >= STRAGGLERS_MAX;
        if !is_complete && !has_waited_enough {
            return;
        }
        // This is None if the replica has begun already, and the last of the late answers has come.
        let restart = check.restart.take();
        if restart.is_some() {
            // From now on this counts the time for late answers.
            check.waited = 0;
        }
        if is_complete {
            self.rollback_check = None;
        }
        if let Some(restart) = restart {
            self.begin(restart, out);
        }
    }

    /// A status interval has passed since this replica has begun: asks the peers again that have not answered.
    pub(crate) fn repeat_rollback_check(&mut self, out: &mut Out) {
        let Some(check) = &mut self.rollback_check else { return };
        check.waited += 1;
        if check.waited >= LATE_MAX {
            self.rollback_check = None;
            return;
        }
        self.ask_unanswered(out);
        self.fetch_late_offers(|_| true, out);
    }

    /// Notes what this replica has signed in this step, so that a late answer does not pass such a vote off as lost.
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
        // The memory for late answers is bounded. Beyond the bound, the replica stops waiting for them.
        let is_too_large = check.signed.len() as u64 > WINDOWS_MAX * self.config.window();
        if is_too_large && !check.is_open() {
            self.rollback_check = None;
        }
    }

    /// The statements of peer `id` that are kept here: its latest vote, its last checkpoint, its view-change message,
    /// the NEW-VIEW message if that has its signature, and its votes above the stable checkpoint. `theirs` is the view
    /// that the peer has named.
    pub(super) fn held_of(&self, id: ReplicaId, theirs: View) -> Vec<Vow> {
        let mut held = Vec::new();
        held.extend(self.latest_votes.0.get(&id).cloned());
        let last_checkpoint = match self.checkpoints.votes_of(id).last() {
            Some(vote) => Some(vote.clone()),
            // The votes for the stable checkpoint are kept only in its certificate.
            None => self.slots.stable().and_then(|proof| proof.vote_of(id)),
        };
        held.extend(last_checkpoint.map(Vow::Checkpoint));
        held.extend(self.view_changes.of(id).cloned().map(Vow::ViewChange));
        if let Some(message) = self.view.proof()
            && may_show_lost_vow(message, id, theirs)
        {
            held.push(Vow::NewView(message.clone()));
        }
        for (_, slot) in self.slots.range(..) {
            // A vote in a certificate may be of an earlier view than the vote beside it.
            let certified_prepare = slot.prepared().and_then(|proof| proof.certificate().vote_of(id));
            let certified_commit = slot.committed().and_then(|proof| proof.certificate().vote_of(id));
            held.extend(slot.prepare_of(id).cloned().map(Vow::Prepare));
            held.extend(certified_prepare.map(Vow::Prepare));
            held.extend(slot.commit_of(id).cloned().map(Vow::Commit));
            held.extend(certified_commit.map(Vow::Commit));
        }
        held.dedup();
        // The peer would refuse a longer list. To leave votes out never makes a current log look old.
        held.truncate(HELD_MAX);
        held
    }
}

/// Whether a NEW-VIEW message has a signature of peer `id` that a log which ends in view `theirs` may lack.
fn may_show_lost_vow(message: &Signed<NewView>, id: ReplicaId, theirs: View) -> bool {
    let view = message.statement().view();
    let is_its_message = message.signer() == id;
    let has_its_view_change = message.statement().view_changes().iter().any(|view_change| view_change.signer() == id);
    (theirs <= view && is_its_message) || (theirs < view && has_its_view_change)
}
