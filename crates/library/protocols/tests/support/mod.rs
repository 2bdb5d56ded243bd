//! A cluster in a test: n cores, one queue of messages, no delays. Every message goes through the codec and is
//! verified; every record is durable at once. Whatever a test does, this is checked: no replica contradicts itself,
//! whatever it lost in a crash, and no two execute different batches at one sequence number.

mod actions;
mod service;

use bytes::Bytes;
use service::Service;
pub use service::{HUGE_FROM, LARGE_FROM};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;
use synod_kernel::certificate::Weak;
use synod_kernel::descriptor::Parameters;
use synod_kernel::process::{Binding, Completion, Note, Question, Time};
use synod_kernel::request::Replier;
use synod_kernel::signature::Author;
use synod_kernel::{
    Address, Batch, Certificate, ClientId, Digest, Domain, Effect, Encode, Epoch, Faults, Input, Membership, Message,
    Outbox, Process, Record, ReplicaId, Reply, Request, RequestId, Scope, Seq, SessionId, Signed, Signer, Statement,
    Tally, Target, Task, Unverified, View,
};
use synod_protocols::byzantine_paxos;
use synod_protocols::pbft::{
    Config, Hint, JustifiedViewChange, PrePrepare, Prepare, Replica, Rule, Suspect, Timer, ViewChange, Vow,
};
use synod_testkit::symbolic::{Referee, SymbolicSigner};

/// What was promised, by one replica, to the world.
#[derive(Clone, Debug, Default)]
struct Promises {
    answers: BTreeMap<Question, Digest>,
    left: View,
}

impl Promises {
    fn hear(&mut self, who: usize, vow: &Vow) {
        let (question, answer) = (vow.question(), vow.answer());
        let earlier = self.answers.insert(question, answer);
        assert!(earlier.is_none_or(|earlier| earlier == answer), "replica {who} answers twice: {vow:?}");
        let is_late = question.view.is_some_and(|view| view < self.left);
        assert!(!is_late || earlier.is_some(), "replica {who} votes in a view it left: {vow:?}");
        self.left = self.left.max(vow.leaves().unwrap_or_default());
    }
}

/// One replica and what belongs to it.
#[derive(Clone)]
pub struct Node {
    pub core: Replica,
    pub service: Service,
    pub records: Vec<Record<Replica>>,
    pub timers: BTreeMap<Timer, Duration>,
    pub rules: Vec<Rule>,
    pub notes: Vec<Note>,
    /// The effects of the last input, without those of the completions that followed.
    pub last: Vec<Effect<Replica>>,
    pub replies: Vec<Reply>,
    pub up: bool,
    /// What the service has not come to yet, and where that waits.
    pub holds: fn(&Task) -> bool,
    pub held: VecDeque<Task>,
    promises: Promises,
}

#[derive(Clone)]
enum Payload {
    Message(Bytes),
    Request(Request),
}

type Loses = Rc<dyn Fn(u16, u16, &Message<Replica>) -> bool>;

/// Makes a replica's configuration: which protocol it is.
type Configure = fn(Scope, Parameters, Arc<dyn Signer>) -> Config;

/// The cluster.
#[derive(Clone)]
pub struct Cluster {
    pub scope: Scope,
    pub parameters: Parameters,
    /// What the replicas are told of the time.
    pub time: Time,
    referee: Referee,
    configure: Configure,
    pub nodes: Vec<Node>,
    wire: VecDeque<(u16, u16, Payload)>,
    cut: BTreeSet<(u16, u16)>,
    loses: Option<Loses>,
    loses_forwards: bool,
    decided: BTreeMap<Seq, Digest>,
    /// Bytes of decisions that replicas keep below their last stable checkpoint; none, unless a test is about it.
    pub history_bytes: usize,
    /// Whether replicas drop what they do not need, unseen, as real ones do; and how much that was.
    pub drops_needless: bool,
    pub dropped: usize,
    /// Replicas that the test controls as Byzantine replicas: checkers do not look at them.
    pub corrupt: BTreeSet<u16>,
}

pub const CLIENT: ClientId = ClientId::new([7; 32]);
pub const OTHER_CLIENT: ClientId = ClientId::new([8; 32]);

pub fn id(position: u16) -> ReplicaId {
    ReplicaId::new(position)
}

impl Cluster {
    /// Everybody has started. A checkpoint every 4 batches, a window of 8, 4 batches in flight.
    pub fn new(n: u16, f: u16) -> Self {
        Self::with(n, f, Parameters { checkpoint_interval: 4, window: 8, pipeline: 4, ..Parameters::default() })
    }

    /// The same, and every request is as much as a batch may hold, so that each leaves alone and the pipeline is used.
    pub fn deep(n: u16, f: u16) -> Self {
        let parameters = Parameters { checkpoint_interval: 4, window: 8, pipeline: 4, ..Parameters::default() };
        Self::with(n, f, Parameters { batch_bytes: 1, ..parameters })
    }

    pub fn with(n: u16, f: u16, parameters: Parameters) -> Self {
        Self::with_history(n, f, parameters, 0)
    }

    pub fn with_history(n: u16, f: u16, parameters: Parameters, history_bytes: usize) -> Self {
        Self::of(Config::of, n, f, parameters, history_bytes)
    }

    /// The same replicas, and leaders ask for their ballots: Byzantine Paxos.
    pub fn ballots(n: u16, f: u16) -> Self {
        let parameters = Parameters { checkpoint_interval: 4, window: 8, pipeline: 4, ..Parameters::default() };
        Self::of(byzantine_paxos::config, n, f, parameters, 0)
    }

    /// The same replicas answer before they vote.
    pub fn speculative(parameters: Parameters) -> Self {
        let configure: Configure = |scope, parameters, signer| {
            Config::of(scope, parameters, signer).in_mode(synod_kernel::Protocol::SpeculativePbft)
        };
        Self::of(configure, 4, 1, parameters, 0)
    }

    /// The same replicas send their votes to the primary.
    pub fn linear() -> Self {
        let configure: Configure = |scope, parameters, signer| {
            Config::of(scope, parameters, signer).in_mode(synod_kernel::Protocol::LinearPbft)
        };
        Self::of(configure, 4, 1, Parameters::default(), 0)
    }

    /// The window is bounded in bytes, as under the edition, with or without speculation.
    pub fn bounded(parameters: Parameters) -> [Self; 2] {
        fn plain(scope: Scope, parameters: Parameters, signer: Arc<dyn synod_kernel::Signer>) -> Config {
            Config::of(scope, parameters, signer).within(Some(synod_protocols::pbft::ByteBounds::of(&parameters)))
        }
        let speculative: Configure = |scope, parameters, signer| {
            plain(scope, parameters, signer).in_mode(synod_kernel::Protocol::SpeculativePbft)
        };
        [plain, speculative].map(|configure| Self::of(configure, 4, 1, parameters, 0))
    }

    /// The usual client is that of a replica.
    pub fn with_replica_client() -> Self {
        let configure: Configure =
            |scope, parameters, signer| Config::of(scope, parameters, signer).with_replica_clients([CLIENT]);
        Self::of(configure, 4, 1, Parameters::default(), 0)
    }

    fn of(configure: Configure, n: u16, f: u16, parameters: Parameters, history_bytes: usize) -> Self {
        let membership = Membership::new(n, Faults::Byzantine(f)).unwrap();
        let domain = Domain { cluster: Digest::of("test", b"cluster"), epoch: Epoch::new(1) };
        let mut cluster = Self {
            scope: Scope { domain, membership, window: parameters.window },
            parameters,
            time: Time::default(),
            referee: Referee::new(1, membership, [CLIENT, OTHER_CLIENT]),
            configure,
            nodes: Vec::new(),
            wire: VecDeque::new(),
            cut: BTreeSet::new(),
            loses: None,
            loses_forwards: false,
            decided: BTreeMap::new(),
            history_bytes,
            drops_needless: false,
            dropped: 0,
            corrupt: BTreeSet::new(),
        };
        for position in 0..n {
            let core = Replica::new(cluster.config(position));
            cluster.nodes.push(Node {
                core,
                service: Service::default(),
                records: Vec::new(),
                timers: BTreeMap::new(),
                rules: Vec::new(),
                notes: Vec::new(),
                last: Vec::new(),
                replies: Vec::new(),
                up: true,
                holds: |_| false,
                held: VecDeque::new(),
                promises: Promises::default(),
            });
        }
        (0..n).for_each(|position| cluster.reboot(position));
        cluster.deliver_all();
        cluster.nodes.iter_mut().for_each(|node| node.rules.clear());
        cluster
    }

    pub fn config(&self, position: u16) -> Config {
        let signer = Arc::new(self.signer(Author::Replica(id(position))));
        (self.configure)(self.scope, self.parameters, signer).with_history(self.history_bytes)
    }

    pub fn signer(&self, author: Author) -> SymbolicSigner {
        self.referee.signer(author)
    }

    /// Signs as a replica.
    pub fn sign<S: Statement>(&self, position: u16, statement: S) -> Signed<S> {
        Signed::sign(statement, &self.scope.domain, &self.signer(Author::Replica(id(position))))
    }

    /// A pre-prepare of the primary `position`.
    pub fn pre_prepare(&self, position: u16, view: u64, seq: u64, batch: Batch) -> Message<Replica> {
        let statement = Prepare { view: View::new(view), seq: Seq::new(seq), digest: batch.digest() };
        Message::Vow(Vow::PrePrepare(PrePrepare::new(self.sign(position, statement), batch)))
    }

    /// The client's request with this number.
    pub fn request(&self, number: u64) -> Request {
        self.request_with(number, b"operation")
    }

    pub fn request_with(&self, number: u64, operation: &'static [u8]) -> Request {
        let signer = self.signer(Author::Client(CLIENT));
        let operations = vec![Bytes::from_static(operation)];
        Request::sign(SessionId::new(1), RequestId::new(number), operations, &self.scope.domain, &signer).unwrap()
    }

    /// One that names a replica to answer it in full.
    pub fn request_for(&self, replier: u16, number: u64) -> Request {
        let (signer, session, id) = (self.signer(Author::Client(CLIENT)), SessionId::new(1), RequestId::new(number));
        let (operations, domain) = (vec![Bytes::from_static(b"operation")], &self.scope.domain);
        Request::sign_for(Replier::One(ReplicaId::new(replier)), session, id, operations, domain, &signer).unwrap()
    }

    pub fn batch(&self, numbers: &[u64]) -> Batch {
        Batch::new(numbers.iter().map(|&number| self.request(number)).collect())
    }

    /// Gives one input to one replica, and all completions that its service returns because of it.
    pub fn step(&mut self, at: u16, input: Input<Replica>) {
        let effects = self.effects_of(at, input);
        self.node(at).last = effects.clone();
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
        let completions = self.perform(at, out.take());
        assert!(completions.is_empty(), "a leadership transfer asks the service for nothing");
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
                Effect::Persist(record) => {
                    let records = &mut self.node(at).records;
                    if matches!(record, Record::Fact(_)) || !records.contains(&record) {
                        records.push(record);
                    }
                }
                Effect::Compact(records) => self.node(at).records = records,
                Effect::Send { to, message } => self.send(at, to, &message),
                Effect::Forward { .. } if self.loses_forwards => {}
                Effect::Forward { to, request } => self.wire.push_back((at, to.get(), Payload::Request(request))),
                Effect::Reply { reply, .. } => self.node(at).replies.push(reply),
                Effect::Arm { timer, after } => drop(self.node(at).timers.insert(timer, after)),
                Effect::Disarm(timer) => drop(self.node(at).timers.remove(&timer)),
                Effect::Ask(task) if (self.node(at).holds)(&task) => self.node(at).held.push_back(task),
                Effect::Ask(task) => {
                    if let Task::Execute { seq, batch } = &task
                        && !self.corrupt.contains(&at)
                    {
                        let digest = *self.decided.entry(*seq).or_insert(batch.digest());
                        assert!(digest == batch.digest(), "{at} executes otherwise");
                    }
                    completions.extend(self.node(at).service.perform(task));
                }
                Effect::Applied(rule) => self.node(at).rules.push(rule),
                Effect::Note(note) => self.node(at).notes.push(note),
            }
        }
        completions
    }

    fn send(&mut self, at: u16, to: Target, message: &Message<Replica>) {
        if let Message::Vow(vow) = message
            && !self.corrupt.contains(&at)
        {
            self.nodes[usize::from(at)].promises.hear(usize::from(at), vow);
        }
        let targets: Vec<u16> = match to {
            Target::One(peer) => vec![peer.get()],
            Target::Others => self.positions().filter(|&peer| peer != at).collect(),
        };
        targets.into_iter().for_each(|peer| self.inject(at, peer, message));
    }

    /// Puts a message on the wire.
    pub fn inject(&mut self, from: u16, to: u16, message: &Message<Replica>) {
        assert_ne!(from, to, "nobody talks to itself");
        if self.loses.as_ref().is_none_or(|loses| !loses(from, to, message)) {
            self.wire.push_back((from, to, Payload::Message(message.to_bytes().into())));
        }
    }

    /// Delivers this message now, whatever the network is like.
    pub fn deliver_now(&mut self, from: u16, to: u16, message: &Message<Replica>) {
        let input = self.receive(from, message.to_bytes().into());
        self.step(to, input);
    }

    fn receive(&self, from: u16, bytes: Bytes) -> Input<Replica> {
        let message = Unverified::<Message<Replica>>::decode(bytes, &self.scope).expect("well formed");
        Input::Deliver { from: id(from), message: message.verify(&self.referee).expect("signed") }
    }

    fn is_needless(&self, at: u16, bytes: Bytes) -> bool {
        let message = Unverified::<Message<Replica>>::decode(bytes, &self.scope).expect("well formed");
        message.is_needless(&self.nodes[usize::from(at)].core.settled(), Replica::is_needless)
    }

    /// Whether a replica can do without this message by now.
    pub fn needs_not(&self, at: u16, message: &Message<Replica>) -> bool {
        self.is_needless(at, message.to_bytes().into())
    }

    pub fn referee(&self) -> &Referee {
        &self.referee
    }

    /// A certificate of these signers.
    pub fn certificate<S: Statement>(&self, signers: &[u16], statement: S) -> Certificate<S> {
        let mut tally = Tally::<S>::default();
        for &signer in signers {
            tally.cast(self.sign(signer, statement.clone())).expect("one vote each");
        }
        tally.certificate(&statement, &self.scope.membership).expect("a strong quorum")
    }

    /// Proof that the first f+1 replicas suspect the primary of a view.
    pub fn suspicion(&self, view: View) -> Certificate<Suspect, Weak> {
        let (mut tally, statement) = (Tally::<Suspect, Weak>::default(), Suspect { view });
        for signer in self.positions().take(self.scope.membership.weak()) {
            tally.cast(self.sign(signer, statement)).expect("nothing contradicts a suspicion");
        }
        tally.certificate(&statement, &self.scope.membership).expect("a weak quorum")
    }

    /// The view-change message of a replica, with a reason to believe that it had to leave.
    pub fn justify(&self, from: u16, view_change: ViewChange) -> Message<Replica> {
        let before = View::new(view_change.view().get() - 1);
        let justified = JustifiedViewChange::new(self.sign(from, view_change), self.suspicion(before));
        Message::Vow(Vow::ViewChange(justified.expect("about the view before")))
    }

    /// The view-change message that a replica would send if it had to leave its view now, if any. Nothing is sent.
    pub fn would_send_view_change(&self, at: u16) -> Option<ViewChange> {
        let mut future = self.clone();
        let next = self.status(at).view.next();
        if let Some(peer) = self.positions().find(|&peer| peer != at) {
            let view_change = ViewChange::new(next, None, Vec::new(), &self.scope.membership).unwrap();
            future.deliver_now(peer, at, &self.justify(peer, view_change));
        }
        let effects = &future.nodes[usize::from(at)].last;
        effects.iter().find_map(|effect| match effect {
            Effect::Persist(Record::Vow(Vow::ViewChange(justified))) => Some(justified.vote().statement().clone()),
            _ => None,
        })
    }

    /// Delivers the oldest message. False if there is none.
    pub fn deliver_one(&mut self) -> bool {
        let Some((at, input)) = self.next_input() else { return false };
        if let Some(input) = input {
            self.step(at, input);
        }
        true
    }

    /// Takes the oldest message off the wire; no input if it is lost.
    pub fn next_input(&mut self) -> Option<(u16, Option<Input<Replica>>)> {
        let (from, to, payload) = self.wire.pop_front()?;
        if self.cut.contains(&(from, to)) || !self.nodes[usize::from(to)].up {
            return Some((to, None));
        }
        let input = match payload {
            Payload::Request(request) => Input::Request { from: Address::Replica(id(from)), request },
            Payload::Message(bytes) if self.drops_needless && self.is_needless(to, bytes.clone()) => {
                self.dropped += 1;
                return Some((to, None));
            }
            Payload::Message(bytes) => self.receive(from, bytes),
        };
        Some((to, Some(input)))
    }

    pub fn deliver_all(&mut self) {
        for _ in 0..200_000 {
            if !self.deliver_one() {
                return;
            }
        }
        panic!("replicas talk for ever");
    }

    pub fn node(&mut self, at: u16) -> &mut Node {
        &mut self.nodes[usize::from(at)]
    }

    pub fn positions(&self) -> std::ops::Range<u16> {
        0..self.scope.membership.size()
    }
}

/// The hint in a message.
pub fn hint(message: &Message<Replica>) -> Option<&Hint> {
    match message {
        Message::Hint(hint) => Some(hint),
        Message::Vow(_) => None,
    }
}

/// The vow in a message.
pub fn vow(message: &Message<Replica>) -> Option<&Vow> {
    match message {
        Message::Vow(vow) => Some(vow),
        Message::Hint(_) => None,
    }
}
