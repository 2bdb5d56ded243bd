//! A primary that keeps each proposal from one backup, sends no COMMIT, and answers no client.
//!
//! Every batch then needs the vote of the backup that has not seen it. With f: that backup sees f+1 votes, and asks the
//! voters for the proposal. With f+1: there may be no quorum. [PRIME-11]

use super::catalogue::HERE;
use crate::description::Description;
use crate::strings::{receivers, say, wishes};
use synod_kernel::{Effect, Input, Message, Outbox, ReplicaId};
use synod_protocols::pbft::{Hint, Replica, Vow};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION: Description = Description {
    name: "starve-backup",
    tells: "A primary keeps its proposals, offers and rounds from one backup, sends no COMMIT, and answers no client.",
    withstood: "A backup that sees f+1 votes for something that it lacks asks those voters at once.",
    breaks: &[],
    sources: &["PRIME-11"],
    rows: &["L-35"],
    protocols: HERE,
};

/// Leaves the last honest replica out.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct StarveBackup;

impl Adversary<Replica> for StarveBackup {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        _: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        let starved = byzantine.honest().last();
        for effect in wishes(byzantine, at, input) {
            match effect {
                Effect::Reply { .. } | Effect::Send { message: Message::Vow(Vow::Commit(_)), .. } => {}
                Effect::Send { to, message } if shows_batch(&message) => {
                    let told = receivers(byzantine, at, to).into_iter().filter(|id| Some(*id) != starved);
                    for id in told {
                        say(id, message.clone(), out);
                    }
                }
                effect => out.append([effect]),
            }
        }
    }
}

fn shows_batch(message: &Message<Replica>) -> bool {
    matches!(
        message,
        Message::Vow(Vow::PrePrepare(_))
            | Message::Hint(
                Hint::Offer { .. }
                    | Hint::Round { .. }
                    | Hint::Proposal(_)
                    | Hint::Body(_)
                    | Hint::Decided { .. }
                    | Hint::DecidedInRound { .. }
            )
    )
}
