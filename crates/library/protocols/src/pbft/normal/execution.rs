//! Committed batches go to the service, in order and without gaps, and its results to the clients.
//! [PBFT-OSDI99 §4.2]

use super::slot::Slot;
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::Rule;
use crate::pbft::speculation::answer::Purpose;
use alloc::vec::Vec;
use synod_kernel::reply::AcceptedIn;
use synod_kernel::{Batch, Executed, ExecutionOutcome, Seq, Task};

/// How far the service is.
#[derive(Clone, Copy, Debug, Default, Hash)]
pub(crate) struct Execution {
    /// The last batch handed to the service, without gaps.
    ordered: Seq,
    /// The last batch whose execution the service has reported.
    executed: Seq,
    /// The last ordered batch whose decision was given to the log.
    recorded: Seq,
}

impl Execution {
    /// The last batch that was handed to the service, as were all batches before it.
    pub(crate) fn ordered(&self) -> Seq {
        self.ordered
    }

    /// The last batch that the service reported.
    pub(crate) fn executed(&self) -> Seq {
        self.executed
    }

    /// The service has the state after this batch.
    pub(crate) fn restart_after(&mut self, seq: Seq) {
        self.ordered = seq;
        self.executed = seq;
        self.recorded = seq;
    }
}

impl Replica {
    /// Hands committed batches to the service, in order and without gaps. [PBFT-OSDI99 §4.2]
    pub(crate) fn execute_ready(&mut self, out: &mut Out) {
        // A batch would run on a state that is wrong or is being replaced. `on_installed` resumes the execution.
        if self.is_reinstalling() {
            return;
        }
        loop {
            // Each batch that is ordered can allow more speculation, which stops at a checkpoint that is not committed.
            self.speculate(out);
            let seq = self.execution.ordered.next();
            let Some(digest) = self.slots.get(seq).and_then(Slot::decided) else { break };
            let Some(batch) = self.batches.get(digest) else { break };
            self.order(seq, batch, out);
        }
        // An ordered batch can close the gap below prepared batches, be the last one that a helper has sent, or make
        // room for the next proposal.
        self.answer_prepared(out);
        self.ask_helper_for_more(out);
        self.propose(out);
    }

    /// Hands the committed batch at the next number to the service.
    fn order(&mut self, seq: Seq, batch: Batch, out: &mut Out) {
        self.execution.ordered = seq;
        out.applied(if batch.is_null() { Rule::ExecuteNull } else { Rule::Execute });
        self.help.note_batch(&batch);
        self.pieces.note_batch(&batch);
        self.count_ordered(seq, &batch);
        self.follow_commit(seq, batch.digest(), out);
        out.assign(Task::Execute { seq, batch });
        if self.config.is_checkpoint(seq) {
            // Otherwise a replica that restarts from the checkpoint could not prove its batches to replicas that lag,
            // and they would wait for votes of replicas that have left the view meanwhile.
            self.remember_decisions(out);
            // The state is sealed by a task of its own, because the checkpoint waits for the log, and later batches may
            // be executed meanwhile.
            out.assign(Task::Seal { seq });
            out.assign(Task::Checkpoint { seq });
        }
    }

    /// Logs the committed certificates of the batches that were ordered since the last call.
    ///
    /// That is not done for each batch, because its answers would then wait for one more sync.
    pub(crate) fn remember_decisions(&mut self, out: &mut Out) {
        let ordered = self.execution.ordered;
        let unrecorded = self.slots.range(self.execution.recorded.next()..).take_while(|(seq, _)| *seq <= ordered);
        for (_, slot) in unrecorded {
            if let Some(proof) = slot.committed() {
                out.remember(proof.clone().into());
            }
        }
        self.execution.recorded = ordered;
    }

    /// The service executed a batch.
    pub(crate) fn on_executed(&mut self, seq: Seq, outcomes: Vec<Executed>, out: &mut Out) {
        match self.take_purpose(seq) {
            Some(Purpose::Accepted(view, history, batch)) => {
                // A service that declines to speculate on a batch reports no outcomes, and has done no work.
                if !outcomes.is_empty() {
                    self.observe_work(&outcomes);
                }
                self.answer_speculatively(seq, &batch, AcceptedIn { view, history }, &outcomes, out);
            }
            Some(Purpose::Committed { was_speculated }) if seq > self.execution.executed => {
                self.on_committed_executed(seq, outcomes, was_speculated, out);
            }
            // A fetched state was installed after this batch had been handed to the service.
            Some(Purpose::Committed { .. }) | None => out.applied(Rule::IgnoreUnwanted),
        }
    }

    /// The service has executed a committed batch, which it may have been given speculatively before.
    fn on_committed_executed(&mut self, seq: Seq, outcomes: Vec<Executed>, was_speculated: bool, out: &mut Out) {
        self.execution.executed = seq;
        self.explain_first_execution(seq, out);
        self.gather_answered(seq, out);
        // Only a new request resets the view timeout, or a primary that orders old ones would pass for one that works.
        let has_new_request = outcomes.iter().any(|outcome| outcome.fate == ExecutionOutcome::Executed);
        if self.is_active() && has_new_request {
            self.view.note_progress();
        }
        let batch = self.slots.get(seq).and_then(Slot::decided).and_then(|digest| self.batches.get(digest));
        // The work for a batch that was executed speculatively has been counted already.
        if !was_speculated || self.speculation.was_declined(seq) {
            self.observe_work(&outcomes);
        }
        // The early answers come first, because a signed answer may be left out only if the early one was given.
        let history = self.finish_early_answers(seq, batch.as_ref(), &outcomes, was_speculated, out);
        self.answer_batch(batch.as_ref(), outcomes, history, out);
        // A batch takes up its place in the pipeline until it is executed, so the next one may leave now.
        self.propose(out);
    }
}
