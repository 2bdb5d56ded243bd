//! A primary that withholds each batch from f replicas.
//!
//! They see the others vote for a batch that they do not have. With f: they ask those whose votes prove that they have
//! it. With f+1: the same, as long as one honest replica has it; sometimes none has, and everything stops.

use super::catalogue::HERE;
use crate::description::Description;
use crate::strings::{receivers, say, wishes};
use alloc::vec::Vec;
use synod_kernel::{Effect, Input, Message, Outbox, ReplicaId};
use synod_protocols::pbft::{Hint, Replica, Vow};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION: Description = Description {
    name: "withhold-proposals",
    tells: "A primary sends each proposal to a bare quorum only, and gives the batch to nobody who asks for it.",
    withstood: "The others fetch the batch from replicas whose votes prove that they have it.",
    breaks: &["Liveness"],
    sources: &["PBFT-OSDI99 §4.2"],
    rows: &["L-02", "L-13", "V-24"],
    protocols: HERE,
};

/// Withholds batches.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct WithholdProposals;

impl Adversary<Replica> for WithholdProposals {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        for effect in wishes(byzantine, at, input) {
            match effect {
                Effect::Send {
                    to,
                    message: message @ (Message::Vow(Vow::PrePrepare(_)) | Message::Hint(Hint::Offer { .. })),
                } => {
                    let mut heard: Vec<ReplicaId> = receivers(byzantine, at, to);
                    for _ in 0..usize::from(byzantine.membership().tolerated()).min(heard.len()) {
                        let dark = choose.choose("in the dark", heard.len());
                        heard.swap_remove(dark);
                    }
                    for to in heard {
                        say(to, message.clone(), out);
                    }
                }
                Effect::Send {
                    message: Message::Hint(Hint::Body(_) | Hint::Decided { .. } | Hint::DecidedInRound { .. }),
                    ..
                } => {}
                effect => out.append([effect]),
            }
        }
    }
}
