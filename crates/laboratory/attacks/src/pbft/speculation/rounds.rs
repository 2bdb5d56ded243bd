//! Rounds and offers that no correct primary makes: from backups, overlapping, across checkpoints, over what the view
//! began with, with null batches, and far ahead.
//!
//! With f or more: a replica accepts one batch for each number in a view, and votes only for what it has accepted, so
//! all rounds that prepare agree wherever they overlap.

use super::HERE;
use crate::description::Description;
use crate::pbft::forge::{Chorus, hint, overhear, provoke, sign};
use crate::strings::{any, keep, once_in, victim, wishes};
use alloc::vec::Vec;
use synod_kernel::{Batch, Digest, Effect, Input, Message, Outbox, Process, ReplicaId, Request, Seq, Target, View};
use synod_protocols::pbft::{Hint, Prepare, Replica, Round, Vow};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION: Description = Description {
    name: "odd-rounds",
    tells: "The corrupted replicas send offers and rounds out of turn: as backups, for numbers that are taken or far \
            ahead, overlapping each other, and across checkpoints.",
    withstood: "A replica accepts only the primary's first batch for a free number, and votes only for what it has \
                accepted.",
    breaks: &[],
    sources: &["SBFT-19"],
    rows: &["L-27"],
    protocols: HERE,
};

/// Offers remembered, at most.
const OFFERS_MAX: usize = 32;

/// Sends rounds and offers out of turn.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct OddRounds {
    seen: Vec<Request>,
    offered: Vec<(Seq, Digest)>,
    chorus: Chorus,
}

impl OddRounds {
    /// Sends a round of some numbers near `near`, each with the batch that was offered there or with another one.
    fn invent(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        near: Seq,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) -> Option<()> {
        let view = byzantine.core(at).view();
        let first = near.plus(*any(&[0, 1, 2, 3, 4, 40], "first", choose)?).minus(2).max(Seq::new(1));
        let mut hints = Vec::new();
        let mut batches = Vec::new();
        for seq in (0..=choose.choose("length", 4) as u64).map(|index| first.plus(index)) {
            let known = self.offered.iter().rfind(|(offered, _)| *offered == seq);
            if let Some((_, digest)) = known
                && !once_in(4, "other", choose)
            {
                batches.push(*digest);
                continue;
            }
            let batch = match any(&self.seen, "request", choose) {
                Some(request) if !once_in(8, "null", choose) => Batch::new([request.clone()].into()),
                Some(_) | None => Batch::new(Vec::new()),
            };
            batches.push(batch.digest());
            hints.push(Hint::Offer { view, seq, batch });
        }
        let round = Round::new(first.plus(batches.len() as u64 - 1), batches).ok()?;
        let about = Prepare { view, seq: round.last(), digest: round.digest() };
        hints.push(Hint::Round { vote: sign(byzantine, at, about), round });
        let spared = match victim(byzantine, choose) {
            Some(id) if once_in(2, "spares", choose) => Some(id),
            Some(_) | None => None,
        };
        for to in byzantine.honest().filter(|to| Some(*to) != spared) {
            for told in &hints {
                hint(to, told.clone(), out);
            }
            self.chorus.back(byzantine, at, to, about, out);
        }
        Some(())
    }

    /// Offers some batch at these numbers, before the right one can get there.
    fn forestall(&self, view: View, numbers: &[Seq], choose: &mut dyn Chooser, out: &mut Outbox<Replica>) {
        for &seq in numbers {
            let batch = Batch::new(any(&self.seen, "request", choose).into_iter().cloned().collect());
            out.hint(Target::Others, Hint::Offer { view, seq, batch });
        }
    }
}

impl Adversary<Replica> for OddRounds {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        overhear(&mut self.seen, &input, choose);
        provoke(byzantine, at, choose, out);
        if let Input::Deliver { from, message: Message::Hint(Hint::Offer { view, seq, .. }) } = &input
            && !byzantine.contains(*from)
        {
            self.forestall(*view, &[seq.next(), seq.plus(2)], choose, out);
        }
        for effect in wishes(byzantine, at, input) {
            if let Effect::Send { message: Message::Hint(Hint::Offer { seq, batch, .. }), .. } = &effect {
                keep(&mut self.offered, (*seq, batch.digest()), OFFERS_MAX, choose);
            }
            let begun = match &effect {
                Effect::Send { message: Message::Vow(Vow::NewView(message)), .. } => Some(message.statement().clone()),
                _ => None,
            };
            out.append([effect]);
            if let Some(begun) = begun {
                let numbers: Vec<Seq> = begun.proposals().iter().map(|proposal| proposal.statement().seq).collect();
                self.forestall(begun.view(), &numbers, choose, out);
            }
        }
        if once_in(16, "odd round", choose) {
            let near = byzantine.core(at).status().executed;
            self.invent(byzantine, at, near, choose, out);
        }
    }
}
