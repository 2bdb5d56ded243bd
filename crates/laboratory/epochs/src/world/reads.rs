//! Reads that are not ordered, at clients and at replicas. Liars show a counter as it was at first.

use super::host::Process;
use super::{Chore, End, Event, Frame, World, epoch_of};
use crate::checker::{Verdict, ensure};
use crate::plan::{CLIENTS, client_id};
use crate::service::store::is_denial;
use crate::service::{COUNTERS, Machine};
use bytes::Bytes;
use std::time::Duration;
use synod_kernel::plain;
use synod_kernel::request::Replier;
use synod_kernel::{Completion, Encode, ReplicaId, Seq};
use synod_sim::checkers::{Observation, ReadId};
use synod_state::Service;
use synod_state::query::waiting::{Need, Waiting};
use synod_state::query::{Course, HashedResults, Query, Reading, Seen, Shown, Told};

/// The reads at a replica.
pub(super) struct Reads {
    waiting: Waiting<(usize, Query), Service<Machine>>,
}

/// The read of a client.
pub(super) struct Read {
    number: u64,
    operation: Bytes,
    /// What clients had seen when it began.
    floor: Seq,
    reading: Reading,
}

impl Reads {
    pub(super) fn new(executed: Seq) -> Self {
        Self { waiting: Waiting::new(executed) }
    }

    pub(super) fn note(&mut self, completion: &Completion, service: &Service<Machine>) {
        if let Completion::Executed { seq, .. } = completion {
            self.waiting.advance(*seq, service);
        } else if let Completion::Installed { seq, .. } = completion {
            self.waiting.replace(*seq, service);
        }
    }
}

impl World {
    /// A client begins to read some counter.
    pub(super) fn begin_read(&mut self, client: usize) -> Verdict {
        let counter = self.draw_counter();
        self.begin_query(client, self.plan.service.read(counter))
    }

    /// A client begins a read, and gives up the one before.
    pub(super) fn begin_query(&mut self, client: usize, operation: Bytes) -> Verdict {
        let reading = Reading::new(self.users[client].chain.current().scope().membership, 1, None);
        let number = self.ticket();
        self.users[client].read = Some(Read { number, operation, floor: self.checker.reached, reading });
        self.query_all(client, None);
        self.checker
            .specification
            .observe(epoch_of(&self.users[client].chain), Observation::Begun(ReadId { client, number }))
    }

    pub(super) fn draw_counter(&mut self) -> u8 {
        u8::try_from(self.dice.below(COUNTERS.into())).unwrap_or_default()
    }

    pub(super) fn draw_write(&mut self) -> Bytes {
        let counter = self.draw_counter();
        self.plan.service.write(counter, self.dice.between(1, 999))
    }

    /// The counter that an operation reads; the first one for any other operation.
    fn counter_of(&self, operation: &Bytes) -> u8 {
        (0..COUNTERS).find(|counter| self.plan.service.read(*counter) == *operation).unwrap_or_default()
    }

    fn query_all(&mut self, client: usize, at: Option<Seq>) {
        let Some(Read { number, operation, .. }) = &self.users[client].read else { return };
        let query = Query { number: *number, at, replier: Replier::Everyone, operations: vec![operation.clone()] };
        self.users[client].comparison.expect_results(query.number, at);
        let epoch = epoch_of(&self.users[client].chain);
        let frame = Frame::Query(query.to_bytes().into());
        for position in 0..self.plan.shapes[epoch].members.len() {
            self.send_to_member(End::Client(client), epoch, position, frame.clone());
        }
    }

    pub(super) fn on_query(&mut self, host: usize, client: usize, bytes: Bytes) -> Verdict {
        let query: Query = plain::decode(bytes).expect("queries are well formed");
        if !self.is_correct(host) {
            let last = self.checker.last();
            let seq = query.at.unwrap_or(self.dice.pick(&[Seq::default(), last, last.next()]));
            let past = &self.checker.model.states;
            let stale = past.get(past.len().saturating_sub(self.dice.below(10) + 1));
            let counter = self.counter_of(&query.operations[0]);
            let result =
                self.plan.service.showing(counter, stale.map_or(0, |state| state.counters[usize::from(counter)]));
            self.tell(host, client, &query, Some(Seen { seq, results: vec![Shown::Whole(result)] }));
            return Ok(());
        }
        let Some(Process { executor, running: Some(running), .. }) = &mut self.hosts[host].process else {
            return Ok(());
        };
        let frontier = running.instance.frontier();
        if query.at.is_none()
            && let Some(frontier) = frontier
        {
            let arrived =
                Observation::Arrived { at: running.id, read: ReadId { client, number: query.number }, frontier };
            self.checker.specification.observe(running.epoch, arrived)?;
        }
        let Some(need) = Need::new(query.at, frontier, Duration::from_micros(self.now)) else {
            self.tell(host, client, &query, None);
            return Ok(());
        };
        running.reads.waiting.add((client, query), need, executor.service());
        let instance = running.number;
        self.after(super::SECOND, Event::Chore { host, instance, chore: Chore::ExpireReads });
        self.answer_reads(host)
    }

    pub(super) fn answer_reads(&mut self, host: usize) -> Verdict {
        let Some(running) = self.hosts[host].running_mut() else { return Ok(()) };
        let epoch = running.epoch;
        let at = running.id;
        let visible = running.instance.visible();
        for ((client, query), state) in running.reads.waiting.take_ready(visible, Duration::from_micros(self.now)) {
            let mut seen = None;
            if let Some((seq, service)) = state {
                let seat = client.checked_sub(CLIENTS).and_then(|host| self.plan.seat(epoch, host));
                let reader = seat.map_or_else(|| client_id(client), |(_, member)| member.clock());
                let result = synod_storage::read(&service, reader, seq, &query.operations[0]);
                let read = ReadId { client, number: query.number };
                let is_current = query.at.is_none();
                let shown = Observation::Shown { at, read, state: seq, is_current, result: result.clone() };
                self.checker.specification.observe(epoch, shown)?;
                if self.checker.model.switches.get(epoch).is_some_and(|switch| switch.seq <= seq) {
                    ensure!(
                        result.is_none(),
                        Reads,
                        "host {host} answers a read from the closed state of epoch {epoch}"
                    );
                    self.count("reads refused by a closed state");
                }
                seen = Some(Seen { seq, results: vec![result.map_or(Shown::Nothing, Shown::Whole)] });
            }
            self.tell(host, client, &query, seen);
        }
        Ok(())
    }

    fn tell(&mut self, host: usize, client: usize, query: &Query, seen: Option<Seen>) {
        let told = Told { number: query.number, at: query.at, seen };
        let epoch = epoch_of(&self.hosts[host].chain);
        self.send(End::Host(host), End::Client(client), epoch, Frame::Told(told.to_bytes().into()));
    }

    pub(super) fn on_told(&mut self, client: usize, from: ReplicaId, bytes: Bytes) -> Verdict {
        let told: Told = plain::decode(bytes).expect("answers to queries are well formed");
        let results = told.seen.map(HashedResults::new);
        if let Some(results) = &results {
            let outvoted = self.users[client].comparison.hear_results(from, told.number, told.at, results);
            self.check_outvoted(client, &outvoted)?;
        }
        let Some(read) = self.users[client].read.as_mut().filter(|read| read.number == told.number) else {
            return Ok(());
        };
        match read.reading.hear_hashed(from, told.at, results) {
            Course::Open => {}
            Course::Ask(seq) => self.query_all(client, Some(seq)),
            Course::Over(findings) => {
                let operation = read.operation.clone();
                let floor = read.floor;
                self.users[client].read = None;
                let result = findings.results.into_iter().flatten().find(|result| !is_denial(result));
                if let Some(result) = result.clone() {
                    let read = ReadId { client, number: told.number };
                    let floor = findings.seq.unwrap_or_default();
                    let returned = Observation::Returned { read, floor, result };
                    self.checker.specification.observe(epoch_of(&self.users[client].chain), returned)?;
                }
                if let Some(host) = client.checked_sub(CLIENTS) {
                    return self.on_reporters_query(host, result);
                }
                if let Some(result) = result {
                    self.count("reads believed");
                    return self.checker.read(
                        client,
                        self.counter_of(&operation),
                        floor,
                        self.plan.service.shown(&result),
                    );
                }
            }
        }
        Ok(())
    }
}
