//! Tries to make honest replicas look faulty.
//!
//! It shows what they signed to replicas that hold other messages of theirs: votes presented as proposals, messages of
//! other views, their own messages relayed to others or back to themselves, and proposals of its own in views with
//! another primary. With any number of corrupted replicas: evidence consists of two conflicting messages signed with
//! one key, and nobody has the key of an honest replica. A corrupted replica whose core later votes for another batch
//! than it proposed out of turn has contradicted itself.

use super::catalogue::HERE;
use super::forge::{hint, proposal, tell};
use crate::description::Description;
use crate::strings::{any, keep, once_in, victim};
use alloc::vec::Vec;
use synod_kernel::{Input, Message, Outbox, ReplicaId};
use synod_protocols::pbft::{Hint, Prepare, Replica, Vow};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION: Description = Description {
    name: "frame",
    tells: "The corrupted replicas present what honest replicas signed as something else, to others and to the signers \
        themselves, and propose in views with an honest primary.",
    withstood: "Only replicas that signed two conflicting statements are accused.",
    breaks: &[],
    sources: &["PBFT-OSDI99 §4.2"],
    rows: &["B-16", "B-18", "B-22", "L-17", "R-05", "R-09", "V-06"],
    protocols: HERE,
};

/// Vows kept, at most.
const KEPT_MAX: usize = 128;

/// Tries to frame honest replicas.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Frame {
    vows: Vec<Vow>,
}

impl Frame {
    fn frame(
        &self,
        byzantine: &ByzantineReplicas<Replica>,
        at: ReplicaId,
        to: ReplicaId,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        let Some(vow) = any(&self.vows, "whose word", choose) else { return };
        match vow {
            Vow::Prepare(vote) => hint(to, Hint::Proposal(vote.clone()), out),
            Vow::PrePrepare(message) => {
                hint(to, Hint::Proposal(message.vote().clone()), out);
                let Prepare { view, seq, .. } = *message.vote().statement();
                if !byzantine.contains(byzantine.membership().primary(view)) {
                    tell(to, proposal(byzantine, at, view.plus(1), seq, message.batch().clone()), out);
                }
            }
            Vow::NewView(message) => hint(to, Hint::NewView(message.clone()), out),
            Vow::Commit(_) | Vow::Checkpoint(_) | Vow::ViewChange(_) => {}
        }
        tell(to, vow.clone(), out);
    }
}

impl Adversary<Replica> for Frame {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        if let Input::Deliver { message: Message::Vow(vow), .. } = &input {
            keep(&mut self.vows, vow.clone(), KEPT_MAX, choose);
        }
        byzantine.behave(at, input, out);
        if let Some(to) = victim(byzantine, choose)
            && once_in(3, "frame", choose)
        {
            self.frame(byzantine, at, to, choose, out);
        }
    }
}
