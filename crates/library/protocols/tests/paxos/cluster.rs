//! A cluster in a test: n cores, one queue of messages, no time. Every message goes through the codec; every record is
//! durable at once. Whatever a test does, this is checked: no replica contradicts itself, whatever it lost in a crash,
//! and no two execute different batches in one slot.

use crate::service::Service;
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::rc::Rc;
use std::sync::Arc;
use synod_kernel::descriptor::Parameters;
use synod_kernel::process::{Binding, Completion, Memory, Question};
use synod_kernel::signature::Author;
use synod_kernel::{
    Address, Batch, ClientId, Digest, Domain, Effect, Encode, Epoch, Faults, Input, Membership, Message, Outbox,
    Process, Record, ReplicaId, Reply, Request, RequestId, Scope, Seq, SessionId, Status, Target, Task, Unverified,
};
use synod_protocols::paxos::{Accepted, Ballot, Config, Hint, Replica, Rule, Timer, Vow};
use synod_testkit::symbolic::Referee;

pub const CLIENT: ClientId = ClientId::new([7; 32]);

pub fn id(position: u16) -> ReplicaId {
    ReplicaId::new(position)
}

/// The hint in a message.
pub fn hint(message: &Message<Replica>) -> Option<&Hint> {
    match message {
        Message::Hint(hint) => Some(hint),
        Message::Vow(_) => None,
    }
}

#[derive(Clone)]
pub struct Node {
    pub core: Replica,
    pub service: Service,
    pub records: Vec<Record<Replica>>,
    pub rules: Vec<Rule>,
    pub replies: Vec<Reply>,
    pub up: bool,
    /// Checkpoints that a slow disk has not written yet; none if it is fast.
    pub unsaved: Option<Vec<Task>>,
    answers: BTreeMap<Question, Digest>,
    left: u64,
}

#[derive(Clone)]
enum Payload {
    Message(Bytes),
    Request(Request),
}

type Loses = Rc<dyn Fn(u16, u16, &Message<Replica>) -> bool>;

#[derive(Clone)]
pub struct Cluster {
    pub scope: Scope,
    parameters: Parameters,
    referee: Referee,
    pub nodes: Vec<Node>,
    wire: VecDeque<(u16, u16, Payload)>,
    cut: BTreeSet<(u16, u16)>,
    loses: Option<Loses>,
    decided: BTreeMap<Seq, Digest>,
    history_bytes: usize,
}

impl Cluster {
    /// Everybody has started, and the first replica leads. A checkpoint every 4 batches, a window of 8, 4 in flight.
    pub fn new(n: u16) -> Self {
        Self::with_history(n, 0)
    }

    pub fn with_history(n: u16, history_bytes: usize) -> Self {
        let mut cluster = Self::asleep(n, history_bytes);
        (0..n).for_each(|position| cluster.reboot(position));
        cluster.deliver_all();
        assert!(cluster.nodes[0].core.is_leader());
        cluster.nodes.iter_mut().for_each(|node| node.rules.clear());
        cluster
    }

    /// Nobody has started.
    pub fn asleep(n: u16, history_bytes: usize) -> Self {
        let membership = Membership::new(n, Faults::Crash((n - 1) / 2)).unwrap();
        let domain = Domain { cluster: Digest::of("test", b"cluster"), epoch: Epoch::new(1) };
        let parameters = Parameters { checkpoint_interval: 4, window: 8, pipeline: 4, ..Parameters::default() };
        let mut cluster = Self {
            scope: Scope { domain, membership, window: parameters.window },
            parameters,
            referee: Referee::new(1, membership, [CLIENT]),
            nodes: Vec::new(),
            wire: VecDeque::new(),
            cut: BTreeSet::new(),
            loses: None,
            decided: BTreeMap::new(),
            history_bytes,
        };
        for position in 0..n {
            let (core, service) = (Replica::new(cluster.config(position)), Service::default());
            let (records, rules, replies, answers) = (Vec::new(), Vec::new(), Vec::new(), BTreeMap::new());
            cluster.nodes.push(Node {
                core,
                service,
                records,
                rules,
                replies,
                up: false,
                unsaved: None,
                answers,
                left: 0,
            });
        }
        cluster
    }

    fn config(&self, position: u16) -> Config {
        let signer = Arc::new(self.referee.signer(Author::Replica(id(position))));
        Config::of(self.scope, self.parameters, signer).with_history(self.history_bytes)
    }

    pub fn positions(&self) -> std::ops::Range<u16> {
        0..self.scope.membership.size()
    }

    pub fn node(&mut self, at: u16) -> &mut Node {
        &mut self.nodes[usize::from(at)]
    }

    pub fn request(&self, number: u64) -> Request {
        let signer = self.referee.signer(Author::Client(CLIENT));
        let operations = vec![Bytes::from_static(b"operation")];
        Request::sign(SessionId::new(1), RequestId::new(number), operations, &self.scope.domain, &signer).unwrap()
    }

    pub fn batch(&self, numbers: &[u64]) -> Batch {
        Batch::new(numbers.iter().map(|&number| self.request(number)).collect())
    }

    /// Gives one input to one replica, and all completions that its service returns because of it.
    pub fn step(&mut self, at: u16, input: Input<Replica>) {
        let effects = self.effects_of(at, input);
        let mut completions = self.perform(at, effects);
        while let Some(completion) = completions.pop_front() {
            let effects = self.effects_of(at, Input::Done(completion));
            completions.extend(self.perform(at, effects));
        }
    }

    /// Tells a replica that it is about to end. Whether the others can do without it.
    pub fn hand_over(&mut self, at: u16) -> bool {
        let mut out = Outbox::default();
        let is_done = self.node(at).core.hand_over(&mut out);
        self.perform(at, out.take());
        is_done
    }

    /// Tells a replica that the next checkpoint is needed.
    pub fn fill_interval(&mut self, at: u16) {
        let mut out = Outbox::default();
        self.node(at).core.fill_interval(&mut out);
        assert!(self.perform(at, out.take()).is_empty(), "nothing is decided yet");
    }

    /// What one input makes a replica want, before any of it happens.
    pub fn effects_of(&mut self, at: u16, input: Input<Replica>) -> Vec<Effect<Replica>> {
        let mut out = Outbox::default();
        self.node(at).core.step(input, &mut out);
        out.take()
    }

    /// Lets effects happen, and returns the completions of the service.
    pub fn perform(&mut self, at: u16, effects: Vec<Effect<Replica>>) -> VecDeque<Completion> {
        let mut completions = VecDeque::new();
        for effect in effects {
            match effect {
                Effect::Persist(record) => self.node(at).records.push(record),
                Effect::Compact(records) => self.node(at).records = records,
                Effect::Send { to, message } => self.send(at, to, &message),
                Effect::Forward { to, request } => self.wire.push_back((at, to.get(), Payload::Request(request))),
                Effect::Reply { reply, .. } => self.node(at).replies.push(reply),
                Effect::Ask(task) => {
                    if let Task::Execute { seq, batch } = &task {
                        let digest = *self.decided.entry(*seq).or_insert(batch.digest());
                        assert!(digest == batch.digest(), "{at} executes otherwise");
                    }
                    match (&task, &mut self.node(at).unsaved) {
                        (Task::Checkpoint { .. }, Some(unsaved)) => unsaved.push(task),
                        _ => completions.extend(self.node(at).service.perform(task)),
                    }
                }
                Effect::Applied(rule) => self.node(at).rules.push(rule),
                Effect::Arm { .. } | Effect::Disarm(_) | Effect::Note(_) => {}
            }
        }
        completions
    }

    fn send(&mut self, at: u16, to: Target, message: &Message<Replica>) {
        if let Message::Vow(vow) = message {
            let node = self.node(at);
            let (question, answer) = (vow.question(), vow.answer());
            let earlier = node.answers.insert(question, answer);
            assert!(earlier.is_none_or(|earlier| earlier == answer), "replica {at} answers twice: {vow:?}");
            let is_late = question.view.is_some_and(|view| view.get() < node.left);
            assert!(!is_late || earlier.is_some(), "replica {at} breaks its promise: {vow:?}");
            node.left = node.left.max(vow.leaves().unwrap_or_default().get());
        }
        let targets: Vec<u16> = match to {
            Target::One(peer) => vec![peer.get()],
            Target::Others => self.positions().filter(|&peer| peer != at).collect(),
        };
        for peer in targets {
            assert_ne!(at, peer, "nobody talks to itself");
            if self.loses.as_ref().is_none_or(|loses| !loses(at, peer, message)) {
                self.wire.push_back((at, peer, Payload::Message(message.to_bytes().into())));
            }
        }
    }

    /// Delivers this message now, whatever the network is like.
    pub fn deliver_now(&mut self, from: u16, to: u16, message: &Message<Replica>) {
        let input = self.receive(from, message.to_bytes().into());
        self.step(to, input);
    }

    /// A leader of this ballot asks for acceptance.
    pub fn accept(&mut self, to: u16, ballot: u64, seq: u64, value: Batch) {
        let ballot = Ballot::new(ballot);
        let from = ballot.owner(&self.scope.membership).get();
        self.deliver_now(from, to, &Message::Hint(Hint::Accept { ballot, seq: Seq::new(seq), value }));
    }

    pub fn prepare(&mut self, to: u16, ballot: u64) {
        let ballot = Ballot::new(ballot);
        self.deliver_now(ballot.owner(&self.scope.membership).get(), to, &Message::Hint(Hint::Prepare(ballot)));
    }

    fn receive(&self, from: u16, bytes: Bytes) -> Input<Replica> {
        let message = Unverified::<Message<Replica>>::decode(bytes, &self.scope).expect("well formed");
        Input::Deliver { from: id(from), message: message.verify(&self.referee).expect("signed by clients") }
    }

    /// Takes the oldest message off the wire; no input if it is lost.
    pub fn next_input(&mut self) -> Option<(u16, Option<Input<Replica>>)> {
        let (from, to, payload) = self.wire.pop_front()?;
        if self.cut.contains(&(from, to)) || !self.nodes[usize::from(to)].up {
            return Some((to, None));
        }
        let input = match payload {
            Payload::Request(request) => Input::Request { from: Address::Replica(id(from)), request },
            Payload::Message(bytes) => self.receive(from, bytes),
        };
        Some((to, Some(input)))
    }

    /// Delivers the oldest message. False if there is none.
    pub fn deliver_one(&mut self) -> bool {
        let Some((at, input)) = self.next_input() else { return false };
        if let Some(input) = input {
            self.step(at, input);
        }
        true
    }

    pub fn deliver_all(&mut self) {
        for _ in 0..200_000 {
            if !self.deliver_one() {
                return;
            }
        }
        panic!("replicas talk for ever");
    }

    pub fn in_flight(&self) -> usize {
        self.wire.len()
    }

    /// Lets the message at this position overtake all others.
    pub fn overtake(&mut self, position: usize) {
        let overtaking = self.wire.remove(position).expect("on the wire");
        self.wire.push_front(overtaking);
    }

    pub fn submit(&mut self, at: u16, number: u64) {
        let request = self.request(number);
        self.step(at, Input::Request { from: Address::Client(CLIENT), request });
    }

    /// Gives requests of the client to one replica, one after the other.
    pub fn run(&mut self, at: u16, numbers: impl IntoIterator<Item = u64>) {
        for number in numbers {
            self.submit(at, number);
            self.deliver_all();
        }
    }

    /// A status interval passes for one replica.
    pub fn fire(&mut self, at: u16) {
        if self.node(at).up {
            self.step(at, Input::Timeout(Timer::Status));
        }
    }

    /// So many status intervals pass.
    pub fn tick(&mut self, times: usize) {
        for _ in 0..times {
            self.positions().for_each(|at| self.fire(at));
            self.deliver_all();
        }
    }

    /// Time passes until this holds.
    pub fn tick_until(&mut self, holds: impl Fn(&Self) -> bool) {
        for _ in 0..10_000 {
            if holds(self) {
                return;
            }
            self.tick(1);
        }
        panic!("it never happens: {:#?}", self.summary());
    }

    pub fn cut(&mut self, from: u16, to: u16) {
        self.cut.insert((from, to));
    }

    pub fn isolate(&mut self, at: u16) {
        self.positions().for_each(|peer| self.cut.extend([(at, peer), (peer, at)]));
    }

    pub fn heal(&mut self) {
        self.cut.clear();
        self.loses = None;
    }

    pub fn lose(&mut self, rule: impl Fn(u16, u16, &Message<Replica>) -> bool + 'static) {
        self.loses = Some(Rc::new(rule));
    }

    pub fn crash(&mut self, at: u16) {
        self.node(at).up = false;
    }

    /// A new process, from what is on disk.
    pub fn reboot(&mut self, at: u16) {
        self.boot(at, Memory::Kept);
    }

    /// A new process with an empty disk, which is told so.
    pub fn lose_disk(&mut self, at: u16) {
        self.node(at).records.clear();
        self.node(at).service = Service::default();
        self.boot(at, Memory::Lost);
    }

    fn boot(&mut self, at: u16, memory: Memory) {
        let mut core = Replica::new(self.config(at));
        assert!(core.resume(memory, 1));
        let node = self.node(at);
        (node.core, node.up) = (core, true);
        node.service.reboot();
        let (executed, state) = (node.service.durable.seq, node.service.durable.digest());
        let state = if executed == Seq::default() { Digest::ZERO } else { state };
        let records = node.records.clone();
        self.step(at, Input::Start { records, executed, state });
    }

    /// The checkpoints of a replica that is down are damaged, and whoever runs it has moved them away. Its log stays.
    pub fn lose_state(&mut self, at: u16) {
        assert!(!self.nodes[usize::from(at)].up, "nobody moves files away from under a process");
        self.node(at).service = Service::default();
    }

    /// The disk of this replica writes no checkpoint until [`save`](Self::save).
    pub fn slow_down(&mut self, at: u16) {
        self.node(at).unsaved = Some(Vec::new());
    }

    /// The disk of this replica has written everything, and is fast again.
    pub fn save(&mut self, at: u16) {
        for task in self.node(at).unsaved.take().into_iter().flatten() {
            if let Some(completion) = self.node(at).service.perform(task) {
                self.step(at, Input::Done(completion));
            }
        }
    }

    /// The numbers of the requests a replica executed, in order.
    pub fn executed(&self, at: u16) -> Vec<u64> {
        self.nodes[usize::from(at)].service.state.history.iter().map(|(_, key)| key.id.get()).collect()
    }

    pub fn assert_executed(&self, replicas: impl IntoIterator<Item = u16>, numbers: &[u64]) {
        for at in replicas {
            assert_eq!(self.executed(at), numbers, "replica {at}: {:?}", self.status(at));
        }
    }

    pub fn status(&self, at: u16) -> Status {
        self.nodes[usize::from(at)].core.status()
    }

    pub fn accepted(&self, at: u16, seq: u64) -> Option<Accepted> {
        self.nodes[usize::from(at)].core.accepted(Seq::new(seq))
    }

    pub fn applied(&self, at: u16, rule: Rule) -> usize {
        self.nodes[usize::from(at)].rules.iter().filter(|&&applied| applied == rule).count()
    }

    pub fn leader(&self) -> Option<u16> {
        self.positions().find(|&at| self.nodes[usize::from(at)].up && self.nodes[usize::from(at)].core.is_leader())
    }

    /// A line per replica, for the message of a test that failed.
    pub fn summary(&self) -> Vec<String> {
        let line = |node: &Node| format!("{:?} {} executed", node.core.status(), node.service.state.history.len());
        self.nodes.iter().map(line).collect()
    }

    /// The vows of a replica on disk.
    pub fn vows(&self, at: u16) -> impl Iterator<Item = &Vow> {
        self.nodes[usize::from(at)].records.iter().filter_map(|record| match record {
            Record::Vow(vow) => Some(vow),
            Record::Fact(_) => None,
        })
    }
}
