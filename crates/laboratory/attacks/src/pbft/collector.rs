//! A collector that keeps its certificates from all backups, or from some.
//!
//! With f or more: the backups ask each other for their votes, so this costs the time until they notice. [SBFT-19]

use crate::description::{Description, Protocols};
use crate::strings::{receivers, say, wishes};
use alloc::collections::BTreeSet;
use synod_kernel::{Effect, Input, Message, Outbox, Protocol, ReplicaId};
use synod_protocols::pbft::{Hint, Replica};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION: Description = Description {
    name: "withhold-certificates",
    tells: "A primary collects the votes, and keeps the certificates from all backups or from some.",
    withstood: "Backups that wait for a whole status interval ask the others to send their votes directly.",
    breaks: &[],
    sources: &["SBFT-19"],
    rows: &["L-13"],
    protocols: Protocols::Only(&[Protocol::LinearPbft.name()]),
};

/// Withholds certificates.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct WithholdCertificates {
    victims: Option<BTreeSet<ReplicaId>>,
}

impl Adversary<Replica> for WithholdCertificates {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        let victims = self.victims.get_or_insert_with(|| {
            let mut victims = BTreeSet::new();
            for id in byzantine.honest() {
                if choose.choose("spared", 4) != 3 {
                    victims.insert(id);
                }
            }
            victims
        });
        for effect in wishes(byzantine, at, input) {
            match effect {
                Effect::Send { to, message: message @ Message::Hint(Hint::Prepares(_) | Hint::Commits(_)) } => {
                    let spared = receivers(byzantine, at, to).into_iter().filter(|to| !victims.contains(to));
                    for to in spared {
                        say(to, message.clone(), out);
                    }
                }
                effect => out.append([effect]),
            }
        }
    }
}
