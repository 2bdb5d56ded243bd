//! The verdict on a cluster: the worst that was found, how urgent that is, and what to do about it.
//!
//! The first lines of the text, the banner of the page and the exit code all come from [`Verdict::of`], so they cannot
//! disagree. The exit code is never 0 while the cluster takes no write or a replica is known to be faulty.

use super::assessment::{Assessment, Standing, Writes};
use super::remedies;
use super::summary::{self, named};
use crate::failure::Cause;
use serde::Serialize;
use synod_kernel::ReplicaId;

/// All that a verdict rests on.
pub(super) struct Facts<'a> {
    /// What follows from the answers of the replicas.
    pub(super) assessment: &'a Assessment,
    /// Whether a verified read lacks writes that were acknowledged.
    pub(super) has_lost_writes: bool,
    /// Whether one of etcd's alarms is raised.
    pub(super) has_alarm: bool,
    /// Whether the store has used up its quota.
    pub(super) is_store_full: bool,
    /// The names of the clients whose budgets are full.
    pub(super) refused_clients: Vec<String>,
    /// How many proposals and suspensions wait for the operators.
    pub(super) waiting_decisions: usize,
    /// The heading of the worst warning, or else of what the replicas have not told.
    pub(super) warning: Option<String>,
}

/// What an operator has to know first.
#[derive(Debug, Serialize)]
pub(super) struct Verdict {
    pub(super) urgency: Urgency,
    /// The worst finding in a few words.
    pub(super) headline: String,
    /// What stops writes, if anything does, and how many more faults the cluster tolerates.
    pub(super) summary: String,
    /// What to do about the worst finding, in sentences. Warnings and decisions have their own advice.
    pub(super) remedy: Option<String>,
    /// Why the command fails. It does not if the cluster takes writes, and no replica is worse than down.
    #[serde(skip)]
    pub(super) failure: Option<Cause>,
}

/// How soon the operators have to act. The most urgent comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Urgency {
    /// Clients are not served, have lost writes, or may get wrong answers.
    Outage,
    /// A replica is faulty, or the tolerance is used up.
    Fault,
    /// Something has to be done or watched.
    Attention,
    /// The cluster is healthy, and could be set up better.
    Advice,
    /// The cluster is healthy.
    None,
}

/// What a verdict can be about, the worst first.
///
/// Whatever stops all writes comes before a stall, because requests then wait for that cause and not for the primary.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Finding {
    LostWrites,
    TooFewReplicas,
    FullDisks,
    Alarm,
    FullStore,
    Stall,
    FullBudget,
    FaultyReplica,
    NoTolerance,
    LessTolerance,
    Decisions,
    Warnings,
    Nothing,
}

impl Verdict {
    /// Judges a cluster.
    pub(super) fn of(facts: &Facts<'_>) -> Self {
        let finding = Finding::worst(facts);
        let assessment = facts.assessment;
        let ordering = summary::ordering(assessment);
        if assessment.has_too_many_faulty() {
            // The other findings rest on the word of f+1 replicas, so their remedies could now do harm.
            let deed = if assessment.suspects() == assessment.proved_faulty { "are faulty" } else { "disagree" };
            return Self {
                urgency: Urgency::Outage,
                headline: "Answers may be wrong".to_owned(),
                summary: format!(
                    "more replicas {deed} than the cluster tolerates, so answers may be wrong; {ordering}"
                ),
                remedy: Some(remedies::too_many_faulty(assessment)),
                failure: finding.failure(facts).or(Some(Cause::Failed)),
            };
        }
        Self {
            urgency: finding.urgency(),
            headline: finding.headline(facts),
            summary: match finding.obstacle(facts) {
                Some(obstacle) => format!("{obstacle}; {ordering}"),
                None => ordering,
            },
            remedy: finding.remedy(facts),
            failure: finding.failure(facts),
        }
    }
}

impl Finding {
    fn worst(facts: &Facts<'_>) -> Self {
        let assessment = facts.assessment;
        let has_lost_tolerance = assessment.tolerates() < assessment.faults();
        let findings = [
            (Self::LostWrites, facts.has_lost_writes),
            (Self::TooFewReplicas, assessment.writes() == Writes::Stopped),
            (Self::FullDisks, !assessment.have_disk_space()),
            (Self::Alarm, facts.has_alarm),
            (Self::FullStore, facts.is_store_full),
            (Self::Stall, assessment.is_stalled),
            (Self::FullBudget, !facts.refused_clients.is_empty()),
            (Self::FaultyReplica, fault(facts).is_some()),
            (Self::NoTolerance, has_lost_tolerance && assessment.tolerates() == 0),
            (Self::LessTolerance, has_lost_tolerance || assessment.writes() == Writes::AfterViewChange),
            (Self::Decisions, facts.waiting_decisions > 0),
            (Self::Warnings, facts.warning.is_some()),
        ];
        findings.into_iter().find(|(_, applies)| *applies).map_or(Self::Nothing, |(finding, _)| finding)
    }

    fn urgency(self) -> Urgency {
        match self {
            Self::LostWrites
            | Self::TooFewReplicas
            | Self::FullDisks
            | Self::Alarm
            | Self::FullStore
            | Self::Stall
            | Self::FullBudget => Urgency::Outage,
            Self::FaultyReplica | Self::NoTolerance => Urgency::Fault,
            Self::LessTolerance | Self::Decisions | Self::Warnings => Urgency::Attention,
            Self::Nothing => Urgency::None,
        }
    }

    fn failure(self, facts: &Facts<'_>) -> Option<Cause> {
        match self {
            Self::LostWrites => Some(Cause::Unverified),
            Self::TooFewReplicas | Self::FullDisks | Self::Alarm | Self::FullStore | Self::Stall => {
                Some(Cause::Unreachable)
            }
            // A full budget is no failure of the cluster, because it stops only its own client.
            Self::FullBudget | Self::FaultyReplica => fault(facts).map(|_| Cause::Failed),
            Self::NoTolerance | Self::LessTolerance | Self::Decisions | Self::Warnings | Self::Nothing => None,
        }
    }

    fn headline(self, facts: &Facts<'_>) -> String {
        match self {
            Self::LostWrites => "Acknowledged writes are lost".to_owned(),
            Self::TooFewReplicas if facts.assessment.may_accused_help() => "Too few sound replicas".to_owned(),
            Self::TooFewReplicas | Self::FullDisks => "Writes have stopped".to_owned(),
            Self::Alarm | Self::FullBudget => "Writes are refused".to_owned(),
            Self::FullStore => "The store is full".to_owned(),
            Self::Stall => "Requests are stalled".to_owned(),
            Self::FaultyReplica => fault(facts).map(|fault| fault.headline).unwrap_or_default(),
            Self::Decisions if facts.waiting_decisions == 1 => "1 decision waits".to_owned(),
            Self::Decisions => format!("{} decisions wait", facts.waiting_decisions),
            Self::LessTolerance => absence(facts.assessment),
            Self::Warnings => facts.warning.clone().unwrap_or_default(),
            Self::NoTolerance | Self::Nothing => match facts.assessment.tolerates() {
                0 => "Tolerates no more faults".to_owned(),
                1 => "Tolerates 1 more fault".to_owned(),
                more => format!("Tolerates {more} more faults"),
            },
        }
    }

    /// What stops writes, unless that is a lack of replicas, which the rest of the summary tells.
    fn obstacle(self, facts: &Facts<'_>) -> Option<String> {
        Some(match self {
            Self::LostWrites => "acknowledged writes are lost".to_owned(),
            Self::FullDisks => "no write is taken, because disks are full".to_owned(),
            Self::Alarm => "no write is taken, because an alarm is raised".to_owned(),
            Self::FullStore => "no write is taken, because the store is full".to_owned(),
            Self::Stall => "requests wait and none is executed".to_owned(),
            Self::FullBudget => match &facts.refused_clients[..] {
                [only] => format!("the client {only} is refused, because its budget is full"),
                several => format!("{} clients are refused, because their budgets are full", several.len()),
            },
            Self::TooFewReplicas
            | Self::FaultyReplica
            | Self::NoTolerance
            | Self::LessTolerance
            | Self::Decisions
            | Self::Warnings
            | Self::Nothing => return None,
        })
    }

    fn remedy(self, facts: &Facts<'_>) -> Option<String> {
        let assessment = facts.assessment;
        let mut steps = Vec::new();
        match self {
            Self::LostWrites => steps.push(remedies::LOST_WRITES.to_owned()),
            Self::FullDisks => steps.push(remedies::full_disks(assessment)),
            Self::Alarm => steps.push(remedies::ALARM.to_owned()),
            Self::FullStore => steps.push(remedies::FULL_STORE.to_owned()),
            Self::FullBudget => steps.push(remedies::FULL_BUDGET.to_owned()),
            Self::Stall => {
                steps.extend(remedies::absent_replicas(assessment));
                steps.push(remedies::stall(assessment).to_owned());
            }
            // A change that replaces a faulty replica needs a quorum, so the absent replicas come first.
            Self::TooFewReplicas | Self::FaultyReplica | Self::NoTolerance | Self::LessTolerance => {
                steps.extend(remedies::absent_replicas(assessment));
                steps.extend(fault(facts).map(|fault| fault.remedy));
                if steps.is_empty() {
                    steps.push(remedies::connections(assessment));
                }
            }
            Self::Decisions | Self::Warnings | Self::Nothing => return None,
        }
        // These refusals can last for long, and must not hide a replica that is down or faulty meanwhile.
        if matches!(self, Self::Alarm | Self::FullStore | Self::FullBudget) {
            steps.extend(remedies::absent_replicas(assessment));
            steps.extend(fault(facts).map(|fault| fault.remedy));
        }
        Some(steps.join(" "))
    }
}

/// Why a cluster in which nobody is faulty is not at its best, in a few words.
fn absence(assessment: &Assessment) -> String {
    let all = assessment.words().map(|(id, _)| id);
    let absent: Vec<ReplicaId> = all.filter(|id| assessment.standing(*id) != Standing::TakesPart).collect();
    if absent.is_empty() {
        return "Connections are missing".to_owned();
    }
    headline(&absent, ["does not take part", "do not take part"])
}

/// A few words about these replicas, with the predicate in the singular or in the plural.
fn headline(replicas: &[ReplicaId], [singular, plural]: [&str; 2]) -> String {
    let predicate = if replicas.len() == 1 { singular } else { plural };
    format!("{} {predicate}", named(replicas).replacen('r', "R", 1))
}

/// What is known against replicas.
struct Fault {
    headline: String,
    remedy: String,
}

/// The best founded of the faults. One accusation does not count, because a faulty replica can accuse anybody.
fn fault(facts: &Facts<'_>) -> Option<Fault> {
    let assessment = facts.assessment;
    let proved = &assessment.proved_faulty;
    let liars: Vec<ReplicaId> = assessment.liars().collect();
    let accused: Vec<ReplicaId> = assessment.accused().collect();
    let twice: Vec<ReplicaId> = assessment.running_twice().collect();
    let (headline, remedy) = if !proved.is_empty() {
        (headline(proved, ["is proved faulty", "are proved faulty"]), remedies::accused(assessment, proved))
    } else if !liars.is_empty() {
        (headline(&liars, ["has answered wrongly", "have answered wrongly"]), remedies::liars(assessment, &liars))
    } else if !accused.is_empty() {
        (headline(&accused, ["is accused", "are accused"]), remedies::accused(assessment, &accused))
    } else if !twice.is_empty() {
        (headline(&twice, ["runs twice", "run twice"]), remedies::runs_twice(assessment, &twice))
    } else if !assessment.diverged().is_empty() || !assessment.diverging().is_empty() {
        ("A replica diverges".to_owned(), remedies::diverges(assessment))
    } else {
        return None;
    };
    Some(Fault { headline, remedy })
}

#[cfg(test)]
mod tests;
