//! Decides when all messages arrive, including replies and requests, while the adversary controls the network.
//!
//! The hardest case for a protocol is a replica that knows something which the others do not know yet, just when the
//! view changes. So for a while everything that one replica receives, or sends, arrives in time, and everything else
//! late, or the other way round; then it is another one's turn. Meanwhile the corrupted replicas carry on with any
//! other attack.
//!
//! With f: an asynchronous network may do the same, so the protocol stays safe, and makes progress when the network
//! recovers. With f+1: the delays add nothing to the other attack.

use crate::description::{Description, Protocols};
use crate::strings::victim;
use alloc::vec::Vec;
use core::time::Duration;
use synod_kernel::{Address, Input, Message, Outbox, Process, ReplicaId};
use synod_testkit::adversary::{Adversary, ByzantineReplicas, ClientAdversary, Honest, Letter, Parting, Sent, Turn};
use synod_testkit::chooser::Chooser;

/// The attack that has no effect where the adversary does not control the network.
pub const SCHEDULE: &str = "schedule";

pub(crate) const DESCRIPTION: Description = Description {
    name: SCHEDULE,
    tells: "The corrupted replicas follow the protocol, but decide when all messages arrive: one replica learns early \
        what the others learn much later, then it is another one's turn.",
    withstood: "Nothing is decided twice, and the cluster goes on once messages arrive in time.",
    breaks: &[],
    sources: &["PBFT-OSDI99 §2"],
    rows: &["N-07", "V-06"],
    protocols: Protocols::Every,
};

/// Messages for which a plan is in force, at most.
const PLAN_MAX: usize = 300;
/// The delay of late messages, in milliseconds: up to the timeout of a view, and beyond.
const LATE: [u64; 4] = [5, 20, 100, 400];

/// Whose messages are late.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
enum Plan {
    /// Nobody's.
    #[default]
    Nobody,
    /// All but those to this one.
    AllButTo(ReplicaId),
    /// All but those from this one.
    AllButFrom(ReplicaId),
    /// Those to this one.
    To(ReplicaId),
    /// Those from this one.
    From(ReplicaId),
    /// Each one with a chance of one half.
    Any,
}

/// Does what `A` does, and also decides when messages arrive.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Schedule<A = Honest> {
    mind: A,
    plan: Plan,
    late: Duration,
    /// Messages for which the plan is still in force.
    left: usize,
}

impl<A> Schedule<A> {
    fn change_plan<P: Process>(&mut self, byzantine: &ByzantineReplicas<P>, choose: &mut dyn Chooser) {
        self.left = 1 + choose.choose("messages of a plan", PLAN_MAX);
        self.late = Duration::from_millis(LATE[choose.choose("how late", LATE.len())]);
        self.plan = victim(byzantine, choose).map_or(Plan::Nobody, |one| match choose.choose("whose are late", 6) {
            0 => Plan::Nobody,
            1 => Plan::AllButTo(one),
            2 => Plan::AllButFrom(one),
            3 => Plan::To(one),
            4 => Plan::From(one),
            _ => Plan::Any,
        });
    }
}

impl<P: Process, A: Adversary<P>> Adversary<P> for Schedule<A> {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<P>,
        at: ReplicaId,
        input: Input<P>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<P>,
    ) {
        self.mind.step(byzantine, at, input, choose, out);
    }

    fn write(
        &mut self,
        byzantine: &ByzantineReplicas<P>,
        at: ReplicaId,
        said: &Message<P>,
        choose: &mut dyn Chooser,
    ) -> Vec<u8> {
        self.mind.write(byzantine, at, said, choose)
    }

    fn parted(
        &mut self,
        byzantine: &ByzantineReplicas<P>,
        parting: &Parting,
        choose: &mut dyn Chooser,
    ) -> Vec<(ReplicaId, usize)> {
        self.mind.parted(byzantine, parting, choose)
    }

    fn delay(
        &mut self,
        byzantine: &ByzantineReplicas<P>,
        (from, to): (Address, Address),
        _: Letter<'_, P>,
        choose: &mut dyn Chooser,
    ) -> Duration {
        if self.left == 0 {
            self.change_plan(byzantine, choose);
        }
        self.left -= 1;
        let is_late = match self.plan {
            Plan::Nobody => false,
            Plan::AllButTo(one) => to != Address::Replica(one),
            Plan::AllButFrom(one) => from != Address::Replica(one),
            Plan::To(one) => to == Address::Replica(one),
            Plan::From(one) => from == Address::Replica(one),
            Plan::Any => choose.choose("late", 2) == 1,
        };
        if is_late { self.late } else { Duration::ZERO }
    }

    fn take_turn(
        &mut self,
        byzantine: &ByzantineReplicas<P>,
        turn: &Turn<'_>,
        clients: &mut dyn ClientAdversary,
        choose: &mut dyn Chooser,
    ) -> Vec<Sent> {
        self.mind.take_turn(byzantine, turn, clients, choose)
    }
}
