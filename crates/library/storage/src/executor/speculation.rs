//! Executes batches that are not decided yet, each on a copy of the state before it.
//!
//! The service itself has decided batches only, so reads, checkpoints and repeated answers never show anything else.
//! When a batch is decided that was executed here, its copy becomes the state, and nothing is executed twice. When
//! another batch is decided, all copies are dropped. A copy shares all data with its original but for what was written.

use super::panics::{self, ServicePanic};
use std::collections::VecDeque;
use synod_kernel::{Batch, Digest, Executed, Seq};
use synod_state::map::stored::RecentMerges;
use synod_state::{Service, StateMachine};

/// No further copy is made while the results of the others have so many bytes. Clients then wait for the decision.
const RESULTS_MAX: usize = 16 << 20;

/// The copies, in the order of their batches, from the one after the last decided batch. The protocol's window bounds
/// their number.
pub(super) struct Speculation<M>(VecDeque<Speculated<M>>);

struct Speculated<M> {
    batch: Digest,
    state: Service<M>,
    outcomes: Vec<Executed>,
    /// The bytes of their results.
    bytes: usize,
    panicked: Option<ServicePanic>,
}

impl<M> Default for Speculation<M> {
    fn default() -> Self {
        Self(VecDeque::new())
    }
}

impl<M: StateMachine> Speculation<M> {
    /// Executes a batch after the speculative ones before it. `service` has the decided batches, up to `executed`.
    pub(super) fn extend(&mut self, service: &Service<M>, executed: Seq, seq: Seq, batch: &Batch) -> Vec<Executed> {
        let before = seq.get().checked_sub(executed.next().get()).and_then(|count| usize::try_from(count).ok());
        // After a batch without a copy, nobody is answered before the decision.
        let Some(before) = before.filter(|count| *count <= self.0.len()) else { return Vec::new() };
        // If this number was executed before, its copy and all later ones belong to a proposal that was replaced.
        self.0.truncate(before);
        if self.0.iter().map(|copy| copy.bytes).sum::<usize>() >= RESULTS_MAX {
            return Vec::new();
        }
        let mut state = self.0.back().map_or(service, |last| &last.state).clone();
        let (outcomes, panicked) = panics::execute(&mut state, seq, batch);
        if state.check_state().is_err() {
            // The replica stops if this batch is decided.
            return Vec::new();
        }
        let bytes = outcomes.iter().map(|outcome| outcome.result.len()).sum();
        self.0.push_back(Speculated { batch: batch.digest(), state, outcomes: outcomes.clone(), bytes, panicked });
        outcomes
    }

    /// Moves the last copy onto the records of the checkpoint `saved`. Later copies are made from it, and the others
    /// are soon gone.
    pub(super) fn follow(&mut self, recent_merges: &RecentMerges, saved: Seq) {
        if let Some(last) = self.0.back_mut() {
            last.state.follow(recent_merges, saved);
        }
    }

    /// Brings `service` to the state after the next decided batch.
    pub(super) fn decide(
        &mut self,
        service: &mut Service<M>,
        seq: Seq,
        batch: &Batch,
    ) -> (Vec<Executed>, Option<ServicePanic>) {
        if let Some(speculated) = self.0.pop_front().filter(|first| first.batch == batch.digest()) {
            *service = speculated.state;
            return (speculated.outcomes, speculated.panicked);
        }
        self.0.clear();
        panics::execute(service, seq, batch)
    }
}

#[cfg(test)]
mod tests;
