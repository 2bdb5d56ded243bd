//! A primary that is as slow as possible without being replaced.
//!
//! It holds every proposal back until a replica says that it suspects the primary, and sends it before f+1 do. With f
//! or more: this costs time. The primary breaks no rule, and PBFT only promises that requests are executed.
//! [AARDVARK-09]

use super::catalogue::HERE;
use crate::description::Description;
use crate::strings::{once_in, wishes};
use alloc::vec::Vec;
use synod_kernel::{Effect, Input, Message, Outbox, ReplicaId};
use synod_protocols::pbft::{Hint, Replica, Vow};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION: Description = Description {
    name: "slow-primary",
    tells: "A primary holds every proposal back until the first replica suspects it, and sends it before f+1 replicas \
        do.",
    withstood: "Every request is executed, by this primary or by the next.",
    breaks: &[],
    sources: &["AARDVARK-09"],
    rows: &["L-08", "L-09"],
    protocols: HERE,
};

/// Proposals held, at most.
const HELD_MAX: usize = 64;

/// Whether this sends a PRE-PREPARE, an offer or a round.
pub(super) fn is_proposal(effect: &Effect<Replica>) -> bool {
    let Effect::Send { message, .. } = effect else { return false };
    matches!(message, Message::Vow(Vow::PrePrepare(_)) | Message::Hint(Hint::Offer { .. } | Hint::Round { .. }))
}

/// Waits until it is suspected.
#[derive(Clone, Debug, Default, Hash)]
pub struct SlowPrimary {
    held: Vec<(ReplicaId, Effect<Replica>)>,
}

impl Adversary<Replica> for SlowPrimary {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        let is_suspected = matches!(&input, Input::Deliver { message: Message::Hint(Hint::Suspect(_)), .. });
        let gives_in = is_suspected || once_in(300, "gives in", choose);
        for effect in wishes(byzantine, at, input) {
            let is_held = is_proposal(&effect) && self.held.len() < HELD_MAX;
            if is_held { self.held.push((at, effect)) } else { out.append([effect]) }
        }
        if gives_in {
            let ours = self.held.extract_if(.., |(holder, _)| *holder == at);
            out.append(ours.map(|(_, effect)| effect).collect::<Vec<_>>());
        }
    }
}
