//! Speculative execution: accepted batches go to the service at once, and its results to the clients that ask for them.
//!
//! The service keeps these states apart, and takes one over when the same batch is committed. So there is nothing to
//! undo here: this module only follows what the service has, and starts again from the last committed batch when the
//! view changes or another batch is committed.
//!
//! The *history* in an answer is the digest of all batches since the last checkpoint. That checkpoint is committed, so
//! correct replicas with equal histories have equal batches at all numbers, even if one of them has fetched its state.

use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::Rule;
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use synod_kernel::{Batch, Digest, Executed, ExecutionOutcome, Reply, Seq, Task, View};

/// What the service was given speculatively.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Speculation {
    /// The history up to the last committed batch; none right after a checkpoint.
    committed: Option<Digest>,
    /// The batches after it that were given in this view, each with the history that ends with it.
    ahead: VecDeque<(Digest, Digest)>,
    /// The last of these batches that the service has reported.
    answered: Seq,
    /// Up to here batches of this view were executed in vain. They are not tried again, or a faulty primary could have
    /// the whole window executed anew for each batch that it replaces.
    undone: Seq,

    /// The batches that the service has yet to report, in the order of their tasks.
    tasks: VecDeque<(Seq, Purpose)>,
}

/// Why the service executes a batch.
#[derive(Clone, Debug, Hash)]
pub(crate) enum Purpose {
    /// It was accepted in this view, at the end of this history.
    Accepted(View, Digest, Batch),
    /// It is committed. Its clients may have had speculative answers.
    Committed { was_answered: bool },
}

fn extend(history: Option<Digest>, seq: Seq, batch: Digest) -> Digest {
    let before = history.unwrap_or(Digest::ZERO);
    Digest::of_parts("synod history v1", &[before.as_bytes(), &seq.get().to_le_bytes(), batch.as_bytes()])
}

impl Speculation {
    /// The last batch of this view whose speculative answers were given.
    pub(crate) fn answered(&self) -> Seq {
        self.answered
    }

    /// What was accepted in earlier views counts no longer.
    pub(crate) fn begin_view(&mut self) {
        (self.ahead, self.answered, self.undone) = Default::default();
    }
}

impl Replica {
    /// Hands accepted batches to the service, without gaps, up to the last one whose clients want speculative answers.
    pub(crate) fn speculate(&mut self, out: &mut Out) {
        if !self.config.speculates() || !self.is_active() || self.is_reinstalling() {
            return;
        }
        let (view, ordered) = (self.view(), self.execution.ordered());
        if ordered < self.speculation.undone {
            return;
        }
        let mut seq = ordered.plus(self.speculation.ahead.len() as u64);
        let mut accepted = Vec::new();
        while seq == ordered || !self.config.is_checkpoint(seq) {
            seq = seq.next();
            let Some(slot) = self.slots.get(seq) else { break };
            let digest = slot.accepted_in(view).filter(|digest| !slot.is_decided_otherwise(*digest));
            let Some(batch) = digest.and_then(|digest| self.batches.get(digest)) else { break };
            accepted.push((seq, batch));
        }
        let wanted = accepted.iter().rposition(|(_, batch)| batch.speculative_requests() > 0);
        for (seq, batch) in accepted.into_iter().take(wanted.map_or(0, |last| last + 1)) {
            let speculation = &mut self.speculation;
            let before = speculation.ahead.back().map(|(_, history)| *history).or(speculation.committed);
            let history = extend(before, seq, batch.digest());
            speculation.ahead.push_back((batch.digest(), history));
            speculation.tasks.push_back((seq, Purpose::Accepted(view, history, batch.clone())));
            out.applied(Rule::Speculate);
            // The primary offers the next batch when this task is done, so its log sets the pace, and batches grow with
            // the load. Backups execute while they sync.
            out.assign(Task::Speculate { seq, batch, awaits_log: self.config.is_primary(view) });
        }
    }

    /// A committed batch is handed to the service.
    pub(crate) fn follow_commit(&mut self, seq: Seq, batch: Digest, out: &mut Out) {
        if !self.config.speculates() {
            return;
        }
        let speculation = &mut self.speculation;
        let speculated = speculation.ahead.pop_front().map(|(speculated, _)| speculated);
        if speculated.is_some_and(|speculated| speculated != batch) {
            out.applied(Rule::Undo);
            speculation.undone = seq.plus(core::mem::take(&mut speculation.ahead).len() as u64);
            speculation.answered = Seq::default();
        }
        speculation.committed = (!self.config.is_checkpoint(seq)).then(|| extend(speculation.committed, seq, batch));
        speculation.tasks.push_back((seq, Purpose::Committed { was_answered: speculated == Some(batch) }));
    }

    /// The service has executed a batch: why it was asked to. None if it was not.
    pub(crate) fn purpose_of(&mut self, seq: Seq) -> Option<Purpose> {
        if !self.config.speculates() {
            return Some(Purpose::Committed { was_answered: false });
        }
        self.speculation.tasks.pop_front().filter(|(asked, _)| *asked == seq).map(|(_, purpose)| purpose)
    }

    /// Answers the requests that ask for it and were executed here for the first time. The others are answered when
    /// the batch is committed, within their clients' shares.
    pub(crate) fn answer_speculatively(
        &mut self,
        seq: Seq,
        batch: &Batch,
        view: View,
        history: Digest,
        outcomes: Vec<Executed>,
        out: &mut Out,
    ) {
        let own = self.config.id();
        for (request, outcome) in batch.requests().iter().zip(outcomes) {
            if request.is_speculative() && outcome.fate == ExecutionOutcome::Executed {
                let reply = Reply::speculative(own, view, history, outcome.request, outcome.seq, outcome.result);
                out.reply(if request.replier().includes(own) { reply } else { reply.abridged() });
            }
        }
        if view == self.view() {
            self.speculation.answered = seq;
            if batch.speculative_requests() == batch.requests().len() {
                self.gather_answered(seq, out);
            }
            self.propose(out);
        }
    }
}
