//! Runs one seed or many, and reports what happened.

use crate::checker::Rule;
use crate::world::World;
use std::collections::BTreeMap;
use std::fmt;
use std::num::NonZero;
use std::ops::Range;
use std::sync::Mutex;
use std::thread;

/// Threads of a campaign, at most.
const JOBS_MAX: usize = 1024;

/// What one seed has done.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SeedReport {
    /// How often each kind of event has happened.
    pub counts: BTreeMap<&'static str, u64>,
    /// How often each action of the specification was taken.
    pub steps: BTreeMap<&'static str, u64>,
    /// The rule that was broken, if any.
    pub failure: Option<Failure>,
}

/// A run that has broken a rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The seed, which gives the same run again.
    pub seed: u64,
    /// The rule.
    pub rule: Rule,
    /// How it was broken.
    pub sentence: String,
    /// The plan of the run, its last events, and what each replica and client did at the end.
    pub story: Vec<String>,
}

/// What many seeds have done.
#[derive(Clone, Debug, Default)]
pub struct Summary {
    /// How many have run.
    pub seeds: u64,
    /// How often each kind of event has happened in all of them.
    pub counts: BTreeMap<&'static str, u64>,
    /// How often each action of the specification was taken.
    pub steps: BTreeMap<&'static str, u64>,
    /// The failures, by seed.
    pub failures: Vec<Failure>,
}

/// Simulates one seed.
pub fn run(seed: u64) -> SeedReport {
    World::new(seed, None).run()
}

/// Simulates one seed in which all liars carry out the attack with this name, in each epoch whose protocol has it.
pub fn run_with_attack(seed: u64, attack: &'static str) -> SeedReport {
    World::new(seed, Some(attack)).run()
}

impl Summary {
    /// Simulates these seeds on so many threads. No further seed is begun once `goes_on` returns false.
    ///
    /// # Panics
    /// If the simulator panics outside a run.
    pub fn of(seeds: Range<u64>, jobs: NonZero<usize>, goes_on: &(dyn Fn(&Self) -> bool + Sync)) -> Self {
        let shared = Mutex::new((seeds, Self::default()));
        let lock = || shared.lock().expect("no thread has panicked");
        let next = || {
            let (seeds, summary) = &mut *lock();
            let seed = seeds.next()?;
            goes_on(summary).then_some(seed)
        };
        let work = || {
            while let Some(report) = next().map(run) {
                lock().1.add(report);
            }
        };
        thread::scope(|scope| {
            for _ in 0..jobs.get().min(JOBS_MAX) {
                scope.spawn(work);
            }
        });
        let mut summary = std::mem::take(&mut lock().1);
        summary.failures.sort_by_key(|failure| failure.seed);
        summary
    }

    fn add(&mut self, report: SeedReport) {
        self.seeds += 1;
        for (what, count) in report.counts {
            *self.counts.entry(what).or_default() += count;
        }
        for (action, times) in report.steps {
            *self.steps.entry(action).or_default() += times;
        }
        self.failures.extend(report.failure);
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for line in &self.story {
            writeln!(f, "  {line}")?;
        }
        write!(f, "seed {} breaks {:?}: {}", self.seed, self.rule, self.sentence)
    }
}

/// Shows the counts, the first failure in full, and one line for each further failure.
impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (what, count) in &self.counts {
            writeln!(f, "{count:>12}  {what}")?;
        }
        if let Some(first) = self.failures.first() {
            writeln!(f, "{first}")?;
        }
        for Failure { seed, rule, sentence, .. } in self.failures.iter().skip(1) {
            writeln!(f, "seed {seed} breaks {rule:?}: {sentence}")?;
        }
        write!(f, "{} of {} seeds have broken a rule", self.failures.len(), self.seeds)
    }
}
