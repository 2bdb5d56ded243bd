//! A batch that is prepared and does not commit, or stands behind a gap, is a reason to suspect the primary.
//!
//! Timers for requests do not cover this: a faulty primary can have a batch prepared of whose requests no backup waits
//! for any. Reads that are not ordered wait for every prepared batch ([`reads`](crate::pbft::reads)), so none would be
//! answered until a write happened to need the missing number.
//! A primary that lets some batch commit now and then is left to the [deadlines](super::deadlines).
//!
//! What counts is that a batch is handed to the service, and not that it is executed: the time that a replica's own
//! service takes is not the primary's fault. Deviation: [PBFT-OSDI99 §4.4] has timers for requests only.

use crate::pbft::replica::Replica;
use synod_kernel::Seq;

/// The prepared batch that a backup waits for.
#[derive(Clone, Copy, Debug, Default, Hash)]
pub(crate) struct Stall {
    /// Its sequence number: the highest that was prepared when the wait began.
    awaited: Seq,
    /// How far the replica was when it last saw the primary do its duty.
    ordered: Seq,
    /// Status intervals since then.
    waited: u32,
}

impl Replica {
    /// A status interval has passed. Returns the batch that has been prepared for longer than the view timeout, if no
    /// batch has committed meanwhile, or if a number below it has no proposal.
    pub(super) fn stalled(&mut self) -> Option<Seq> {
        let (ordered, prepared) = (self.execution.ordered(), self.awaited_up_to());
        let Stall { awaited, ordered: before, waited } = self.stall;
        if prepared.is_none() || awaited <= ordered {
            self.stall = Stall { awaited: prepared.unwrap_or_default(), ordered, waited: 0 };
            return None;
        }
        self.stall = match ordered > before && !self.has_gap_up_to(awaited) {
            true => Stall { awaited, ordered, waited: 0 },
            false => Stall { waited: waited.saturating_add(1), ..self.stall },
        };
        let is_late = self.config.status_interval().saturating_mul(self.stall.waited) > self.view_timeout();
        (is_late && self.lag() == 0).then_some(awaited)
    }

    /// The last batch that this replica has prepared or accepted, if it is a backup that can blame its primary.
    pub(super) fn awaited_up_to(&self) -> Option<Seq> {
        // Up to the floor a strong quorum has decided, and this replica has only to catch up.
        let can_check = self.is_active() && !self.peers.is_recovering() && self.execution.ordered() >= self.floor();
        self.prepared_up_to().filter(|_| can_check && !self.config.is_primary(self.view()))
    }

    /// Whether a sequence number that is not ordered yet, up to `last`, has neither a proposal nor a decision.
    fn has_gap_up_to(&self, last: Seq) -> bool {
        let ordered = self.execution.ordered();
        let filled =
            self.slots.range(ordered.next()..=last).filter(|(_, slot)| slot.proposed().or(slot.decided()).is_some());
        (filled.count() as u64) < last.get() - ordered.get()
    }
}
