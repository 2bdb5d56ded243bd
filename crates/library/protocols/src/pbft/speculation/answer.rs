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
use alloc::collections::{BTreeMap, VecDeque};
use alloc::vec::Vec;
use synod_kernel::reply::AcceptedIn;
use synod_kernel::{AnswerKind, Batch, Digest, Executed, ExecutionOutcome, Reply, Seq, Task, View};

/// What the service was given speculatively.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Speculation {
    /// The history up to the last committed batch; none right after a checkpoint.
    committed: Option<Digest>,
    /// The batches after it that were given in this view, each with the history that ends with it.
    pub(super) ahead: VecDeque<(Digest, Digest)>,
    /// The batches that the service has reported, until it reports them as committed.
    pub(super) reported: BTreeMap<Seq, Reported>,
    /// The last of these batches that the service has reported.
    answered: Seq,
    /// Up to here batches of this view were executed in vain. They are not tried again, or a faulty primary could have
    /// the whole window executed anew for each batch that it replaces.
    discarded: Seq,
    /// The high watermark at the time of this replica's last PREPARE in this view, since it has started.
    voted_with: Seq,
    /// The batches that the service has yet to report, in the order of their tasks.
    tasks: VecDeque<(Seq, Purpose)>,
}

impl Speculation {
    /// Whether the service has a batch to report.
    pub(crate) fn is_executing(&self) -> bool {
        !self.tasks.is_empty()
    }

    /// Whether the service has declined to execute this batch speculatively.
    pub(crate) fn was_declined(&self, seq: Seq) -> bool {
        self.reported.get(&seq).is_some_and(|reported| reported.held.is_none())
    }
}

/// A batch that the service was given speculatively, and has reported.
#[derive(Clone, Debug, Hash)]
pub(super) struct Reported {
    pub(super) view: View,
    pub(super) history: Digest,
    /// The answers that wait until the batch is prepared. None if the service has declined to execute the batch.
    pub(super) held: Option<Vec<Reply>>,
}

/// Why the service executes a batch.
#[derive(Clone, Debug, Hash)]
pub(crate) enum Purpose {
    /// It was accepted in this view, at the end of this history.
    Accepted(View, Digest, Batch),
    /// The batch is committed. The service may have been given the same batch speculatively.
    Committed { was_speculated: bool },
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
        (self.ahead, self.reported, self.answered, self.discarded, self.voted_with) = Default::default();
    }
}

impl Replica {
    /// This replica casts a PREPARE, as a backup or as the primary.
    pub(crate) fn note_own_prepare(&mut self) {
        self.speculation.voted_with = self.slots.high();
    }

    /// The last number at which this replica may answer early. An old copy of its log either lacks its last PREPARE and
    /// is noticed, or has the view and the window of that vote and can take [late offers](super::late_offers) up to
    /// here.
    pub(super) fn speculation_limit(&self) -> Seq {
        let is_at_start = (self.view(), self.slots.low()) == Default::default();
        if is_at_start { self.slots.high() } else { self.speculation.voted_with }
    }

    /// Hands accepted batches to the service, without gaps, up to the last one whose clients want early answers.
    pub(crate) fn speculate(&mut self, out: &mut Out) {
        if !self.config.speculates() || !self.is_active() || self.is_reinstalling() {
            return;
        }
        let (view, ordered) = (self.view(), self.execution.ordered());
        if ordered < self.speculation.discarded {
            return;
        }
        let mut seq = ordered.plus(self.speculation.ahead.len() as u64);
        let mut accepted = Vec::new();
        while seq == ordered || !self.config.is_checkpoint(seq) {
            seq = seq.next();
            let Some(slot) = self.slots.get(seq).filter(|_| seq <= self.speculation_limit()) else { break };
            let digest = slot.accepted_in(view).filter(|digest| !slot.is_decided_otherwise(*digest));
            let Some(batch) = digest.and_then(|digest| self.batches.get(digest)) else { break };
            accepted.push((seq, batch));
        }
        let wanted = accepted.iter().rposition(|(_, batch)| batch.wants_early_answers());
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
            speculation.discarded = seq.plus(core::mem::take(&mut speculation.ahead).len() as u64);
            speculation.answered = Seq::default();
        }
        speculation.committed = (!self.config.is_checkpoint(seq)).then(|| extend(speculation.committed, seq, batch));
        speculation.tasks.push_back((seq, Purpose::Committed { was_speculated: speculated == Some(batch) }));
    }

    /// The service has executed a batch: why it was asked to. None if it was not.
    pub(crate) fn purpose_of(&mut self, seq: Seq) -> Option<Purpose> {
        if !self.config.speculates() {
            return Some(Purpose::Committed { was_speculated: false });
        }
        self.speculation.tasks.pop_front().filter(|(asked, _)| *asked == seq).map(|(_, purpose)| purpose)
    }

    /// The early answers to a batch, for the requests that ask for them and were executed for the first time. The other
    /// requests are answered when the batch is committed, within their clients' shares.
    fn early_answers(&self, batch: &Batch, accepted: AcceptedIn, outcomes: &[Executed]) -> Vec<Reply> {
        let own = self.config.id();
        let executed = batch.requests().iter().zip(outcomes).filter(|(_, it)| it.fate == ExecutionOutcome::Executed);
        let answers = executed.filter(|(request, _)| request.asks_for() != AnswerKind::Signed).map(|(request, it)| {
            let reply = Reply::speculative(own, accepted, it.request, it.seq, it.result.clone());
            let reply = if request.asks_for() == AnswerKind::Prepared { reply.when_prepared() } else { reply };
            if request.replier().includes(own) { reply } else { reply.abridged() }
        });
        answers.collect()
    }

    /// The service has executed an accepted batch, or has declined to and reports no outcomes. Gives the speculative
    /// answers, and holds the answers back that wait until the batch is prepared.
    pub(crate) fn answer_speculatively(
        &mut self,
        seq: Seq,
        batch: &Batch,
        accepted: AcceptedIn,
        outcomes: &[Executed],
        out: &mut Out,
    ) {
        let AcceptedIn { view, history } = accepted;
        let is_declined = outcomes.len() < batch.requests().len();
        let mut held = self.early_answers(batch, accepted, outcomes);
        held.extract_if(.., |reply| reply.kind() == AnswerKind::Speculative).for_each(|reply| out.reply(reply));
        self.speculation.reported.insert(seq, Reported { view, history, held: (!is_declined).then_some(held) });
        if view != self.view() {
            return;
        }
        self.answer_prepared(out);
        self.speculation.answered = seq;
        if is_declined {
            return self.hurry_round(out);
        }
        if batch.speculative_requests() == batch.requests().len() {
            self.gather_answered(seq, out);
        }
        self.propose(out);
    }

    /// The service has executed a committed batch. If that `was_speculated`, this gives the early answers that are
    /// still owed, because their clients need answers of one kind. Returns their history once all are given.
    pub(crate) fn finish_early_answers(
        &mut self,
        seq: Seq,
        batch: Option<&Batch>,
        outcomes: &[Executed],
        was_speculated: bool,
        out: &mut Out,
    ) -> Option<Digest> {
        let Reported { view, history, held } = self.speculation.reported.remove(&seq).filter(|_| was_speculated)?;
        let owed = held.or_else(|| Some(self.early_answers(batch?, AcceptedIn { view, history }, outcomes)))?;
        owed.into_iter().for_each(|reply| out.reply(reply));
        Some(history)
    }
}
