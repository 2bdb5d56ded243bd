//! Refuses commands that have no effect. They are probably typing errors, and the verdict would be on another run.

use super::Player;
use crate::script::{Problem, ScriptError};
use std::collections::BTreeMap;
use synod_kernel::ReplicaId;
use synod_sim::Scenario;
use synod_sim::world::{Action, Condition, Outage};
use synod_testkit::chooser::Chooser;

/// Gives the answers that the script chose, and otherwise 0, which causes the fewest faults.
#[derive(Clone, Debug, Default)]
pub(super) struct Answers {
    /// The answer of each `choose` whose question has not been asked since, and its line unless it says `maybe`.
    pub(super) waiting: BTreeMap<String, (Option<usize>, usize)>,
    /// The answers of `choose always`.
    lasting: BTreeMap<&'static str, usize>,
}

impl Chooser for Answers {
    fn choose(&mut self, question: &'static str, options: usize) -> usize {
        if let Some((_, answer)) = self.waiting.remove(&format!("always {question}")) {
            self.lasting.insert(question, answer);
        }
        let once = self.waiting.remove(question).map(|(_, answer)| answer);
        once.or_else(|| self.lasting.get(question).copied()).map_or(0, |answer| answer.min(options - 1))
    }
}

impl Answers {
    /// Checks that the question of every `choose` was asked.
    pub(super) fn check_asked(&self) -> Result<(), ScriptError> {
        let unasked = self.waiting.iter().filter_map(|(question, (line, _))| line.map(|line| (line, question)));
        let Some((line, question)) = unasked.min() else { return Ok(()) };
        let problem = Problem::NotThere { wanted: question.clone(), wherever: "ever asked", there: Vec::new() };
        Err(ScriptError { line, problem })
    }
}

impl<S: Scenario> Player<S> {
    pub(super) fn note_in_flight(&mut self) {
        if let Some(mut seen) = self.seen.take() {
            seen.extend(self.in_flight());
            self.seen = Some(seen);
        }
    }

    /// Checks that every `hold` is about something that was in flight.
    pub(super) fn check_holds(&mut self) -> Result<(), ScriptError> {
        self.note_in_flight();
        let Some(seen) = &self.seen else { return Ok(()) };
        for (line, selector) in &self.held {
            if let Some(line) = *line
                && !seen.iter().any(|subject| selector.covers(subject))
            {
                let problem = selector.missing("ever held", seen.iter().cloned().collect());
                return Err(ScriptError { line, problem });
            }
        }
        Ok(())
    }

    pub(super) fn take_down(&mut self, outage: Outage, who: &[ReplicaId]) -> Result<(), Problem> {
        self.check_any(who, "honest and up", |condition| matches!(condition, Condition::Up(_)))?;
        for &id in who {
            self.world.take_down(id, outage, &mut self.answers);
        }
        Ok(())
    }

    pub(super) fn start(&mut self, who: &[ReplicaId]) -> Result<(), Problem> {
        self.check_any(who, "down", |condition| *condition == Condition::Down)?;
        for id in who {
            self.perform_first(|_, action| matches!(action, Action::Reboot { at, .. } if at == id))?;
        }
        Ok(())
    }

    /// One replica that fits is enough, because `all` also names those that do not.
    fn check_any(&self, who: &[ReplicaId], state: &'static str, fits: fn(&Condition) -> bool) -> Result<(), Problem> {
        if who.iter().any(|id| fits(&self.world.condition(*id))) {
            return Ok(());
        }
        let names: Vec<String> = who.iter().map(|id| format!("r{id}")).collect();
        Err(Problem::NotThere { wanted: names.join(" "), wherever: state, there: Vec::new() })
    }
}
