//! The status for a program that draws it: the report of `--json`, and what the text says in words besides.
//!
//! The program only has to show these conclusions, so its picture cannot disagree with the table.

use super::assessment::{Assessment, vouched};
use super::decisions::Decisions;
use super::observer::{Findings, Probe};
use super::sampling::Answer;
use super::table::{self, Json, Shown};
use super::verdict::{Urgency, Verdict};
use super::warnings::{Trust, Warning, grouped, warnings};
use crate::audit::LatestChanges;
use crate::ceremony::review;
use crate::ceremony::text::label;
use serde::Serialize;
use std::time::Duration;
use synod_kernel::descriptor::Cluster;
use synod_kernel::{Membership, ReplicaId};

/// The state of a cluster at one moment. Its serialized form is no stable interface.
#[derive(Serialize)]
pub(super) struct Overview {
    verdict: Verdict,
    status: Json,
    protocol: &'static str,
    survives_lies: bool,
    /// f, and how many replicas have to say the same for it to be believed.
    faults: u16,
    vouchers: usize,
    /// How many batches that many replicas have executed.
    executed: u64,
    warnings: Vec<Warning>,
    /// What the cluster was asked for and has not told.
    untold: Vec<&'static str>,
    /// Whether the protocol answers reads without ordering them.
    has_unordered_reads: bool,
    operators: Vec<String>,
    /// What the descriptor says of governance and history, as sentences.
    rules: Vec<String>,
    decisions: Decisions,
    /// The commands that deal with the replicas that are proved faulty.
    culprit_commands: Vec<String>,
    /// What the latency is that of: `read` or `round-trip`.
    measured: &'static str,
    members: Vec<Member>,
    /// The numbers that are worth following over time.
    #[serde(skip)]
    pub(super) figures: Figures,
    /// The end of the audit log.
    #[serde(skip)]
    pub(super) changes: LatestChanges,
}

/// The main numbers of one moment. One that is unknown is `None`.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(super) struct Figures {
    /// How many more faults are tolerated.
    tolerates: usize,
    /// Operations per second; f+1 replicas report at least this rate.
    rate: Option<f64>,
    /// The time of a verified read, or else the time until a quorum had told its status.
    latency_ms: Option<f64>,
    /// Batches by which the last of the replicas that answer is behind, by its own word.
    lag: Option<u64>,
}

#[derive(Serialize)]
struct Member {
    /// The name of its operator.
    operator: String,
    /// The word in the table's column `STATE`.
    state: String,
    /// The replicas to which both ends report a connection.
    reaches: Vec<u16>,
    round_trip_ms: Option<f64>,
    is_under_repair: bool,
    /// What verified evidence proves against it.
    proof: Option<String>,
}

impl Overview {
    /// Adds to a report, which was made from these answers.
    pub(super) fn new(
        cluster: &Cluster,
        findings: &Findings,
        answers: &[Answer],
        probe: Probe,
        changes: LatestChanges,
    ) -> Self {
        let shown = &findings.shown();
        let descriptor = cluster.contents();
        let operators: Vec<_> = descriptor.operators.iter().map(|operator| label(&operator.name)).collect();
        let membership = &cluster.scope().membership;
        let assessment = shown.assessment;
        let round_trips: Vec<_> = answers.iter().map(|answer| answer.as_ref().ok().map(|said| said.took)).collect();
        let member = |((id, word), round_trip): ((ReplicaId, &Result<_, _>), &Option<Duration>)| Member {
            operator: operators[usize::from(descriptor.replicas[id.index()].operator)].clone(),
            state: word.as_ref().map_or_else(|_| "unreachable".to_owned(), |said| table::state(assessment, id, said)),
            reaches: assessment.reached_by(id).map(ReplicaId::get).collect(),
            round_trip_ms: round_trip.map(milliseconds),
            is_under_repair: assessment.under_repair().any(|(repaired, _)| repaired == id),
            proof: shown.culprits.sentence(id),
        };
        let rates = shown.vitals.iter().filter_map(|vitals| Some(vitals.as_ref()?.rates?.operations));
        let protocol = descriptor.protocol;
        Self {
            verdict: shown.verdict(),
            status: table::to_json(shown),
            protocol: protocol.name(),
            survives_lies: protocol.survives_lies(),
            faults: membership.tolerated(),
            vouchers: membership.weak(),
            executed: assessment.executed().get(),
            warnings: warnings(shown).into_iter().chain(advice(cluster, shown)).collect(),
            untold: shown.untold.to_vec(),
            has_unordered_reads: protocol.is_pbft(),
            rules: [review::governance(descriptor)].into_iter().chain(shown.budgets.old_rules()).collect(),
            decisions: shown.governance.decisions.clone(),
            culprit_commands: shown.culprits.commands(),
            measured: if matches!(probe, Probe::Impossible) { "round-trip" } else { "read" },
            members: assessment.words().zip(&round_trips).map(member).collect(),
            operators,
            changes,
            figures: Figures {
                tolerates: assessment.tolerates(),
                rate: vouched_rate(membership, rates),
                latency_ms: latency(membership, probe, &round_trips).map(milliseconds),
                lag: largest_lag(assessment),
            },
        }
    }
}

/// How a healthy cluster could be set up better. The text says this below its table.
fn advice(cluster: &Cluster, shown: &Shown<'_>) -> Vec<Warning> {
    // Nobody buys disks for a development cluster.
    let small_disks = if cluster.contents().dev { None } else { shown.budgets.small_disk_warning(shown.assessment) };
    grouped([
        (Urgency::Advice, Trust::Vouched, Vec::from_iter(shown.governance.backup_advice())),
        (Urgency::Advice, Trust::Claimed, Vec::from_iter(small_disks)),
        (Urgency::Advice, Trust::Claimed, Vec::from_iter(shown.implementations.warnings())),
    ])
}

/// The rate that f+1 replicas report or exceed, so that f liars cannot raise it above that of every honest replica.
fn vouched_rate(membership: &Membership, rates: impl Iterator<Item = f64>) -> Option<f64> {
    // No rate is negative, so their bits are in the same order as they are.
    vouched(membership, rates.map(f64::to_bits)).map(f64::from_bits)
}

fn latency(membership: &Membership, probe: Probe, round_trips: &[Option<Duration>]) -> Option<Duration> {
    match probe {
        Probe::Took(time) => Some(time),
        Probe::Unanswered => None,
        Probe::Impossible => {
            let mut times: Vec<Duration> = round_trips.iter().flatten().copied().collect();
            times.sort_unstable();
            times.get(membership.strong() - 1).copied()
        }
    }
}

fn largest_lag(assessment: &Assessment) -> Option<u64> {
    // Without a primary too few replicas answer to vouch for a batch that others could be behind.
    assessment.primary()?;
    assessment.words().filter_map(|(_, word)| Some(assessment.lag(word.as_ref().ok()?))).max()
}

fn milliseconds(time: Duration) -> f64 {
    time.as_secs_f64() * 1000.0
}

#[cfg(test)]
mod tests;
