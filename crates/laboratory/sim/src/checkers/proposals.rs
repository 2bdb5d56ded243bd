//! Proposals follow from what was accepted before, in protocols that tolerate only crashes.
//!
//! For every value v that is accepted in ballot n there is a majority such that either none of it accepted anything in
//! a lower ballot, or v is the value of the highest lower ballot in which any of it did. [PAXOS-01 §2.2] P2c. If only
//! chosen values were checked, a leader that ignores this would be noticed only when two things go wrong at once.

use super::{Rule, Violation};
use std::collections::BTreeMap;
use synod_kernel::{Digest, Membership, ReplicaId, Seq, View};

/// A value that a replica accepted at a sequence number, in a ballot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Acceptance {
    /// The sequence number.
    pub seq: Seq,
    /// The ballot.
    pub ballot: View,
    /// The value.
    pub value: Digest,
}

/// What replicas accepted so far, durably.
#[derive(Clone, Debug)]
pub struct Proposals {
    members: usize,
    accepted: BTreeMap<Seq, BTreeMap<ReplicaId, BTreeMap<View, Digest>>>,
}

impl Proposals {
    /// The checker before anything was accepted, for these members.
    pub fn new(membership: &Membership) -> Self {
        Self { members: usize::from(membership.size()), accepted: BTreeMap::new() }
    }

    /// A replica accepted a value durably.
    ///
    /// # Errors
    /// If the value should never have been proposed in this ballot.
    pub fn accepted(&mut self, by: ReplicaId, acceptance: Acceptance) -> Result<(), Violation> {
        let Acceptance { seq, ballot, value } = acceptance;
        let known = self.accepted.entry(seq).or_default().entry(by).or_default().insert(ballot, value);
        if known == Some(value) || self.follows(acceptance) {
            return Ok(());
        }
        let sentence = format!(
            "replica {by} accepts {value} at {seq} in ballot {ballot}, and every majority accepted something else last"
        );
        Err(Violation::of(Rule::ViewsFollow, sentence))
    }

    /// Whether there is a majority that allows this value.
    fn follows(&self, Acceptance { seq, ballot, value }: Acceptance) -> bool {
        let Some(slot) = self.accepted.get(&seq) else { return true };
        // The last value that each replica accepted below this ballot.
        let last = slot.values().filter_map(|accepted| accepted.range(..ballot).next_back());
        let last: Vec<(View, Digest)> = last.map(|(&ballot, &value)| (ballot, value)).collect();
        let silent = self.members - last.len();
        let is_majority = |count: usize| 2 * count > self.members;
        let allows = |highest: View| {
            let agree = last.iter().filter(|(ballot, of)| *ballot < highest || (*ballot == highest && *of == value));
            is_majority(silent + agree.count())
        };
        is_majority(silent) || last.iter().any(|(ballot, of)| *of == value && allows(*ballot))
    }
}

#[cfg(test)]
mod tests;
