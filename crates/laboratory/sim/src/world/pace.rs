//! Tells the checkers of a primary's pace when clients ask and are answered.
//!
//! Their bounds are tight, so they look only at quiet runs, in which nothing but the corrupted replicas takes time.

use super::World;
use super::node::Node;
use crate::checkers::{Bypass, Commits, Tenure, Violation};
use crate::options::{Faults, Network, Speed};
use crate::scenario::{Scenario, Timing};
use synod_kernel::process::ReplicaState;
use synod_kernel::{ReplicaId, Seq, View};

/// How many syncs, tasks, saves and message delays fit into a status interval of a quiet run, at least.
const STEPS_MIN: u64 = 10;

/// The checkers of one view.
#[derive(Default)]
pub(super) struct Pace {
    view: View,
    tenure: Tenure,
    commits: Commits,
    bypass: Bypass,
}

impl<S: Scenario> World<S> {
    /// A client with a share of the load asks, and no request was open.
    pub(super) fn note_resumed(&mut self) {
        if let Some(timing) = self.watch_pace() {
            self.checkers.pace.bypass.resumed(&timing, self.now);
        }
    }

    /// A client believes speculative answers of this batch.
    pub(super) fn note_believed(&mut self, seq: Seq) {
        if self.watch_pace().is_some() {
            self.checkers.pace.commits.believed(seq, self.now);
        }
    }

    /// Checks that no belief waits long for its commit. The agreed order is known up to `agreed`.
    pub(super) fn check_commits(&mut self, agreed: Seq) -> Result<(), Violation> {
        let Some(timing) = self.watch_pace() else { return Ok(()) };
        let Pace { view, commits, .. } = &mut self.checkers.pace;
        self.violations.record(commits.seen(&timing, *view, agreed, self.now))
    }

    /// A client is answered. Agents do not count, because replicas have some of their own.
    pub(super) fn check_pace(&mut self, client: usize) -> Result<(), Violation> {
        let Some(timing) = self.watch_pace().filter(|_| self.callers[client].agent.is_none()) else { return Ok(()) };
        let can_compare = self.can_compare_primaries(&timing);
        let Pace { view, tenure, bypass, .. } = &mut self.checkers.pace;
        if !can_compare {
            tenure.interrupt();
        }
        self.violations.record(tenure.answered(&timing, *view, self.now))?;
        self.violations.record(if timing.only_withholds { bypass.answered(&timing, self.now) } else { Ok(()) })
    }

    /// The protocol's times, if the run is quiet. The checkers begin anew in each view.
    fn watch_pace(&mut self) -> Option<Timing> {
        let (options, view) = (&self.setting.options, self.checkers.views.highest());
        let Speed { sync_max, task_max, save_max, .. } = options.speed;
        let timing = self.scenario.timing().filter(|_| self.healed && self.outsiders.is_empty())?;
        let step = sync_max + task_max + save_max + options.network.delay_max;
        let is_calm = options.faults == Faults::none() && options.network == Network::calm();
        if self.checkers.pace.view != view {
            self.checkers.pace = Pace { view, ..Pace::default() };
        }
        (is_calm && options.rounds.count == 0 && STEPS_MIN * step <= timing.status_interval).then_some(timing)
    }

    /// Whether the next primary is honest, and all honest replicas take part in the highest view and keep up.
    fn can_compare_primaries(&self, timing: &Timing) -> bool {
        let (members, view) = (&self.setting.options.membership, self.checkers.views.highest());
        let executed = |at: ReplicaId| {
            let Node::Honest(honest) = &self.nodes[at.index()] else { return None };
            let status = honest.running.as_ref()?.driver.status();
            (status.view == view && status.replica_state() == Some(ReplicaState::Normal)).then_some(status.executed)
        };
        let agreed = Seq::new(self.checkers.agreement.order().len() as u64);
        let keeps_up = |at| executed(at).is_some_and(|executed| executed.plus(timing.checkpoint_interval) >= agreed);
        members.tolerated() > 0 && self.is_honest(members.primary(view.plus(1))) && self.honest().all(keeps_up)
    }
}
