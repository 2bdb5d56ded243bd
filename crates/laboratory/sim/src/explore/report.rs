//! The result of an exploration, as text that can be understood without the code.

use std::fmt;

/// The result of exploring a plan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Found {
    /// The verdict.
    pub outcome: Outcome,
    /// Distinct states of the world that were visited.
    pub states: usize,
    /// Steps that changed something.
    pub steps: u64,
    /// Steps that led out of the plan's bounds, and were not followed.
    pub beyond: u64,
    /// Distinct states of a single replica among them.
    pub locals: usize,
    /// Distinct messages.
    pub messages: usize,
    /// Distinct sets of messages that had been sent.
    pub soups: usize,
    /// Everything within this many steps was visited. If there was a violation, the length of its path; if the
    /// exploration is complete, the distance of the furthest state.
    pub depth: usize,
    /// The number of states at each distance, as far as it is known.
    pub levels: Vec<usize>,
}

/// The progress of an exploration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Progress {
    /// Distinct states of the world that were visited.
    pub states: usize,
    /// Steps that changed something.
    pub steps: u64,
    /// Everything within this many steps was visited.
    pub depth: usize,
}

/// The verdict.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// Everything within the bounds was visited, without a violation.
    Complete,
    /// The limit on states was reached, without a violation.
    Incomplete,
    /// A violation, with a shortest path to it.
    Violated(Path),
}

/// A path from the initial state to a violation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Path {
    /// The violation.
    pub sentence: String,
    /// What happened before it.
    pub steps: Vec<Step>,
}

/// One step of a path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Step {
    /// Which replica.
    pub replica: u16,
    /// What happened to it.
    pub what: String,
    /// The rules of the protocol that it applied.
    pub rules: Vec<String>,
    /// The messages that it sent.
    pub said: Vec<String>,
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "r{} {}", self.replica, self.what)?;
        if !self.rules.is_empty() {
            write!(f, "   [{}]", self.rules.join(", "))?;
        }
        for said in &self.said {
            write!(f, "\n     says {said}")?;
        }
        Ok(())
    }
}

impl fmt::Display for Path {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (number, step) in self.steps.iter().enumerate() {
            writeln!(f, "{:>3}. {step}", number + 1)?;
        }
        writeln!(f, "{}", self.sentence)
    }
}

impl fmt::Display for Found {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.outcome {
            Outcome::Complete => writeln!(f, "nothing is wrong, and nothing within the bounds is left")?,
            Outcome::Incomplete => writeln!(f, "nothing is wrong as far as the limit allowed; there is more")?,
            Outcome::Violated(path) => write!(f, "{path}")?,
        }
        let Self { states, steps, beyond, locals, messages, soups, depth, .. } = self;
        write!(
            f,
            "{states} states, {steps} steps, {depth} deep; {locals} states of one replica, {messages} messages in \
             {soups} sets; {beyond} steps beyond the edge"
        )
    }
}
