//! Reports of the time. A correct replica runs the node's [`Reporter`] with its own client, and a liar says anything.

use super::{Chore, Event, World, epoch_of};
use crate::checker::Verdict;
use crate::plan::{CHANGES, CLIENTS};
use crate::time::{self, CLOCK_SECOND};
use bytes::Bytes;
use synod_driver::{Due, Reporter};
use synod_governance::SystemOperation;
use synod_governance::audit::TickReport;
use synod_kernel::Epoch;
use synod_kernel::descriptor::Cluster;
use synod_state::clock::Step;

/// How long a read that is not ordered is waited for.
const QUERY_MAX: u64 = CLOCK_SECOND;
const YEAR_MS: u64 = 365 * 24 * 3600 * 1000;

/// The task of a running replica that reports the time.
pub(super) struct Reports {
    reporter: Reporter,
    state: State,
}

/// What the task that reports the time waits for.
enum State {
    /// Waits until the virtual time `until`, or until what is due differs from `due`.
    Pausing { until: u64, due: Due },
    /// Waits for the result of a read that is not ordered, up to a virtual time.
    Querying { until: u64, question: Bytes },
    /// Waits for the outcome of a request.
    Calling,
}

impl Reports {
    pub(super) fn new(cluster: &Cluster) -> Self {
        Self { reporter: Reporter::new(cluster), state: State::Calling }
    }
}

impl World {
    fn reports_of(&mut self, host: usize) -> Option<&mut Reports> {
        self.hosts[host].running_mut()?.reports.as_mut()
    }

    /// Wakes the task of a replica if it has to, because its time has come or the ballots have changed.
    pub(super) fn wake_reporter(&mut self, host: usize) -> Verdict {
        let now = self.now;
        let due_now = self.due(host);
        match self.reports_of(host).map(|reports| &reports.state) {
            Some(State::Pausing { until, due }) if *until <= now || *due != due_now => self.step_reporter(host),
            Some(State::Querying { until, .. }) if *until <= now => self.on_reporters_query(host, None),
            Some(State::Pausing { .. } | State::Querying { .. } | State::Calling) | None => Ok(()),
        }
    }

    fn due(&self, host: usize) -> Due {
        self.hosts[host].process.as_ref().map(|process| process.coordinator.situation().due).unwrap_or_default()
    }

    /// Carries out the next step of a replica's reporter.
    pub(super) fn step_reporter(&mut self, host: usize) -> Verdict {
        let now = self.now;
        let due = self.due(host);
        let Some(reports) = self.reports_of(host) else { return Ok(()) };
        match reports.reporter.next(time::shown_at(now), due) {
            Step::Read(question) => {
                reports.state = State::Querying { until: now + QUERY_MAX, question: question.clone() };
                self.plan_report(host, QUERY_MAX);
                self.begin_query(CLIENTS + host, question)
            }
            Step::Vote(report) => {
                reports.state = State::Calling;
                let report = report.into_iter().map(|operation| self.with_any_date(operation)).collect();
                self.submit_by_any_path(CLIENTS + host, report)
            }
            Step::Wait(until) => {
                reports.state = State::Pausing { until: time::when(until), due };
                self.plan_report(host, time::when(until) - now);
                Ok(())
            }
        }
    }

    /// The dates in the reports on a tick must decide nothing, so the wall clocks of correct replicas jump there.
    fn with_any_date(&mut self, operation: Bytes) -> Bytes {
        let Some(SystemOperation::Tick(report)) = SystemOperation::parse(&operation) else { return operation };
        let date_ms = self.dice.pick(&[report.date_ms - YEAR_MS, report.date_ms, report.date_ms + YEAR_MS]);
        SystemOperation::Tick(TickReport { date_ms, ..report }).encoded()
    }

    fn plan_report(&mut self, host: usize, delay: u64) {
        let Some(instance) = self.hosts[host].running().map(|running| running.number) else { return };
        self.after(delay, Event::Chore { host, instance, chore: Chore::Report });
    }

    /// The read of a reporter has ended. Without a result it has to be ordered.
    pub(super) fn on_reporters_query(&mut self, host: usize, result: Option<Bytes>) -> Verdict {
        self.users[CLIENTS + host].read = None;
        let Some(reports) = self.reports_of(host) else { return Ok(()) };
        let State::Querying { question, .. } = std::mem::replace(&mut reports.state, State::Calling) else {
            unreachable!("the client of a replica reads only for its reporter");
        };
        match result {
            Some(result) => self.on_reporters_results(host, &[result]),
            None => self.submit_by_any_path(CLIENTS + host, vec![question]),
        }
    }

    /// The read or the report of a reporter has ended. It has no results if it has failed.
    pub(super) fn on_reporters_results(&mut self, host: usize, results: &[Bytes]) -> Verdict {
        let now = time::shown_at(self.now);
        if let Some(reports) = self.reports_of(host) {
            reports.reporter.hear(results, now);
        }
        self.step_reporter(host)
    }

    /// All liars report as soon as a tick has begun after the tick `last`: no time has passed, and there is no record.
    pub(super) fn report_first(&mut self, last: u64) {
        let epoch = epoch_of(&self.longest);
        let tick = self.checker.history.as_ref().map_or(0, |it| it.tick());
        self.after(CLOCK_SECOND / 5, Event::FalseTick(tick));
        if tick <= last {
            return;
        }
        let report = TickReport { epoch: Epoch::new(epoch as u64), tick, elapsed_ms: 0, records: 0, date_ms: 0 };
        for host in self.plan.liars.clone() {
            let Some((_, member)) = self.plan.seat(epoch, host) else { continue };
            let frame = self.sign(member.clock(), vec![SystemOperation::Tick(report).encoded()]);
            self.post(host, epoch, &frame);
            self.count("ticks in which a liar reports first");
        }
    }

    /// A liar reports any number of records at any time, perhaps with its key of another epoch.
    pub(super) fn report_falsely(&mut self) {
        let Some(&host) = self.plan.liars.get(self.dice.below(self.plan.liars.len().max(1))) else { return };
        let epoch = epoch_of(&self.longest);
        let date_ms = time::shown_at(self.now).date_ms;
        let keys_of = if self.dice.percent(85) { epoch } else { self.dice.below(CHANGES + 1) };
        let Some((_, member)) = self.plan.seat(keys_of, host) else { return };
        let records = self.dice.pick(&[0, 1, u64::MAX, u64::MAX]);
        let now_ms = self.dice.pick(&[0, date_ms - 3_000, date_ms + 3_000, u64::MAX]);
        let tick = self.checker.history.as_ref().map_or(0, |history| history.tick()) + self.dice.pick(&[0, 0, 0, 1]);
        let elapsed_ms = self.dice.pick(&[0, 30_000, u64::MAX]);
        let report = TickReport { epoch: Epoch::new(epoch as u64), tick, elapsed_ms, records, date_ms: now_ms };
        let report = match self.plan.shapes[epoch].government.edition.is_some() == self.dice.percent(90) {
            true => SystemOperation::Tick(report),
            false => SystemOperation::Report { records, now_ms },
        };
        let frame = self.sign(member.clock(), vec![report.encoded()]);
        self.post(host, epoch, &frame);
    }
}
