//! Tells the checkers of a primary's pace when clients ask and are answered.
//!
//! Their bounds are tight, so they look only at quiet runs, in which nothing but the corrupted replicas takes time.

use super::World;
use crate::checkers::{Bypass, Submission, Tenure, Turn, Violation};
use crate::options::{Faults, Network, Speed};
use crate::scenario::{Scenario, Timing};
use synod_kernel::{Seq, View};

/// How many syncs, tasks, saves and message delays fit into a status interval of a quiet run, at least.
const STEPS_MIN: u64 = 10;

/// The checkers of one view.
#[derive(Default)]
pub(super) struct Pace {
    view: View,
    tenure: Tenure,
    bypass: Bypass,
}

impl<S: Scenario> World<S> {
    /// A client with a share of the load asks, and no request was open.
    pub(super) fn note_resumed(&mut self) {
        if let Some(timing) = self.watch_pace() {
            self.checkers.pace.bypass.resumed(&timing, self.now);
        }
    }

    /// A client with a share of the load sends a request for the first time.
    pub(super) fn note_submitted(&mut self, submission: Submission) {
        if self.watch_pace().is_some() {
            self.checkers.waits.submitted(submission, self.now);
        }
    }

    /// Checks that no correct client has waited longer than is promised.
    pub(super) fn check_waits(&mut self) -> Result<(), Violation> {
        let Some(timing) = self.watch_pace() else { return Ok(()) };
        self.violations.record(self.checkers.waits.check(&timing, self.now))
    }

    /// A client believes speculative answers of this batch.
    pub(super) fn note_believed(&mut self, seq: Seq) {
        if self.watch_pace().is_some() {
            self.checkers.waits.believed(seq, self.now);
        }
    }

    /// An honest replica has asked for a view that is above all earlier ones.
    pub(super) fn check_turn(&mut self) -> Result<(), Violation> {
        let ended = self.checkers.turn.take();
        let Some(timing) = self.quiet_timing() else { return Ok(()) };
        let options = &self.setting.options;
        // A faulty client can overload a correct primary.
        if !options.load.measures || options.load.liars > 0 {
            return Ok(());
        }
        let view = self.checkers.views.highest();
        if options.corrupt.is_empty() {
            return self.violations.record(Turn::kept(view));
        }
        if !options.corrupt.contains(&options.membership.primary(view)) {
            self.checkers.turn = Some(Turn::begin(view, self.now));
        }
        self.violations.record(ended.map_or(Ok(()), |turn| turn.end(&timing, self.now)))
    }

    /// A client is answered that has asked at `sent`. Agents do not count, because replicas have some of their own.
    pub(super) fn check_pace(&mut self, client: usize, sent: u64) -> Result<(), Violation> {
        let Some(timing) = self.watch_pace() else { return Ok(()) };
        if self.callers[client].agent.is_some() {
            return Ok(());
        }
        let step = self.longest_step() + self.checkers.waits.costliest();
        if let Some(turn) = &mut self.checkers.turn {
            turn.answered(step, sent);
        }
        let options = &self.setting.options;
        let Pace { view, tenure, bypass } = &mut self.checkers.pace;
        // Backups judge the pace by the requests that real clients show them. With a faulty client, only the limit
        // holds. It can hide the delays of a few others behind prompt requests, or overload a correct primary.
        if options.load.measures && options.load.liars == 0 {
            self.violations.record(tenure.answered(&timing, *view, step, sent, self.now))?;
            if options.corrupt.is_empty() {
                self.violations.record(Turn::kept(*view))?;
            }
        }
        // An accomplice cannot hide a stop. A client that floods the replicas can keep a request from the backups.
        if options.load.measures && (options.load.liars == 0 || self.scenario.colludes()) {
            self.violations.record(tenure.resumed(&timing, *view, step, sent, self.now))?;
        }
        self.violations.record(self.checkers.waits.check(&timing, self.now))?;
        if timing.only_withholds {
            self.violations.record(bypass.answered(&timing, self.now))?;
        }
        Ok(())
    }

    /// The protocol's times, if the run is quiet. The checkers begin anew in each view.
    fn watch_pace(&mut self) -> Option<Timing> {
        let timing = self.quiet_timing()?;
        let view = self.checkers.views.highest();
        if self.checkers.pace.view != view {
            self.checkers.pace = Pace { view, tenure: Tenure::since(self.now), bypass: Bypass::default() };
        }
        Some(timing)
    }

    /// The protocol's times, if the run is quiet.
    fn quiet_timing(&self) -> Option<Timing> {
        let options = &self.setting.options;
        let timing = self.scenario.timing(&self.setting)?;
        if !self.healed || !self.outsiders.is_empty() {
            return None;
        }
        let step = self.longest_step();
        let Network { delay_min, delay_max, .. } =
            if options.load.measures { options.network.clone() } else { Network::calm() };
        let is_calm =
            options.faults == Faults::none() && options.network == Network { delay_min, delay_max, ..Network::calm() };
        (is_calm && options.rounds.count == 0 && STEPS_MIN * step <= timing.status_interval).then_some(timing)
    }

    /// The longest time that a sync, a task, a save and a message take together.
    fn longest_step(&self) -> u64 {
        let Speed { sync_max, task_max, save_max, .. } = self.setting.options.speed;
        sync_max + task_max + save_max + self.setting.options.network.delay_max
    }
}
