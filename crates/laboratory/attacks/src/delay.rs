//! Holds the messages of corrupted replicas back, and sends them later in another order.
//!
//! With f or more: an asynchronous network may do the same, so this costs only time.

use crate::description::{Description, Protocols};
use crate::strings::{once_in, wishes};
use alloc::vec::Vec;
use synod_kernel::{Effect, Input, Outbox, Process, ReplicaId};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(crate) const DESCRIPTION: Description = Description {
    name: "delay",
    tells: "The corrupted replicas hold their messages back, and send them later in another order.",
    withstood: "A primary that is too slow is replaced. Late messages are ignored, or are still useful.",
    breaks: &[],
    sources: &["AARDVARK-09"],
    rows: &["L-08", "B-17"],
    protocols: Protocols::Every,
};

/// Messages held back, at most.
const HELD_MAX: usize = 1024;

/// Sends everything later.
#[derive(Clone, Debug, Hash)]
pub struct Delay<P: Process> {
    held: Vec<(ReplicaId, Effect<P>)>,
}

impl<P: Process> Default for Delay<P> {
    fn default() -> Self {
        Self { held: Vec::new() }
    }
}

impl<P: Process> Adversary<P> for Delay<P> {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<P>,
        at: ReplicaId,
        input: Input<P>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<P>,
    ) {
        for effect in wishes(byzantine, at, input) {
            match effect {
                Effect::Send { .. } | Effect::Forward { .. } | Effect::Reply { .. }
                    if self.held.len() < HELD_MAX && !once_in(4, "at once", choose) =>
                {
                    self.held.push((at, effect));
                }
                effect => out.append([effect]),
            }
        }
        // From the end, because `swap_remove` moves the last element to the place of the removed one.
        for index in (0..self.held.len()).rev() {
            if self.held[index].0 == at && once_in(32, "let go", choose) {
                let (_, effect) = self.held.swap_remove(index);
                out.append([effect]);
            }
        }
    }
}
