//! Votes for every digest that anybody names, at once, in both phases and in every view.
//!
//! It sends COMMIT for batches that never prepared, and for two batches if there are two. With f: a strong quorum
//! includes f+1 honest replicas, which vote once. With f+1: the additional votes are too many wherever honest replicas
//! vote for different batches, as around a view change: now and then both are decided. [PBFT-OSDI99 §4.2]

use super::catalogue::HERE;
use super::forge::{Chorus, subject};
use crate::description::Description;
use alloc::vec::Vec;
use synod_kernel::{Input, Message, Outbox, ReplicaId};
use synod_protocols::pbft::Replica;
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION: Description = Description {
    name: "votes-for-all",
    tells: "The corrupted replicas vote for every batch that anybody names, in both phases at once, even in views that \
        they have left.",
    withstood: "Nothing is decided without f+1 honest replicas, and each of them votes only once.",
    breaks: &["Agreement"],
    sources: &["PBFT-OSDI99 §4.2"],
    rows: &["B-02", "B-03", "V-17", "L-18"],
    protocols: HERE,
};

/// Votes for everything.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct VotesForAll {
    chorus: Chorus,
}

impl Adversary<Replica> for VotesForAll {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        _: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        if let Input::Deliver { message: Message::Vow(vow), .. } = &input
            && let Some(about) = subject(vow)
        {
            for to in byzantine.honest().collect::<Vec<_>>() {
                self.chorus.back(byzantine, at, to, about, out);
            }
        }
        byzantine.behave(at, input, out);
    }
}
