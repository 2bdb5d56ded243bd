//! Messages in flight: encoded by their sender, decoded and verified as by a real receiver, once for all receivers.
//!
//! Decoding and verifying are functions of the bytes, so every receiver would come to the same result. What an honest
//! sender sends must arrive as it was sent; what a corrupted one sends may be refused, and is dropped then.

use super::damage::flip;
use super::memory::Flip;
use super::{Action, World};
use crate::checkers::{Prerequisite, Rule, Violation};
use crate::counters::Count;
use crate::network::{LinkEnds, MAX_IN_FLIGHT};
use crate::options::MILLISECOND;
use crate::scenario::Scenario;
use crate::transcript::{Event, Location, Route};
use std::sync::Arc;
use synod_kernel::process::{Input, Message, Process, Record, Shown, Target};
use synod_kernel::{Address, ClientId, Decode, Encode, ReplicaId, Reply, Request, Seq, Unverified, Writer};
use synod_testkit::adversary::{Adversary, Letter};
use synod_testkit::chooser::Chooser;

use super::node::{Node, durable_records};

/// The initial capacity of the buffer for a message, which is enough for most.
const FRAME_BYTES: usize = 512;

impl<S: Scenario> World<S> {
    pub(super) fn send(
        &mut self,
        from: ReplicaId,
        to: Target,
        message: Message<S::Process>,
        choose: &mut dyn Chooser,
    ) -> Result<(), Violation> {
        if self.is_honest(from) {
            if let Message::Vow(vow) = &message {
                self.check_vow(from, vow)?;
            }
            if let Some(seq) = self.scenario.reported_decision(&message) {
                let needs = [(seq, Prerequisite::Decision(seq))];
                let finding = self.checkers.prerequisites.leaves(from, &format_args!("its progress"), &needs);
                self.violations.record(finding)?;
            }
            self.show(from, Shown::Message(&message))?;
        }
        let written = if self.flips(from, Flip::Message) {
            let mut written = message.to_bytes();
            flip(&mut written, choose);
            self.receive(Address::Replica(from), written, None)?
        } else if self.is_honest(from) || !self.setting.options.wire {
            self.transmit(Address::Replica(from), message)?
        } else {
            let written = self.adversary.write(&self.byzantine, from, &message, choose);
            self.receive(Address::Replica(from), written, None)?
        };
        let Some(message) = written else { return Ok(()) };
        if !self.is_honest(from) && self.setting.options.wire {
            // Everything verified, so whoever is named in a certificate has signed it: this holds for faulty senders,
            // too.
            self.show(from, Shown::Message(&message))?;
        }
        let message = Arc::new(message);
        self.note(Location::Replica(from), Event::Sent(to, message.clone()));
        let members = self.setting.options.membership.replicas();
        let receives = |id: &ReplicaId| match to {
            Target::One(one) => *id == one,
            Target::Others => *id != from,
        };
        let is_limited = self.setting.options.speed.bandwidth > 0;
        let bytes = if is_limited { message.to_bytes().len() } else { 0 };
        if is_limited && let Target::One(to) = to {
            self.check_help(from, to, bytes)?;
        }
        for to in members.filter(receives) {
            if self.is_lost_in_churn(from, to, &message) {
                self.counters.add(Count::Messages);
                self.counters.add(Count::Cut);
                let route = Route { from: Some(from), to: Some(to) };
                self.note(Location::World, Event::Lost(route, "views are to change"));
                continue;
            }
            let link = (Address::Replica(from), Address::Replica(to));
            let sending = self.time_to_send(LinkEnds { from: from.index(), to: to.index() }, bytes);
            let held = self.held_back(link, Letter::Message(&message), choose) + sending;
            for at in self.arrivals(from.index(), to.index(), choose) {
                self.schedule.plan(at.saturating_add(held), Action::Deliver { from, to, message: message.clone() });
            }
        }
        Ok(())
    }

    /// A replica sends so many bytes to one peer alone. Protocols that watch their pace promise a bound on that.
    fn check_help(&mut self, from: ReplicaId, to: ReplicaId, bytes: usize) -> Result<(), Violation> {
        if !self.is_honest(from) || self.is_honest(to) || self.scenario.timing(&self.setting).is_none() {
            return Ok(());
        }
        self.violations.record(self.checkers.help.sent((from, to), bytes, self.now))
    }

    /// How long it takes until a message of so many bytes has left a replica.
    fn time_to_send(&mut self, link: LinkEnds, bytes: usize) -> u64 {
        match (bytes as u64 * MILLISECOND).checked_div(self.setting.options.speed.bandwidth) {
            Some(duration) => self.network.occupy(link, self.now, duration),
            None => 0,
        }
    }

    /// How much longer the adversary delays this. Nothing is delayed after everything healed.
    fn held_back(&mut self, link: (Address, Address), letter: Letter<'_, S::Process>, choose: &mut dyn Chooser) -> u64 {
        if self.healed || self.setting.options.corrupt.is_empty() {
            return 0;
        }
        let held = self.adversary.delay(&self.byzantine, link, letter, choose);
        let left = self.setting.options.heal_at.saturating_sub(self.now);
        u64::try_from(held.as_micros()).unwrap_or(u64::MAX).min(left)
    }

    fn check_vow(&mut self, from: ReplicaId, vow: &VowOf<S>) -> Result<(), Violation> {
        self.counters.add(Count::Vows);
        let record = Record::<S::Process>::Vow(vow.clone()).to_bytes();
        let every = self.setting.options.audit_every;
        if every > 0 && self.counters.get(Count::Vows).is_multiple_of(every) {
            self.audit(from, vow, &record)?;
        }
        let finding = self.checkers.vows.sent(from, vow, &record);
        self.violations.record(finding)?;
        let finding = self.checkers.prerequisites.leaves(from, vow, &self.scenario.needs(vow));
        self.violations.record(finding)?;
        let every = self.setting.options.trial_restart_every;
        if every > 0 && self.counters.get(Count::Vows).is_multiple_of(every) { self.try_restart(from) } else { Ok(()) }
    }

    /// Looks for the record of a vow on the disk, as a power cut would leave it.
    fn audit(&mut self, from: ReplicaId, vow: &VowOf<S>, record: &[u8]) -> Result<(), Violation> {
        let Node::Honest(honest) = &self.nodes[from.index()] else { return Ok(()) };
        self.counters.add(Count::Audits);
        let finding = match durable_records(&self.setting, from, &honest.disk) {
            Ok(found) => self.checkers.vows.audited(from, vow, record, &found),
            Err(error) => Err(Violation::of(Rule::Recovery, format!("the log of replica {from} is refused: {error}"))),
        };
        self.violations.record(finding)
    }

    pub(super) fn send_request(
        &mut self,
        from: Address,
        to: ReplicaId,
        request: Request,
        choose: &mut dyn Chooser,
    ) -> Result<(), Violation> {
        if let Some(request) = self.transmit(from, request)? {
            self.carry(from, to, &request, choose);
        }
        Ok(())
    }

    /// Sends a request that will not be refused.
    pub(super) fn carry(&mut self, from: Address, to: ReplicaId, request: &Request, choose: &mut dyn Chooser) {
        let endpoint = match from {
            Address::Replica(id) => id.index(),
            Address::Client(_) => self.network.clients(),
        };
        let mut held = self.held_back((from, Address::Replica(to)), Letter::Request(request), choose);
        if matches!(from, Address::Replica(_)) {
            held += self.time_to_send(LinkEnds { from: endpoint, to: to.index() }, request.size());
        }
        for at in self.arrivals(endpoint, to.index(), choose) {
            self.schedule.plan(at.saturating_add(held), Action::Request { from, to, request: request.clone() });
        }
    }

    pub(super) fn send_reply(
        &mut self,
        from: ReplicaId,
        client: ClientId,
        reply: Reply,
        choose: &mut dyn Chooser,
    ) -> Result<(), Violation> {
        // Nobody checks what lying clients are answered.
        let honest = &self.setting.clients[..self.setting.honest_clients()];
        let Some(to) = honest.iter().position(|one| *one == client) else { return Ok(()) };
        let Some(reply) = self.transmit(Address::Replica(from), reply)? else { return Ok(()) };
        let held = self.held_back((Address::Replica(from), Address::Client(client)), Letter::Reply(&reply), choose);
        for at in self.arrivals(from.index(), self.network.clients(), choose) {
            self.schedule.plan(at.saturating_add(held), Action::Reply { from, to, reply: reply.clone() });
        }
        Ok(())
    }

    /// Encodes and decodes a message. Returns what arrives, or nothing if it is refused.
    fn transmit<T: Encode + Decode + PartialEq>(&mut self, from: Address, sent: T) -> Result<Option<T>, Violation> {
        if !self.setting.options.wire {
            return Ok(Some(sent));
        }
        let mut writer = Writer::with_room(FRAME_BYTES);
        sent.encode(&mut writer);
        self.receive(from, writer.into_bytes(), Some(&sent))
    }

    /// Decodes and verifies what was `written`. Returns what arrives, or nothing if it is refused. What an honest
    /// sender `sent` must arrive unchanged.
    pub(super) fn receive<T: Encode + Decode + PartialEq>(
        &mut self,
        from: Address,
        written: Vec<u8>,
        sent: Option<&T>,
    ) -> Result<Option<T>, Violation> {
        let decoded = Unverified::<T>::decode(written.into(), &self.setting.scope).map_err(|error| error.to_string());
        let verify =
            |it: Unverified<T>| it.verify_once(&self.referee, &mut self.good).map_err(|error| error.to_string());
        let received = decoded.and_then(verify);
        let honest = match from {
            Address::Replica(id) => self.is_honest(id),
            Address::Client(id) => !self.setting.lying_clients().contains(&id),
        };
        let finding = match received {
            Ok(received) if sent == Some(&received) || !honest => return Ok(Some(received)),
            Ok(_) => Err(Violation::of(Rule::Wire, format!("what {from} sent decodes to something else"))),
            Err(why) if honest => Err(Violation::of(Rule::Wire, format!("what {from} sent is refused: {why}"))),
            Err(why) => {
                self.refuse_all(from, &why);
                Ok(())
            }
        };
        self.violations.record(finding).map(|()| None)
    }

    /// Records that every honest receiver refuses what a faulty sender sent.
    pub(super) fn refuse_all(&mut self, from: Address, why: &str) {
        self.counters.add(Count::Refused);
        let location = match from {
            Address::Replica(id) => Location::Replica(id),
            Address::Client(id) => {
                self.setting.clients.iter().position(|client| *client == id).map_or(Location::World, Location::Client)
            }
        };
        self.note(location, Event::World("REFUSED", format!("by everybody: {why}")));
    }

    pub(super) fn arrivals(
        &mut self,
        from: usize,
        to: usize,
        choose: &mut dyn Chooser,
    ) -> impl Iterator<Item = u64> + use<S> {
        let full = self.schedule.len() >= MAX_IN_FLIGHT;
        let mut times = self.network.arrivals(self.now, from, to, &mut self.counters, choose).peekable();
        if full || times.peek().is_none() {
            let why = match (full, self.network.is_cut(self.now, from, to)) {
                (true, _) => "too much is on its way",
                (false, true) => "the link is cut",
                (false, false) => "on its way",
            };
            let route = Route { from: self.replica_at(from), to: self.replica_at(to) };
            self.note(Location::World, Event::Lost(route, why));
        }
        times.filter(move |_| !full)
    }

    /// The replica at this endpoint of the network, unless it is the endpoint of the clients.
    fn replica_at(&self, endpoint: usize) -> Option<ReplicaId> {
        self.setting.options.membership.replicas().nth(endpoint)
    }

    /// Records that the receiver of a message is down.
    fn miss(&mut self, from: Option<ReplicaId>, to: ReplicaId) {
        self.counters.add(Count::Undeliverable);
        self.note(Location::World, Event::Lost(Route { from, to: Some(to) }, "the receiver is down"));
    }

    pub(super) fn on_deliver(
        &mut self,
        from: ReplicaId,
        to: ReplicaId,
        message: Arc<Message<S::Process>>,
        choose: &mut dyn Chooser,
    ) -> Result<(), Violation> {
        if self.nodes[to.index()].body().is_none() {
            if !self.queue(from, to, message) {
                self.miss(Some(from), to);
            }
            return Ok(());
        }
        self.counters.add(Count::Delivered);
        self.remember_for_trial_restarts(from, &message);
        if self.is_dropped(to, &message, choose) {
            self.counters.add(Count::Needless);
            return Ok(());
        }
        self.note(Location::Replica(to), Event::Received(from, message.clone()));
        self.note_held(from, to, &message);
        let is_asked = self.setting.options.redeliver_every > 0 || !self.is_honest(from);
        let told = is_asked.then(|| message.clone());
        let executed = Seq::new(self.checkers.agreement.order().len() as u64);
        self.step(to, Input::Deliver { from, message: Arc::unwrap_or_clone(message) }, choose)?;
        let Some(told) = told else { return Ok(()) };
        self.check_accusations(from, to, &told, executed)?;
        self.redeliver(from, to, told)
    }

    /// Whether an honest replica drops a message that it does not need. A real replica checks that against its state
    /// after its last step or before it, so it drops only some of them, and both must be right.
    fn is_dropped(&mut self, at: ReplicaId, message: &Message<S::Process>, choose: &mut dyn Chooser) -> bool {
        let Some(running) = self.nodes[at.index()].running() else { return false };
        S::Process::is_needless(message, &running.driver.process().settled()) && choose.choose("needless", 2) == 1
    }

    pub(super) fn on_request(
        &mut self,
        from: Address,
        to: ReplicaId,
        request: Request,
        choose: &mut dyn Chooser,
    ) -> Result<(), Violation> {
        if self.nodes[to.index()].body().is_none() {
            let from = match from {
                Address::Replica(id) => Some(id),
                Address::Client(_) => None,
            };
            self.miss(from, to);
            return Ok(());
        }
        // Like a real replica, this one takes no request of a key that a faulty peer has invented.
        if matches!(from, Address::Replica(_)) && !self.setting.clients.contains(&request.key().client) {
            self.counters.add(Count::Refused);
            return Ok(());
        }
        if !self.has_room_for(to, &request) {
            self.counters.add(Count::RequestsWithoutRoom);
            return Ok(());
        }
        self.counters.add(Count::Delivered);
        self.note(Location::Replica(to), Event::Asked(from, request.clone()));
        self.checkers.payloads[to.index()].asked(from, &request);
        self.step(to, Input::Request { from, request }, choose)?;
        let accepted = self.accepted_max();
        let Some(running) = self.nodes[to.index()].running() else { return Ok(()) };
        let waiting = || running.driver.process().waiting();
        self.violations.record(self.checkers.payloads[to.index()].weigh_waiting(to, accepted, waiting))
    }

    /// How many batches a replica can have accepted speculatively. It keeps their requests and their results.
    pub(super) fn accepted_max(&self) -> u64 {
        if self.scenario.speculates() { 2 * self.scenario.window() } else { 0 }
    }
}

type VowOf<S> = <<S as Scenario>::Process as synod_kernel::Process>::Vow;
