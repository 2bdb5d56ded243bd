//! Sends messages to some replicas only.
//!
//! Each corrupted replica draws which others it ignores, for good, or until it draws again. With f: the ignored
//! replicas learn from others what was decided. With f+1: if they ignore all honest replicas, none of these gets a
//! quorum.

use crate::description::{Description, Protocols};
use crate::strings::{once_in, receivers, say, wishes};
use alloc::collections::{BTreeMap, BTreeSet};
use synod_kernel::{Effect, Input, Outbox, Process, ReplicaId};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(crate) const DESCRIPTION: Description = Description {
    name: "selective",
    tells: "Each corrupted replica sends messages to some replicas and none to the others, for good or until it \
        chooses again.",
    withstood: "Replicas that get no messages learn from others what was decided.",
    breaks: &["Liveness"],
    sources: &["PBFT-OSDI99 §4.4", "AARDVARK-09"],
    rows: &["L-13", "L-14", "B-19"],
    protocols: Protocols::Every,
};

/// A fickle replica draws again about once in this many inputs.
const FICKLE: usize = 200;

/// Sends messages to some replicas only.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Selective {
    /// The replicas that each corrupted one ignores.
    ignored: BTreeMap<ReplicaId, BTreeSet<ReplicaId>>,
    /// The corrupted replicas that draw again now and then.
    fickle: BTreeSet<ReplicaId>,
}

impl<P: Process> Adversary<P> for Selective {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<P>,
        at: ReplicaId,
        input: Input<P>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<P>,
    ) {
        if !self.ignored.contains_key(&at) && once_in(2, "fickle", choose) {
            self.fickle.insert(at);
        }
        let changes = self.fickle.contains(&at) && once_in(FICKLE, "changes its mind", choose);
        if changes || !self.ignored.contains_key(&at) {
            let mut ignored = BTreeSet::new();
            for id in byzantine.honest() {
                if once_in(2, "ignored", choose) {
                    ignored.insert(id);
                }
            }
            self.ignored.insert(at, ignored);
        }
        let ignored = &self.ignored[&at];
        for effect in wishes(byzantine, at, input) {
            match effect {
                Effect::Send { to, message } => {
                    let heard = receivers(byzantine, at, to).into_iter().filter(|to| !ignored.contains(to));
                    for to in heard {
                        say(to, message.clone(), out);
                    }
                }
                Effect::Forward { to, .. } if ignored.contains(&to) => {}
                effect => out.append([effect]),
            }
        }
    }
}
