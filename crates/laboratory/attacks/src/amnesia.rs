//! A replica that forgets its vows, because its disk was rolled back or lost.
//!
//! The corrupted replica restarts from an empty log, or from an old one, and votes as if it had never voted since. With
//! f: two strong quorums share an honest replica that remembers. With f+1: too few remember, and two batches can be
//! decided at one sequence number if some replicas did not learn of the first. So the adversary also delays messages.

use crate::description::{Description, Protocols};
use crate::service::{Asked, Copy, Service};
use crate::strings::once_in;
use alloc::collections::{BTreeMap, VecDeque};
use alloc::vec::Vec;
use synod_kernel::{Effect, Input, Outbox, Process, Record, ReplicaId};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(crate) const DESCRIPTION: Description = Description {
    name: "amnesia",
    tells: "A corrupted replica restarts from an empty or old log and votes as if it had never voted since. It also \
        decides when messages arrive.",
    withstood: "Any two strong quorums share an honest replica that remembers its votes.",
    breaks: &["UniqueCertificates"],
    sources: &["PBFT-OSDI99 §2", "TWINS-21"],
    rows: &["B-04", "L-24"],
    protocols: Protocols::Every,
};

/// A Byzantine replica loses its log about once in this many inputs.
const LOSS: usize = 300;
/// Records kept, at most. A log that would grow beyond this is no longer written.
const RECORDS_MAX: usize = 8192;

/// Forgets.
#[derive(Clone, Debug, Hash)]
pub struct Amnesia<P: Process> {
    nodes: BTreeMap<ReplicaId, Node<P>>,
}

#[derive(Clone, Debug, Hash)]
struct Node<P: Process> {
    /// The core as it was before its first input as a corrupted replica.
    fresh: P,
    /// Whether it was corrupted while it ran. A core cannot start twice, so it then forgets back to that moment.
    was_running: bool,
    service: Service,
    /// Counts its restarts.
    life: Copy,
    log: Vec<Record<P>>,
    /// An older copy of the log.
    backup: Vec<Record<P>>,
}

impl<P: Process> Default for Amnesia<P> {
    fn default() -> Self {
        Self { nodes: BTreeMap::new() }
    }
}

impl<P: Process> Adversary<P> for Amnesia<P> {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<P>,
        at: ReplicaId,
        input: Input<P>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<P>,
    ) {
        let node = self.nodes.entry(at).or_insert_with(|| Node {
            fresh: byzantine.fork(at),
            was_running: !matches!(input, Input::Start { .. }),
            service: Service::default(),
            life: 0,
            log: Vec::new(),
            backup: Vec::new(),
        });
        let mut inner = Outbox::default();
        match &input {
            Input::Done(completion) => {
                let life = node.life;
                if node.service.complete(completion).contains(&life) {
                    byzantine.behave(at, input, &mut inner);
                }
            }
            Input::Start { .. } | Input::Deliver { .. } | Input::Request { .. } | Input::Timeout(_) => {
                byzantine.behave(at, input, &mut inner);
            }
        }
        node.perform(byzantine, at, inner, out);
        if once_in(LOSS, "backs up", choose) {
            node.backup.clone_from(&node.log);
        }
        if once_in(LOSS, "forgets", choose) {
            if once_in(2, "everything", choose) {
                node.backup.clear();
            }
            node.log.clone_from(&node.backup);
            node.life += 1;
            if node.was_running {
                return byzantine.core(at).clone_from(&node.fresh);
            }
            let mut inner = Outbox::default();
            byzantine.rewind(at, node.fresh.clone(), node.backup.clone(), &mut inner);
            node.perform(byzantine, at, inner, out);
        }
    }
}

impl<P: Process> Node<P> {
    /// Performs the effects of the core, and what follows from completions of the service that are already known.
    fn perform(
        &mut self,
        byzantine: &mut ByzantineReplicas<P>,
        at: ReplicaId,
        mut inner: Outbox<P>,
        out: &mut Outbox<P>,
    ) {
        let mut effects = VecDeque::from(inner.take());
        while let Some(effect) = effects.pop_front() {
            match effect {
                Effect::Ask(task) => match self.service.ask(self.life, task) {
                    Asked::Pass(task) => out.assign(task),
                    Asked::Known(completion) => {
                        byzantine.behave(at, Input::Done(completion), &mut inner);
                        effects.extend(inner.take());
                    }
                    Asked::Nothing => {}
                },
                Effect::Persist(record) if self.log.len() < RECORDS_MAX => self.log.push(record),
                Effect::Persist(_) => {}
                Effect::Compact(records) => self.log = records,
                effect => out.append([effect]),
            }
        }
    }
}
