//! Clients: each submits its share of the load through the real client code, and asks again until it knows the outcome.

use super::agents::Process;
use super::{Action, World};
use crate::agent::Agent;
use crate::checkers::{Belief, BelievedOutcome, Clients, LateOffers, Observation, Submission, Violation, convinces};
use crate::counters::Count;
use crate::draw::{between, chance};
use crate::scenario::{Scenario, Setting};
use crate::transcript::{Event, Location};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::sync::Arc;
use std::time::Duration;
use synod_client_logic::{
    AnswerComparison, Client, ClientEffect, ClientInput, ClientTimer, Destination, Outcome, Path, Paths, Route,
    SESSION_IDLE, Ticket, Timeouts,
};
use synod_kernel::reply::AnswerCertificate;
use synod_kernel::signature::Author;
use synod_kernel::{Address, AnswerKind, ClientId, Protocol, ReplicaId, Reply, Request, Seq, SessionId};
use synod_state::Refusal;
use synod_testkit::chooser::Chooser;
use synod_testkit::symbolic::Referee;

/// The pause between the requests of a client that only goes on because another client still waits.
const RESTLESS_EVERY: u64 = 5_000;
/// Requests of a client after it has lost its memory, or after other programs used its key.
const REQUESTS_AFTERWARDS: u64 = 2;
/// Clients that start anew read a clock of at most this, in sessions.
const CLOCK_MAX: u64 = 1 << 20;

/// A client and its workload.
pub(crate) struct Caller {
    client: Client,
    pub(super) comparison: AnswerComparison,
    /// What the client has measured, if it chooses its routes by measurements.
    paths: Option<Paths>,
    /// When its last request was executed.
    executed_at: u64,
    /// The last arming of each timer: earlier ones are void.
    timers: BTreeMap<ClientTimer, u64>,
    /// Requests still to be submitted.
    remaining: u64,
    /// Whether the next request is planned.
    pub(super) is_planned: bool,
    /// Operations submitted so far.
    operations: u64,
    /// The number of operations of each pending request.
    open: BTreeMap<Ticket, u64>,
    /// The last request that was sent for each ticket, the first submission for which this same request was signed,
    /// and when it was sent first.
    sent: BTreeMap<Ticket, (Request, Submission, u64)>,
    /// Pending requests that were only submitted because another client waits.
    extra: BTreeSet<Ticket>,
    /// The client as it was at the start, if it is to lose its memory once.
    newborn: Option<Client>,
    /// How many more programs will use its key, each with a clock of its own.
    programs: u64,
    /// The first program, which pauses meanwhile and continues at the end, and how much it had submitted.
    idle: Option<(Client, u64)>,
    /// Whether it reuses a session without knowing, so that it may be refused.
    is_confused: bool,
    /// Requests submitted so far, and those of them that were submitted by earlier programs.
    submitted: u64,
    inherited: u64,
    /// The agent that chooses its requests, if there is one. Such a client has no share of the load, and the run does
    /// not wait for it.
    pub(super) agent: Option<Process>,
}

pub(super) fn callers(setting: &Setting, referee: &Referee, agents: Vec<Box<dyn Agent>>) -> Vec<Caller> {
    let load = &setting.options.load;
    let caller = |(number, id)| {
        let client = client(setting, referee, id, SessionId::new(1));
        // One such client is enough: it has more programs than replicas remember sessions.
        let programs = if number == 0 { load.programs } else { 0 };
        Caller {
            newborn: (load.forgetful && programs == 0).then(|| client.clone()),
            programs,
            idle: None,
            is_confused: false,
            client: if programs > 0 || load.measures { client.asking_first() } else { client },
            comparison: AnswerComparison::new(setting.scope.membership),
            paths: None,
            executed_at: 0,
            timers: BTreeMap::new(),
            remaining: load.requests,
            is_planned: false,
            operations: 0,
            open: BTreeMap::new(),
            sent: BTreeMap::new(),
            extra: BTreeSet::new(),
            submitted: 0,
            inherited: 0,
            agent: None,
        }
    };
    let mut callers: Vec<Caller> = setting.clients.iter().take(load.clients).copied().enumerate().map(caller).collect();
    let ids = setting.clients.iter().skip(load.clients);
    callers.extend(ids.zip(agents).map(|(id, agent)| Caller {
        newborn: None,
        remaining: 0,
        agent: Some(Process::new(agent)),
        ..caller((load.clients, *id))
    }));
    callers
}

fn client(setting: &Setting, referee: &Referee, id: ClientId, session: SessionId) -> Client {
    let load = &setting.options.load;
    let widen = Duration::from_micros(load.widen);
    let deadline = Duration::from_micros(load.deadline);
    let timeouts = Timeouts { widen, result: widen / 6, widest: 8 * widen, deadline };
    Client::new(setting.scope, Arc::new(referee.signer(Author::Client(id))), session, timeouts)
}

impl Caller {
    pub(super) fn is_done(&self) -> bool {
        self.agent.is_some() || (self.remaining == 0 && self.open.is_empty())
    }

    /// Whether it waits for no answer.
    pub(super) fn is_idle(&self) -> bool {
        self.open.is_empty()
    }

    /// Whether this arming of a timer is the last one.
    pub(super) fn expects(&self, timer: &ClientTimer, ticket: u64) -> bool {
        self.timers.get(timer) == Some(&ticket)
    }

    /// How checkers identify a request of client number `client`. No two programs share an identity. Questions about
    /// sessions all have number 0, as they have no effect.
    fn submission(&self, client: usize, ticket: Ticket) -> Submission {
        (client, if ticket == Ticket::default() { 0 } else { self.inherited + ticket.get() })
    }

    /// A client that is done may lose its memory: it restarts with its first session, as if its clock had gone back.
    /// What it sends then must be refused, or told apart from what it sent before under the same key.
    fn perhaps_forget(&mut self) {
        if self.is_done()
            && let Some(newborn) = self.newborn.take()
        {
            self.replace((newborn, 0), REQUESTS_AFTERWARDS);
            self.is_confused = true;
        }
    }

    /// A client that is done may be replaced by another program with its key, and after the last of them by the first
    /// program. Each must find a session of its own, whatever its clock says, and none is refused.
    fn perhaps_switch_program(&mut self, start: impl FnOnce() -> Client) {
        if !self.is_done() {
            return;
        }
        if self.programs > 0 {
            self.programs -= 1;
            let former = self.replace((start().asking_first(), 0), 1);
            self.idle.get_or_insert(former);
        } else if let Some((mut first, submitted)) = self.idle.take() {
            first.doubt_session();
            self.replace((first, submitted), REQUESTS_AFTERWARDS);
        }
    }

    /// Replaces the client by another one that has submitted `submitted` requests before, and will submit `requests`
    /// more. Returns the former client.
    fn replace(&mut self, (client, submitted): (Client, u64), requests: u64) -> (Client, u64) {
        let former = (mem::replace(&mut self.client, client), self.submitted - self.inherited);
        self.timers.clear();
        self.paths = None;
        self.remaining = requests;
        self.inherited = self.submitted - submitted;
        former
    }

    /// Whether a request of its share of the load is still to be answered.
    fn is_owed(&self) -> bool {
        self.remaining > 0 || self.open.keys().any(|ticket| !self.extra.contains(ticket))
    }
}

impl<S: Scenario> World<S> {
    /// Whether every honest client knows the outcome of all its requests.
    pub(super) fn is_served(&self) -> bool {
        self.callers.iter().all(Caller::is_done)
    }

    pub(super) fn plan_load(&mut self, choose: &mut dyn Chooser) {
        for client in 0..self.callers.len() {
            self.plan_submit(client, choose);
        }
    }

    /// Gives each client this many requests to submit from now on.
    pub(super) fn set_remaining(&mut self, requests: u64, choose: &mut dyn Chooser) {
        for caller in self.callers.iter_mut().filter(|caller| caller.agent.is_none()) {
            caller.remaining = requests;
        }
        self.plan_load(choose);
    }

    /// The number of requests whose outcome clients have learned.
    pub(super) fn answered(&self) -> u64 {
        self.callers.iter().map(|caller| caller.submitted - caller.open.len() as u64).sum()
    }

    /// Plans the next request of a client, unless one is planned.
    fn plan_submit(&mut self, client: usize, choose: &mut dyn Chooser) {
        if self.callers[client].is_planned {
            return;
        }
        if self.callers[client].agent.is_some() {
            self.plan_turn(client, 0);
            return;
        }
        let pause = if self.callers[client].remaining > 0 {
            between(choose, "pause", 0, self.setting.options.load.pause_max)
        } else if self.is_restless(client) {
            RESTLESS_EVERY
        } else {
            return;
        };
        self.callers[client].is_planned = true;
        self.schedule.plan(self.now + pause, Action::Submit { client });
    }

    /// Whether a client that has finished goes on because another one waits.
    fn is_restless(&self, client: usize) -> bool {
        let mut others = self.callers.iter().enumerate().filter(|(other, _)| *other != client);
        self.setting.options.restless && others.any(|(_, other)| other.is_owed())
    }

    pub(super) fn plan_nudge(&mut self) {
        if self.setting.options.nudge_every > 0 {
            self.schedule.plan(self.now + self.setting.options.nudge_every, Action::Nudge);
        }
    }

    /// Submits one more request if everything was answered and the run is not over yet.
    pub(super) fn on_nudge(&mut self, choose: &mut dyn Chooser) {
        if self.is_complete() {
            return;
        }
        if self.is_served() && self.checkers.reference.unfinished().is_none() && !self.has_converged() {
            self.counters.add(Count::Nudges);
            self.callers[0].remaining += 1;
            self.plan_submit(0, choose);
        }
        self.plan_nudge();
    }

    pub(super) fn on_submit(&mut self, client: usize, choose: &mut dyn Chooser) -> Result<(), Violation> {
        self.callers[client].is_planned = false;
        if self.callers[client].agent.is_some() {
            return self.on_turn(client, choose);
        }
        let is_restless = self.is_restless(client);
        let load = &self.setting.options.load;
        let caller = &mut self.callers[client];
        let is_extra = caller.remaining == 0;
        if (is_extra && !is_restless) || caller.open.len() >= load.outstanding {
            // The client is at its limit. The next request is planned when one is done.
            return Ok(());
        }
        let count = between(choose, "operations", load.operations_max.div_ceil(2), load.operations_max);
        let broadcast = chance(choose, "broadcast", load.broadcast);
        let first = caller.operations;
        let operations = (first..first + count).map(|number| self.scenario.operation(client, number, choose)).collect();
        let destination = if broadcast { Destination::All } else { Destination::Primary };
        let Some(ticket) = self.ask_for(client, operations, destination, choose)? else {
            // The client cannot hold more requests.
            return Ok(());
        };
        let caller = &mut self.callers[client];
        caller.remaining = caller.remaining.saturating_sub(1);
        if is_extra {
            caller.extra.insert(ticket);
        }
        self.plan_submit(client, choose);
        Ok(())
    }

    /// Submits one request with these operations, if the client can hold one more.
    pub(super) fn ask_for(
        &mut self,
        client: usize,
        operations: Vec<Bytes>,
        destination: Destination,
        choose: &mut dyn Chooser,
    ) -> Result<Option<Ticket>, Violation> {
        let route = self.measured_route(client, &operations);
        let (path, destination) = match route {
            Some(route) => (route.path, route.destination),
            None => (self.draw_path(choose), destination),
        };
        let is_idle = |caller: &Caller| caller.agent.is_some() || caller.is_idle();
        if self.callers[client].agent.is_none() && self.callers.iter().all(is_idle) {
            self.note_resumed();
        }
        let caller = &mut self.callers[client];
        if route.is_some() && caller.is_idle() && Duration::from_micros(self.now - caller.executed_at) >= SESSION_IDLE {
            caller.client.doubt_session();
        }
        let count = operations.len() as u64;
        let mut effects = Vec::new();
        caller.client.set_time(Duration::from_micros(self.now));
        let Ok(ticket) = caller.client.submit_by(path, operations, destination, &mut effects) else {
            return Ok(None);
        };
        if let Some(paths) = &mut caller.paths
            && let Some(route) = route
        {
            paths.note_submitted(ticket, route);
        }
        self.asked += 1;
        caller.operations += count;
        caller.open.insert(ticket, count);
        caller.submitted += 1;
        let submission = caller.submission(client, ticket);
        if caller.agent.is_none() {
            self.checkers.clients.submit(submission, self.now);
            self.note_submitted(submission);
        } else {
            caller.extra.insert(ticket);
        }
        self.checkers.history.asked(submission);
        self.perform_client(client, effects, choose)?;
        Ok(Some(ticket))
    }

    /// The route that a real client would choose, in a run whose clients measure.
    fn measured_route(&mut self, client: usize, operations: &[Bytes]) -> Option<Route> {
        let caller = &mut self.callers[client];
        if caller.agent.is_some() || !self.setting.options.load.measures {
            return None;
        }
        let protocol = if self.scenario.speculates() { Protocol::SpeculativePbft } else { Protocol::Pbft };
        let paths = caller.paths.get_or_insert_with(|| Paths::new(protocol, false, client as u64));
        Some(paths.choose(operations.iter().map(Bytes::len).sum(), true, Duration::from_micros(self.now)))
    }

    /// The answers that a request asks for. In every third run all requests ask for speculative answers.
    fn draw_path(&self, choose: &mut dyn Chooser) -> Path {
        let options = &self.setting.options;
        let patience = Duration::from_micros(options.load.widen / 2);
        if !self.scenario.speculates() {
            return Path::Signed;
        }
        match if options.seed % 3 == 2 { 0 } else { choose.choose("kind of answers", 5) } {
            1 => Path::Signed,
            2 | 3 => Path::Prepared(patience),
            _ => Path::Speculative(patience),
        }
    }

    /// Compares what clients have believed speculatively with the agreed order, as far as that is known.
    pub(super) fn check_beliefs(&mut self) -> Result<(), Violation> {
        let agreed = Seq::new(self.checkers.agreement.order().len() as u64);
        self.checkers.waits.committed(agreed, self.now);
        for belief in self.checkers.beliefs.take_agreed(agreed) {
            self.acknowledge(&belief)?;
        }
        Ok(())
    }

    fn acknowledge(&mut self, Belief { submission, key, seq, results }: &Belief) -> Result<(), Violation> {
        let finding = self.checkers.clients.acknowledge(*submission, *key, *seq, results, &self.checkers.reference);
        self.violations.record(finding)
    }

    /// A client believes early answers of this kind. Its request counts as open until its batch is committed.
    fn believe_early(&mut self, belief: Belief, kind: AnswerKind, sent_at: u64) -> Result<(), Violation> {
        self.note_believed(belief.seq);
        let agreed = Seq::new(self.checkers.agreement.order().len() as u64);
        let honest: Vec<ReplicaId> = self.honest().collect();
        let members = self.setting.scope.membership;
        let finding = if kind == AnswerKind::Prepared {
            self.counters.add(Count::PreparedBeliefs);
            // A strong quorum has this many honest members even if all other replicas are in it.
            let needed = (members.strong() + honest.len()).saturating_sub(members.size().into());
            self.checkers.beliefs.believe_prepared(belief, agreed, needed)
        } else {
            self.counters.add(Count::Beliefs);
            let waited_max = 3 * self.setting.options.load.widen;
            self.violations.record(LateOffers::believed(belief.key, self.now - sent_at, waited_max))?;
            self.checkers.beliefs.believe(belief, agreed, &honest)
        };
        self.violations.record(finding)?;
        self.check_beliefs()
    }

    pub(super) fn on_wake(
        &mut self,
        client: usize,
        timer: ClientTimer,
        ticket: u64,
        choose: &mut dyn Chooser,
    ) -> Result<(), Violation> {
        let caller = &mut self.callers[client];
        if !caller.expects(&timer, ticket) {
            return Ok(());
        }
        caller.timers.remove(&timer);
        self.check_waits()?;
        self.step_client(client, ClientInput::Timeout(timer), choose)
    }

    pub(super) fn on_reply(
        &mut self,
        from: ReplicaId,
        to: usize,
        reply: Reply,
        choose: &mut dyn Chooser,
    ) -> Result<(), Violation> {
        self.counters.add(Count::Delivered);
        let is_false = !self.is_honest(from) && self.checkers.reference.contradicts(from, &reply);
        self.counters.add_many(Count::FalseAnswers, u64::from(is_false));
        let outvoted = self.callers[to].comparison.hear_reply(from, &reply);
        self.check_outvoted(to, &outvoted)?;
        self.step_client(to, ClientInput::Reply { from, reply }, choose)
    }

    fn step_client(&mut self, client: usize, input: ClientInput, choose: &mut dyn Chooser) -> Result<(), Violation> {
        let mut effects = Vec::new();
        let logic = &mut self.callers[client].client;
        let session = logic.session();
        logic.set_time(Duration::from_micros(self.now));
        logic.step(input, &mut effects);
        self.counters.add_many(Count::SessionsLeft, u64::from(logic.session() != session));
        self.perform_client(client, effects, choose)
    }

    fn perform_client(
        &mut self,
        client: usize,
        effects: Vec<ClientEffect>,
        choose: &mut dyn Chooser,
    ) -> Result<(), Violation> {
        for effect in effects {
            match effect {
                ClientEffect::Send { ticket, to, request } => {
                    let submission = self.callers[client].submission(client, ticket);
                    let first = self.checkers.reference.submit(submission, &request);
                    let Caller { sent, paths, comparison, .. } = &mut self.callers[client];
                    comparison.expect_replies(request.key());
                    if let Some(paths) = paths {
                        paths.note_sent(ticket, Duration::from_micros(self.now));
                    }
                    let since = sent.get(&ticket).filter(|(known, ..)| *known == request).map_or(self.now, |it| it.2);
                    sent.insert(ticket, (request.clone(), first, since));
                    self.note(Location::Client(client), Event::Submitted(to, request.clone()));
                    let from = Address::Client(self.setting.clients[client]);
                    self.send_request(from, to, request, choose)?;
                }
                ClientEffect::Arm { timer, after } => {
                    let ticket = self.next_ticket();
                    self.callers[client].timers.insert(timer, ticket);
                    let micros = u64::try_from(after.as_micros()).unwrap_or(u64::MAX);
                    self.schedule.plan(self.now.saturating_add(micros), Action::Wake { client, timer, ticket });
                }
                ClientEffect::Disarm(timer) => {
                    self.callers[client].timers.remove(&timer);
                }
                ClientEffect::Done { ticket, outcome } => self.on_outcome(client, ticket, outcome, choose)?,
            }
        }
        Ok(())
    }

    /// A client believes that its request was executed.
    fn on_committed(
        &mut self,
        client: usize,
        ticket: Ticket,
        seq: Seq,
        results: &[Bytes],
        certificate: &AnswerCertificate,
    ) -> Result<(), Violation> {
        let location = Location::Client(client);
        let submission = self.callers[client].submission(client, ticket);
        let key = certificate.answer().request;
        let (sent, first, sent_at) = self.callers[client].sent.remove(&ticket).expect("what is committed was sent");
        let kind = if certificate.signers().len() == 0 { sent.asks_for() } else { AnswerKind::Signed };
        let how = match kind {
            AnswerKind::Signed => "committed",
            AnswerKind::Speculative => "answered by all replicas",
            AnswerKind::Prepared => "prepared by a strong quorum",
        };
        self.sight(|_| super::Sighting::Accepted(client, seq));
        self.note(location, Event::Learned(ticket.get(), format!("{key:?} is {how} at {seq}")));
        self.observe(Observation::Believed(certificate.clone()))?;
        let belief = Belief { submission, key, seq, results: results.to_vec() };
        if kind == AnswerKind::Signed { self.acknowledge(&belief) } else { self.believe_early(belief, kind, sent_at) }?;
        if first != submission {
            self.checkers.history.dismissed(submission);
        }
        let finding = self.checkers.history.told(first, seq);
        self.violations.record(finding)?;
        if kind == AnswerKind::Signed {
            let believed = BelievedOutcome { request: &sent, seq, results };
            let finding = convinces(certificate, believed, &self.setting.scope, &self.referee);
            self.violations.record(finding)?;
        }
        self.callers[client].executed_at = self.now;
        let count = self.callers[client].open.remove(&ticket).unwrap_or(0);
        self.counters.add_many(Count::Operations, count);
        self.tell_agent(client, results)?;
        self.check_latency()?;
        self.check_pace(client, sent_at)
    }

    fn on_outcome(
        &mut self,
        client: usize,
        ticket: Ticket,
        outcome: Outcome,
        choose: &mut dyn Chooser,
    ) -> Result<(), Violation> {
        let location = Location::Client(client);
        let submission = self.callers[client].submission(client, ticket);
        match (&mut self.callers[client].paths, &outcome) {
            (Some(paths), Outcome::Committed { certificate, .. }) => {
                paths.note_executed(ticket, certificate.signers().len() == 0, Duration::from_micros(self.now));
            }
            (Some(paths), _) => paths.forget(ticket),
            (None, _) => {}
        }
        match outcome {
            Outcome::Committed { seq, results, certificate } => {
                self.on_committed(client, ticket, seq, &results, &certificate)?;
            }
            Outcome::Rejected(refusal) => {
                self.note(location, Event::Learned(ticket.get(), refusal.to_string()));
                // Perhaps replicas have forgotten the session, because many more programs used the key between request
                // and answer.
                let shares_key = client == 0 && self.setting.options.load.programs > 0;
                let is_evicted = shares_key && matches!(refusal, Refusal::SessionEvicted { .. });
                if !self.callers[client].is_confused && !is_evicted {
                    self.violations.record(Clients::excuse(submission, &refusal, &self.checkers.reference))?;
                }
                self.checkers.clients.refuse(submission);
                self.checkers.history.dismissed(submission);
                self.callers[client].open.remove(&ticket);
                self.callers[client].sent.remove(&ticket);
                self.counters.add(Count::Rejections);
            }
            Outcome::Unavailable => {
                self.note(location, Event::Learned(ticket.get(), "it was not sent, and is asked for anew".to_owned()));
                let finding = self.checkers.reference.rule_out(submission);
                self.violations.record(finding)?;
                self.checkers.clients.refuse(submission);
                self.checkers.history.dismissed(submission);
                let caller = &mut self.callers[client];
                caller.open.remove(&ticket);
                caller.remaining += u64::from(!caller.extra.contains(&ticket));
            }
            Outcome::Unknown => {
                self.note(location, Event::Learned(ticket.get(), "the outcome is unknown".to_owned()));
                self.counters.add(Count::Retries);
                let mut effects = Vec::new();
                let held = self.callers[client].client.retry(ticket, &mut effects);
                assert!(held.is_ok(), "a client keeps what it does not know the outcome of");
                return self.perform_client(client, effects, choose);
            }
        }
        self.checkers.waits.answered(submission, self.now);
        self.callers[client].perhaps_forget();
        let id = self.setting.clients[client];
        self.callers[client].perhaps_switch_program(|| {
            let clock = between(choose, "clock", 1, CLOCK_MAX);
            self::client(&self.setting, &self.referee, id, SessionId::new(clock))
        });
        self.plan_submit(client, choose);
        Ok(())
    }
}
