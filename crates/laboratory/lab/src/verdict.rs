//! The result of an attack in one word, for real, simulated and scripted replicas alike.

use serde::Serialize;
use std::collections::BTreeSet;
use std::fmt;
use synod_kernel::ReplicaId;
use synod_sim::{Report, Rule};

/// The verdict on an attack, from the best to the worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Verdict {
    /// All honest replicas agree, and every request is completed.
    Safe,
    /// The same, and a replica is proved to be faulty.
    Detected,
    /// No promise is broken, but some request is never completed.
    Stuck,
    /// A promise is broken: honest replicas disagree, or a client was told something that is not true.
    Violated,
}

impl Verdict {
    /// The verdict if these rules are broken and these replicas are proved to be faulty.
    pub fn of(broken: impl IntoIterator<Item = Rule>, accused: &BTreeSet<ReplicaId>) -> Self {
        let known = if accused.is_empty() { Self::Safe } else { Self::Detected };
        broken.into_iter().map(Self::of_rule).fold(known, Self::max)
    }

    /// The verdict on a simulated run.
    pub fn of_run(report: &Report) -> Self {
        let ended = report.failure.iter().map(|failure| failure.violation.rule);
        Self::of(ended.chain(report.tolerated.keys().copied()), &report.accused)
    }

    /// The verdict if this rule is broken.
    pub(crate) fn of_rule(rule: Rule) -> Self {
        match rule {
            Rule::Liveness => Self::Stuck,
            // The cluster takes long to recover, but it does.
            Rule::ViewsTerminate | Rule::BoundedWaiting => Self::Safe,
            _ => Self::Violated,
        }
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Safe => "safe",
            Self::Detected => "detected",
            Self::Stuck => "stuck",
            Self::Violated => "violated",
        })
    }
}

#[cfg(test)]
mod tests;
