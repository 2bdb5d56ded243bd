//! Mishandles clients' requests: drops them, repeats them, or relays them to the wrong replicas.
//!
//! With f or more: requests are signed and executed once, so wherever they turn up they are either new or already
//! answered.

use crate::description::{Description, Protocols};
use crate::strings::{victim, wishes};
use synod_kernel::{Effect, Input, Outbox, Process, ReplicaId, Request};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(crate) const DESCRIPTION: Description = Description {
    name: "misroute",
    tells: "The corrupted replicas drop clients' requests, repeat them, or relay them to the wrong replicas.",
    withstood: "Every request is executed once, and its client gets an answer.",
    breaks: &[],
    sources: &["PBFT-OSDI99 §4.1"],
    rows: &["C-05", "C-06", "L-06"],
    protocols: Protocols::Every,
};

/// How often a request is relayed, at most.
const TIMES_MAX: usize = 4;

/// Relays requests badly.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Misroute;

/// Relays a request to randomly drawn replicas, up to [`TIMES_MAX`] times.
fn scatter<P: Process>(
    byzantine: &ByzantineReplicas<P>,
    request: &Request,
    choose: &mut dyn Chooser,
    out: &mut Outbox<P>,
) {
    for _ in 0..choose.choose("times", TIMES_MAX + 1) {
        if let Some(to) = victim(byzantine, choose) {
            out.forward(to, request.clone());
        }
    }
}

impl<P: Process> Adversary<P> for Misroute {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<P>,
        at: ReplicaId,
        input: Input<P>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<P>,
    ) {
        if let Input::Request { request, .. } = &input {
            match choose.choose("request", 3) {
                0 => return,
                1 => return scatter(byzantine, request, choose, out),
                _ => {}
            }
        }
        for effect in wishes(byzantine, at, input) {
            match effect {
                Effect::Forward { request, .. } => scatter(byzantine, &request, choose, out),
                effect => out.append([effect]),
            }
        }
    }
}
