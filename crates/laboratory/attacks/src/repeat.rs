//! Sends every message several times.
//!
//! With f or more: the same as sending it once, since a vote counts once for its author.

use crate::description::{Description, Protocols};
use crate::strings::wishes;
use synod_kernel::{Effect, Input, Outbox, Process, ReplicaId};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(crate) const DESCRIPTION: Description = Description {
    name: "repeat",
    tells: "The corrupted replicas send every message up to five times, to replicas and to clients.",
    withstood: "A repeated message counts once, and uses up only its sender's own share of resources.",
    breaks: &[],
    sources: &["PBFT-OSDI99 §4.2", "AARDVARK-09"],
    rows: &["B-20", "D-16", "C-14"],
    protocols: Protocols::Every,
};

/// How often a message is sent, at most.
const TIMES_MAX: usize = 5;

/// Repeats its messages.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Repeat;

impl<P: Process> Adversary<P> for Repeat {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<P>,
        at: ReplicaId,
        input: Input<P>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<P>,
    ) {
        for effect in wishes(byzantine, at, input) {
            let is_said = matches!(effect, Effect::Send { .. } | Effect::Forward { .. } | Effect::Reply { .. });
            let times = if is_said { 1 + choose.choose("times", TIMES_MAX) } else { 1 };
            out.append(core::iter::repeat_n(effect, times));
        }
    }
}
