//! A primary that lets one backup vote on a second batch only when the first is decided.
//!
//! That backup gets the signed proposal of a rival batch, but not the batch, so it cannot vote. The others decide the
//! true batch, and the backup learns that from their COMMITs. Only then does the rival batch arrive. The backup has no
//! earlier vote that would bind it, and has to refuse because of the decision.

use super::catalogue::HERE;
use super::forge::{hint, sign, tell};
use crate::description::Description;
use crate::strings::{receivers, victim, wishes};
use synod_kernel::{Batch, Effect, Input, Message, Outbox, ReplicaId, Target, Task};
use synod_protocols::pbft::{Hint, PrePrepare, Prepare, Replica, Vow};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION: Description = Description {
    name: "late-rival",
    tells: "A primary proposes a rival batch to one backup, and sends that batch only when the true one is decided.",
    withstood: "No replica votes against a decision that it knows, and the two proposals prove the primary faulty.",
    breaks: &[],
    sources: &["PBFT-OSDI99 §4.2"],
    rows: &["L-01"],
    protocols: HERE,
};

/// Holds one rival batch back at a time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct LateRival {
    held: Option<Rival>,
}

/// A rival batch whose proposal a backup has.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Rival {
    backup: ReplicaId,
    proposal: PrePrepare,
}

impl Rival {
    /// Signs another batch for the number of this proposal. It has the proposal's first request twice.
    fn of(proposal: &PrePrepare, byzantine: &ByzantineReplicas<Replica>, choose: &mut dyn Chooser) -> Option<Self> {
        let request = proposal.batch().requests().first()?;
        let batch = Batch::new(alloc::vec![request.clone(); 2]);
        let statement = Prepare { digest: batch.digest(), ..*proposal.vote().statement() };
        let vote = sign(byzantine, proposal.vote().signer(), statement);
        Some(Self { backup: victim(byzantine, choose)?, proposal: PrePrepare::new(vote, batch) })
    }
}

impl Adversary<Replica> for LateRival {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        for effect in wishes(byzantine, at, input) {
            if let Effect::Send { to: Target::Others, message: Message::Vow(Vow::PrePrepare(proposal)) } = &effect
                && self.held.is_none()
                && let Some(rival) = Rival::of(proposal, byzantine, choose)
            {
                for backup in receivers(byzantine, at, Target::Others) {
                    if backup == rival.backup {
                        hint(backup, Hint::Proposal(rival.proposal.vote().clone()), out);
                    } else {
                        tell(backup, Vow::PrePrepare(proposal.clone()), out);
                    }
                }
                self.held = Some(rival);
                continue;
            }
            // The backup gets the same COMMITs that let a corrupted replica execute the true batch.
            if let Effect::Ask(Task::Execute { seq, .. }) = &effect
                && let Some(rival) = self.held.take_if(|rival| rival.proposal.vote().statement().seq <= *seq)
            {
                hint(rival.backup, Hint::Body(rival.proposal.batch().clone()), out);
            }
            out.append([effect]);
        }
    }
}
