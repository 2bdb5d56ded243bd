//! One instance of a protocol with its gate and its numbering, behind an interface that names no protocol.
//!
//! So only this module is compiled once for each protocol. Messages and records cross it as bytes.

use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use synod_attacks::Attack;
use synod_kernel::adversary::{ByzantineReplicas, Corrupted};
use synod_kernel::codec::decode_own;
use synod_kernel::descriptor::Cluster;
use synod_kernel::gate::{Admitted, Gate, LogCommand};
use synod_kernel::process::{Binding, Memory, Question};
use synod_kernel::signature::Author;
use synod_kernel::symbolic::Referee;
use synod_kernel::{
    Address, ClientId, Completion, Decode, Digest, Effect, Encode, Input, Message, Outbox, Process, Protocol,
    ReplicaId, Reply, Request, Scope, Seq, Signer, Status, Target, Task, Unverified,
};
use synod_protocols::{byzantine_paxos, paxos, pbft};
use synod_state::handover::Numbering;

/// What can happen to an instance. Sequence numbers are those of the cluster.
pub(crate) enum Stimulus {
    Start {
        records: Vec<Vec<u8>>,
        executed: Seq,
        state: Digest,
    },
    Frame {
        from: ReplicaId,
        bytes: Bytes,
    },
    Request {
        from: Address,
        request: Request,
    },
    Timeout(u64),
    /// A task is done, and the executor has this closed state.
    Done(Completion, Option<Seq>),
    /// So many commands to the log are durable.
    Durable(u64),
}

/// What has passed the gate.
pub(crate) enum Output {
    Log(LogCommand),
    Send {
        to: Target,
        bytes: Bytes,
        vow: Option<(Question, Digest)>,
    },
    Forward {
        to: ReplicaId,
        request: Request,
    },
    Reply {
        to: ClientId,
        reply: Reply,
    },
    Arm {
        ticket: u64,
        after: Duration,
    },
    /// With the commands to the log that came before it.
    Ask(Task, u64),
}

/// A replica of any protocol.
pub(crate) trait Instance {
    fn resume(&mut self, memory: Memory, nonce: u64) -> bool;
    /// None if a frame is refused.
    fn step(&mut self, stimulus: Stimulus, referee: &Referee) -> Option<Vec<Output>>;
    /// Whether a frame has signatures, and they are valid in the epoch of this instance.
    fn is_convinced_by(&self, bytes: Bytes, referee: &Referee) -> bool;
    fn status(&self) -> Status;
    fn frontier(&self) -> Option<Seq>;
    fn has_forgotten(&self) -> bool;
    /// How many commands to the log were given.
    fn commanded(&self) -> u64;
}

/// Decodes and verifies what has arrived.
pub(crate) fn receive<T: Decode>(bytes: Bytes, scope: &Scope, referee: &Referee) -> Option<T> {
    Unverified::<T>::decode(bytes, scope).ok()?.verify(referee).ok()
}

/// The replica of the protocol that a descriptor names, which carries out an attack if one is given.
pub(crate) fn create(
    cluster: &Cluster,
    id: ReplicaId,
    referee: &Referee,
    attack: Option<Attack<pbft::Replica>>,
) -> Box<dyn Instance> {
    let (scope, parameters) = (*cluster.scope(), cluster.contents().parameters);
    let signer: Arc<dyn Signer> = Arc::new(referee.signer(Author::Replica(id)));
    // Half of the replicas keep no history, so that those who lag have to fetch states.
    let history = if id.get().is_multiple_of(2) { 0 } else { 16 << 10 };
    let config = match cluster.contents().protocol {
        mode @ (Protocol::Pbft | Protocol::SpeculativePbft | Protocol::LinearPbft) => {
            pbft::Config::of(scope, parameters, signer.clone()).in_mode(mode)
        }
        Protocol::ByzantinePaxos => byzantine_paxos::config(scope, parameters, signer.clone()),
        Protocol::Paxos | Protocol::GuardedPaxos => {
            let config = paxos::Config::of(scope, parameters, signer).with_history(history);
            return Driven::boxed(paxos::Replica::new(config), cluster);
        }
    };
    let replica =
        pbft::Replica::new(config.with_history(history).with_replica_clients(&cluster.contents().replica_clients()));
    let Some(attack) = attack else { return Driven::boxed(replica, cluster) };
    let nobody = ByzantineReplicas::new(scope.domain, scope.membership);
    Driven::boxed(Corrupted::new(id, nobody, replica, signer, attack.adversary()), cluster)
}

struct Driven<P: Process> {
    process: P,
    scope: Scope,
    gate: Gate<P>,
    numbering: Numbering,
    /// The ticket of each timer that is armed.
    timers: BTreeMap<P::Timer, u64>,
    tickets: u64,
}

impl<P: Process> Driven<P> {
    fn boxed(process: P, cluster: &Cluster) -> Box<dyn Instance> {
        let (scope, numbering) = (*cluster.scope(), Numbering::new(cluster.start()));
        Box::new(Self { process, scope, gate: Gate::new(&[]), numbering, timers: BTreeMap::new(), tickets: 0 })
    }

    fn feed(&mut self, input: Option<Input<P>>, outputs: &mut Vec<Output>) {
        let Some(input) = input else { return };
        let mut outbox = Outbox::default();
        self.process.step(input, &mut outbox);
        for effect in outbox.take() {
            let effect = if let Effect::Ask(task) = effect { Effect::Ask(self.numbering.task(task)) } else { effect };
            self.admit(effect, outputs);
        }
    }

    fn admit(&mut self, effect: Effect<P>, outputs: &mut Vec<Output>) {
        match self.gate.admit(effect) {
            Admitted::Now(effect) => outputs.extend(self.translate(effect, self.gate.commanded())),
            Admitted::Log(command) => outputs.push(Output::Log(command)),
            Admitted::Held | Admitted::Elided => {}
        }
    }

    fn translate(&mut self, effect: Effect<P>, position: u64) -> Option<Output> {
        match effect {
            Effect::Send { to, message } => {
                let vow = if let Message::Vow(vow) = &message { Some((vow.question(), vow.answer())) } else { None };
                Some(Output::Send { to, bytes: message.to_bytes().into(), vow })
            }
            Effect::Forward { to, request } => Some(Output::Forward { to, request }),
            Effect::Reply { to, reply } => Some(Output::Reply { to, reply }),
            Effect::Arm { timer, after } => {
                self.tickets += 1;
                self.timers.insert(timer, self.tickets);
                Some(Output::Arm { ticket: self.tickets, after })
            }
            Effect::Disarm(timer) => self.timers.remove(&timer).and(None),
            Effect::Ask(task) => Some(Output::Ask(task, position)),
            Effect::Persist(_) | Effect::Compact(_) | Effect::Applied(_) | Effect::Note(_) => None,
        }
    }
}

impl<P: Process> Instance for Driven<P> {
    fn resume(&mut self, memory: Memory, nonce: u64) -> bool {
        self.process.resume(memory, nonce)
    }

    fn step(&mut self, stimulus: Stimulus, referee: &Referee) -> Option<Vec<Output>> {
        let (mut outputs, mut closing) = (Vec::new(), None);
        let input = match stimulus {
            Stimulus::Start { records, executed, state } => {
                let decode = |bytes: Vec<u8>| decode_own(bytes.into(), &self.scope).expect("a log holds records");
                let records: Vec<_> = records.into_iter().map(decode).collect();
                self.gate = Gate::new(&records);
                Some(Input::Start { records, executed: self.numbering.of_instance(executed), state })
            }
            Stimulus::Frame { from, bytes } => {
                Some(Input::Deliver { from, message: receive(bytes, &self.scope, referee)? })
            }
            Stimulus::Request { from, request } => Some(Input::Request { from, request }),
            Stimulus::Timeout(ticket) => {
                let timer = self.timers.iter().find(|(_, armed)| **armed == ticket).map(|(timer, _)| *timer);
                self.timers.retain(|_, armed| *armed != ticket);
                timer.map(Input::Timeout)
            }
            Stimulus::Done(completion, closed) => {
                closing = self.numbering.close(closed);
                self.numbering.completion(completion).map(Input::Done)
            }
            Stimulus::Durable(position) => {
                self.gate.durable(position);
                while let Some((position, effect)) = self.gate.release_with_position() {
                    outputs.extend(self.translate(effect, position));
                }
                None
            }
        };
        self.feed(input, &mut outputs);
        closing.into_iter().for_each(|task| self.admit(Effect::Ask(task), &mut outputs));
        Some(outputs)
    }

    fn is_convinced_by(&self, bytes: Bytes, referee: &Referee) -> bool {
        let Ok(message) = Unverified::<Message<P>>::decode(bytes, &self.scope) else { return false };
        message.checks().iter().any(|check| matches!(check.author, Author::Replica(_)))
            && message.verify(referee).is_ok()
    }

    fn status(&self) -> Status {
        self.numbering.status(self.process.status())
    }

    fn frontier(&self) -> Option<Seq> {
        self.process.frontier().map(|seq| self.numbering.of_cluster(seq))
    }

    fn has_forgotten(&self) -> bool {
        self.process.has_forgotten()
    }

    fn commanded(&self) -> u64 {
        self.gate.commanded()
    }
}
