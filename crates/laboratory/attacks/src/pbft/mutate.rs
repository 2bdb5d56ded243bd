//! Makes small changes to messages of corrupted replicas, and signs them: a view, sequence number or digest that is off
//! by one or taken from another message, a view-change message that lacks a certificate or has one of another replica,
//! or a NEW-VIEW with other view-change messages.
//!
//! Small changes pass checks that catch large ones. With f: the changed message is a different statement, which counts
//! as such or not at all. With f+1: corrupted replicas that vote for neighbouring sequence numbers and for each other's
//! digests are missing in some quorums and complete others, so that now and then two certificates conflict.
//! [BYZZFUZZ-23]

use super::catalogue::HERE;
use super::forge::{ViewChanges, sign, subject};
use crate::description::Description;
use crate::strings::{any, keep, once_in, receivers, say, victim, wishes};
use alloc::vec::Vec;
use synod_kernel::{Certificate, Digest, Effect, Input, Message, Outbox, ReplicaId, Seq, Signed, View};
use synod_protocols::pbft::{
    Checkpoint, Commit, Hint, JustifiedViewChange, PrePrepare, Prepare, Replica, Suspect, ViewChange, Vow,
};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION_NUDGE: Description = Description {
    name: "nudge",
    tells: "Now and then a corrupted replica changes the view or sequence number of a message by one, or leaves a \
        certificate out of a view-change message, for one replica or for all.",
    withstood: "The changed message is a different statement, which counts as such or not at all.",
    breaks: &["UniqueCertificates"],
    sources: &["BYZZFUZZ-23"],
    rows: &["L-04", "B-05", "B-16", "V-30", "K-01"],
    protocols: HERE,
};

pub(super) const DESCRIPTION_SWAP: Description = Description {
    name: "swap",
    tells: "Now and then a corrupted replica puts the view, sequence number, digest or certificate of one message into \
        another.",
    withstood: "The changed message is a different statement, which counts as such or not at all.",
    breaks: &[],
    sources: &["BYZZFUZZ-23"],
    rows: &["L-03", "B-05", "B-17", "V-30"],
    protocols: HERE,
};

/// Votes kept to take fields from, at most.
const KEPT_MAX: usize = 64;

/// Changes the three fields of a vote.
type Change<'a> = &'a mut dyn FnMut(Prepare) -> Prepare;

/// Changes the certificates in a view-change message.
type Shuffle = fn(&ViewChange, &ViewChanges, &mut dyn Chooser) -> Vec<Certificate<Prepare>>;

/// Leaves one certificate out.
fn less(view_change: &ViewChange, _: &ViewChanges, choose: &mut dyn Chooser) -> Vec<Certificate<Prepare>> {
    let mut prepared = view_change.prepared().to_vec();
    if !prepared.is_empty() {
        prepared.remove(choose.choose("proof", prepared.len()));
    }
    prepared
}

/// Adds a certificate that another replica reported, in place of the own one for that sequence number, if there is one.
fn others(view_change: &ViewChange, view_changes: &ViewChanges, choose: &mut dyn Chooser) -> Vec<Certificate<Prepare>> {
    let mut prepared = view_change.prepared().to_vec();
    let told: Vec<&Certificate<Prepare>> = view_changes.of(view_change.view()).flat_map(ViewChange::prepared).collect();
    if let Some(&other) = any(&told, "proof", choose) {
        prepared.retain(|own| own.statement().seq != other.statement().seq);
        prepared.push(other.clone());
        prepared.sort_by_key(|proof| proof.statement().seq);
    }
    prepared
}

/// A view-change message with other certificates, or a NEW-VIEW that has the view-change message of a certain replica
/// only if there is no other. None for other messages, or if the result would not decode.
fn reshuffled(
    byzantine: &ByzantineReplicas<Replica>,
    at: ReplicaId,
    message: &Message<Replica>,
    Reshuffling { view_changes, shuffle }: Reshuffling<'_>,
    choose: &mut dyn Chooser,
) -> Option<Message<Replica>> {
    let vow = match message {
        Message::Vow(Vow::ViewChange(justified)) => {
            let truth = justified.vote().statement();
            let prepared = shuffle(truth, view_changes, choose);
            let view_change =
                ViewChange::new(truth.view(), truth.stable().cloned(), prepared, byzantine.membership()).ok()?;
            Vow::ViewChange(JustifiedViewChange::new(sign(byzantine, at, view_change), justified.proof().clone()).ok()?)
        }
        Message::Vow(Vow::NewView(message)) => {
            let avoided = victim(byzantine, choose)?;
            let last = |view_change: &Signed<ViewChange>| usize::from(view_change.signer() == avoided);
            Vow::NewView(view_changes.new_view(byzantine, at, message.statement().view(), last)?)
        }
        Message::Vow(_) | Message::Hint(_) => return None,
    };
    Some(Message::Vow(vow))
}

/// The message with other fields, signed by the corrupted replica.
fn changed(
    byzantine: &ByzantineReplicas<Replica>,
    at: ReplicaId,
    message: Message<Replica>,
    change: Change<'_>,
) -> Message<Replica> {
    match message {
        Message::Vow(Vow::PrePrepare(message)) => {
            let Prepare { view, seq, .. } = change(*message.vote().statement());
            // The digest must be that of the batch, or the message would not decode.
            let vote = sign(byzantine, at, Prepare { view, seq, digest: message.batch().digest() });
            Message::Vow(Vow::PrePrepare(PrePrepare::new(vote, message.batch().clone())))
        }
        Message::Vow(Vow::Prepare(vote)) => Message::Vow(Vow::Prepare(sign(byzantine, at, change(*vote.statement())))),
        Message::Vow(Vow::Commit(vote)) => {
            let Commit { view, seq, digest } = *vote.statement();
            let Prepare { view, seq, digest } = change(Prepare { view, seq, digest });
            Message::Vow(Vow::Commit(sign(byzantine, at, Commit { view, seq, digest })))
        }
        Message::Vow(Vow::Checkpoint(vote)) => {
            let Checkpoint { seq, state } = *vote.statement();
            let Prepare { seq, digest: state, .. } = change(Prepare { view: View::default(), seq, digest: state });
            Message::Vow(Vow::Checkpoint(sign(byzantine, at, Checkpoint { seq, state })))
        }
        Message::Hint(Hint::Suspect(vote)) => {
            let fields = Prepare { view: vote.statement().view, seq: Seq::default(), digest: Digest::ZERO };
            let view = change(fields).view;
            Message::Hint(Hint::Suspect(sign(byzantine, at, Suspect { view })))
        }
        message @ (Message::Vow(_) | Message::Hint(_)) => message,
    }
}

/// The VIEW-CHANGE messages that an attack has seen, and how it mixes them.
struct Reshuffling<'a> {
    view_changes: &'a mut ViewChanges,
    shuffle: Shuffle,
}

/// Lets a core act, and changes one in so many of its messages, for single receivers or for all.
fn act(
    byzantine: &mut ByzantineReplicas<Replica>,
    at: ReplicaId,
    input: Input<Replica>,
    choose: &mut dyn Chooser,
    out: &mut Outbox<Replica>,
    Reshuffling { view_changes, shuffle }: Reshuffling<'_>,
    change: &mut dyn FnMut(Prepare, &mut dyn Chooser) -> Prepare,
) {
    const ONE_IN: usize = 10;
    view_changes.hear(&input);
    for effect in wishes(byzantine, at, input) {
        let Effect::Send { to, message } = effect else {
            out.append([effect]);
            continue;
        };
        if let Message::Vow(Vow::ViewChange(justified)) = &message {
            view_changes.note(justified);
        }
        let mut edit = |choose: &mut dyn Chooser| {
            let reshuffled = reshuffled(byzantine, at, &message, Reshuffling { view_changes, shuffle }, choose);
            reshuffled.unwrap_or_else(|| changed(byzantine, at, message.clone(), &mut |fields| change(fields, choose)))
        };
        let for_all = once_in(ONE_IN, "change for all", choose).then(|| edit(choose));
        for to in receivers(byzantine, at, to) {
            let told = match &for_all {
                Some(changed) => changed.clone(),
                None if once_in(ONE_IN, "change", choose) => edit(choose),
                None => message.clone(),
            };
            say(to, told, out);
        }
    }
}

/// Changes numbers by one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Nudge {
    view_changes: ViewChanges,
}

impl Adversary<Replica> for Nudge {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        let view_changes = Reshuffling { view_changes: &mut self.view_changes, shuffle: less };
        act(byzantine, at, input, choose, out, view_changes, &mut |fields, choose| match choose.choose("nudge", 4) {
            0 => Prepare { view: fields.view.plus(1), ..fields },
            1 => Prepare { view: fields.view.minus(1), ..fields },
            2 => Prepare { seq: fields.seq.plus(1), ..fields },
            _ => Prepare { seq: fields.seq.minus(1), ..fields },
        });
    }
}

/// Puts the fields of one message into another.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Swap {
    seen: Vec<Prepare>,
    view_changes: ViewChanges,
}

impl Adversary<Replica> for Swap {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        if let Input::Deliver { message: Message::Vow(vow), .. } = &input
            && let Some(fields) = subject(vow)
        {
            keep(&mut self.seen, fields, KEPT_MAX, choose);
        }
        let seen = &self.seen;
        let view_changes = Reshuffling { view_changes: &mut self.view_changes, shuffle: others };
        act(byzantine, at, input, choose, out, view_changes, &mut |fields, choose| {
            let other = any(seen, "other", choose).copied().unwrap_or(fields);
            match choose.choose("field", 3) {
                0 => Prepare { view: other.view, ..fields },
                1 => Prepare { seq: other.seq, ..fields },
                _ => Prepare { digest: other.digest, ..fields },
            }
        });
    }
}

#[cfg(test)]
mod tests;
