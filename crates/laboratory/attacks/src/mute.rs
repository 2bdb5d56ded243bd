//! Follows the protocol until some moment, and is silent after that.
//!
//! With f: the same as a replica that was never there, except that others relied on it. With f+1: nothing is ordered
//! any more.

use crate::description::{Description, Protocols};
use alloc::collections::BTreeMap;
use synod_kernel::{Input, Outbox, Process, ReplicaId};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(crate) const DESCRIPTION: Description = Description {
    name: "mute-after",
    tells: "Each corrupted replica follows the protocol until some moment, and sends nothing after that.",
    withstood: "What was decided with its votes stays decided, and the others go on without it.",
    breaks: &["Liveness"],
    sources: &["PBFT-OSDI99 §4.4"],
    rows: &["L-07", "V-15", "B-19"],
    protocols: Protocols::Every,
};

/// Inputs before a corrupted replica falls silent, at most.
const INPUTS_MAX: usize = 600;

/// Falls silent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct MuteAfter {
    left: BTreeMap<ReplicaId, usize>,
}

impl<P: Process> Adversary<P> for MuteAfter {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<P>,
        at: ReplicaId,
        input: Input<P>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<P>,
    ) {
        let left = self.left.entry(at).or_insert_with(|| choose.choose("inputs before silence", INPUTS_MAX));
        if let Some(fewer) = left.checked_sub(1) {
            *left = fewer;
            byzantine.behave(at, input, out);
        }
    }
}
