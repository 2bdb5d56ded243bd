//! Runs one seed from the first start to the verdict: a phase with faults, then a phase without, in which everything
//! must be finished within the budget.

use crate::checkers::{Rule, Violation};
use crate::counters::{Count, Counters};
use crate::options::Options;
use crate::panics;
use crate::scenario::Scenario;
use crate::transcript::EVENTS;
use crate::world::World;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::ControlFlow;
use synod_kernel::ReplicaId;
use synod_testkit::chooser::{Chooser, Seeded};

/// Events of one run, at most: about a thousand times what most runs need. A run with more counts as one
/// that does not finish: time stands still, or somebody repeats itself forever.
const EVENTS_MAX: u64 = 20_000_000;

/// A run that keeps executing or fetching something lasts this many times its budget, at most.
const BUDGETS_MAX: u64 = 4;

/// The result of a run.
#[derive(Clone, Debug)]
pub struct Report {
    /// The options that were drawn for it.
    pub options: Options,
    /// The violation that ended it, if one did.
    pub failure: Option<Failure>,
    /// The first violation of each rule that was not expected to hold.
    pub tolerated: BTreeMap<Rule, String>,
    /// The replicas that honest replicas can prove to be faulty, at the end.
    pub accused: BTreeSet<ReplicaId>,
    /// What happened, counted.
    pub counters: Counters,
    /// Two runs with the same fingerprint are the same run.
    pub fingerprint: u64,
    /// When it ended, in microseconds of virtual time.
    pub ended_at: u64,
    /// How many events its transcript had.
    pub events: u64,
}

/// Why a run ended early, and how to repeat it.
#[derive(Clone, Debug)]
pub struct Failure {
    /// The rule that was broken, and how.
    pub violation: Violation,
    /// The last events before it, one in a line.
    pub transcript: String,
    /// The command that repeats the run.
    pub replay: String,
}

impl Report {
    /// Whether no rule was broken that was expected to hold.
    pub fn is_good(&self) -> bool {
        self.failure.is_none()
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(Failure { violation, transcript, replay }) = &self.failure else {
            return writeln!(f, "seed {} is good, fingerprint {:016x}", self.options.seed, self.fingerprint);
        };
        writeln!(f, "{transcript}")?;
        writeln!(f, "{:#?}", self.options)?;
        writeln!(f, "seed {}: {violation}", self.options.seed)?;
        writeln!(f, "to see it again: {replay}")
    }
}

/// Runs one seed to its end, with the chooser of that seed. `replay` is the command that repeats the run.
pub fn run<S: Scenario>(
    scenario: S,
    options: Options,
    expected: impl IntoIterator<Item = Rule>,
    replay: String,
) -> Report {
    let choose = &mut Seeded::new(options.seed);
    run_with(scenario, options, expected, replay, choose)
}

/// Runs a world to its end with this chooser.
pub fn run_with<S: Scenario>(
    scenario: S,
    options: Options,
    expected: impl IntoIterator<Item = Rule>,
    replay: String,
    choose: &mut dyn Chooser,
) -> Report {
    run_world(scenario, options, expected, replay, EVENTS, choose).0
}

/// The transcript of a run, as text.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TranscriptText {
    /// The last events, one in a line.
    pub lines: Vec<String>,
    /// The same events, shortened to what matters, with what the checkers found. Digests and clients have short names.
    pub play: Vec<String>,
    /// How many events there were.
    pub events: u64,
}

impl TranscriptText {
    /// Whether no event is missing in `lines`.
    pub fn is_whole(&self) -> bool {
        self.events == self.lines.len() as u64
    }
}

/// Runs a world to its end with this chooser, and also returns the last `events` events as text, whether or not a rule
/// was broken.
pub fn run_and_tell<S: Scenario>(
    scenario: S,
    options: Options,
    expected: impl IntoIterator<Item = Rule>,
    replay: String,
    events: usize,
    choose: &mut dyn Chooser,
) -> (Report, TranscriptText) {
    let (report, world) = run_world(scenario, options, expected, replay, events, choose);
    let transcript = world.map_or_else(TranscriptText::default, |world| {
        let ended = report.failure.iter().map(|Failure { violation, .. }| (violation.rule, &violation.sentence));
        let broken = ended.chain(report.tolerated.iter().map(|(rule, sentence)| (*rule, sentence)));
        TranscriptText { lines: world.tell(), play: world.play(broken), events: world.transcript().total() }
    });
    (report, transcript)
}

fn run_world<S: Scenario>(
    scenario: S,
    options: Options,
    expected: impl IntoIterator<Item = Rule>,
    replay: String,
    events: usize,
    choose: &mut dyn Chooser,
) -> (Report, Option<World<S>>) {
    let expected: Vec<Rule> = expected.into_iter().collect();
    let made = panics::caught(|| World::new(scenario, options.clone(), expected.iter().copied(), choose));
    let mut world = match made {
        Ok(world) => world,
        Err(violation) => {
            let failure = Some(Failure { violation, transcript: String::new(), replay });
            let report = Report {
                options,
                failure,
                tolerated: BTreeMap::new(),
                accused: BTreeSet::new(),
                counters: Counters::default(),
                fingerprint: 0,
                ended_at: 0,
                events: 0,
            };
            return (report, None);
        }
    };
    world.remember(events);
    let verdict = panics::caught(|| drive(&mut world, choose, &mut |_| ControlFlow::Continue(())));
    let mut counters = world.counters();
    counters.add(Count::Runs);
    let mut tolerated = world.violations().tolerated().clone();
    let failure = match verdict {
        // A world in which something panicked cannot go on, even if panics are tolerated, as with more than f faulty
        // replicas.
        Err(Violation { rule: Rule::Assertions, sentence }) if !expected.contains(&Rule::Assertions) => {
            tolerated.entry(Rule::Assertions).or_insert(sentence);
            None
        }
        Err(violation) => Some(Failure { violation, transcript: world.transcript().to_string(), replay }),
        Ok(()) => None,
    };
    let fingerprint = world.transcript().fingerprint();
    let ended_at = world.now();
    let events = world.transcript().total();
    // A replica that panicked may panic again when it is asked.
    let accused = panics::caught(|| Ok(world.accused())).unwrap_or_default();
    (Report { options, failure, tolerated, accused, counters, fingerprint, ended_at, events }, Some(world))
}

/// Runs a world to its end, unless `look` breaks off. That sees the world before each action.
///
/// # Errors
/// The violation that ends the run.
pub fn drive<S: Scenario>(
    world: &mut World<S>,
    choose: &mut dyn Chooser,
    look: &mut dyn FnMut(&mut World<S>) -> ControlFlow<()>,
) -> Result<(), Violation> {
    let Options { heal_at, budget, .. } = world.setting().options;
    let end = heal_at + BUDGETS_MAX * budget;
    for event in 0..EVENTS_MAX {
        if look(world).is_break() {
            return Ok(());
        }
        // The check is expensive, and a few events more or less do not matter.
        let deadline = (world.moved_at().max(heal_at) + budget).min(end);
        let is_over = world.now() > deadline || (event % 64 == 0 && world.is_healed() && world.is_complete());
        if is_over || !world.advance(choose)? {
            return world.check_end();
        }
    }
    world.check_end().map_err(|Violation { rule, sentence }| {
        Violation::of(rule, format!("the run was ended after {EVENTS_MAX} events, the most there may be: {sentence}"))
    })
}
