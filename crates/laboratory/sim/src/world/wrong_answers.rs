//! Checks that clients count wrong answers only against faulty replicas.

use super::World;
use crate::checkers::{Rule, Violation};
use crate::counters::Count;
use crate::scenario::Scenario;
use synod_kernel::ReplicaId;

impl<S: Scenario> World<S> {
    /// A client has counted a wrong answer against each of these replicas.
    pub(super) fn check_outvoted(&mut self, client: usize, outvoted: &[ReplicaId]) -> Result<(), Violation> {
        for &replica in outvoted {
            if !self.is_honest(replica) {
                self.counters.add(Count::WrongAnswersNoticed);
            } else if self.are_honest_answers_decisive() {
                let sentence = format!("client {client} counts a wrong answer of replica {replica}, which is honest");
                self.violations.record(Err(Violation::of(Rule::SoundEvidence, sentence)))?;
            }
        }
        Ok(())
    }

    /// False in runs that show what happens beyond the tolerance: there liars can outvote an honest replica, or have
    /// made honest replicas disagree.
    fn are_honest_answers_decisive(&self) -> bool {
        let members = self.setting.scope.membership;
        let faulty = members.replicas().filter(|id| !self.is_honest(*id)).count();
        faulty < members.weak() && !self.violations.tolerated().contains_key(&Rule::Agreement)
    }
}
