//! What the attacks on PBFT share: signing as a corrupted replica, and what these replicas have overheard.

use crate::strings::{any, keep, once_in, say};
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use synod_kernel::{
    Batch, Digest, Effect, Input, Message, Outbox, ReplicaId, Request, Seq, Signed, Statement, Target, View,
};
use synod_protocols::pbft::{
    Commit, Hint, JustifiedViewChange, NewView, PrePrepare, Prepare, Replica, Suspect, ViewChange, Vow,
};
use synod_testkit::adversary::ByzantineReplicas;
use synod_testkit::chooser::Chooser;

/// Requests remembered to make batches of, at most.
const REQUESTS_MAX: usize = 64;
/// Views whose view-change messages are remembered, at most.
const VIEWS_MAX: usize = 8;
/// Votes of a chorus remembered, at most. The oldest sequence numbers are dropped first.
const SUNG_MAX: usize = 8192;

/// Signs as a corrupted replica.
pub(super) fn sign<S: Statement>(byzantine: &ByzantineReplicas<Replica>, at: ReplicaId, statement: S) -> Signed<S> {
    Signed::sign(statement, byzantine.domain(), byzantine.signer(at))
}

/// A proposal of a corrupted replica.
pub(super) fn proposal(
    byzantine: &ByzantineReplicas<Replica>,
    at: ReplicaId,
    view: View,
    seq: Seq,
    batch: Batch,
) -> Vow {
    let vote = sign(byzantine, at, Prepare { view, seq, digest: batch.digest() });
    Vow::PrePrepare(PrePrepare::new(vote, batch))
}

/// Sends a vow to one replica.
pub(super) fn tell(to: ReplicaId, vow: Vow, out: &mut Outbox<Replica>) {
    say(to, Message::Vow(vow), out);
}

/// Sends a hint to one replica.
pub(super) fn hint(to: ReplicaId, hint: Hint, out: &mut Outbox<Replica>) {
    say(to, Message::Hint(hint), out);
}

/// The view, sequence number and digest that a vote of one of the three phases is about.
pub(super) fn subject(vow: &Vow) -> Option<Prepare> {
    match vow {
        Vow::PrePrepare(message) => Some(*message.vote().statement()),
        Vow::Prepare(vote) => Some(*vote.statement()),
        Vow::Commit(vote) => {
            let Commit { view, seq, digest } = *vote.statement();
            Some(Prepare { view, seq, digest })
        }
        Vow::Checkpoint(_) | Vow::ViewChange(_) | Vow::NewView(_) => None,
    }
}

/// Remembers clients' requests to make batches of.
pub(super) fn overhear(seen: &mut Vec<Request>, input: &Input<Replica>, choose: &mut dyn Chooser) {
    let mut hear = |request: &Request| {
        if !seen.contains(request) {
            keep(seen, request.clone(), REQUESTS_MAX, choose);
        }
    };
    match input {
        Input::Request { request, .. } => hear(request),
        Input::Deliver { message: Message::Vow(Vow::PrePrepare(message)), .. } => {
            for request in message.batch().requests() {
                hear(request);
            }
        }
        Input::Start { .. } | Input::Deliver { .. } | Input::Timeout(_) | Input::Done(_) => {}
    }
}

/// Sequence numbers after those of a NEW-VIEW that get other batches.
const BEYOND: u64 = 8;

/// Proposes old requests at the sequence numbers after those that a NEW-VIEW proposes, where something may be decided
/// that it does not contain.
pub(super) fn overwrite(
    byzantine: &ByzantineReplicas<Replica>,
    at: ReplicaId,
    message: &NewView,
    seen: &[Request],
    choose: &mut dyn Chooser,
    out: &mut Outbox<Replica>,
) {
    let view_changes = message.view_changes().iter();
    let stable = view_changes.map(|view_change| view_change.statement().stable_seq()).max().unwrap_or_default();
    let last = message.proposals().last().map_or(stable, |proposal| proposal.statement().seq);
    for distance in 1..=BEYOND {
        let Some(request) = any(seen, "request", choose) else { return };
        let batch = Batch::new([request.clone()].into());
        let message = Message::Vow(proposal(byzantine, at, message.view(), last.plus(distance), batch));
        out.append([Effect::Send { to: Target::Others, message }]);
    }
}

/// A corrupted replica suspects the primary now and then, so that there are view changes.
pub(super) fn provoke(
    byzantine: &mut ByzantineReplicas<Replica>,
    at: ReplicaId,
    choose: &mut dyn Chooser,
    out: &mut Outbox<Replica>,
) {
    if once_in(40, "provoke", choose) {
        let view = byzantine.core(at).view();
        let vote = sign(byzantine, at, Suspect { view });
        out.hint(Target::Others, Hint::Suspect(vote));
    }
}

/// The view-change messages of all replicas. Corrupted replicas may have several for one view.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct ViewChanges {
    by_view: BTreeMap<View, BTreeSet<Signed<ViewChange>>>,
}

impl ViewChanges {
    /// Adds a view-change message.
    pub(super) fn note(&mut self, justified: &JustifiedViewChange) {
        self.by_view.entry(justified.view()).or_default().insert(justified.vote().clone());
        if self.by_view.len() > VIEWS_MAX {
            self.by_view.pop_first();
        }
    }

    /// Adds the view-change message in an input, if there is one.
    pub(super) fn hear(&mut self, input: &Input<Replica>) {
        if let Input::Deliver { message: Message::Vow(Vow::ViewChange(justified)), .. } = input {
            self.note(justified);
        }
    }

    /// A message of one replica for this view.
    pub(super) fn by(&self, view: View, author: ReplicaId) -> Option<&Signed<ViewChange>> {
        self.by_view.get(&view)?.iter().find(|message| message.signer() == author)
    }

    /// Those for this view.
    pub(super) fn of(&self, view: View) -> impl Iterator<Item = &ViewChange> + '_ {
        self.by_view.get(&view).into_iter().flatten().map(Signed::statement)
    }

    /// A NEW-VIEW of a corrupted primary, with a strong quorum of view-change messages, those with the lowest `order`
    /// first. None if there is no such quorum.
    pub(super) fn new_view(
        &self,
        byzantine: &ByzantineReplicas<Replica>,
        at: ReplicaId,
        view: View,
        order: impl Fn(&Signed<ViewChange>) -> usize,
    ) -> Option<Signed<NewView>> {
        let mut view_changes: Vec<&Signed<ViewChange>> = self.by_view.get(&view)?.iter().collect();
        view_changes.sort_by_key(|view_change| order(view_change));
        let mut chosen = BTreeMap::new();
        for view_change in view_changes {
            if chosen.len() < byzantine.membership().strong() {
                chosen.entry(view_change.signer()).or_insert_with(|| view_change.clone());
            }
        }
        let chosen: Vec<Signed<ViewChange>> = chosen.into_values().collect();
        let proposals = NewView::wanted_of(view, &chosen, byzantine.membership())?
            .into_iter()
            .map(|proposal| sign(byzantine, at, proposal))
            .collect();
        let message = NewView::new(view, chosen, proposals, byzantine.membership()).ok()?;
        Some(sign(byzantine, at, message))
    }
}

/// Corrupted replicas that vote, in both phases, for every batch that they see.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Chorus {
    sung: BTreeSet<(View, Seq, Digest, ReplicaId, ReplicaId)>,
}

impl Chorus {
    /// A corrupted replica votes for a batch, to one replica, unless it has done so before.
    pub(super) fn back(
        &mut self,
        byzantine: &ByzantineReplicas<Replica>,
        at: ReplicaId,
        to: ReplicaId,
        about: Prepare,
        out: &mut Outbox<Replica>,
    ) {
        let Prepare { view, seq, digest } = about;
        if !self.sung.insert((view, seq, digest, at, to)) {
            return;
        }
        if self.sung.len() > SUNG_MAX {
            self.sung.pop_first();
        }
        // The primary's PREPARE is its proposal, which counts without the batch only where the batch is known.
        if byzantine.membership().primary(view) == at {
            hint(to, Hint::Proposal(sign(byzantine, at, about)), out);
        } else {
            tell(to, Vow::Prepare(sign(byzantine, at, about)), out);
        }
        tell(to, Vow::Commit(sign(byzantine, at, Commit { view, seq, digest })), out);
    }

    /// A corrupted replica votes, to all honest ones, for what an accomplice proposes, in a NEW-VIEW or otherwise.
    pub(super) fn hear(
        &mut self,
        byzantine: &ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: &Input<Replica>,
        out: &mut Outbox<Replica>,
    ) {
        let Input::Deliver { from, message: Message::Vow(vow) } = input else { return };
        if !byzantine.contains(*from) {
            return;
        }
        if let Some(about) = subject(vow) {
            for to in byzantine.honest() {
                self.back(byzantine, at, to, about, out);
            }
        }
        if let Vow::NewView(message) = vow {
            for to in byzantine.honest() {
                self.back_all(byzantine, at, to, message.statement(), out);
            }
        }
    }

    /// A corrupted replica votes, to one replica, for all that a NEW-VIEW proposes.
    pub(super) fn back_all(
        &mut self,
        byzantine: &ByzantineReplicas<Replica>,
        at: ReplicaId,
        to: ReplicaId,
        message: &NewView,
        out: &mut Outbox<Replica>,
    ) {
        for proposal in message.proposals() {
            self.back(byzantine, at, to, *proposal.statement(), out);
        }
    }
}
