//! A primary that has nothing to do skips a sequence number, has an old batch prepared behind the gap, and falls silent
//! as a proposer.
//!
//! No backup waits for a request of that batch, and reads that are not ordered wait for every prepared batch. With f:
//! backups suspect a primary whose prepared batch is not executed. With f+1: the same. [PBFT-OSDI99 §4.4]

use super::catalogue::HERE;
use super::forge::proposal;
use crate::description::Description;
use crate::strings::wishes;
use alloc::collections::BTreeMap;
use synod_kernel::{Effect, Input, Message, Outbox, ReplicaId, Target, View};
use synod_protocols::pbft::{PrePrepare, Replica, Timer, Vow};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION: Description = Description {
    name: "leave-gap",
    tells: "A primary that has nothing to do skips a sequence number, proposes an old batch behind the gap, and then \
        proposes nothing more.",
    withstood: "Reads wait for that batch for a second at most, and the backups replace a primary whose prepared \
        batch is not executed.",
    breaks: &[],
    sources: &["PBFT-OSDI99 §4.4", "PBFT-OSDI99 §5.1.3"],
    rows: &["L-30"],
    protocols: HERE,
};

/// Status intervals without a proposal after which the gap is left.
const IDLE: u8 = 2;

/// Leaves gaps.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct LeaveGap {
    /// The last proposal of each corrupted replica, and the status intervals since.
    last: BTreeMap<ReplicaId, (PrePrepare, u8)>,
    /// The last view with a gap.
    spoiled: Option<View>,
}

impl Adversary<Replica> for LeaveGap {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        _: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        let is_time = matches!(input, Input::Timeout(Timer::Status));
        for effect in wishes(byzantine, at, input) {
            if let Effect::Send { message: Message::Vow(Vow::PrePrepare(message)), .. } = &effect {
                let vote = message.vote().statement();
                if Some(vote.view) == self.spoiled {
                    continue;
                }
                if self.last.get(&at).is_none_or(|(last, _)| last.vote().statement().seq < vote.seq) {
                    self.last.insert(at, (message.clone(), 0));
                }
            }
            out.append([effect]);
        }
        if !is_time {
            return;
        }
        let Some((last, idle)) = self.last.get_mut(&at) else { return };
        *idle += 1;
        if *idle >= IDLE {
            let vote = *last.vote().statement();
            let behind = proposal(byzantine, at, vote.view, vote.seq.plus(2), last.batch().clone());
            out.append([Effect::Send { to: Target::Others, message: Message::Vow(behind) }]);
            self.spoiled = Some(vote.view);
            self.last.remove(&at);
        }
    }
}
