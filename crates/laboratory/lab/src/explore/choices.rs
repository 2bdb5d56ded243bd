//! Which replicas are corrupted: every choice, except for those that are equivalent to another one.

use crate::protocol::Protocol;
use std::collections::{BTreeMap, BTreeSet};
use synod_kernel::{Membership, ReplicaId, View};

/// Which replicas are corrupted, and which other choices are equivalent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Choice {
    /// The corrupted replicas.
    pub liars: BTreeSet<ReplicaId>,
    /// The equivalent choices.
    pub like: Vec<BTreeSet<ReplicaId>>,
}

/// Every choice of `corrupt` corrupted replicas, with equivalent choices together.
///
/// Two choices are equivalent if one becomes the other by renaming replicas, and the protocol cannot tell the
/// difference. Then replicas that lead none of the `views` may be exchanged, and a choice is determined by which of the
/// others are corrupted. This holds for PBFT with four replicas and at most f corrupted ones; in all other cases, each
/// choice stands for itself.
pub fn choices(protocol: Protocol, membership: Membership, corrupt: u16, views: u16) -> Vec<Choice> {
    let may_rename = is_blind_to_names(protocol, membership, corrupt);
    let leads = leaders(membership, views);
    let mut known = BTreeMap::<BTreeSet<ReplicaId>, usize>::new();
    let mut choices: Vec<Choice> = Vec::new();
    for liars in subsets(membership, corrupt) {
        let leaders = liars.intersection(&leads).copied().collect::<BTreeSet<_>>();
        let next = choices.len();
        let class = if may_rename { leaders } else { liars.clone() };
        match *known.entry(class).or_insert(next) {
            number if number < next => choices[number].like.push(liars),
            _ => choices.push(Choice { liars, like: Vec::new() }),
        }
    }
    choices
}

/// Whether what a replica does about another one depends only on what that one sent and on which views it leads. Then
/// two replicas that lead none of the views may be exchanged in every state and every step.
///
/// PBFT's rules count votes and look at who the primary is. Two things depend on numbers besides. A replica that lacks
/// a decided batch asks f+1 of the signers of its certificate, in order of their numbers; but if there are at most f+1
/// replicas other than itself and the primary, it asks all of them. And a new view uses the first of two conflicting
/// certificates; but with at most f faulty replicas there are no conflicting ones.
fn is_blind_to_names(protocol: Protocol, membership: Membership, corrupt: u16) -> bool {
    match protocol {
        // Byzantine Paxos counts votes by the same rules, and reports to the next leader.
        Protocol::Pbft | Protocol::ByzantinePaxos | Protocol::SpeculativePbft | Protocol::LinearPbft => {
            let others = usize::from(membership.size()).saturating_sub(2);
            others <= membership.weak() && corrupt <= membership.tolerated()
        }
        // Ballots are assigned to replicas by their numbers.
        Protocol::Paxos | Protocol::GuardedPaxos => false,
    }
}

/// The replicas that lead one of the views.
fn leaders(membership: Membership, views: u16) -> BTreeSet<ReplicaId> {
    (0..views).map(|view| membership.primary(View::new(view.into()))).collect()
}

/// Every set of `size` replicas, in order.
fn subsets(membership: Membership, size: u16) -> Vec<BTreeSet<ReplicaId>> {
    let mut all = vec![BTreeSet::new()];
    for _ in 0..size {
        let longer = all.iter().flat_map(|set: &BTreeSet<ReplicaId>| {
            let later = membership.replicas().filter(move |id| set.last().is_none_or(|last| id > last));
            later.map(move |id| set.iter().copied().chain([id]).collect())
        });
        all = longer.collect();
    }
    all
}

#[cfg(test)]
mod tests;
