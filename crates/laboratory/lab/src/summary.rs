//! The result of a campaign, which is written as JSON and can be added to those of other shards.
//!
//! It consists of sums of whole numbers and of the failures with the lowest seeds, so the result does not depend on the
//! order in which runs and shards are added.

use crate::attack::Attack;
use crate::campaign::{Campaign, Shard};
use crate::protocol::{Protocol, never, rules};
use crate::service::NamedService;
use crate::trial::Trial;
use crate::twins::FamilySubject;
use crate::workload::Workload;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use synod_kernel::Membership;
use synod_sim::Count;

/// Failures that are listed one by one, at most: those with the lowest seeds.
pub const FAILURES_MAX: usize = 100;

/// Counts that are zero without lying clients.
const OF_LYING_CLIENTS: [Count; 3] = [Count::Lies, Count::LiesExecuted, Count::KeptOut];
/// Counts that are zero without small disks.
const OF_SMALL_DISKS: [Count; 3] = [Count::PostponedSaves, Count::RequestsWithoutRoom, Count::FilledIntervals];

/// The result of a campaign, or of several shards of it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Summary {
    /// What was run.
    #[serde(flatten)]
    pub subject: Subject,
    /// The shards that are included.
    pub shard: Shards,
    /// Seeds that were run.
    pub seeds: u64,
    /// Seeds in which a rule was broken, whether or not it had to hold.
    pub violations: u64,
    /// Duration in seconds. Of several shards, the longest.
    pub seconds: f64,
    /// Processor time in seconds. Of several shards, the sum.
    #[serde(default)]
    pub processor_seconds: f64,
    /// Virtual time of all runs together.
    #[serde(rename = "simulated_seconds", with = "as_seconds")]
    pub simulated_microseconds: u64,
    /// Messages that were handed to the network.
    pub messages: u64,
    /// Messages that arrived.
    #[serde(default)]
    pub delivered: u64,
    /// Seeds that were run twice and compared.
    pub repeated: u64,
    /// Whether it was ended early.
    pub interrupted: bool,
    /// In how many seeds each rule was broken.
    pub broken: BTreeMap<String, u64>,
    /// How many seeds were under each attack.
    pub attacks: BTreeMap<String, u64>,
    /// How many seeds had each attack of clients.
    #[serde(default)]
    pub lying_clients: BTreeMap<String, u64>,
    /// How often each thing happened that should happen in some runs.
    pub sometimes: BTreeMap<String, u64>,
    /// Names in `sometimes` that may be zero: what cannot happen here, or what only happens when a run needs it.
    pub never: BTreeSet<String>,
    /// The failures with the lowest seeds.
    pub failures: Vec<Finding>,
    /// Defects of the tester itself.
    pub defects: Vec<Finding>,
}

/// What was run. Only summaries of the same subject can be added.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Subject {
    /// The version of synod.
    pub version: String,
    /// The commit it was built from, if the build knew it.
    pub commit: Option<String>,
    /// The protocol.
    pub protocol: String,
    /// The number of replicas.
    pub replicas: u16,
    /// The number of replicas in a quarter of the seeds, if it is another.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub larger: Option<u16>,
    /// How many of them may be faulty.
    pub faults: u16,
    /// The attack, or `any`.
    pub attack: String,
    /// The attack of clients, `any`, or `none`.
    #[serde(default = "none")]
    pub clients: String,
    /// How many replicas are corrupted.
    pub corrupt: u16,
    /// How much happens in a run.
    #[serde(default = "dense")]
    pub load: String,
    /// What the clusters serve.
    #[serde(default = "key_values", skip_serializing_if = "are_key_values")]
    pub service: String,
    /// Whether these are more than may be faulty.
    pub beyond_f: bool,
    /// The first seed.
    pub first: u64,
    /// How many seeds or scenarios all shards have together, if there is a limit.
    #[serde(default)]
    pub seeds_wanted: Option<u64>,
    /// The family of scenarios with twins, if these were run instead of seeds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub family: Option<FamilySubject>,
}

/// Some shards of a campaign.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Shards {
    /// How many shards there are.
    pub of: u64,
    /// Which of them.
    pub parts: BTreeSet<u64>,
}

/// A failing seed.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Finding {
    /// The seed.
    pub seed: u64,
    /// The rule it broke.
    pub rule: String,
    /// How it was broken.
    pub sentence: String,
    /// The command that runs it again.
    pub replay: String,
}

/// The verdict on a campaign.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// As expected: no rule was broken, or one was broken and there were too many faulty replicas.
    AsExpected,
    /// Not as expected.
    Violated,
    /// The campaign does not tell.
    Inconclusive,
    /// The tester itself failed.
    TesterFailed,
}

impl Summary {
    /// The summary before the first seed.
    pub fn new(campaign: &Campaign) -> Self {
        let subject = Subject {
            larger: campaign.larger.map(|members| members.size()),
            attack: campaign.assault.to_string(),
            clients: campaign.clients.to_string(),
            corrupt: campaign.corrupt,
            load: campaign.workload.to_string(),
            service: campaign.service.to_string(),
            beyond_f: campaign.is_beyond(),
            first: campaign.first,
            seeds_wanted: campaign.seeds,
            ..Subject::of(campaign.protocol, campaign.membership)
        };
        let of_liars: &[Count] = if campaign.do_clients_lie() { &[] } else { &OF_LYING_CLIENTS };
        let of_small_disks: &[Count] = if campaign.has_small_disks() { &[] } else { &OF_SMALL_DISKS };
        let never = [never(campaign.protocol), of_liars, of_small_disks, &[Count::Nudges]].concat();
        let mut summary = Self::of(subject, campaign.shard, never);
        summary.sometimes.extend(rules(campaign.protocol).into_iter().map(|rule| (named(rule), 0)));
        summary
    }

    /// The summary before the first run of a shard. The counts in `never` may be zero.
    pub(crate) fn of(subject: Subject, shard: Shard, never: impl IntoIterator<Item = Count>) -> Self {
        let mut shard = Shards { of: shard.of(), parts: BTreeSet::from([shard.index()]) };
        shard.simplify();
        Self {
            subject,
            shard,
            seeds: 0,
            violations: 0,
            seconds: 0.0,
            processor_seconds: 0.0,
            simulated_microseconds: 0,
            messages: 0,
            delivered: 0,
            repeated: 0,
            interrupted: false,
            broken: BTreeMap::new(),
            attacks: BTreeMap::new(),
            lying_clients: BTreeMap::new(),
            sometimes: Count::ALL.iter().map(|count| (count.name().to_owned(), 0)).collect(),
            never: never.into_iter().map(|count| count.name().to_owned()).collect(),
            failures: Vec::new(),
            defects: Vec::new(),
        }
    }

    /// Adds a run.
    pub fn add(&mut self, trial: &Trial) {
        let counters = &trial.report.counters;
        self.seeds += 1;
        self.simulated_microseconds += trial.report.ended_at;
        self.messages += counters.get(Count::Messages);
        self.delivered += counters.get(Count::Delivered);
        self.repeated += u64::from(trial.was_repeated);
        *self.attacks.entry(trial.attack.name().to_owned()).or_default() += 1;
        if trial.clients != Attack::NONE {
            *self.lying_clients.entry(trial.clients.name().to_owned()).or_default() += 1;
        }
        for &count in Count::ALL {
            *self.sometimes.entry(count.name().to_owned()).or_default() += counters.get(count);
        }
        for (rule, times) in counters.rules() {
            *self.sometimes.entry(named(rule)).or_default() += times;
        }
        let ended = trial.report.failure.iter().map(|failure| failure.violation.rule);
        for rule in ended.chain(trial.report.tolerated.keys().copied()) {
            *self.broken.entry(rule.to_string()).or_default() += 1;
        }
        if let Some((rule, sentence)) = trial.broken() {
            self.violations += 1;
            let finding = self.finding(trial, rule.to_string(), sentence.to_owned());
            self.failures.push(finding);
            limit(&mut self.failures);
        }
        if let Some(defect) = &trial.defect {
            let finding = self.finding(trial, "the tester itself".to_owned(), defect.to_string());
            self.defects.push(finding);
        }
    }

    fn finding(&self, trial: &Trial, rule: String, sentence: String) -> Finding {
        let seed = trial.seed();
        let subject = Subject { replicas: trial.report.options.membership.size(), ..self.subject.clone() };
        Finding { seed, rule, sentence, replay: subject.replay(trial.attack, trial.clients, seed) }
    }

    /// Adds the sums of other shards.
    ///
    /// # Errors
    /// If they are not of the same campaign, or a shard is in both.
    pub fn merge(&mut self, other: &Self) -> Result<(), MergeError> {
        if self.subject != other.subject || self.shard.of != other.shard.of {
            return Err(MergeError::Different);
        }
        if let Some(&part) = self.shard.parts.intersection(&other.shard.parts).next() {
            return Err(MergeError::Twice { part, of: self.shard.of });
        }
        self.shard.parts.extend(&other.shard.parts);
        self.shard.simplify();
        self.seeds = self.seeds.saturating_add(other.seeds);
        self.violations = self.violations.saturating_add(other.violations);
        self.seconds = self.seconds.max(other.seconds);
        self.processor_seconds += other.processor_seconds;
        self.simulated_microseconds = self.simulated_microseconds.saturating_add(other.simulated_microseconds);
        self.messages = self.messages.saturating_add(other.messages);
        self.delivered = self.delivered.saturating_add(other.delivered);
        self.repeated = self.repeated.saturating_add(other.repeated);
        self.interrupted |= other.interrupted;
        for (mine, theirs) in [
            (&mut self.broken, &other.broken),
            (&mut self.attacks, &other.attacks),
            (&mut self.lying_clients, &other.lying_clients),
            (&mut self.sometimes, &other.sometimes),
        ] {
            for (name, times) in theirs {
                let sum = mine.entry(name.clone()).or_default();
                *sum = sum.saturating_add(*times);
            }
        }
        self.failures.extend(other.failures.iter().cloned());
        limit(&mut self.failures);
        self.defects.extend(other.defects.iter().cloned());
        limit(&mut self.defects);
        Ok(())
    }

    /// What should have happened in some run, and never did.
    pub fn never_happened(&self) -> impl Iterator<Item = &str> {
        let zero = self.sometimes.iter().filter(|(_, times)| **times == 0).map(|(name, _)| name);
        zero.filter(|name| !self.never.contains(*name)).map(String::as_str)
    }

    /// The verdict.
    pub fn verdict(&self) -> Verdict {
        let is_broken = self.violations > 0;
        match (self.subject.beyond_f, is_broken) {
            _ if !self.defects.is_empty() => Verdict::TesterFailed,
            _ if self.seeds == 0 => Verdict::Inconclusive,
            // With a guard, faulty replicas may do harm, but need not.
            (true, _) if self.subject.is_guarded() && !self.interrupted => Verdict::AsExpected,
            (true, true) => Verdict::AsExpected,
            (false, true) => Verdict::Violated,
            (_, false) if self.interrupted => Verdict::Inconclusive,
            (true, false) => Verdict::Violated,
            (false, false) => Verdict::AsExpected,
        }
    }
}

impl Subject {
    /// The subject for a cluster without corrupted replicas.
    pub(crate) fn of(protocol: Protocol, membership: Membership) -> Self {
        Self {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            commit: option_env!("SYNOD_COMMIT").map(str::to_owned),
            protocol: protocol.name().to_owned(),
            replicas: membership.size(),
            larger: None,
            faults: membership.tolerated(),
            attack: none(),
            clients: none(),
            corrupt: 0,
            load: dense(),
            service: key_values(),
            beyond_f: false,
            first: 0,
            seeds_wanted: None,
            family: None,
        }
    }

    /// What its runs are called: seeds or scenarios.
    pub const fn unit(&self) -> &'static str {
        if self.family.is_some() { "scenario" } else { "seed" }
    }

    /// Whether replicas watch each other, although their protocol tolerates no Byzantine replica.
    pub fn is_guarded(&self) -> bool {
        self.protocol == Protocol::GuardedPaxos.name()
    }

    /// The plural of [`Subject::unit`].
    pub const fn units(&self) -> &'static str {
        if self.family.is_some() { "scenarios" } else { "seeds" }
    }

    /// The command that runs one seed or scenario of it again.
    pub fn replay(&self, attack: Attack, clients: Attack, seed: u64) -> String {
        let Self { protocol, replicas, faults, corrupt, load, service, beyond_f, .. } = self;
        let beyond = if *beyond_f { " --beyond-f" } else { "" };
        if let Some(FamilySubject { rounds, blocks, views, .. }) = self.family {
            return format!(
                "synod sim twins --protocol {protocol} --replicas {replicas} --faults {faults}{beyond} --rounds \
                 {rounds} --blocks {blocks} --views {views} --scenario {seed}"
            );
        }
        let load = if *load == dense() { String::new() } else { format!(" --load {load}") };
        let service = if are_key_values(service) { String::new() } else { format!(" --service {service}") };
        let clients = if clients == Attack::NONE { String::new() } else { format!(" --client-attack {clients}") };
        // Some seeds draw no attack, and then no replica is corrupted.
        let attack = if attack == Attack::NONE {
            String::new()
        } else {
            format!(" --attack {attack} --corrupt {corrupt}{beyond}")
        };
        let cluster = format!("--protocol {protocol} --replicas {replicas} --faults {faults}");
        format!("synod sim {cluster}{service}{attack}{clients}{load} --seed {seed}")
    }
}

impl Shards {
    /// All shards together are one whole.
    fn simplify(&mut self) {
        if self.parts.len() as u64 == self.of {
            *self = Self { of: 1, parts: BTreeSet::from([0]) };
        }
    }

    /// The missing shards.
    pub fn missing(&self) -> impl Iterator<Item = u64> {
        (0..self.of).filter(|part| !self.parts.contains(part))
    }

    /// Whether no shard is missing.
    pub fn is_whole(&self) -> bool {
        self.of == 1
    }
}

/// The name of the count of a rule's applications.
fn named(rule: &str) -> String {
    format!("rule {rule}")
}

/// The default of `clients`.
fn none() -> String {
    Attack::NONE.to_string()
}

/// The default of `load`.
fn dense() -> String {
    Workload::Dense.to_string()
}

/// The default of `service`.
fn key_values() -> String {
    NamedService::DEFAULT.to_string()
}

fn are_key_values(service: &str) -> bool {
    service == NamedService::DEFAULT.name
}

fn limit(findings: &mut Vec<Finding>) {
    findings.sort_unstable();
    findings.truncate(FAILURES_MAX);
}

/// Why summaries cannot be added.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MergeError {
    /// They are of different campaigns.
    Different,
    /// They have a shard in common.
    Twice {
        /// The number of the shard.
        part: u64,
        /// The number of shards.
        of: u64,
    },
}

impl fmt::Display for MergeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Different => write!(f, "these are not shards of one campaign"),
            Self::Twice { part, of } => write!(f, "shard {part}/{of} is there twice"),
        }
    }
}

impl std::error::Error for MergeError {}

/// Microseconds, written as seconds. Exact up to two hundred years.
mod as_seconds {
    use serde::{Deserialize, Deserializer, Serializer};

    #[expect(clippy::cast_precision_loss, reason = "campaigns simulate less than the 2^53 us that are exact")]
    pub(super) fn serialize<S: Serializer>(microseconds: &u64, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_f64(*microseconds as f64 / 1e6)
    }

    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "bounded before it is converted")]
    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
        let microseconds = (f64::deserialize(deserializer)? * 1e6).round();
        if (0.0..9e15).contains(&microseconds) {
            Ok(microseconds as u64)
        } else {
            Err(serde::de::Error::custom("simulated_seconds is not a time"))
        }
    }
}

#[cfg(test)]
mod tests;
