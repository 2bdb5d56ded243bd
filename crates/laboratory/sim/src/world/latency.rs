//! Shows the checker of [`Latency`](crate::checkers::Latency) which requests wait, each time that another one is
//! answered.

use super::World;
use super::node::Node;
use crate::checkers::{Violation, liars};
use crate::options::{MILLISECOND, Speed};
use crate::scenario::Scenario;
use std::collections::BTreeSet;
use synod_kernel::process::Process;
use synod_kernel::{ReplicaId, RequestKey};

/// Syncs, tasks and message delays that may add to the wait of a request.
const STEPS_MAX: u64 = 20;

impl<S: Scenario> World<S> {
    /// Checks that no request of an honest client starves. Only protocols that tolerate lies watch their leaders so.
    pub(super) fn check_latency(&mut self) -> Result<(), Violation> {
        if !self.healed || liars(&self.setting.options.membership) == 0 {
            return Ok(());
        }
        let everywhere = self.core().map(|at| self.waiting_at(at)).reduce(|one, other| &one & &other);
        let mut waiting = everywhere.unwrap_or_default();
        // A faulty replica can invent keys, so a key that is not among the lying clients need not be honest.
        let honest = &self.setting.clients[..self.setting.honest_clients()];
        waiting.retain(|key| honest.contains(&key.client));
        let Speed { sync_max, task_max, .. } = self.setting.options.speed;
        let slack = STEPS_MAX * (sync_max + task_max + MILLISECOND);
        let finding = self.checkers.latency.seen(self.checkers.views.highest(), &waiting, self.now, slack);
        self.violations.record(finding)
    }

    /// The requests that a replica waits for, if it takes part in the highest view.
    fn waiting_at(&self, at: ReplicaId) -> BTreeSet<RequestKey> {
        let Node::Honest(honest) = &self.nodes[at.index()] else { return BTreeSet::new() };
        let process = honest.running.as_ref().map(|running| running.driver.process()).filter(|process| {
            let status = process.status();
            status.view == self.checkers.views.highest() && status.is_in_view()
        });
        process.map(Process::waiting).unwrap_or_default()
    }
}
