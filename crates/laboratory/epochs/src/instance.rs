//! The driver of one epoch, behind an interface that names no protocol.
//!
//! So only this module is compiled once for each protocol. Messages and records cross it as bytes.

use crate::checker::{SelfReports, Verdict, Violation};
use bytes::Bytes;
use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use synod_attacks::Attack;
use synod_driver::trace::Event;
use synod_driver::{Driver, Recovered, Start};
use synod_kernel::codec::decode_own;
use synod_kernel::descriptor::Cluster;
use synod_kernel::gate::LogCommand;
use synod_kernel::process::{Memory, Record};
use synod_kernel::signature::Author;
use synod_kernel::{
    Address, ClientId, Completion, Decode, Digest, Effect, Encode, Input, Message, Outbox, Process, Protocol,
    ReplicaId, Reply, Request, RequestKey, Scope, Seq, Signer, Status, Target, Task, Unverified,
};
use synod_protocols::{byzantine_paxos, paxos, pbft};
use synod_sim::checkers::Promise;
use synod_testkit::adversary::{ByzantineReplicas, Corrupted};
use synod_testkit::symbolic::Referee;

/// What can happen to an instance. Sequence numbers are those of the cluster.
pub(crate) enum Stimulus {
    Start,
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

/// What the driver has let out, in order.
pub(crate) enum Output {
    /// The marker has to say this from now on.
    Marker(Memory),
    /// The protocol takes part for the first time.
    Begun,
    /// Traced events, to be checked against the specification.
    Traced(Vec<Event>),
    /// The observer of the process has found this in the step.
    Broken(Violation),
    Log(LogCommand),
    Send {
        to: Target,
        bytes: Bytes,
        /// What a vow binds to, and its record in the log.
        vow: Option<(Promise, Vec<u8>)>,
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

/// What an instance starts from.
pub(crate) struct Origin {
    pub(crate) start: Start,
    /// A number that no other start in the run has.
    pub(crate) nonce: u64,
    /// What the marker says.
    pub(crate) memory: Memory,
    pub(crate) records: Vec<Vec<u8>>,
    pub(crate) executed: Seq,
    pub(crate) state: Digest,
}

/// A replica of any protocol.
pub(crate) trait Instance {
    /// Takes one step. Returns `None` if a frame is refused. `now` is in microseconds.
    fn step(&mut self, stimulus: Stimulus, now: u64, referee: &Referee) -> Option<Vec<Output>>;
    /// Whether a frame has signatures, and they are valid in the epoch of this instance.
    fn is_convinced_by(&self, bytes: Bytes, referee: &Referee) -> bool;
    fn status(&self) -> Status;
    fn waiting(&self) -> BTreeSet<RequestKey>;
    fn frontier(&self) -> Option<Seq>;
    fn visible(&mut self) -> Seq;
    /// How many commands to the log were given.
    fn commanded(&self) -> u64;
    /// The process, if it is a correct replica of PBFT or of a protocol that is built on it.
    fn pbft(&self) -> Option<&pbft::Replica>;
}

/// A checker that needs to know the messages of a protocol. It sees each step before any effect waits for the log.
pub(crate) trait Observer<P: Process> {
    /// `now` is in microseconds.
    fn before_step(&mut self, input: &Input<P>, now: u64);
    fn after_step(&mut self, process: &P, effects: &[Effect<P>]) -> Verdict;
}

/// Decodes and verifies what has arrived.
pub(crate) fn receive<T: Decode>(bytes: Bytes, scope: &Scope, referee: &Referee) -> Option<T> {
    Unverified::<T>::decode(bytes, scope).ok()?.verify(referee).ok()
}

/// The replica of the protocol that a descriptor names, which carries out an attack if one is given. None if
/// the protocol cannot start from that origin.
pub(crate) fn create(
    cluster: &Cluster,
    id: ReplicaId,
    referee: &Referee,
    attack: Option<Attack<pbft::Replica>>,
    origin: Origin,
) -> Option<Box<dyn Instance>> {
    let scope = *cluster.scope();
    let parameters = cluster.contents().parameters;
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
            return Driven::boxed(paxos::Replica::new(config), None, cluster, origin);
        }
    };
    let config = config.with_history(history).with_replica_clients(cluster.contents().replica_clients());
    let replica =
        pbft::Replica::new(config.within(cluster.contents().edition().map(|_| pbft::ByteBounds::of(&parameters))));
    let Some(attack) = attack else {
        return Driven::boxed(replica, Some(Box::new(SelfReports::new(cluster))), cluster, origin);
    };
    let nobody = ByzantineReplicas::new(scope.domain, scope.membership);
    Driven::boxed(Corrupted::new(id, nobody, replica, signer, attack.adversary()), None, cluster, origin)
}

struct Driven<P: Process> {
    driver: Driver<P>,
    observer: Option<Box<dyn Observer<P>>>,
    scope: Scope,
    /// The time of the current step, in microseconds.
    now: u64,
    /// The first input, until it is given.
    first: Option<Input<P>>,
    /// The ticket of each timer that is armed.
    timers: BTreeMap<P::Timer, u64>,
    tickets: u64,
}

impl<P: Process> Driven<P> {
    fn boxed(
        mut process: P,
        observer: Option<Box<dyn Observer<P>>>,
        cluster: &Cluster,
        origin: Origin,
    ) -> Option<Box<dyn Instance>> {
        let scope = *cluster.scope();
        let Origin { start, nonce, memory, records, executed, state } = origin;
        if matches!(start, Start::Resumed(memory) if !process.resume(memory, nonce)) {
            return None;
        }
        let decode = |bytes: Vec<u8>| decode_own(bytes.into(), &scope).expect("a log holds records");
        let records: Vec<_> = records.into_iter().map(decode).collect();
        let mut driver = Driver::new(process, cluster.start(), &Recovered { records: &records, executed, memory });
        driver.begin_trace();
        let first = Some(Input::Start { records, executed, state });
        Some(Box::new(Self { driver, observer, scope, now: 0, first, timers: BTreeMap::new(), tickets: 0 }))
    }

    fn take(&mut self, stimulus: Stimulus, referee: &Referee) -> Option<Vec<Output>> {
        let input = match stimulus {
            Stimulus::Start => self.first.take(),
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
                let mut outputs = self.feed(Some(Input::Done(completion)));
                outputs.extend(self.driver.save_if_closed(closed).and_then(|output| self.translate(output)));
                return Some(outputs);
            }
            Stimulus::Durable(position) => {
                let mut outputs = Vec::from_iter(self.driver.durable(position).then_some(Output::Marker(Memory::Kept)));
                while let Some(output) = self.driver.release() {
                    outputs.extend(self.translate(output));
                }
                return Some(outputs);
            }
        };
        Some(self.feed(input))
    }

    fn feed(&mut self, input: Option<Input<P>>) -> Vec<Output> {
        let Some(input) = input else { return Vec::new() };
        let mut outbox = Outbox::default();
        if let Some(observer) = &mut self.observer {
            observer.before_step(&input, self.now);
        }
        let news = self.driver.step(input, &mut outbox);
        let mut outputs = Vec::new();
        if let Some(observer) = &mut self.observer
            && let Err(violation) = observer.after_step(self.driver.process(), outbox.effects())
        {
            outputs.push(Output::Broken(violation));
        }
        outputs.extend(news.has_forgotten.then_some(Output::Marker(Memory::Lost)));
        outputs.extend(news.has_begun.then_some(Output::Begun));
        for effect in outbox.take() {
            outputs.extend(self.driver.admit(effect).and_then(|output| self.translate(output)));
        }
        outputs
    }

    fn translate(&mut self, output: synod_driver::Output<P>) -> Option<Output> {
        let (effect, position) = match output {
            synod_driver::Output::Log(command) => return Some(Output::Log(command)),
            synod_driver::Output::Rewrite(rewrite) => return Some(Output::Log(rewrite.to_command())),
            synod_driver::Output::Effect { effect, position } => (effect, position),
        };
        match effect {
            Effect::Send { to, message } => {
                let vow = match &message {
                    Message::Vow(vow) => Some((Promise::of(vow), Record::<P>::Vow(vow.clone()).to_bytes())),
                    Message::Hint(_) => None,
                };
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
    fn step(&mut self, stimulus: Stimulus, now: u64, referee: &Referee) -> Option<Vec<Output>> {
        self.now = now;
        self.driver.set_time(Duration::from_micros(now));
        let mut outputs = self.take(stimulus, referee)?;
        // Nothing counts before the log is durable, so the events may come before the effects.
        outputs.insert(0, Output::Traced(self.driver.take_trace()));
        Some(outputs)
    }

    fn is_convinced_by(&self, bytes: Bytes, referee: &Referee) -> bool {
        let Ok(message) = Unverified::<Message<P>>::decode(bytes, &self.scope) else { return false };
        message.checks().iter().any(|check| matches!(check.author, Author::Replica(_)))
            && message.verify(referee).is_ok()
    }

    fn status(&self) -> Status {
        self.driver.status()
    }

    fn waiting(&self) -> BTreeSet<RequestKey> {
        self.driver.process().waiting()
    }

    fn frontier(&self) -> Option<Seq> {
        self.driver.frontier()
    }

    fn visible(&mut self) -> Seq {
        self.driver.visible()
    }

    fn commanded(&self) -> u64 {
        self.driver.gate().commanded()
    }

    fn pbft(&self) -> Option<&pbft::Replica> {
        (self.driver.process() as &dyn Any).downcast_ref()
    }
}
