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
    requests: BTreeMap<Submission, Start>,
    /// The batches that clients believe, and that are not committed.
    commits: BTreeMap<Seq, Start>,
    /// The sum of the waits for answers that have ended.
    total: u64,
    /// The longest wait that has ended.
    longest: u64,
    /// The most time of such a wait in which no service has worked.
    longest_idle: u64,
    /// For how long at least one service has worked, up to the end of the last work that has begun.
    worked: u64,
    busy_until: u64,
    /// The longest time that the operations of one batch have taken.
    costliest: u64,
}

/// When a wait has begun, and how much time had passed without work by then.
#[derive(Clone, Copy, Debug)]
struct Start {
    at: u64,
    idle: u64,
}

impl Waits {
    /// A correct client sends a request for the first time.
    pub fn submitted(&mut self, submission: Submission, now: u64) {
        self.requests.insert(submission, self.start(now));
    }

    /// The client knows the outcome of its request.
    pub fn answered(&mut self, submission: Submission, now: u64) {
        if let Some(start) = self.requests.remove(&submission) {
            self.total += now - start.at;
            self.end(start, now);
        }
    }

    /// A client believes early answers of this batch.
    pub fn believed(&mut self, seq: Seq, now: u64) {
        let start = self.start(now);
        self.commits.entry(seq).or_insert(start);
    }

    /// The batches up to `agreed` are committed.
    pub fn committed(&mut self, agreed: Seq, now: u64) {
        while let Some(entry) = self.commits.first_entry().filter(|entry| *entry.key() <= agreed) {
            let start = entry.remove();
            self.end(start, now);
        }
    }

    /// A service begins the operations of a batch, which take this long.
    pub fn note_work(&mut self, cost: u64, now: u64) {
        self.costliest = self.costliest.max(cost);
        // Services work side by side, and each moment counts once.
        self.worked += (now + cost).saturating_sub(self.busy_until.max(now));
        self.busy_until = self.busy_until.max(now + cost);
    }

    /// The longest time that the operations of one batch have taken.
    pub fn costliest(&self) -> u64 {
        self.costliest
    }

    /// For how long clients have waited for all the answers that they have.
    pub fn total(&self) -> u64 {
        self.total
    }

    /// The longest wait so far, whether it has ended or not.
    pub fn longest(&self, now: u64) -> u64 {
        self.longest.max(now - self.earliest(now).at)
    }

    /// Checks all waits so far.
    ///
    /// # Errors
    /// If one of them is longer than the bound.
    pub fn check(&self, timing: &Timing, now: u64) -> Result<(), Violation> {
        // Work adds to the bound only as far as it was really done, and only up to the stated number of batches.
        let idle = self.longest_idle.max(self.idle(now) - self.earliest(now).idle);
        check_wait(idle, timing.wait_max)?;
        check_wait(self.longest(now), timing.wait_max + timing.batches_first * self.costliest)
    }

    /// How much time has passed in which no service has worked.
    fn idle(&self, now: u64) -> u64 {
        self.busy_until.max(now) - self.worked
    }

    fn start(&self, now: u64) -> Start {
        Start { at: now, idle: self.idle(now) }
    }

    /// The start of the oldest open wait, or this moment if there is none.
    fn earliest(&self, now: u64) -> Start {
        let open = self.requests.values().chain(self.commits.values());
        open.min_by_key(|start| start.at).copied().unwrap_or(self.start(now))
    }

    fn end(&mut self, start: Start, now: u64) {
        self.longest = self.longest.max(now - start.at);
        self.longest_idle = self.longest_idle.max(self.idle(now) - start.idle);
    }
}

fn check_wait(waited: u64, allowed: u64) -> Result<(), Violation> {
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

#[cfg(test)]
mod tests;
