//! In a timely network no correct client waits longer than the manual promises, whatever the faulty replicas do.
//!
//! A client waits for the answer to a request. If it believes early answers, its watches also wait for the commit. This
//! checker knows nothing of views or of what replicas measure, so no excuse of a replica counts here.

use super::reference::Submission;
use super::{Rule, Violation};
use crate::scenario::Timing;
use std::collections::BTreeMap;
use synod_kernel::Seq;

/// Since when correct clients wait. Times are microseconds.
#[derive(Clone, Debug, Default)]
pub struct Waits {
    requests: BTreeMap<Submission, u64>,
    /// The batches that clients believe, and that are not committed.
    commits: BTreeMap<Seq, u64>,
    /// The longest wait that has ended.
    longest: u64,
    /// The longest time that the operations of one batch have taken.
    costliest: u64,
}

impl Waits {
    /// A correct client sends a request for the first time.
    pub fn submitted(&mut self, submission: Submission, now: u64) {
        self.requests.insert(submission, now);
    }

    /// The client knows the outcome of its request.
    pub fn answered(&mut self, submission: Submission, now: u64) {
        if let Some(since) = self.requests.remove(&submission) {
            self.longest = self.longest.max(now - since);
        }
    }

    /// A client believes early answers of this batch.
    pub fn believed(&mut self, seq: Seq, now: u64) {
        self.commits.entry(seq).or_insert(now);
    }

    /// The batches up to `agreed` are committed.
    pub fn committed(&mut self, agreed: Seq, now: u64) {
        while let Some(entry) = self.commits.first_entry().filter(|entry| *entry.key() <= agreed) {
            self.longest = self.longest.max(now - entry.remove());
        }
    }

    /// A service takes this long for the operations of a batch.
    pub fn note_work(&mut self, cost: u64) {
        self.costliest = self.costliest.max(cost);
    }

    /// The longest time that the operations of one batch have taken.
    pub fn costliest(&self) -> u64 {
        self.costliest
    }

    /// The longest wait so far, whether it has ended or not.
    pub fn longest(&self, now: u64) -> u64 {
        let earliest = self.requests.values().chain(self.commits.values()).min();
        self.longest.max(earliest.map_or(0, |since| now - since))
    }

    /// Checks all waits so far.
    ///
    /// # Errors
    /// If one of them is longer than the bound.
    pub fn check(&self, timing: &Timing, now: u64) -> Result<(), Violation> {
        let allowed = timing.wait_max + timing.batches_first * self.costliest;
        let waited = self.longest(now);
        if waited <= allowed {
            return Ok(());
        }
        let sentence = format!(
            "a correct client has waited for {} ms in a timely network, and at most {} ms are promised",
            waited / 1000,
            allowed / 1000
        );
        Err(Violation::of(Rule::BoundedWaiting, sentence))
    }
}

#[cfg(test)]
mod tests;
