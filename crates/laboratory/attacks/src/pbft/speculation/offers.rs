//! A primary that offers different batches to different replicas, while all corrupted replicas agree with every answer.
//!
//! With f: a client needs all replicas and one history, so it believes nothing from the first split on until that is
//! decided. With f+1: both sides get a quorum for their own rounds, and the service forks. [ZYZZYVA-07]

use super::HERE;
use super::echoes::Echoes;
use crate::description::Description;
use crate::material::Material;
use crate::pbft::forge::{Chorus, hint, sign};
use crate::strings::{receivers, wishes};
use alloc::collections::BTreeMap;
use core::time::Duration;
use synod_kernel::{Address, Batch, Effect, Input, Message, Outbox, ReplicaId, Seq, View};
use synod_protocols::pbft::{Hint, Prepare, Replica, Round};
use synod_testkit::adversary::{Adversary, ByzantineReplicas, Letter};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION: Description = Description {
    name: "split-offers",
    tells: "A primary offers one batch to some replicas and another to the rest, and starts a round for each side. The \
            corrupted replicas vote with both sides, and repeat every early answer that they see.",
    withstood: "Replicas that have accepted different batches name different histories, so no client believes them. \
                Only one side can get a quorum.",
    breaks: &["Agreement"],
    sources: &["ZYZZYVA-07"],
    rows: &["L-27", "L-01"],
    protocols: HERE,
};

/// The maximum number of offers remembered. The oldest are dropped first.
const REMEMBERED_MAX: usize = 1024;

/// Offers different batches.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct SplitOffers {
    material: Material,
    /// What each replica was offered in place of the core's batch.
    others: BTreeMap<(View, Seq), BTreeMap<ReplicaId, Batch>>,
    chorus: Chorus,
    echoes: Echoes,
}

/// The way of a message from the corrupted replica `at` to the replica `to`.
#[derive(Clone, Copy)]
pub(super) struct Hop {
    pub(super) at: ReplicaId,
    pub(super) to: ReplicaId,
}

impl SplitOffers {
    /// Decides once for each offer who gets another batch. Every second offer is honest, and so is a script's.
    fn split(
        &mut self,
        byzantine: &ByzantineReplicas<Replica>,
        slot: (View, Seq),
        batch: &Batch,
        choose: &mut dyn Chooser,
    ) {
        if self.others.contains_key(&slot) {
            return;
        }
        // Without older requests, the other batch has the same requests, and may have the same results.
        let material = if slot.1.get() % 2 == 1 { &Material::default() } else { &self.material };
        let mut told = BTreeMap::new();
        if let Some(other) = material.another(batch)
            && choose.choose("splits", 2) == 1
        {
            for id in byzantine.honest() {
                if choose.choose("side", 2) == 0 {
                    told.insert(id, other.clone());
                }
            }
        }
        self.others.insert(slot, told);
        if self.others.len() > REMEMBERED_MAX {
            self.others.pop_first();
        }
    }

    fn other(&self, slot: (View, Seq), to: ReplicaId) -> Option<&Batch> {
        self.others.get(&slot)?.get(&to)
    }

    /// Sends one replica the round of the batches that it was offered, and votes for that.
    fn start_round(
        &mut self,
        byzantine: &ByzantineReplicas<Replica>,
        hop: Hop,
        view: View,
        truth: &Round,
        out: &mut Outbox<Replica>,
    ) {
        let Hop { at, to } = hop;
        let batches = truth.batches().map(|(seq, batch)| self.other((view, seq), to).map_or(batch, Batch::digest));
        let Ok(round) = Round::new(truth.last(), batches.collect()) else { return };
        let about = Prepare { view, seq: round.last(), digest: round.digest() };
        if byzantine.membership().primary(view) == at {
            hint(to, Hint::Round { vote: sign(byzantine, at, about), round }, out);
        }
        self.chorus.back(byzantine, at, to, about, out);
    }
}

impl Adversary<Replica> for SplitOffers {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        self.material.note(&input);
        self.echoes.send(at, out);
        if let Input::Deliver { from, message: Message::Hint(Hint::Round { vote, round }) } = &input
            && byzantine.contains(*from)
        {
            for to in byzantine.honest() {
                self.start_round(byzantine, Hop { at, to }, vote.statement().view, round, out);
            }
        }
        for effect in wishes(byzantine, at, input) {
            match effect {
                Effect::Send { to, message: Message::Hint(Hint::Offer { view, seq, batch }) } => {
                    self.split(byzantine, (view, seq), &batch, choose);
                    for to in receivers(byzantine, at, to) {
                        let other = self.other((view, seq), to);
                        hint(to, Hint::Offer { view, seq, batch: other.unwrap_or(&batch).clone() }, out);
                        // A replica that gets both batches has to keep to the one that it has accepted.
                        if other.is_some() && choose.choose("offers both", 4) == 3 {
                            hint(to, Hint::Offer { view, seq, batch: batch.clone() }, out);
                        }
                    }
                }
                Effect::Send { to, message: Message::Hint(Hint::Round { vote, round }) } => {
                    for to in receivers(byzantine, at, to) {
                        self.start_round(byzantine, Hop { at, to }, vote.statement().view, &round, out);
                    }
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
