//! The result of an exploration, which is written as JSON.

use super::choices::Choice;
use super::exploration::Exploration;
use crate::summary::Verdict;
use serde::Serialize;
use std::collections::BTreeSet;
use synod_kernel::ReplicaId;
use synod_sim::explore::{Found, Outcome, Path};

/// The result of an exploration.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Findings {
    /// The version of synod.
    pub version: String,
    /// The commit it was built from, if the build knew it.
    pub commit: Option<String>,
    /// The protocol.
    pub protocol: String,
    /// The number of replicas.
    pub replicas: u16,
    /// How many of them may be faulty.
    pub faults: u16,
    /// How many are corrupted.
    pub corrupt: u16,
    /// Whether these are more than may be faulty.
    pub beyond_f: bool,
    /// The bounds within which the result holds.
    pub bounds: Bounds,
    /// The number of choices of corrupted replicas. Fewer were explored if there was a violation or somebody stopped
    /// it.
    pub choices: usize,
    /// Distinct states that were visited, with all choices together.
    pub states: u64,
    /// Steps that changed something.
    pub steps: u64,
    /// If there is a violation, the number of steps to it. If the exploration is complete, the distance of the furthest
    /// state. Otherwise everything within this many steps was visited.
    pub depth: usize,
    /// Whether everything within the bounds was visited, with every choice.
    pub complete: bool,
    /// The violation, if there is one.
    pub violation: Option<Violation>,
    /// Whether it was ended early.
    pub interrupted: bool,
    /// Duration in seconds.
    pub seconds: f64,
    /// The result for each choice of corrupted replicas.
    pub looked: Vec<Looked>,
}

/// The bounds of the world.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Bounds {
    /// Views. No replica gets beyond the last one.
    pub views: u16,
    /// Sequence numbers.
    pub places: u16,
    /// Crashes on one path, at most.
    pub crashes: u8,
    /// Distinct states with each choice of corrupted replicas, at most.
    pub states: usize,
}

/// The result for one choice of corrupted replicas.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Looked {
    /// The corrupted replicas.
    pub liars: Vec<u16>,
    /// Equivalent choices, which were not explored.
    pub like: Vec<Vec<u16>>,
    /// Distinct states that were visited.
    pub states: u64,
    /// Steps that changed something.
    pub steps: u64,
    /// See [`Findings::depth`].
    pub depth: usize,
    /// Whether everything within the bounds was visited.
    pub complete: bool,
    /// The violation, if there is one.
    #[serde(skip)]
    violation: Option<Violation>,
}

/// A violation, and a shortest path to it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Violation {
    /// The corrupted replicas.
    pub liars: Vec<u16>,
    /// The violation.
    pub sentence: String,
    /// What happened before it.
    pub steps: Vec<Step>,
}

/// One step of a path.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Step {
    /// The replica.
    pub replica: u16,
    /// What happened to it.
    pub what: String,
    /// The rules of the protocol that it applied.
    pub rules: Vec<String>,
    /// The messages that it sent.
    pub said: Vec<String>,
}

impl Findings {
    /// The result before the first choice.
    pub(super) fn new(exploration: &Exploration, choices: usize) -> Self {
        let Exploration { protocol, membership, views, slots, limits, .. } = exploration;
        Self {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            commit: option_env!("SYNOD_COMMIT").map(str::to_owned),
            protocol: protocol.name().to_owned(),
            replicas: membership.size(),
            faults: membership.tolerated(),
            corrupt: exploration.corrupt(),
            beyond_f: exploration.is_beyond(),
            bounds: Bounds { views: *views, places: *slots, crashes: limits.crashes, states: limits.states },
            choices,
            states: 0,
            steps: 0,
            depth: 0,
            complete: false,
            violation: None,
            interrupted: false,
            seconds: 0.0,
            looked: Vec::new(),
        }
    }

    /// Adds the result for another choice.
    pub(super) fn add(&mut self, looked: Looked) {
        self.states += looked.states;
        self.steps += looked.steps;
        self.violation = self.violation.take().or_else(|| looked.violation.clone());
        self.looked.push(looked);
        self.complete = self.looked.len() == self.choices && self.looked.iter().all(|looked| looked.complete);
        self.depth = self.depth_of_all();
    }

    fn depth_of_all(&self) -> usize {
        if let Some(violation) = &self.violation {
            return violation.steps.len();
        }
        let furthest = self.looked.iter().map(|looked| looked.depth).max();
        let unfinished = self.looked.iter().filter(|looked| !looked.complete).map(|looked| looked.depth).min();
        unfinished.or(furthest).unwrap_or_default()
    }

    /// The verdict.
    pub fn verdict(&self) -> Verdict {
        match (self.violation.is_some(), self.beyond_f) {
            (true, true) => Verdict::AsExpected,
            (true, false) => Verdict::Violated,
            (false, _) if !self.complete => Verdict::Inconclusive,
            (false, true) => Verdict::Violated,
            (false, false) => Verdict::AsExpected,
        }
    }
}

impl Looked {
    pub(super) fn new(choice: &Choice, found: Found) -> Self {
        let Found { outcome, states, steps, depth, .. } = found;
        let liars = numbers(&choice.liars);
        let complete = outcome == Outcome::Complete;
        let violation = match outcome {
            Outcome::Violated(path) => Some(Violation::new(liars.clone(), path)),
            Outcome::Complete | Outcome::Incomplete => None,
        };
        let like = choice.like.iter().map(numbers).collect();
        Self { liars, like, states: states as u64, steps, depth, complete, violation }
    }
}

impl Violation {
    fn new(liars: Vec<u16>, path: Path) -> Self {
        let step = |step: synod_sim::explore::Step| {
            let synod_sim::explore::Step { replica, what, rules, said } = step;
            Step { replica, what, rules, said }
        };
        Self { liars, sentence: path.sentence, steps: path.steps.into_iter().map(step).collect() }
    }
}

fn numbers(liars: &BTreeSet<ReplicaId>) -> Vec<u16> {
    liars.iter().map(|id| id.get()).collect()
}
