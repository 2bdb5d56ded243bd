//! Demonstrates one attack on one protocol: finds the run in which it does most harm, and makes that run short.
//!
//! The first runs have no faults except the attack, and each replica has its turn as the first corrupted one. If no
//! rule breaks there, further runs add message loss, crashes and partitions for a short time, different ones for each
//! seed. A run with a violation is shrunk.

use crate::attack::Attack;
use crate::campaign::Next;
use crate::protocol::Protocol;
use crate::setup::Setup;
use crate::shrink::shrink;
use crate::trace::Trace;
use crate::verdict::Verdict;
use std::collections::BTreeSet;
use std::ops::Range;
use synod_kernel::{Membership, ReplicaId};
use synod_sim::options::{MILLISECOND, SECOND};
use synod_sim::transcript::BROKEN;
use synod_sim::{Report, Rule, panics};
use synod_testkit::chooser::{Fit, Seeded};

/// Candidates that are tried to shorten a run, at most.
const ATTEMPTS_MAX: u64 = 1_500;
/// The time to recover doubles with each corrupted replica, up to this many.
const DOUBLINGS_MAX: u16 = 6;
/// How long the additional faults last, in microseconds.
const FAULT_PERIOD: u64 = 300 * MILLISECOND;
/// How long the cluster may take to recover from them. With a guard, a faulty replica can waste some seconds.
const RECOVERY_TIMEOUT: u64 = 60 * SECOND;
/// The same once a run is known in which it does not recover.
const HASTE: u64 = SECOND;
/// In how many more runs a violation is looked for then, while somebody waits for the result.
const SEEDS_STUCK: u64 = 100;

/// An attack, and the cluster that it is tried on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Demonstration {
    /// The protocol.
    pub protocol: Protocol,
    /// The number of replicas, and how many may be faulty.
    pub membership: Membership,
    /// What the corrupted replicas do.
    pub attack: Attack,
}

/// One of the runs in which an attack is tried.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Run {
    /// There are no faults except the attack. This is the first corrupted replica.
    Calm(ReplicaId),
    /// There are more faults for a short time. The seed decides which.
    WithFaults(u64),
}

/// The worst result that was found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Worst {
    /// The result.
    pub verdict: Verdict,
    /// The first run with this result.
    pub run: Run,
    /// Runs that were tried.
    pub runs: u64,
}

/// A demonstration.
#[derive(Clone, Debug)]
pub struct Shown {
    /// The result of the attack.
    pub verdict: Verdict,
    /// The replicas that honest replicas can prove to be faulty.
    pub accused: BTreeSet<ReplicaId>,
    /// The rule that was broken, and how.
    pub broken: Option<(Rule, String)>,
    /// The run, which can be replayed.
    pub trace: Trace,
    /// What happens in the run, as lines of text.
    pub transcript: Vec<String>,
    /// Runs that were tried.
    pub runs: u64,
}

impl Demonstration {
    /// How many replicas are corrupted: as many as are tolerated, or one if a single one is too many.
    pub fn liars(&self) -> u16 {
        if self.attack == Attack::NONE {
            0
        } else if self.attack.breaks(self.protocol) {
            1
        } else {
            self.membership.tolerated()
        }
    }

    /// Shows the worst result in runs without and with additional faults. `watch` receives the number of runs so far.
    pub fn show(&self, seeds: Range<u64>, watch: impl FnMut(u64)) -> Shown {
        let Worst { verdict, run, runs } = self.worst(seeds, SEEDS_STUCK, watch);
        tell(verdict, self.setup(run), runs)
    }

    /// Looks for the worst result in runs without and with additional faults. After a run in which the cluster got
    /// stuck, only `seeds_stuck` more runs are tried.
    pub fn worst(&self, seeds: Range<u64>, mut seeds_stuck: u64, mut watch: impl FnMut(u64)) -> Worst {
        let calm = self.membership.replicas().map(Run::Calm);
        let mut worst = Worst { verdict: Verdict::Safe, run: Run::Calm(ReplicaId::new(0)), runs: 0 };
        for run in calm.chain(seeds.map(Run::WithFaults)) {
            let mut setup = self.setup(run);
            if worst.verdict == Verdict::Stuck {
                let Some(rest) = seeds_stuck.checked_sub(1) else { break };
                seeds_stuck = rest;
                // Only a violation is worse than being stuck, and it does not need time to recover.
                setup.options.budget = setup.options.budget.min(HASTE);
            }
            let verdict = check(&setup);
            worst.runs += 1;
            watch(worst.runs);
            if verdict > worst.verdict {
                worst = Worst { verdict, run, ..worst };
            }
            if verdict == Verdict::Violated {
                break;
            }
        }
        worst
    }

    /// The result of one run.
    pub fn check(&self, run: Run) -> Verdict {
        check(&self.setup(run))
    }

    fn setup(&self, run: Run) -> Setup {
        match run {
            Run::Calm(first) => self.calm(first),
            Run::WithFaults(seed) => self.with_faults(seed),
        }
    }

    /// A run without faults except the attack. `first` is the first corrupted replica.
    fn calm(&self, first: ReplicaId) -> Setup {
        let mut setup = Setup::calm(self.protocol, self.membership);
        let size = self.membership.size();
        let liars = (0..self.liars()).map(|next| ReplicaId::new((first.get() + next) % size));
        let liars: BTreeSet<ReplicaId> = liars.collect();
        setup.attack = self.attack;
        let options = &mut setup.options;
        options.corrupt = liars.into_iter().collect();
        options.load.clients = 2;
        options.load.requests = 2;
        // Pauses between the requests: later ones find what the attack did to earlier ones.
        options.load.pause_max = 100 * MILLISECOND;
        options.heal_at = MILLISECOND;
        // Each corrupted leader costs twice the time of the one before.
        options.budget = (SECOND / 2) << self.liars().min(DOUBLINGS_MAX);
        setup
    }

    /// A run with more faults for a short time, and then time to recover.
    fn with_faults(&self, seed: u64) -> Setup {
        let size = u64::from(self.membership.size());
        let mut setup = self.calm(ReplicaId::new(u16::try_from(seed % size).expect("it is below the size")));
        let options = &mut setup.options;
        options.seed = seed;
        options.network.delay_max = MILLISECOND;
        options.network.loss = 50 * (seed / size % 4);
        options.faults.crash_every = FAULT_PERIOD / 3;
        options.faults.outage_max = FAULT_PERIOD;
        options.faults.partition_every = FAULT_PERIOD / 3;
        options.faults.partition_max = FAULT_PERIOD;
        options.heal_at = FAULT_PERIOD;
        options.budget = RECOVERY_TIMEOUT;
        setup
    }
}

fn check(setup: &Setup) -> Verdict {
    panics::watch();
    Verdict::of_run(&setup.run(&[], &mut Seeded::new(setup.options.seed)))
}

/// Describes the run, shortened so that people can read it.
fn tell(verdict: Verdict, setup: Setup, runs: u64) -> Shown {
    let choose = || Seeded::new(setup.options.seed);
    let broken = broken(&setup.run(&[], &mut choose()), verdict);
    let mut trace = Trace::record(setup.clone(), broken.map(|(rule, _)| rule), choose());
    if verdict == Verdict::Violated {
        trace = shrink(&trace, ATTEMPTS_MAX, |_| Next::GoOn).unwrap_or(trace);
    }
    let replay = trace.replay(Fit::Exact);
    let broken = self::broken(&replay.report, verdict)
        .map(|(rule, sentence)| (rule, as_told(&replay.transcript.play, rule).unwrap_or(sentence)));
    Shown { verdict, accused: replay.report.accused, broken, trace, transcript: replay.transcript.play, runs }
}

/// The first broken rule with this verdict, and how it was broken.
fn broken(report: &Report, verdict: Verdict) -> Option<(Rule, String)> {
    if verdict < Verdict::Stuck {
        return None;
    }
    let ended = report.failure.iter().map(|failure| (failure.violation.rule, &failure.violation.sentence));
    let all = ended.chain(report.tolerated.iter().map(|(rule, sentence)| (*rule, sentence)));
    let found = all.into_iter().find(|(rule, _)| Verdict::of_rule(*rule) == verdict);
    found.map(|(rule, sentence)| (rule, sentence.clone()))
}

/// How a rule was broken, as the transcript says it: with short names instead of digests.
fn as_told(transcript: &[String], rule: Rule) -> Option<String> {
    let start = format!("{rule}: ");
    let at = transcript.iter().position(|line| line.contains(BROKEN) && line.contains(&start))?;
    let (_, sentence) = transcript[at].split_once(&start)?;
    let wrapped = transcript[at + 1..].iter().take_while(|line| line.starts_with(' ')).map(|line| line.trim());
    Some([sentence].into_iter().chain(wrapped).collect::<Vec<_>>().join(" "))
}

#[cfg(test)]
mod tests;
