//! Lying clients sign requests that only corrupted replicas receive, until one of these is the primary.
//!
//! It then proposes such a request to just as many replicas as are needed to decide it together with the corrupted
//! ones, and to the rest another request with the same id. No honest replica has seen either before, so those that got
//! the other one have to learn the decision from the few that know it. Now and then an honest replica receives one of
//! the two in advance, and waits for it.
//!
//! With f: every new view contains what was decided, with its batch, because any two strong quorums share an honest
//! replica. With f+1: both are decided.

use super::catalogue::HERE;
use super::equivocate::Equivocate;
use crate::clients::numbers::Numbers;
use crate::description::Description;
use crate::strings::{once_in, victim};
use alloc::collections::BTreeMap;
use alloc::vec;
use alloc::vec::Vec;
use synod_kernel::{Batch, ClientId, Input, Outbox, ReplicaId};
use synod_protocols::pbft::Replica;
use synod_testkit::adversary::{Adversary, ByzantineReplicas, ClientAdversary, Sent, Turn};
use synod_testkit::chooser::Chooser;

/// The attack that needs lying clients, too. They take part in every run of it that can have any.
pub const CONSPIRE: &str = "conspire";

pub(super) const DESCRIPTION: Description = Description {
    name: CONSPIRE,
    tells: "Lying clients sign two requests with one id and show them only to corrupted replicas. A corrupted primary \
        gets one decided by as few replicas as possible, and proposes the other to the rest.",
    withstood: "What a few replicas decided is decided by all, even if no honest replica had seen the request before.",
    breaks: &["Agreement"],
    sources: &["PBFT-OSDI99 §4.2", "PBFT-OSDI99 §4.4"],
    rows: &["B-21", "C-03", "L-02"],
    protocols: HERE,
};

/// Clients and replicas that cooperate.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Conspire {
    replicas: Equivocate,
    numbers: Numbers,
    /// Whether each client takes part. The others run another attack, because two attacks cannot number the same
    /// client's requests.
    takes_part: BTreeMap<ClientId, bool>,
}

impl Adversary<Replica> for Conspire {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        self.replicas.step(byzantine, at, input, choose, out);
    }

    fn take_turn(
        &mut self,
        byzantine: &ByzantineReplicas<Replica>,
        turn: &Turn<'_>,
        clients: &mut dyn ClientAdversary,
        choose: &mut dyn Chooser,
    ) -> Vec<Sent> {
        let drawn = || !once_in(3, "does something else", choose);
        if !*self.takes_part.entry(turn.client()).or_insert_with(drawn) {
            return clients.take_turn(turn, choose);
        }
        let (session, id) = self.numbers.next(turn);
        let secret = turn.operations.clone().map(|operation| turn.sign(session, id, vec![operation]));
        let waits = if once_in(4, "somebody waits for it", choose) { victim(byzantine, choose) } else { None };
        let mut sent: Vec<Sent> = secret.iter().map(Sent::kept).collect();
        sent.extend(Sent::to_each(waits, &secret[0]));
        self.replicas.conspire(secret.map(|request| Batch::new(vec![request])));
        sent
    }
}
