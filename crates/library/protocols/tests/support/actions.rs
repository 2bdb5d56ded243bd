//! What a test can have happen to a cluster, and what it can ask of it.

use super::{CLIENT, Cluster, Node, Payload, id};
use std::rc::Rc;
use std::time::Duration;
use synod_kernel::{Address, Digest, Effect, Input, Message, Outbox, Process, Record, Seq, Status};
use synod_protocols::pbft::{Hint, Progress, Replica, Rule, Timer, Vow};

impl Cluster {
    /// Gives a request of the client to one replica.
    pub fn submit(&mut self, at: u16, number: u64) {
        let request = self.request(number);
        self.step(at, Input::Request { from: Address::Client(CLIENT), request });
    }

    /// Gives a request of the client to everybody and lets the network do its work.
    pub fn submit_all(&mut self, number: u64) {
        let up: Vec<u16> = self.positions().filter(|&at| self.nodes[usize::from(at)].up).collect();
        up.into_iter().for_each(|at| self.submit(at, number));
        self.deliver_all();
    }

    /// Whether requests that are forwarded get lost.
    pub fn lose_forwards(&mut self, loses: bool) {
        self.loses_forwards = loses;
    }

    /// Makes the service of every replica forget requests that are so far behind, as sessions do.
    pub fn forget_behind(&mut self, window: u64) {
        self.nodes.iter_mut().for_each(|node| node.service.window = Some(window));
    }

    pub fn run(&mut self, numbers: impl IntoIterator<Item = u64>) {
        numbers.into_iter().for_each(|number| self.submit_all(number));
    }

    /// The clocks move on by so many milliseconds. No timer fires.
    pub fn elapse(&mut self, milliseconds: u64) {
        self.time.now += Duration::from_millis(milliseconds);
        self.nodes.iter_mut().for_each(|node| node.core.set_time(self.time));
    }

    /// Everybody tells how far it is, this many times.
    pub fn tick(&mut self, times: usize) {
        for _ in 0..times {
            for at in self.positions() {
                self.fire(at, Timer::Status);
            }
            self.deliver_all();
        }
    }

    pub fn fire(&mut self, at: u16, timer: Timer) {
        if self.node(at).up && self.node(at).timers.remove(&timer).is_some() {
            self.step(at, Input::Timeout(timer));
        }
    }

    /// Fires the first armed timer of this kind. False if there is none.
    pub fn fire_first(&mut self, at: u16, kind: impl Fn(&Timer) -> bool) -> bool {
        let timer = self.node(at).timers.keys().copied().find(kind);
        timer.map(|timer| self.fire(at, timer)).is_some()
    }

    /// The service does the first thing that it was made to leave for later.
    pub fn do_held(&mut self, at: u16) {
        let task = self.node(at).held.pop_front().expect("something is held");
        let holds = std::mem::replace(&mut self.node(at).holds, |_| false);
        let mut completions = self.perform(at, vec![Effect::Ask(task)]);
        self.node(at).holds = holds;
        if let Some(completion) = completions.pop_front() {
            self.step(at, Input::Done(completion));
        }
    }

    /// The service does all that it was made to leave for later, and leaves nothing any more.
    pub fn resume(&mut self, at: u16) {
        self.node(at).holds = |_| false;
        while !self.nodes[usize::from(at)].held.is_empty() {
            self.do_held(at);
        }
    }

    /// Makes the state of a replica wrong. Nobody notices before its next checkpoint.
    pub fn spoil(&mut self, at: u16) {
        let wrong = self.request(99).key();
        let state = &mut self.node(at).service.state;
        state.history.push((state.seq, wrong));
    }

    pub fn cut(&mut self, from: u16, to: u16) {
        self.cut.insert((from, to));
    }

    /// Nobody hears this replica any more, and it hears nobody.
    pub fn isolate(&mut self, at: u16) {
        self.positions().for_each(|peer| self.cut.extend([(at, peer), (peer, at)]));
    }

    /// The network is whole again, and loses nothing.
    pub fn heal(&mut self) {
        self.cut.clear();
        self.loses = None;
    }

    /// The network loses what the rule says.
    pub fn lose(&mut self, rule: impl Fn(u16, u16, &Message<Replica>) -> bool + 'static) {
        self.loses = Some(Rc::new(rule));
    }

    pub fn crash(&mut self, at: u16) {
        self.node(at).up = false;
    }

    /// A new process, from what is on disk.
    pub fn reboot(&mut self, at: u16) {
        let core = Replica::new(self.config(at));
        let node = self.node(at);
        (node.core, node.up) = (core, true);
        node.timers.clear();
        node.held.clear();
        node.service.reboot();
        let (executed, state) = (node.service.durable.seq, node.service.durable.digest());
        let state = if executed == Seq::default() { Digest::ZERO } else { state };
        let records = node.records.clone();
        self.step(at, Input::Start { records, executed, state });
    }

    /// The same, and the new process has to say whatever the old one said, and to leave its view with the same
    /// view-change message.
    pub fn reboot_faithfully(&mut self, at: u16) {
        let (said, view_change) = (self.repeats(at), self.would_send_view_change(at));
        self.reboot(at);
        let repeated = self.repeats(at);
        let forgotten = said.iter().find(|message| !repeated.contains(message));
        assert_eq!(forgotten, None, "replica {at} has forgotten this, and says {repeated:?}");
        assert_eq!(self.would_send_view_change(at), view_change, "by replica {at}");
    }

    /// What a replica says again to a peer that misses everything since the last stable checkpoint.
    fn repeats(&self, at: u16) -> Vec<Message<Replica>> {
        let (peer, Status { view, checkpoint, .. }) = (id(u16::from(at == 0)), self.status(at));
        let mut said = Vec::new();
        for active in [true, false] {
            let progress =
                Progress { view, active, stable: checkpoint, ordered: checkpoint, stuck: true, ..Progress::default() };
            let message = Message::Hint(Hint::Progress(progress));
            let mut out = Outbox::default();
            self.nodes[usize::from(at)].core.clone().step(Input::Deliver { from: peer, message }, &mut out);
            said.extend(out.take().into_iter().filter_map(|effect| match effect {
                Effect::Send { message: message @ (Message::Vow(_) | Message::Hint(Hint::NewView(_))), .. } => {
                    Some(message)
                }
                _ => None,
            }));
        }
        said
    }

    /// The numbers of the requests a replica executed, in order.
    pub fn executed(&self, at: u16) -> Vec<u64> {
        self.nodes[usize::from(at)].service.state.history.iter().map(|(_, key)| key.id.get()).collect()
    }

    /// Asserts that all these replicas executed exactly this.
    pub fn assert_executed(&self, replicas: impl IntoIterator<Item = u16>, numbers: &[u64]) {
        for at in replicas {
            assert_eq!(self.executed(at), numbers, "replica {at}: {:?}", self.nodes[usize::from(at)].core.status());
        }
    }

    pub fn status(&self, at: u16) -> synod_kernel::Status {
        self.nodes[usize::from(at)].core.status()
    }

    pub fn applied(&self, at: u16, rule: Rule) -> usize {
        self.nodes[usize::from(at)].rules.iter().filter(|&&applied| applied == rule).count()
    }

    /// Lets the request timers of these replicas fire, and everything that follows.
    pub fn time_out(&mut self, replicas: impl IntoIterator<Item = u16>) {
        for at in replicas {
            self.fire_first(at, |timer| matches!(timer, Timer::Request(..)));
        }
        self.deliver_all();
    }

    /// How many messages are on the wire.
    pub fn in_flight(&self) -> usize {
        self.wire.len()
    }

    /// How many requests that are forwarded are on the wire.
    pub fn in_flight_requests(&self) -> usize {
        self.wire.iter().filter(|(_, _, payload)| matches!(payload, Payload::Request(_))).count()
    }

    /// Lets the message at this position overtake all others.
    pub fn overtake(&mut self, position: usize) {
        let overtaking = self.wire.remove(position).expect("on the wire");
        self.wire.push_front(overtaking);
    }

    /// Lets time pass until the next timers fire that are not about progress.
    pub fn fire_shortest(&mut self) {
        let timers = |node: &Node| node.timers.clone().into_iter().filter(|(timer, _)| *timer != Timer::Status);
        let Some(shortest) = self.nodes.iter().filter(|node| node.up).flat_map(timers).map(|(_, after)| after).min()
        else {
            return;
        };
        for at in self.positions() {
            let due: Vec<Timer> =
                timers(self.node(at)).filter(|(_, t)| *t == shortest).map(|(timer, _)| timer).collect();
            for (timer, after) in &mut self.node(at).timers {
                let passed = if *timer == Timer::Status { Duration::ZERO } else { shortest };
                *after = after.saturating_sub(passed);
            }
            due.into_iter().for_each(|timer| self.fire(at, timer));
        }
        self.deliver_all();
    }

    /// A line per replica, for the message of a test that failed.
    pub fn summary(&self) -> Vec<String> {
        let line = |node: &Node| {
            let timers: Vec<&Timer> = node.timers.keys().collect();
            let executed = node.service.state.history.len();
            format!("{:?} {executed} executed, {timers:?}", node.core.status())
        };
        self.nodes.iter().map(line).collect()
    }

    /// The vows a replica has on disk.
    pub fn vows(&self, at: u16) -> Vec<Vow> {
        let records = self.nodes[usize::from(at)].records.iter();
        let vow = |record: &Record<Replica>| match record {
            Record::Vow(vow) => Some(vow.clone()),
            Record::Fact(_) => None,
        };
        records.filter_map(vow).collect()
    }
}
