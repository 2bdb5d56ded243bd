//! Committed batches go to the service, in order and without gaps, and its results to the clients.
//! [PBFT-OSDI99 §4.2]

use super::slot::Slot;
use synod_kernel::reply::AcceptedIn;

use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::Rule;
use crate::pbft::speculation::answer::Purpose;
use alloc::vec::Vec;
use synod_kernel::{Executed, ExecutionOutcome, Seq, Task};

/// How far the service is.
#[derive(Clone, Copy, Debug, Default, Hash)]
pub(crate) struct Execution {
    /// The last batch handed to the service, without gaps.
    ordered: Seq,
    /// The last batch that it reported.
    executed: Seq,
}

impl Execution {
    /// The last batch handed to the service: everything up to it is.
    pub(crate) fn ordered(&self) -> Seq {
        self.ordered
    }

    /// The last batch that the service reported.
    pub(crate) fn executed(&self) -> Seq {
        self.executed
    }

    /// The service has the state after this batch.
    pub(crate) fn restart_after(&mut self, seq: Seq) {
        (self.ordered, self.executed) = (seq, seq);
    }
}

impl Replica {
    /// Hands committed batches to the service, in order and without gaps. [PBFT-OSDI99 §4.2]
    pub(crate) fn execute_ready(&mut self, out: &mut Out) {
        if self.is_reinstalling() {
            return;
        }
        loop {
            self.speculate(out);
            let seq = self.execution.ordered.next();
            let Some(digest) = self.slots.get(seq).and_then(Slot::decided) else { break };
            let Some(batch) = self.batches.get(digest) else { break };
            self.execution.ordered = seq;
            out.applied(if batch.is_null() { Rule::ExecuteNull } else { Rule::Execute });
            self.help.note_batch(&batch);
            self.count_ordered(seq, &batch);
            self.follow_commit(seq, digest, out);
            out.assign(Task::Execute { seq, batch });
            if self.config.is_checkpoint(seq) {
                self.remember_decisions(seq, out);
                out.assign(Task::Seal { seq });
                out.assign(Task::Checkpoint { seq });
            }
        }
        self.answer_prepared(out);
        self.ask_helper_on(out);
        self.propose(out);
    }

    /// Makes the committed certificates of all batches in a checkpoint durable before the checkpoint itself. Otherwise
    /// a replica that restarts from it could not prove these batches to replicas that lag, and they would wait for
    /// votes of replicas that have left the view meanwhile.
    fn remember_decisions(&self, seq: Seq, out: &mut Out) {
        let first = seq.minus(self.config.checkpoint_interval() - 1);
        let decisions = self.slots.range(first..=seq).filter_map(|(_, slot)| slot.committed().cloned());
        decisions.for_each(|proof| out.remember(proof.into()));
    }

    /// The service executed a batch.
    pub(crate) fn on_executed(&mut self, seq: Seq, outcomes: Vec<Executed>, out: &mut Out) {
        let was_speculated = match self.purpose_of(seq) {
            Some(Purpose::Accepted(view, history, batch)) => {
                if !outcomes.is_empty() {
                    self.observe_work(&outcomes);
                }
                return self.answer_speculatively(seq, &batch, AcceptedIn { view, history }, &outcomes, out);
            }
            Some(Purpose::Committed { was_speculated }) if seq > self.execution.executed => was_speculated,
            // Reported before state was installed over it.
            Some(Purpose::Committed { .. }) | None => return out.applied(Rule::IgnoreUnwanted),
        };
        self.execution.executed = seq;
        self.tell_first_execution(seq, out);
        self.gather_answered(seq, out);
        if self.is_active() && outcomes.iter().any(|outcome| outcome.fate == ExecutionOutcome::Executed) {
            self.view.note_progress();
        }
        let batch = self.slots.get(seq).and_then(Slot::decided).and_then(|digest| self.batches.get(digest));
        if !was_speculated || self.speculation.was_declined(seq) {
            self.observe_work(&outcomes);
        }
        let history = self.finish_early_answers(seq, batch.as_ref(), &outcomes, was_speculated, out);
        self.answer_batch(batch.as_ref(), outcomes, history, out);
        self.propose(out);
    }
}
