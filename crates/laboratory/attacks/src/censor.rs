//! Ignores the requests of one client.
//!
//! With f: the other replicas relay the client's requests, wait for them, and replace a primary that orders everything
//! else. With f+1: the same, since the corrupted replicas vote for what others propose even if they ignored the
//! request.

use crate::description::{Description, Protocols};
use crate::strings::wishes;
use synod_kernel::{ClientId, Effect, Input, Outbox, Process, ReplicaId};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(crate) const DESCRIPTION: Description = Description {
    name: "censor",
    tells: "The corrupted replicas serve all clients but one, whose requests they drop and whom they never answer.",
    withstood: "Other replicas wait for that client's requests, and replace a primary that does not order them.",
    breaks: &[],
    sources: &["PBFT-OSDI99 §4.1"],
    rows: &["L-06"],
    protocols: Protocols::Every,
};

/// Ignores one client.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Censor {
    /// The first client that the corrupted replicas heard of.
    ignored: Option<ClientId>,
}

impl<P: Process> Adversary<P> for Censor {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<P>,
        at: ReplicaId,
        input: Input<P>,
        _: &mut dyn Chooser,
        out: &mut Outbox<P>,
    ) {
        if let Input::Request { request, .. } = &input {
            let client = request.key().client;
            if *self.ignored.get_or_insert(client) == client {
                return;
            }
        }
        for effect in wishes(byzantine, at, input) {
            match effect {
                Effect::Reply { to, .. } if Some(to) == self.ignored => {}
                effect => out.append([effect]),
            }
        }
    }
}
