//! The end of a run in which replicas stay down on purpose, as they do in a script.
//!
//! The run of a seed starts every replica again, so there a replica that is down at the end counts as behind.

use super::{Condition, World};
use crate::checkers::{Rule, Violation};
use crate::scenario::Scenario;
use synod_kernel::ReplicaId;

impl<S: Scenario> World<S> {
    /// Whether the clients and the replicas that are up have nothing left to wait for.
    pub fn is_settled(&mut self) -> bool {
        self.excusing_the_down(|world| world.is_complete())
    }

    /// Whether so many replicas are down that no waiting can finish a request.
    pub fn lacks_quorum(&self) -> bool {
        let members = self.setting.options.membership;
        usize::from(members.size()) - self.down().len() < members.strong()
    }

    /// Checks the end of a run like [`check_end`](Self::check_end), but expects nothing of replicas that are down.
    ///
    /// # Errors
    /// If something is not finished, or too few replicas are up to finish another request.
    pub fn judge(&mut self) -> Result<(), Violation> {
        if let Some(sentence) = self.too_many_down() {
            self.violations.record(Err(Violation::of(Rule::Liveness, sentence)))?;
        }
        self.excusing_the_down(Self::check_end)
    }

    /// A sentence, if it is because of replicas that are down that the cluster does not go on.
    fn too_many_down(&mut self) -> Option<String> {
        let members = self.setting.options.membership;
        let faults = usize::from(members.tolerated());
        let down = self.down().len();
        let liars = self.setting.options.corrupt.len();
        let quorum = members.strong();
        if self.lacks_quorum() {
            return Some(format!("more than f = {faults} replicas are down, so no quorum of {quorum} is left"));
        }
        let is_beyond = down > 0 && down + liars > faults && !self.is_settled();
        is_beyond.then(|| format!("more than f = {faults} replicas are down or lie, so no progress is promised"))
    }

    fn down(&self) -> Vec<ReplicaId> {
        let replicas = self.setting.options.membership.replicas();
        replicas.filter(|id| self.condition(*id) == Condition::Down).collect()
    }

    fn excusing_the_down<T>(&mut self, check: impl FnOnce(&mut Self) -> T) -> T {
        let before = self.outsiders.len();
        let down = self.down();
        self.outsiders.extend(down);
        let finding = check(self);
        self.outsiders.truncate(before);
        finding
    }
}
