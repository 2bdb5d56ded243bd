//! Reads that are not ordered. Each honest client sends a few beside its requests.
//!
//! What a replica sees in a state is, here, the number of its last batch. So a client that believes an old state is
//! found out, whatever the service is. Corrupted replicas tell what fits the answers of the one that lags most, under
//! any number, or nothing. At honest replicas reads wait in the code that nodes run: [`synod_state::query::waiting`].

use super::node::Node;
use super::{Action, World};
use crate::checkers::{Observation, ReadId, Rule, Violation};
use crate::counters::Count;
use crate::draw::{between, pick};
use crate::options::SECOND;
use crate::scenario::Scenario;
use crate::transcript::{Event, Location};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::time::Duration;
use synod_kernel::process::Completion;
use synod_kernel::{Process, ReplicaId, Seq};
use synod_state::query::waiting::{Need, QueryBudget, Waiting};
use synod_state::query::{Course, Findings, HashedResults, Reading, Seen, Shown};
use synod_testkit::chooser::Chooser;

/// How long a replica may hold a read. The number is repeated here, so that the check does not rely on the replica's.
const HELD_MAX: u64 = SECOND;
/// Bytes that a read takes in the budget.
const READ_BYTES: usize = 16 << 10;

/// All clients that read.
#[derive(Debug)]
pub(super) struct Queries {
    readers: Vec<Reader>,
}

/// The reads at an honest replica that is up.
pub(crate) struct Reads {
    budget: QueryBudget,
    /// Each read with the number of its arrival.
    waiting: Waiting<(u64, Question), ()>,
    /// When each of them came, by these numbers.
    arrived: BTreeMap<u64, u64>,
}

/// A client.
#[derive(Clone, Debug)]
struct Reader {
    /// Queries that it will still begin.
    left: u64,
    /// How many it has begun.
    number: u64,
    /// The last one, and what had been acknowledged to anybody before it.
    reading: Option<(Reading, Seq)>,
}

/// What a client asks a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Question {
    /// The number of the client.
    pub client: usize,
    /// The number of its query.
    pub number: u64,
    /// The state that it asks for; none for a current one.
    pub at: Option<Seq>,
}

/// What a read sees in the state after this batch.
fn contents(state: Seq) -> Bytes {
    Bytes::copy_from_slice(&state.get().to_le_bytes())
}

impl Queries {
    pub(super) fn new(clients: usize, each: u64) -> Self {
        Self { readers: vec![Reader { left: each, number: 0, reading: None }; clients] }
    }
}

impl Reads {
    /// No reads, at a replica that starts from the state after `executed`.
    pub(super) fn new(executed: Seq) -> Self {
        Self { budget: QueryBudget::default(), waiting: Waiting::new(executed), arrived: BTreeMap::new() }
    }

    /// Notes how far the service has executed, according to this completion.
    pub(super) fn note(&mut self, completion: &Completion) {
        if let Completion::Executed { seq, .. } = completion {
            self.waiting.advance(*seq, &());
        } else if let Completion::Installed { seq, .. } | Completion::RolledBack { to: seq } = completion {
            self.waiting.replace(*seq, &());
        }
    }
}

impl<S: Scenario> World<S> {
    pub(super) fn plan_queries(&mut self, choose: &mut dyn Chooser) {
        for client in 0..self.queries.readers.len() {
            self.plan_query(client, choose);
        }
    }

    fn plan_query(&mut self, client: usize, choose: &mut dyn Chooser) {
        let each = self.setting.options.load.queries;
        if self.queries.readers[client].left > 0 {
            let pause = between(choose, "pause before a query", 1, (2 * self.setting.options.heal_at / each).max(1));
            self.schedule.plan(self.now + pause, Action::Query { client });
        }
    }

    /// A client begins another query, and gives up the one before.
    pub(super) fn on_query(&mut self, client: usize, choose: &mut dyn Chooser) -> Result<(), Violation> {
        let members = self.setting.options.membership;
        let reached = self.checkers.history.reached();
        let reader = &mut self.queries.readers[client];
        reader.left -= 1;
        reader.number += 1;
        reader.reading = Some((Reading::new(members, 1, None), reached));
        self.counters.add(Count::Queries);
        self.ask_all(client, None, choose);
        self.plan_query(client, choose);
        self.observe(Observation::Begun(ReadId { client, number: self.queries.readers[client].number }))
    }

    fn ask_all(&mut self, client: usize, at: Option<Seq>, choose: &mut dyn Chooser) {
        let number = self.queries.readers[client].number;
        let question = Question { client, number, at };
        self.callers[client].comparison.expect_results(number, at);
        for to in self.setting.options.membership.replicas() {
            for time in self.arrivals(self.network.clients(), to.index(), choose) {
                self.schedule.plan(time, Action::Ask { to, question });
            }
        }
    }

    /// A question arrives.
    pub(super) fn on_question(
        &mut self,
        to: ReplicaId,
        question: Question,
        choose: &mut dyn Chooser,
    ) -> Result<(), Violation> {
        let Node::Honest(honest) = &mut self.nodes[to.index()] else {
            self.lie_about_state(to, question, choose);
            return Ok(());
        };
        let Some(running) = &mut honest.running else { return Ok(()) };
        let frontier = running.driver.frontier();
        let need = Need::new(question.at, frontier, Duration::from_micros(self.now));
        let reads = &mut running.reads;
        let client = self.setting.clients[question.client];
        let need = match need {
            Some(need) if reads.budget.take(client, READ_BYTES) => need,
            Some(_) | None => {
                self.tell_state(to, question, None, choose);
                return Ok(());
            }
        };
        self.ticket += 1;
        reads.waiting.add((self.ticket, question), need, &());
        reads.arrived.insert(self.ticket, self.now);
        self.schedule.plan(self.now + HELD_MAX, Action::Expire { at: to });
        if running.driver.process().has_forgotten() || self.checkers.old_copies.is_unaware(to) {
            let sentence = format!("replica {to} may have forgotten what it prepared, and answers a read");
            self.violations.record(Err(Violation::of(Rule::SilentRecovery, sentence)))?;
        }
        if question.at.is_none()
            && let Some(frontier) = frontier
        {
            self.observe(Observation::Arrived {
                at: to,
                read: ReadId { client: question.client, number: question.number },
                frontier,
            })?;
        }
        if let Some(running) = self.nodes[to.index()].running().filter(|it| it.driver.process().can_hurry()) {
            running.driver.hurry(&mut self.outbox);
            self.follow(to, choose)?;
        }
        self.answer_queries(to, choose)
    }

    /// An honest replica answers what it can by now, and refuses what has waited too long.
    pub(super) fn answer_queries(&mut self, at: ReplicaId, choose: &mut dyn Chooser) -> Result<(), Violation> {
        let Some(running) = self.nodes[at.index()].running() else { return Ok(()) };
        let visible = running.driver.visible();
        let reads = &mut running.reads;
        let settled = reads.waiting.take_ready(visible, Duration::from_micros(self.now));
        for ((number, question), _) in &settled {
            reads.arrived.remove(number);
            reads.budget.give_back(self.setting.clients[question.client], READ_BYTES);
        }
        for ((_, question), state) in settled {
            self.tell_state(at, question, state.map(|(seq, ())| (seq, seq)), choose);
            if let Some((state, ())) = state {
                let read = ReadId { client: question.client, number: question.number };
                let is_current = question.at.is_none();
                self.observe(Observation::Shown { at, read, state, is_current, result: Some(contents(state)) })?;
            }
        }
        Ok(())
    }

    /// The time for which a replica may hold a read is over.
    pub(super) fn on_expire(&mut self, at: ReplicaId, choose: &mut dyn Chooser) -> Result<(), Violation> {
        self.answer_queries(at, choose)?;
        let oldest = self.nodes[at.index()].running().and_then(|running| running.reads.arrived.values().next());
        let Some(since) = oldest.filter(|since| **since + HELD_MAX <= self.now) else { return Ok(()) };
        let sentence = format!("replica {at} still holds a read that came at {} ms", since / 1000);
        self.violations.record(Err(Violation::of(Rule::BoundedWaiting, sentence)))
    }

    /// Returns a sentence if reads cannot be answered, because more replicas than may be faulty have prepared a batch
    /// in the present view and not executed it. They are enough to replace the primary, without waiting for a request.
    pub(super) fn stalled(&self) -> Option<String> {
        let is_stalled = |id: &ReplicaId| {
            let Node::Honest(honest) = &self.nodes[id.index()] else { return false };
            honest.running.as_ref().is_some_and(|running| {
                running.driver.frontier() > Some(self.checkers.agreement.executed(*id))
                    && running.driver.status().is_in_view()
            })
        };
        let count = self.core().filter(is_stalled).count();
        (count >= self.setting.options.membership.weak())
            .then(|| format!("{count} replicas have prepared a batch that is never executed, and answer no read"))
    }

    fn lie_about_state(&mut self, at: ReplicaId, question: Question, choose: &mut dyn Chooser) {
        let executed = |id: ReplicaId| self.checkers.agreement.executed(id);
        let oldest = self.honest().map(executed).min().unwrap_or_default();
        let newest = self.honest().map(executed).max().unwrap_or_default();
        let named = pick(choose, "state named", &[newest, oldest, newest.next(), Seq::default(), Seq::new(u64::MAX)]);
        let shown = pick(choose, "state shown", &[oldest, oldest, newest]);
        if choose.choose("answers", 4) > 0 {
            self.tell_state(at, question, Some((question.at.unwrap_or(named), shown)), choose);
        }
    }

    /// A replica names a state, and shows what is in one.
    fn tell_state(&mut self, from: ReplicaId, to: Question, state: Option<(Seq, Seq)>, choose: &mut dyn Chooser) {
        let seen = state.map(|(seq, shown)| Seen { seq, results: vec![Shown::Whole(contents(shown))] });
        for time in self.arrivals(from.index(), self.network.clients(), choose) {
            self.schedule.plan(time, Action::Told { from, to, seen: seen.clone() });
        }
    }

    /// An answer arrives.
    pub(super) fn on_told(
        &mut self,
        from: ReplicaId,
        to: Question,
        seen: Option<Seen>,
        choose: &mut dyn Chooser,
    ) -> Result<(), Violation> {
        let results = seen.map(HashedResults::new);
        if let Some(results) = &results {
            let outvoted = self.callers[to.client].comparison.hear_results(from, to.number, to.at, results);
            self.check_outvoted(to.client, &outvoted)?;
        }
        let reader = &mut self.queries.readers[to.client];
        // The client has given up its earlier queries, whose answers may still arrive.
        if reader.number != to.number {
            return Ok(());
        }
        let Some((reading, reached)) = &mut reader.reading else { return Ok(()) };
        let reached = *reached;
        match reading.hear_hashed(from, to.at, results) {
            Course::Open => Ok(()),
            Course::Ask(seq) => {
                self.ask_all(to.client, Some(seq), choose);
                Ok(())
            }
            Course::Over(findings) => {
                reader.reading = None;
                self.believe(to, reached, &findings)
            }
        }
    }

    fn believe(&mut self, query: Question, reached: Seq, findings: &Findings) -> Result<(), Violation> {
        let Some(Some(result)) = findings.results.first() else { return Ok(()) };
        let seq = Seq::new(u64::from_le_bytes(result[..].try_into().expect("a number is told")));
        self.counters.add(Count::QueriesAnswered);
        self.note(Location::Client(query.client), Event::Learned(query.number, format!("the state after {seq}")));
        let read = ReadId { client: query.client, number: query.number };
        let floor = findings.seq.unwrap_or_default();
        self.observe(Observation::Returned { read, floor, result: result.clone() })?;
        let newest = Seq::new(self.checkers.agreement.order().len() as u64);
        let finding = self.checkers.history.read((read.client, read.number), reached, seq, newest);
        self.violations.record(finding)
    }
}
