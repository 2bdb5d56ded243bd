//! Corrupted replicas help a client to believe a batch that few replicas know of, and then deny it.
//!
//! With f: a strong quorum of answers when prepared has f+1 honest replicas with a durable certificate. Every view
//! change and every read meets one of them. [PBFT-OSDI99 §5.1.2]

use super::HERE;
use super::echoes::Echoes;
use crate::description::Description;
use crate::pbft::forge::sign;
use crate::strings::{receivers, wishes};
use alloc::vec::Vec;
use core::time::Duration;
use synod_kernel::{Address, Effect, Input, Message, Outbox, ReplicaId, Seq, Target};
use synod_protocols::pbft::{Hint, JustifiedViewChange, Replica, ViewChange, Vow};
use synod_testkit::adversary::{Adversary, ByzantineReplicas, Letter};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION: Description = Description {
    name: "answer-and-hide",
    tells: "The corrupted replicas keep their proposals and votes from one honest replica, and never send COMMIT. They \
            repeat every early answer that they see, and report nothing in a view change.",
    withstood: "The honest replicas that have answered hold the prepared certificate on their disks, so every later \
                view keeps the batch, and reads wait for it.",
    breaks: &[],
    sources: &["PBFT-OSDI99 §5.1.2"],
    rows: &["L-33"],
    protocols: HERE,
};

/// The same honest replica is left out for this many sequence numbers.
const SEQS_EACH: u64 = 4;

/// Answers, and hides the batch.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct AnswerAndHide {
    echoes: Echoes,
}

/// The sequence number of a proposal or a PREPARE.
fn number(message: &Message<Replica>) -> Option<Seq> {
    match message {
        Message::Vow(Vow::PrePrepare(message)) => Some(message.vote().statement().seq),
        Message::Vow(Vow::Prepare(vote)) | Message::Hint(Hint::Round { vote, .. }) => Some(vote.statement().seq),
        Message::Vow(_) | Message::Hint(_) => None,
    }
}

fn is_left_out(byzantine: &ByzantineReplicas<Replica>, seq: Seq, id: ReplicaId) -> bool {
    let turn = (seq.get() / SEQS_EACH).checked_rem(byzantine.honest().count() as u64);
    (0..).zip(byzantine.honest()).any(|(position, honest)| Some(position) == turn && honest == id)
}

impl Adversary<Replica> for AnswerAndHide {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        _: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        self.echoes.send(at, out);
        for effect in wishes(byzantine, at, input) {
            match effect {
                Effect::Send { message: Message::Vow(Vow::Commit(_)), .. } => {}
                Effect::Send { to, message: Message::Vow(Vow::ViewChange(truth)) } => {
                    let empty = ViewChange::new(truth.view(), None, Vec::new(), byzantine.membership());
                    let lie = empty
                        .ok()
                        .and_then(|it| JustifiedViewChange::new(sign(byzantine, at, it), truth.proof().clone()).ok());
                    out.append([Effect::Send { to, message: Message::Vow(Vow::ViewChange(lie.unwrap_or(truth))) }]);
                }
                Effect::Send { to, message } => {
                    let is_told = |id: &ReplicaId| number(&message).is_none_or(|seq| !is_left_out(byzantine, seq, *id));
                    let told = receivers(byzantine, at, to).into_iter().filter(is_told);
                    out.append(told.map(|id| Effect::Send { to: Target::One(id), message: message.clone() }));
                }
                effect => out.append([effect]),
            }
        }
    }

    fn delay(
        &mut self,
        byzantine: &ByzantineReplicas<Replica>,
        _: (Address, Address),
        letter: Letter<'_, Replica>,
        _: &mut dyn Chooser,
    ) -> Duration {
        self.echoes.hear(byzantine, &letter);
        Duration::ZERO
    }
}
