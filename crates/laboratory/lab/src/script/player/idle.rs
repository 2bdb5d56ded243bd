//! Refuses commands that have no effect. They are probably typing errors, and the verdict would be on another run.

use super::Player;
use crate::script::subject::{Selector, Subject};
use crate::script::{Problem, ScriptError};
use std::collections::{BTreeMap, BTreeSet};
use synod_kernel::ReplicaId;
use synod_sim::Scenario;
use synod_sim::transcript::Location;
use synod_sim::world::{Action, Condition, Outage};
use synod_testkit::chooser::Chooser;

/// Gives the answers that the script chose, and otherwise 0, which causes the fewest faults.
#[derive(Clone, Debug, Default)]
pub(super) struct Answers {
    /// The answer of each `choose` whose question has not been asked since, and its line unless it says `maybe`.
    waiting: BTreeMap<String, (Option<usize>, usize)>,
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
    /// Takes the answer of a `choose`, unless that would replace one which has not been used.
    pub(super) fn add(&mut self, question: String, answer: usize, line: Option<usize>) -> Result<(), Problem> {
        if let Some((Some(_), _)) = self.waiting.insert(question.clone(), (line, answer)) {
            return Err(Problem::NotThere {
                wanted: question,
                wherever: "asked since it was chosen",
                there: Vec::new(),
            });
        }
        Ok(())
    }

    /// Checks that the question of every `choose` was asked.
    pub(super) fn check_asked(&self) -> Result<(), ScriptError> {
        let unasked = self.waiting.iter().filter_map(|(question, (line, _))| line.map(|line| (line, question)));
        let Some((line, question)) = unasked.min() else { return Ok(()) };
        let problem = Problem::NotThere { wanted: question.clone(), wherever: "ever asked", there: Vec::new() };
        Err(ScriptError { line, problem })
    }
}

/// A `hold` that has not been released.
pub(super) struct Hold {
    pub(super) selector: Selector,
    /// Its line, until it has held something. None from the beginning if it says `maybe`.
    idle_line: Option<usize>,
    /// What has been in flight while it was idle, for the error.
    passed: BTreeSet<Subject>,
}

impl Hold {
    pub(super) fn new(selector: Selector, line: Option<usize>) -> Self {
        Self { selector, idle_line: line, passed: BTreeSet::new() }
    }
}

impl<S: Scenario> Player<S> {
    pub(super) fn note_in_flight(&mut self) {
        if self.held.iter().all(|hold| hold.idle_line.is_none()) {
            return;
        }
        let in_flight = self.in_flight();
        for hold in self.held.iter_mut().filter(|hold| hold.idle_line.is_some()) {
            if in_flight.iter().any(|subject| hold.selector.covers(subject)) {
                hold.idle_line = None;
            } else {
                hold.passed.extend(in_flight.iter().cloned());
            }
        }
    }

    /// Checks that every `hold` has held something.
    pub(super) fn check_holds(&mut self) -> Result<(), ScriptError> {
        self.note_in_flight();
        for Hold { selector, idle_line, passed } in &self.held {
            if let Some(line) = *idle_line {
                return Err(ScriptError {
                    line,
                    problem: selector.missing("ever held", passed.iter().cloned().collect()),
                });
            }
        }
        Ok(())
    }

    /// Refuses to cut a link twice, or to mend one that is whole.
    pub(super) fn check_link(&self, ends @ [one, other]: [Location; 2], cuts: bool) -> Result<(), Problem> {
        if self.cut.contains(&ends) != cuts {
            return Ok(());
        }
        let wherever = if cuts { "a link that is whole" } else { "a link that is cut" };
        Err(Problem::NotThere { wanted: format!("{one} {other}"), wherever, there: Vec::new() })
    }

    pub(super) fn take_down(&mut self, outage: Outage, who: &[ReplicaId]) -> Result<(), Problem> {
        self.check_named(who, "honest and up", |condition| matches!(condition, Condition::Up(_)))?;
        for &id in who {
            self.world.take_down(id, outage, &mut self.answers);
        }
        Ok(())
    }

    pub(super) fn start(&mut self, who: &[ReplicaId]) -> Result<(), Problem> {
        self.check_named(who, "down", |condition| *condition == Condition::Down)?;
        for id in who {
            self.perform_first(|_, action| matches!(action, Action::Reboot { at, .. } if at == id))?;
        }
        Ok(())
    }

    /// Each replica has to fit. Of all replicas, one that fits is enough.
    fn check_named(&self, who: &[ReplicaId], state: &'static str, fits: fn(&Condition) -> bool) -> Result<(), Problem> {
        let unfit = who.iter().filter(|id| !fits(&self.world.condition(**id)));
        let names: Vec<String> = unfit.map(|id| format!("r{id}")).collect();
        let is_all = who.len() == usize::from(self.world.setting().options.membership.size());
        if names.is_empty() || (is_all && names.len() < who.len()) {
            return Ok(());
        }
        Err(Problem::NotThere { wanted: names.join(" "), wherever: state, there: Vec::new() })
    }
}
