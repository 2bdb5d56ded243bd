//! Announces wrong checkpoints, at existing sequence numbers or far ahead.
//!
//! The corrupted replicas all announce the same wrong state, or a different one to each replica. With f: a strong
//! quorum includes f+1 honest replicas, which have the right state. With f+1: too few replicas have the right state, no
//! checkpoint becomes stable any more, and when the window is full everything stops. [PBFT-OSDI99 §4.3]

use super::catalogue::HERE;
use super::forge::{sign, tell};
use crate::description::Description;
use crate::strings::{once_in, receivers, wishes};
use synod_kernel::{Digest, Effect, Input, Message, Outbox, ReplicaId, Seq};
use synod_protocols::pbft::{Checkpoint, Replica, Vow};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION: Description = Description {
    name: "false-checkpoints",
    tells: "The corrupted replicas announce wrong states, the same or different ones to each replica, and states far \
        ahead.",
    withstood: "A checkpoint becomes stable only when a strong quorum has the same state, and at most f of it are \
        corrupted.",
    breaks: &["Liveness"],
    sources: &["PBFT-OSDI99 §4.3"],
    rows: &["K-01", "K-02", "K-03", "K-17"],
    protocols: HERE,
};

/// Announces wrong checkpoints.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct FalseCheckpoints;

fn wrong(seq: Seq, choose: &mut dyn Chooser) -> Digest {
    let variant = choose.choose("which lie", 4);
    let content = if variant == 0 { choose.choose("lie", 256) } else { 0 };
    Digest::of("synod false checkpoint", &[&seq.get().to_le_bytes()[..], &(content as u64).to_le_bytes()].concat())
}

impl Adversary<Replica> for FalseCheckpoints {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        // The core does not learn the checkpoints of others, so that it cannot send a certificate for the right state.
        if matches!(&input, Input::Deliver { message: Message::Vow(Vow::Checkpoint(_)), .. }) {
            return;
        }
        for effect in wishes(byzantine, at, input) {
            let Effect::Send { to, message: Message::Vow(Vow::Checkpoint(vote)) } = effect else {
                out.append([effect]);
                continue;
            };
            let Checkpoint { seq, .. } = *vote.statement();
            for to in receivers(byzantine, at, to) {
                let lie = Checkpoint { seq, state: wrong(seq, choose) };
                tell(to, Vow::Checkpoint(sign(byzantine, at, lie)), out);
                if once_in(2, "far ahead", choose) {
                    let seq = Seq::new(seq.get().saturating_mul(2 + choose.choose("how far", 1000) as u64));
                    let lie = Checkpoint { seq, state: wrong(seq, choose) };
                    tell(to, Vow::Checkpoint(sign(byzantine, at, lie)), out);
                }
            }
        }
    }
}
