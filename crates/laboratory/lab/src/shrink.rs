//! Shrinks a failing run to a short one in which the same rule breaks: options are lowered, choices are left out, and
//! answers are made smaller. Small clusters are tried first, because what failed in a large one often fails there, too.
//!
//! A candidate run may ask other questions than its recorded choices answer, so each is matched as closely as possible.
//! The questions and answers of the run that resulted are the base of the next candidate, so no unused choice remains.
//! The order and the number of attempts are fixed: unless somebody stops it, a trace shrinks to the same result on
//! every machine.

mod passes;

use crate::campaign::Next;
use crate::setup::Setup;
use crate::trace::{Outcome, Trace, rules};
use std::fmt;
use synod_sim::options::{Lower, Number};
use synod_sim::{Report, Rule, panics};
use synod_testkit::chooser::{Choice, Chooser, Fit, Recording, Replaying};

/// Candidates that are tried, at most.
pub const ATTEMPTS_MAX: u64 = 20_000;

/// The progress of the shrinker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Progress {
    /// Candidates that were tried.
    pub attempts: u64,
    /// Events of the shortest failing run so far.
    pub events: u64,
    /// Its choices other than 0.
    pub choices: usize,
}

/// Why a trace cannot be shrunk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NothingToShrink {
    /// No rule is broken in this run.
    Holds,
    /// With the present code, the run does not break the rule.
    DoesNotBreak {
        /// The rule that it should break.
        rule: Rule,
        /// The actual result.
        outcome: Outcome,
    },
}

impl fmt::Display for NothingToShrink {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Holds => write!(f, "nothing is broken in this run, so there is no failure to shrink"),
            Self::DoesNotBreak { rule, outcome } => {
                write!(f, "the run should break {rule}, and with this program it {outcome}")
            }
        }
    }
}

impl std::error::Error for NothingToShrink {}

/// Shrinks a failing run with at most `attempts_max` attempts. `watch` receives the progress, and may end the search.
///
/// # Errors
/// If the run does not fail.
pub fn shrink(
    trace: &Trace,
    attempts_max: u64,
    watch: impl FnMut(&Progress) -> Next,
) -> Result<Trace, NothingToShrink> {
    panics::watch();
    let rule = trace.rule().ok_or(NothingToShrink::Holds)?;
    let (report, choices) = play(&trace.setup, rule, Replaying::new(&trace.choices, Fit::Near));
    let outcome = Outcome::of(&report).0;
    if outcome != Outcome::Breaks(rule) {
        return Err(NothingToShrink::DoesNotBreak { rule, outcome });
    }
    let cost = Cost::of(&trace.setup, &choices, report.events);
    let best = Best { setup: trace.setup.clone(), choices, cost };
    let mut search = Search { rule, best, attempts: 0, attempts_max, is_over: false, watch };
    search.run();
    let Best { setup, choices, .. } = search.best;
    let replaying = Replaying::new(&choices, Fit::Near);
    Ok(Trace { notes: trace.notes.clone(), ..Trace::record(setup, Some(rule), replaying) })
}

/// Performs a run, and returns the questions and answers in it.
fn play(setup: &Setup, rule: Rule, choose: impl Chooser) -> (Report, Vec<Choice>) {
    let mut recording = Recording::new(choose);
    let report = setup.run(&rules(setup, Some(rule)), &mut recording);
    (report, recording.into_parts().1)
}

/// The best failing run so far.
struct Best {
    setup: Setup,
    choices: Vec<Choice>,
    cost: Cost,
}

/// What makes a failing run hard to read, the most important first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Cost {
    events: u64,
    /// Corrupted and frail replicas, and digits of options that could be lower.
    faults: u64,
    /// Answers other than 0.
    answers: usize,
    choices: usize,
    /// Digits of the answers.
    size: u64,
}

impl Cost {
    fn of(setup: &Setup, choices: &[Choice], events: u64) -> Self {
        let numbers = setup.numbers();
        let over = |number: &Number| match number.lower {
            Lower::Calmer => bits(number.value - number.bounds.0.min(number.value)),
            Lower::OnlyZeroIsCalmer => u64::from(number.value > 0),
            Lower::Different => 0,
        };
        let liars = (setup.options.corrupt.len() + setup.options.frail.len()) as u64;
        Self {
            events,
            faults: liars + numbers.iter().map(over).sum::<u64>(),
            answers: choices.iter().filter(|choice| choice.answer > 0).count(),
            choices: choices.len(),
            size: choices.iter().map(|choice| bits(choice.answer as u64)).sum(),
        }
    }
}

fn bits(number: u64) -> u64 {
    u64::from(u64::BITS - number.leading_zeros())
}

/// The search for a shorter run.
struct Search<W> {
    rule: Rule,
    best: Best,
    attempts: u64,
    attempts_max: u64,
    is_over: bool,
    watch: W,
}

impl<W: FnMut(&Progress) -> Next> Search<W> {
    /// Repeats all passes until none of them helps.
    fn run(&mut self) {
        self.start_small();
        loop {
            let before = self.best.cost;
            self.lower_options();
            self.free_liars();
            self.rename_liars();
            self.cut_the_tail();
            self.calm_blocks();
            self.leave_out_blocks();
            self.lower_answers();
            if self.is_over || self.best.cost == before {
                return;
            }
        }
    }

    /// Performs a candidate, and keeps it if it fails in the same way and is easier to read. Returns whether it is
    /// kept.
    fn attempt(&mut self, setup: &Setup, choices: &[Choice]) -> bool {
        self.attempt_with(setup, Replaying::new(choices, Fit::Near))
    }

    /// The same with any chooser.
    fn attempt_with(&mut self, setup: &Setup, choose: impl Chooser) -> bool {
        if self.is_over || self.attempts == self.attempts_max {
            self.is_over = true;
            return false;
        }
        self.attempts += 1;
        let (report, choices) = play(setup, self.rule, choose);
        let cost = Cost::of(setup, &choices, report.events);
        let is_better = Outcome::of(&report).0 == Outcome::Breaks(self.rule) && cost < self.best.cost;
        if is_better {
            self.best = Best { setup: setup.clone(), choices, cost };
        }
        let Cost { events, answers, .. } = self.best.cost;
        let progress = Progress { attempts: self.attempts, events, choices: answers };
        self.is_over = (self.watch)(&progress) == Next::Stop;
        is_better
    }
}

#[cfg(test)]
mod tests;
