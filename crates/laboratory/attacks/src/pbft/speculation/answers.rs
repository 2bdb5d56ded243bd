//! Speculative answers that come just too late, or reach only some clients.
//!
//! With f or more: a client needs the speculative answers of all replicas, so a single liar spoils the fast path.
//! Clients notice that it does not pay, and ask for answers when prepared.

use super::HERE;
use crate::description::Description;
use crate::strings::wishes;
use alloc::vec::Vec;
use core::time::Duration;
use synod_kernel::{Effect, Input, Outbox, ReplicaId, Reply, Seq};
use synod_protocols::pbft::{Replica, Timer};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION: Description = Description {
    name: "late-answers",
    tells: "The corrupted replicas give half of the sessions no early answers, and hold the other answers back \
            for some milliseconds.",
    withstood: "A client that loses time by asking for speculative answers asks for answers when prepared instead.",
    breaks: &[],
    sources: &["ZYZZYVA-07", "AARDVARK-09"],
    rows: &["L-27"],
    protocols: HERE,
};

/// Answers held back, at most.
const HELD_MAX: usize = 1024;

/// The timer of this attack. No checkpoint has the number 0, so the core never sets it.
const RELEASE: Timer = Timer::Transfer(Seq::new(0));

/// Answers late, or not at all.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct LateAnswers {
    held: Vec<Reply>,
}

impl Adversary<Replica> for LateAnswers {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        if matches!(input, Input::Timeout(RELEASE)) {
            for reply in self.held.extract_if(.., |reply| reply.signer() == at) {
                out.reply(reply);
            }
            return;
        }
        for effect in wishes(byzantine, at, input) {
            match effect {
                Effect::Reply { reply, .. } if reply.history().is_some() => {
                    if reply.answer().request.session.get().is_multiple_of(2) || self.held.len() >= HELD_MAX {
                        continue;
                    }
                    if self.held.iter().all(|held| held.signer() != at) {
                        out.arm(RELEASE, Duration::from_millis(1 << choose.choose("late by", 4)));
                    }
                    self.held.push(reply);
                }
                effect => out.append([effect]),
            }
        }
    }
}
