//! Stands still for a while, and then goes on as if no time had passed.
//!
//! A corrupted replica processes no input for a while, and then everything at once, so it acts on outdated state. With
//! f or more: this costs only time, because its messages name the views and sequence numbers that they are about.

use crate::description::{Description, Protocols};
use crate::strings::once_in;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use synod_kernel::{Input, Outbox, Process, ReplicaId};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(crate) const DESCRIPTION: Description = Description {
    name: "pause",
    tells: "A corrupted replica stands still for a while, then processes everything that has arrived, and goes on from \
        its old state.",
    withstood: "Its messages belong to views and sequence numbers that the others have left, and are ignored there.",
    breaks: &[],
    sources: &["PBFT-OSDI99 §4.4"],
    rows: &["L-23", "K-19"],
    protocols: Protocols::Every,
};

/// Inputs for which a corrupted replica stands still, at most.
const ASLEEP_MAX: usize = 400;

/// Stands still now and then.
#[derive(Clone, Debug, Hash)]
pub struct Pause<P: Process> {
    asleep: BTreeMap<ReplicaId, Sleep<P>>,
}

#[derive(Clone, Debug, Hash)]
struct Sleep<P: Process> {
    left: usize,
    /// The inputs that arrived meanwhile: at most [`ASLEEP_MAX`].
    arrived: Vec<Input<P>>,
}

impl<P: Process> Default for Pause<P> {
    fn default() -> Self {
        Self { asleep: BTreeMap::new() }
    }
}

impl<P: Process> Adversary<P> for Pause<P> {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<P>,
        at: ReplicaId,
        input: Input<P>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<P>,
    ) {
        if let Some(sleep) = self.asleep.get_mut(&at) {
            sleep.arrived.push(input);
            sleep.left -= 1;
            if sleep.left == 0 {
                let arrived = self.asleep.remove(&at).map(|sleep| sleep.arrived).unwrap_or_default();
                for input in arrived {
                    byzantine.behave(at, input, out);
                }
            }
            return;
        }
        byzantine.behave(at, input, out);
        if once_in(200, "falls asleep", choose) {
            let left = 1 + choose.choose("for how long", ASLEEP_MAX);
            self.asleep.insert(at, Sleep { left, arrived: Vec::new() });
        }
    }
}
