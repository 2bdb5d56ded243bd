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
    /// The batches after the last committed one that the service was given in this view.
    pub(super) ahead: VecDeque<Speculated>,
    /// The batches that the service has reported, until it reports them as committed.
    pub(super) reported: BTreeMap<Seq, Reported>,
    /// The last batch of this view that the service has reported speculatively.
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

/// A batch that the service was given speculatively.
#[derive(Clone, Copy, Debug, Hash)]
pub(super) struct Speculated {
    pub(super) batch: Digest,
    /// The history that ends with this batch.
    pub(super) history: Digest,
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
    /// The batch was accepted in this view, and ends this history.
    Accepted(View, Digest, Batch),
    /// The batch is committed. The service may have been given the same batch speculatively.
    Committed { was_speculated: bool },
}

/// The history that follows from `history` with this batch at `seq`.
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
        self.ahead = VecDeque::new();
        self.reported = BTreeMap::new();
        self.answered = Seq::default();
        self.discarded = Seq::default();
        self.voted_with = Seq::default();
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
        // No copy of a log can be from before the first window of the first view.
        let is_at_start = self.view() == View::default() && self.slots.low() == Seq::default();
        if is_at_start { self.slots.high() } else { self.speculation.voted_with }
    }

    /// Hands accepted batches to the service, without gaps, up to the last one whose clients want early answers.
    pub(crate) fn speculate(&mut self, out: &mut Out) {
        if !self.config.speculates() || !self.is_active() || self.is_reinstalling() {
            return;
        }
        if self.execution.ordered() < self.speculation.discarded {
            return;
        }
        let mut accepted = self.accepted_ahead();
        // Speculation costs a copy of the state, which is wasted on a batch that no early answer depends on.
        let Some(last_wanted) = accepted.iter().rposition(|(_, batch)| batch.wants_early_answers()) else { return };
        accepted.truncate(last_wanted + 1);
        for (seq, batch) in accepted {
            self.speculate_on(seq, batch, out);
        }
    }

    /// The accepted batches that the service may be given next, ascending and without gaps.
    fn accepted_ahead(&self) -> Vec<(Seq, Batch)> {
        let ordered = self.execution.ordered();
        let mut seq = ordered.plus(self.speculation.ahead.len() as u64);
        let mut accepted = Vec::new();
        // The history restarts at a checkpoint, so speculation goes beyond a checkpoint only when that is committed.
        while seq == ordered || !self.config.is_checkpoint(seq) {
            seq = seq.next();
            if seq > self.speculation_limit() {
                break;
            }
            let Some(slot) = self.slots.get(seq) else { break };
            let Some(digest) = slot.accepted_in(self.view()) else { break };
            // Whatever is executed from here on would be dropped when the decided batch is ordered.
            if slot.is_decided_otherwise(digest) {
                break;
            }
            let Some(batch) = self.batches.get(digest) else { break };
            accepted.push((seq, batch));
        }
        accepted
    }

    /// Hands the next accepted batch to the service.
    fn speculate_on(&mut self, seq: Seq, batch: Batch, out: &mut Out) {
        let view = self.view();
        let speculation = &mut self.speculation;
        let before = match speculation.ahead.back() {
            Some(last) => Some(last.history),
            None => speculation.committed,
        };
        let history = extend(before, seq, batch.digest());
        speculation.ahead.push_back(Speculated { batch: batch.digest(), history });
        speculation.tasks.push_back((seq, Purpose::Accepted(view, history, batch.clone())));
        out.applied(Rule::Speculate);
        // The primary offers the next batch when this task is done, so its log sets the pace, and batches grow with the
        // load. Backups execute while they sync.
        out.assign(Task::Speculate { seq, batch, awaits_log: self.config.is_primary(view) });
    }

    /// A committed batch is handed to the service.
    pub(crate) fn follow_commit(&mut self, seq: Seq, batch: Digest, out: &mut Out) {
        if !self.config.speculates() {
            return;
        }
        let speculation = &mut self.speculation;
        let speculated = speculation.ahead.pop_front().map(|first| first.batch);
        if speculated.is_some_and(|speculated| speculated != batch) {
            // The later batches were executed on top of the batch that is replaced, so they are dropped with it.
            out.applied(Rule::Undo);
            speculation.discarded = seq.plus(speculation.ahead.len() as u64);
            speculation.ahead = VecDeque::new();
            speculation.answered = Seq::default();
        }
        if self.config.is_checkpoint(seq) {
            speculation.committed = None;
        } else {
            speculation.committed = Some(extend(speculation.committed, seq, batch));
        }
        speculation.tasks.push_back((seq, Purpose::Committed { was_speculated: speculated == Some(batch) }));
    }

    /// The service has executed the batch at `seq`. Takes out the oldest task, and returns its purpose if it is for
    /// that number.
    pub(crate) fn take_purpose(&mut self, seq: Seq) -> Option<Purpose> {
        if !self.config.speculates() {
            return Some(Purpose::Committed { was_speculated: false });
        }
        let (asked, purpose) = self.speculation.tasks.pop_front()?;
        if asked == seq { Some(purpose) } else { None }
    }

    /// The early answers to a batch, for the requests that ask for them and were executed for the first time. The other
    /// requests are answered when the batch is committed, within their clients' shares.
    fn early_answers(&self, batch: &Batch, accepted: AcceptedIn, outcomes: &[Executed]) -> Vec<Reply> {
        let own = self.config.id();
        let mut answers = Vec::new();
        for (request, outcome) in batch.requests().iter().zip(outcomes) {
            if outcome.fate != ExecutionOutcome::Executed || request.asks_for() == AnswerKind::Signed {
                continue;
            }
            let mut reply = Reply::speculative(own, accepted, outcome.request, outcome.seq, outcome.result.clone());
            if request.asks_for() == AnswerKind::Prepared {
                reply = reply.when_prepared();
            }
            // The client has named the replica that sends a large result, and the others send only its digest.
            if !request.replier().includes(own) {
                reply = reply.abridged();
            }
            answers.push(reply);
        }
        answers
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
        for reply in held.extract_if(.., |reply| reply.kind() == AnswerKind::Speculative) {
            out.reply(reply);
        }
        let held = if is_declined { None } else { Some(held) };
        self.speculation.reported.insert(seq, Reported { view, history, held });
        // The view may have changed while the service has worked.
        if view != self.view() {
            return;
        }
        self.answer_prepared(out);
        self.speculation.answered = seq;
        if is_declined {
            // The clients of this batch get their answers only when it is committed.
            self.hurry_round(out);
            return;
        }
        // Clients that want other answers have none yet and cannot ask again, so the wait for them must not begin now.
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
        let Reported { view, history, held } = self.speculation.reported.remove(&seq)?;
        // The report may be that of another batch at this number, whose answers must never be given.
        if !was_speculated {
            return None;
        }
        let owed = match held {
            Some(held) => held,
            // The service has declined to speculate on the batch, so no early answer was given yet.
            None => self.early_answers(batch?, AcceptedIn { view, history }, outcomes),
        };
        for reply in owed {
            out.reply(reply);
        }
        Some(history)
    }
}
