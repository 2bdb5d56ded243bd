//! Names the replicas that are held back: those that catch up, and those that wait for an allowance at their peers.
//!
//! Allowances are meant for liars, but a correct replica can use one up, too. A faulty replica can claim that of any
//! peer, so its word alone counts only for a peer that does not take part anyway.

use super::assessment::{Assessment, Standing};
use super::summary::{named, with_operators};
use bytes::Bytes;
use serde::Serialize;
use std::collections::BTreeMap;
use std::time::Duration;
use synod_client::Client;
use synod_kernel::allowance::{Rationed, UsedUp};
use synod_kernel::codec::decode_own;
use synod_kernel::{ReplicaId, ReplicaState};
use synod_state::local::{UsedUpAllowances, WHO_WAITS};

/// What the replicas say of their peers' allowances.
#[derive(Clone, Debug, Default)]
pub(super) struct Waits {
    /// For each peer and allowance, the seconds that each replica will make it wait.
    seconds: BTreeMap<(ReplicaId, Rationed), BTreeMap<ReplicaId, u32>>,
}

/// A replica that waits for an allowance.
#[derive(Debug, PartialEq, Eq, Serialize)]
pub(super) struct Wait {
    replica: u16,
    /// What the allowance is for.
    allowance: &'static str,
    /// The replicas at which it is used up.
    at: Vec<u16>,
    /// After how long the first of them gives more.
    seconds: u32,
}

impl Waits {
    /// Asks each replica, and waits for `time_limit` at most. Nothing is ordered.
    pub(super) async fn ask(client: &Client, time_limit: Duration) -> Self {
        let mut waits = Self::default();
        for (from, answer) in client.ask_quorum(Bytes::from_static(WHO_WAITS), time_limit).await {
            let said: UsedUpAllowances = decode_own(answer, client.cluster().scope()).unwrap_or_default();
            waits.note(from, &said.allowances);
        }
        waits
    }

    fn note(&mut self, from: ReplicaId, allowances: &[UsedUp]) {
        for UsedUp { peer, what, wait_seconds } in allowances {
            self.seconds.entry((*peer, *what)).or_default().insert(from, *wait_seconds);
        }
    }

    /// The waits that an operator has to know of.
    pub(super) fn listed(&self, assessment: &Assessment) -> Vec<Wait> {
        let mut waits = Vec::new();
        for (&(peer, what), seconds) in &self.seconds {
            let is_recovering = assessment.under_repair().any(|it| it == (peer, ReplicaState::Recovering));
            let is_absent = assessment.standing(peer) != Standing::TakesPart;
            // All peers share the views on request, and only one that recovers needs any.
            let matters =
                if what == Rationed::Views { is_recovering } else { is_absent || seconds.len() > assessment.faults() };
            if matters {
                waits.push(Wait {
                    replica: peer.get(),
                    allowance: purpose(what),
                    at: seconds.keys().map(|id| id.get()).collect(),
                    seconds: seconds.values().copied().min().unwrap_or_default(),
                });
            }
        }
        waits
    }

    /// A sentence for each replica that catches up, and for each wait.
    pub(super) fn warnings(&self, assessment: &Assessment) -> Vec<String> {
        let mut warnings = Vec::new();
        for (id, batches) in catching_up(assessment) {
            let who = with_operators(assessment, &[id]);
            let unit = if batches == 1 { "batch" } else { "batches" };
            warnings.push(format!("CATCHING UP: {who} is {batches} {unit} behind, and counts as absent meanwhile"));
        }
        for Wait { replica, allowance, at, seconds } in self.listed(assessment) {
            let who = with_operators(assessment, &[ReplicaId::new(replica)]);
            let peers = named(&at.into_iter().map(ReplicaId::new).collect::<Vec<_>>());
            warnings.push(format!(
                "WAITING: {who} has used up its allowance for {allowance} at {peers}, and gets more in about \
                 {seconds} s. Restarting it does not shorten the wait"
            ));
        }
        warnings
    }
}

/// The replicas that say that they are catching up, each with the batches that it has not executed.
pub(super) fn catching_up(assessment: &Assessment) -> impl Iterator<Item = (ReplicaId, u64)> {
    let statuses = assessment.words().filter_map(|(id, word)| Some((id, word.as_ref().ok()?)));
    let behind = statuses.filter(|(_, status)| status.replica_state() == Some(ReplicaState::CatchingUp));
    behind.map(|(id, status)| (id, assessment.lag(status)))
}

fn purpose(what: Rationed) -> &'static str {
    match what {
        Rationed::Decisions => "repeated decisions",
        Rationed::Votes => "repeated votes",
        Rationed::Batches => "repeated batches",
        Rationed::Proofs => "proofs of views and checkpoints",
        Rationed::Inquiries => "inquiries and pings",
        Rationed::State => "pieces of state",
        Rationed::Views => "view changes on request",
        Rationed::Handover => "handover connections",
        Rationed::Requests => "requests of its own client",
    }
}

#[cfg(test)]
mod tests;
