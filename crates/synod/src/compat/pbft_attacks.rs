//! The attacks on PBFT for the [replica of release 0.2.0](super::pbft). Each step copies the corrupted replicas.
#![allow(missing_docs, reason = "the successors have the documentation")]

use super::pbft::{Replica, frozen_message, grown_input, grown_message, translating};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use synod_attacks::{Attack, Attacker, pbft};
use synod_kernel::{Address, Batch, Domain, Input, Membership, Message, Outbox, ReplicaId, Seq, Signer, View};
use synod_protocols::pbft::Replica as Successor;
use synod_testkit::adversary::{Adversary, ByzantineReplicas, ClientAdversary, Letter, Parting, Sent, Turn};
use synod_testkit::chooser::Chooser;

fn grown(byzantine: &ByzantineReplicas<Replica>) -> ByzantineReplicas<Successor> {
    byzantine.map(|replica| replica.0.clone())
}

/// Makes adversaries of the successor adversaries of the frozen replica.
macro_rules! adversaries {
    ($($name:ty),*) => {$(
        impl Adversary<Replica> for $name {
            fn step(
                &mut self,
                byzantine: &mut ByzantineReplicas<Replica>,
                at: ReplicaId,
                input: Input<Replica>,
                choose: &mut dyn Chooser,
                out: &mut Outbox<Replica>,
            ) {
                let mut replicas = grown(byzantine);
                translating(out, |out| self.step(&mut replicas, at, grown_input(input), choose, out));
                *byzantine = replicas.map(|replica| Replica(replica.clone()));
            }

            fn write(
                &mut self,
                byzantine: &ByzantineReplicas<Replica>,
                at: ReplicaId,
                message: &Message<Replica>,
                choose: &mut dyn Chooser,
            ) -> Vec<u8> {
                self.write(&grown(byzantine), at, &grown_message(message.clone()), choose)
            }

            fn parted(
                &mut self,
                byzantine: &ByzantineReplicas<Replica>,
                parting: &Parting,
                choose: &mut dyn Chooser,
            ) -> Vec<(ReplicaId, usize)> {
                self.parted(&grown(byzantine), parting, choose)
            }

            fn delay(
                &mut self,
                byzantine: &ByzantineReplicas<Replica>,
                link: (Address, Address),
                letter: Letter<'_, Replica>,
                choose: &mut dyn Chooser,
            ) -> Duration {
                let replicas = &grown(byzantine);
                match letter {
                    Letter::Message(message) => {
                        self.delay(replicas, link, Letter::Message(&grown_message(message.clone())), choose)
                    }
                    Letter::Request(request) => self.delay(replicas, link, Letter::Request(request), choose),
                    Letter::Reply(reply) => self.delay(replicas, link, Letter::Reply(reply), choose),
                }
            }

            fn take_turn(
                &mut self,
                byzantine: &ByzantineReplicas<Replica>,
                turn: &Turn<'_>,
                clients: &mut dyn ClientAdversary,
                choose: &mut dyn Chooser,
            ) -> Vec<Sent> {
                self.take_turn(&grown(byzantine), turn, clients, choose)
            }
        }
    )*};
}

adversaries! {
    Attacker<Successor>, pbft::Conspire, pbft::Equivocate, pbft::FalseCheckpoints, pbft::FalseHints,
    pbft::FloodLaterViews, pbft::Frame, pbft::HoardSuspicions, pbft::LastNumbers, pbft::Nudge, pbft::OddBatches,
    pbft::OtherKinds, pbft::PoisonState, pbft::RewriteSettled, pbft::ShadeReports, pbft::SlowPrimary,
    pbft::SuspectAlways, pbft::Swap, pbft::TwoNewViews, pbft::Unfounded, pbft::VotesForAll, pbft::WildNumbers,
    pbft::WithholdProposals
}

/// Every attack that PBFT has to tolerate.
pub fn gallery() -> Vec<Attack<Replica>> {
    let make = |number: usize| Attacker::new(pbft::catalogue()[number].adversary());
    pbft::catalogue()
        .iter()
        .zip(0..)
        .map(|(attack, number)| Attack::numbered(attack.description(), number, make))
        .collect()
}

#[derive(Clone)]
pub struct Free {
    pub domain: Domain,
    pub membership: Membership,
    pub signers: BTreeMap<ReplicaId, Arc<dyn Signer>>,
    pub batches: Vec<Batch>,
    pub places: Vec<Seq>,
    pub last_view: View,
}

impl Free {
    pub fn speak<'a>(
        &self,
        heard: impl Iterator<Item = &'a Message<Replica>>,
        say: &mut dyn FnMut(ReplicaId, Message<Replica>),
    ) {
        let Self { domain, membership, signers, batches, places, last_view } = self.clone();
        let heard: Vec<Message<Successor>> = heard.cloned().map(grown_message).collect();
        let say = &mut |by, message| frozen_message(message).into_iter().for_each(|message| say(by, message));
        pbft::Free { domain, membership, signers, batches, places, last_view }.speak(heard.iter(), say);
    }
}
