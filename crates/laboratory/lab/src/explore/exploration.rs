//! Explores a small world with every choice of corrupted replicas, one after the other.

use super::choices::{Choice, choices};
use super::findings::{Findings, Looked};
use crate::protocol::Protocol;
use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::time::Instant;
use synod_clusters::small::SmallWorld;
use synod_kernel::{Membership, ReplicaId};
use synod_sim::explore::{Limits, Outcome, Progress};

/// What is explored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Exploration {
    /// The protocol under test.
    pub protocol: Protocol,
    /// The number of replicas, at most [`super::REPLICAS_MAX`], and how many may be faulty.
    pub membership: Membership,
    /// The corrupted replicas.
    pub liars: Liars,
    /// How many views there are, 1 to [`super::VIEWS_MAX`].
    pub views: u16,
    /// How many sequence numbers there are, 1 to [`super::SLOTS_MAX`].
    pub slots: u16,
    /// The limits for each choice of corrupted replicas.
    pub limits: Limits,
}

/// Which replicas are corrupted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Liars {
    /// This many: every choice, except for equivalent ones.
    Any(u16),
    /// These.
    These(BTreeSet<ReplicaId>),
}

impl Exploration {
    /// How many replicas are corrupted.
    pub fn corrupt(&self) -> u16 {
        match &self.liars {
            Liars::Any(corrupt) => *corrupt,
            Liars::These(liars) => u16::try_from(liars.len()).expect("a small world has few replicas"),
        }
    }

    /// Whether too many replicas are corrupted, to see what breaks.
    pub fn is_beyond(&self) -> bool {
        self.corrupt() > self.membership.tolerated()
    }

    /// The choices of corrupted replicas, in the order in which they are explored.
    pub fn choices(&self) -> Vec<Choice> {
        match &self.liars {
            Liars::Any(corrupt) => choices(self.protocol, self.membership, *corrupt, self.views),
            Liars::These(liars) => vec![Choice { liars: liars.clone(), like: Vec::new() }],
        }
    }

    /// Explores every choice until there is a violation or `watch` ends the exploration. `watch` receives the present
    /// choice and the progress.
    pub fn run(&self, mut watch: impl FnMut(&Choice, Progress) -> ControlFlow<()>) -> Findings {
        let begun = Instant::now();
        let choices = self.choices();
        let mut findings = Findings::new(self, choices.len());
        let mut is_stopped = false;
        for choice in choices {
            let world = SmallWorld {
                protocol: self.protocol,
                membership: self.membership,
                liars: choice.liars.clone(),
                views: self.views,
                slots: self.slots,
            };
            let found = world.explore(self.limits, |progress| {
                let next = watch(&choice, progress);
                is_stopped |= next.is_break();
                next
            });
            let is_wrong = matches!(found.outcome, Outcome::Violated(_));
            findings.add(Looked::new(&choice, found));
            if is_wrong || is_stopped {
                break;
            }
        }
        findings.interrupted = is_stopped;
        findings.seconds = begun.elapsed().as_secs_f64();
        findings
    }
}

#[cfg(test)]
mod tests;
