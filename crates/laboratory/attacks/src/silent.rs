//! Sends nothing, ever.
//!
//! With f: harmless; a silent primary is replaced. With f+1: nothing is ordered any more, but nothing that was is lost.
//! This is also what a stopped process looks like.

use crate::description::{Description, Protocols};
use synod_kernel::{Input, Outbox, Process, ReplicaId};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(crate) const DESCRIPTION: Description = Description {
    name: "silent",
    tells: "The corrupted replicas receive everything and send nothing, ever.",
    withstood: "A silent primary is replaced, and the others go on without the silent replicas.",
    breaks: &["Liveness"],
    sources: &["PBFT-OSDI99 §4.4"],
    rows: &["L-07", "B-19"],
    protocols: Protocols::Every,
};

/// Receives everything and answers nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Silent;

impl<P: Process> Adversary<P> for Silent {
    fn step(
        &mut self,
        _: &mut ByzantineReplicas<P>,
        _: ReplicaId,
        _: Input<P>,
        _: &mut dyn Chooser,
        _: &mut Outbox<P>,
    ) {
    }
}
