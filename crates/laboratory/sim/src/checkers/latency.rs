//! No request starves: after everything healed, a request that all honest replicas wait for is executed in time, or the
//! view is left, however well the primary serves other clients.
//!
//! The end of a run shows only whether a request was answered at last, when the others had stopped asking or the
//! primary was replaced for another reason. So this checker looks while the load lasts.

use super::{Rule, Violation};
use std::collections::{BTreeMap, BTreeSet};
use synod_kernel::{ReplicaId, RequestKey, View};

/// How many times a request may wait for the longest timer: a busy primary is given more time eight times, and
/// suspicions take a moment to meet.
const TIMERS_MAX: u64 = 12;

/// Since when all honest replicas wait for each request, in the present view.
#[derive(Clone, Debug, Default)]
pub struct Latency {
    view: View,
    since: BTreeMap<RequestKey, u64>,
    /// The longest timer of each replica in this view and the one before it, in microseconds.
    timers: BTreeMap<ReplicaId, [u64; 2]>,
}

impl Latency {
    /// An honest replica arms a timer for so many microseconds.
    pub fn armed(&mut self, at: ReplicaId, after: u64) {
        let [longest, _] = self.timers.entry(at).or_default();
        *longest = after.max(*longest);
    }

    /// At `now` all honest replicas are in this view, and all of them wait for these requests. `slack` is the time that
    /// their machines may take besides.
    ///
    /// # Errors
    /// If a request has waited too long.
    pub fn seen(&mut self, view: View, waiting: &BTreeSet<RequestKey>, now: u64, slack: u64) -> Result<(), Violation> {
        if self.view != view {
            self.view = view;
            self.since.clear();
            for timers in self.timers.values_mut() {
                *timers = [0, timers[0]];
            }
        }
        self.since = waiting.iter().map(|key| (*key, self.since.get(key).copied().unwrap_or(now))).collect();
        let longest = self.timers.values().flatten().max().copied().unwrap_or(0);
        let most = TIMERS_MAX.saturating_mul(longest).saturating_add(slack);
        let Some((key, since)) = self.since.iter().find(|(_, since)| now - **since > most) else { return Ok(()) };
        let waited = (now - since) / 1000;
        let most = most / 1000;
        let sentence = format!("{key:?} has waited for {waited} ms in view {view}; at most {most} ms are allowed");
        Err(Violation::of(Rule::BoundedWaiting, sentence))
    }
}

#[cfg(test)]
mod tests;
