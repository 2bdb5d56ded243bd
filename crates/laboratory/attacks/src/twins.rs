//! Runs two honest copies of each corrupted replica with one key. Each copy talks to its own block of the cluster.
//!
//! Neither copy lies. Together they send conflicting messages wherever their blocks see different things. If the
//! network is partitioned round by round, the copies are partitioned with it, and a scheduler can enumerate all ways to
//! do so. Otherwise there are two halves, which are drawn anew now and then. With f: at most one block gets a quorum.
//! With f+1: two may. [TWINS-21]
//!
//! The copies are made before their first input, and differ only in what they receive. They share what a replica has
//! only once: its service and its timers. A timer that both arm fires when the later one is due, as if the clock of the
//! other copy were slow. Copies of different replicas reach each other only within a block, like everybody else; a
//! message counts as sent from the block that its sender is in when it arrives.

use crate::description::{Description, Protocols};
use crate::service::{Asked, Copy, Service};
use crate::strings::{once_in, receivers, say};
use alloc::collections::{BTreeMap, VecDeque};
use alloc::vec::Vec;
use synod_kernel::{Address, Effect, Input, Message, Outbox, Process, ReplicaId};
use synod_testkit::adversary::{Adversary, ByzantineReplicas, Parting};
use synod_testkit::chooser::Chooser;

pub(crate) const DESCRIPTION: Description = Description {
    name: "twins",
    tells: "Each corrupted replica runs as two honest copies with one key, and each copy talks to its own half of the \
        cluster.",
    withstood: "At most one half gets a quorum, and the other half learns from it.",
    breaks: &["Agreement"],
    sources: &["TWINS-21"],
    rows: &["R-11", "L-01", "B-01", "B-02", "V-11"],
    protocols: Protocols::Every,
};

/// The halves are drawn anew about once in this many inputs.
const ROUND: usize = 400;
/// Messages between corrupted replicas whose sending copy is remembered until they arrive, at most. Older ones are
/// lost.
const IN_FLIGHT_MAX: usize = 1024;
/// The copies of one replica.
const COPIES: [Copy; 2] = [0, 1];

/// The second copies, and the blocks.
#[derive(Clone, Debug, Hash)]
pub struct Twins<P: Process> {
    pairs: BTreeMap<ReplicaId, Pair<P>>,
    sides: Sides,
    /// Messages of copies to other corrupted replicas, and which copy sent them.
    in_flight: VecDeque<(ReplicaId, ReplicaId, Copy, Message<P>)>,
}

#[derive(Clone, Debug, Hash)]
struct Pair<P: Process> {
    /// The second copy. The first is the core that the replica has anyway.
    twin: P,
    service: Service,
}

/// The block of each replica and of each copy.
#[derive(Clone, Debug, Hash)]
struct Sides {
    drawn_by: DrawnBy,
    honest: BTreeMap<ReplicaId, usize>,
    /// The blocks of both copies of each corrupted replica.
    copies: BTreeMap<ReplicaId, [usize; 2]>,
}

/// What determines the blocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum DrawnBy {
    Nobody,
    /// The attack draws halves itself, for some time.
    Us,
    /// The simulated network is partitioned, and says how.
    Network,
}

impl<P: Process> Default for Twins<P> {
    fn default() -> Self {
        let sides = Sides { drawn_by: DrawnBy::Nobody, honest: BTreeMap::new(), copies: BTreeMap::new() };
        Self { pairs: BTreeMap::new(), sides, in_flight: VecDeque::new() }
    }
}

impl<P: Process> Adversary<P> for Twins<P> {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<P>,
        at: ReplicaId,
        input: Input<P>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<P>,
    ) {
        self.sides.halve(byzantine, choose);
        let fork = || Pair { twin: byzantine.fork(at), service: Service::default() };
        let mut pair = self.pairs.remove(&at).unwrap_or_else(fork);
        for copy in self.hearing(byzantine, at, &mut pair, &input, choose) {
            self.live(Twin { at, copy }, &mut pair, byzantine, input.clone(), out);
        }
        self.pairs.insert(at, pair);
    }

    fn parted(
        &mut self,
        byzantine: &ByzantineReplicas<P>,
        parting: &Parting,
        choose: &mut dyn Chooser,
    ) -> Vec<(ReplicaId, usize)> {
        self.sides.drawn_by = DrawnBy::Network;
        self.sides.honest = byzantine.honest().map(|id| (id, parting.of(id).unwrap_or(0))).collect();
        self.sides.copies = byzantine.ids().map(|id| (id, COPIES.map(|_| parting.draw_one(choose)))).collect();
        self.sides.copies.iter().flat_map(|(&id, blocks)| blocks.map(|block| (id, block))).collect()
    }
}

impl Sides {
    /// Draws halves, if it is time and the network has no partition of its own.
    fn halve<P: Process>(&mut self, byzantine: &ByzantineReplicas<P>, choose: &mut dyn Chooser) {
        let is_due = match self.drawn_by {
            DrawnBy::Network => false,
            DrawnBy::Nobody => true,
            DrawnBy::Us => once_in(ROUND, "new halves", choose),
        };
        if is_due {
            self.drawn_by = DrawnBy::Us;
            self.honest = byzantine.honest().map(|id| (id, usize::from(once_in(2, "half", choose)))).collect();
            self.copies = byzantine.ids().map(|id| (id, [0, 1])).collect();
        }
    }

    /// The block of a copy.
    fn of(&self, id: ReplicaId, copy: Copy) -> Option<usize> {
        self.copies.get(&id).map(|blocks| if copy == 0 { blocks[0] } else { blocks[1] })
    }

    /// The copies of a replica that are in a block.
    fn copies_in(&self, id: ReplicaId, block: Option<usize>) -> Vec<Copy> {
        COPIES.into_iter().filter(|copy| block.is_some() && self.of(id, *copy) == block).collect()
    }
}

/// One of the two copies of the corrupted replica `at`.
#[derive(Clone, Copy)]
struct Twin {
    at: ReplicaId,
    copy: Copy,
}

impl<P: Process> Twins<P> {
    /// The copies that receive an input.
    fn hearing(
        &mut self,
        byzantine: &ByzantineReplicas<P>,
        at: ReplicaId,
        pair: &mut Pair<P>,
        input: &Input<P>,
        choose: &mut dyn Chooser,
    ) -> Vec<Copy> {
        match input {
            Input::Deliver { from, message } if byzantine.contains(*from) => self.arrived(*from, at, message),
            Input::Deliver { from, .. } | Input::Request { from: Address::Replica(from), .. }
                if !byzantine.contains(*from) =>
            {
                self.sides.copies_in(at, self.sides.honest.get(from).copied())
            }
            // Two machines do not receive a request at the same time; copies that receive everything at once propose
            // the same.
            Input::Request { from: Address::Client(_), .. } => match choose.choose("who hears a request", 3) {
                0 => COPIES.into(),
                1 => [0].into(),
                _ => [1].into(),
            },
            Input::Done(completion) => pair.service.complete(completion),
            Input::Start { .. } | Input::Deliver { .. } | Input::Request { .. } | Input::Timeout(_) => COPIES.into(),
        }
    }

    /// The copies that receive a message from a copy of another corrupted replica: those in its block.
    fn arrived(&mut self, from: ReplicaId, at: ReplicaId, message: &Message<P>) -> Vec<Copy> {
        let sent =
            |(by, to, _, said): &(ReplicaId, ReplicaId, Copy, Message<P>)| (*by, *to) == (from, at) && said == message;
        let Some((_, _, copy, _)) = self.in_flight.iter().position(sent).and_then(|index| self.in_flight.remove(index))
        else {
            return Vec::new();
        };
        self.sides.copies_in(at, self.sides.of(from, copy))
    }

    /// A copy processes an input, and sends the results to its block.
    fn live(
        &mut self,
        twin: Twin,
        pair: &mut Pair<P>,
        byzantine: &mut ByzantineReplicas<P>,
        input: Input<P>,
        out: &mut Outbox<P>,
    ) {
        let Twin { at, copy } = twin;
        let mut inputs = VecDeque::from([input]);
        let mut inner = Outbox::default();
        while let Some(input) = inputs.pop_front() {
            let core = if copy == 0 { byzantine.core(at) } else { &mut pair.twin };
            core.step(input, &mut inner);
            for effect in inner.take() {
                match effect {
                    Effect::Ask(task) => match pair.service.ask(copy, task) {
                        Asked::Pass(task) => out.assign(task),
                        Asked::Known(completion) => inputs.push_back(Input::Done(completion)),
                        Asked::Nothing => {}
                    },
                    Effect::Send { to, message } => {
                        for to in receivers(byzantine, at, to) {
                            self.tell(twin, to, &message, byzantine, out);
                        }
                    }
                    Effect::Forward { to, request } => {
                        if byzantine.contains(to) || self.is_together(at, copy, to) {
                            out.append([Effect::Forward { to, request }]);
                        }
                    }
                    // The other copy may still need the timer.
                    Effect::Disarm(_) | Effect::Persist(_) | Effect::Compact(_) => {}
                    effect => out.append([effect]),
                }
            }
        }
    }

    /// Whether an honest replica is in the block of a copy.
    fn is_together(&self, id: ReplicaId, copy: Copy, honest: ReplicaId) -> bool {
        self.sides.honest.get(&honest).copied() == self.sides.of(id, copy)
    }

    /// A copy sends a message to one replica, which receives it if both are in one block.
    fn tell(
        &mut self,
        twin: Twin,
        to: ReplicaId,
        message: &Message<P>,
        byzantine: &ByzantineReplicas<P>,
        out: &mut Outbox<P>,
    ) {
        let Twin { at, copy } = twin;
        if byzantine.contains(to) {
            if self.in_flight.len() == IN_FLIGHT_MAX {
                self.in_flight.pop_front();
            }
            self.in_flight.push_back((at, to, copy, message.clone()));
        } else if !self.is_together(at, copy, to) {
            return;
        }
        say(to, message.clone(), out);
    }
}
