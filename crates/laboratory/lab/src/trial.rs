//! Runs one seed, and checks the tester itself: a run that did too little, or that differs when it is repeated, says
//! nothing about the code under test.

use crate::attack::Attack;
use crate::protocol::STABLE_CHECKPOINT;
use crate::setup::Setup;
use std::fmt;
use synod_sim::options::OPERATIONS_MIN;
use synod_sim::{Count, Report, Rule};
use synod_testkit::chooser::{Chooser, Seeded};

/// One in this many seeds is run twice.
const TWICE: usize = 100;
/// Keeps that draw independent of the other draws of a seed.
const DRAW: u64 = 0x7321_C3AB_0F5E_ED00;

/// The result of a seed.
#[derive(Clone, Debug)]
pub struct Trial {
    /// The attack of its corrupted replicas.
    pub attack: Attack,
    /// The attack of its lying clients.
    pub clients: Attack,
    /// Whether it was run twice.
    pub was_repeated: bool,
    /// The run.
    pub report: Report,
    /// A defect of the tester, if one was noticed.
    pub defect: Option<Defect>,
}

/// A defect of the tester itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Defect {
    /// The same seed gave two different runs.
    NotDeterministic {
        /// The fingerprints of both.
        fingerprints: [u64; 2],
    },
    /// No rule was broken, but so little happened that this means nothing.
    TooLittle {
        /// Operations that clients know to be committed.
        operations: u64,
        /// Stable checkpoints at honest replicas.
        checkpoints: u64,
    },
}

impl fmt::Display for Defect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotDeterministic { fingerprints: [one, other] } => {
                write!(f, "the same seed was two different runs, with the fingerprints {one:016x} and {other:016x}")
            }
            Self::TooLittle { operations, checkpoints } => {
                write!(f, "{operations} operations and {checkpoints} stable checkpoints are too few to mean anything")
            }
        }
    }
}

impl std::error::Error for Defect {}

impl Trial {
    /// The seed.
    pub fn seed(&self) -> u64 {
        self.report.options.seed
    }

    /// The rule that was broken, and how: the one that ended the run, or the first of those that did not have to hold.
    pub fn broken(&self) -> Option<(Rule, &str)> {
        let ended = self.report.failure.as_ref().map(|failure| &failure.violation);
        let ended = ended.map(|violation| (violation.rule, violation.sentence.as_str()));
        ended.or_else(|| self.report.tolerated.first_key_value().map(|(rule, sentence)| (*rule, sentence.as_str())))
    }
}

/// Runs the seed of a setup, and some seeds twice.
pub fn run_seed(setup: &Setup) -> Trial {
    run_twice(setup, OPERATIONS_MIN, || Seeded::new(setup.options.seed))
}

/// Runs a setup with this chooser, and again if its seed is one of those that are run twice. A run with fewer than
/// `operations_min` operations counts as a defect.
pub(crate) fn run_twice<C: Chooser>(setup: &Setup, operations_min: u64, chooser: impl Fn() -> C) -> Trial {
    let run = || setup.run(setup.owed(), &mut chooser());
    let report = run();
    let was_repeated = is_repeated(setup.options.seed);
    let again = if was_repeated { run().fingerprint } else { report.fingerprint };
    let defect = if again == report.fingerprint {
        too_little(setup, operations_min, &report)
    } else {
        Some(Defect::NotDeterministic { fingerprints: [report.fingerprint, again] })
    };
    Trial { attack: setup.attack, clients: setup.clients, was_repeated, report, defect }
}

/// Whether a seed is run twice.
fn is_repeated(seed: u64) -> bool {
    Seeded::new(seed ^ DRAW).choose("twice", TWICE) == 0
}

fn too_little(setup: &Setup, operations_min: u64, report: &Report) -> Option<Defect> {
    if setup.is_beyond() || !report.is_good() {
        return None;
    }
    let operations = report.counters.get(Count::Operations);
    let checkpoints = report.counters.rule(STABLE_CHECKPOINT);
    let is_enough = operations >= operations_min && checkpoints >= setup.checkpoints_min();
    (!is_enough).then_some(Defect::TooLittle { operations, checkpoints })
}

#[cfg(test)]
mod tests;
