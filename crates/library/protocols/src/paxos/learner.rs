//! The learner: chosen values are executed in order, without gaps, and sent to peers that lag. [PAXOS-01 §2.3, §3]

use super::message::{Chosen, Hint};
use super::replica::{Out, Replica, Role};
use super::rule::Rule;
use crate::decisions::weight;
use alloc::vec::Vec;
use synod_kernel::{Batch, Executed, ReplicaId, Seq, Target, Task};

/// How many slots the answer to one question covers, at most.
const ANSWER_SLOTS_MAX: usize = 128;
/// The answer to one question ends with the value that reaches this many bytes.
const ANSWER_BYTES_MAX: usize = 8 << 20;

impl Replica {
    /// The leader says that a value is chosen. [PAXOS-01 §2.3]
    pub(super) fn on_chosen(&mut self, from: ReplicaId, chosen: Chosen, out: &mut Out) {
        self.observe_ballot(chosen.accepted.ballot, out);
        self.note_message_from(from);
        let seq = chosen.accepted.seq;
        if seq <= self.learned || !self.is_in_window(seq) {
            out.applied(Rule::IgnoreOutsideWindow);
            return;
        }
        match self.accepted_value(seq, chosen.accepted.value).cloned() {
            Some(value) => self.learn(chosen, value, out),
            // The message has only a digest, and the *accept* with the value is late or lost.
            None => self.request_decisions(from, out),
        }
    }

    fn learn(&mut self, chosen: Chosen, value: Batch, out: &mut Out) {
        let slot = self.slots.entry(chosen.accepted.seq).or_default();
        if slot.chosen.is_none() {
            out.applied(Rule::Learn);
            slot.chosen = Some((chosen, value));
        }
        self.execute_ready(out);
    }

    /// Hands chosen batches to the service, in order and without gaps. [PAXOS-01 §3]
    pub(super) fn execute_ready(&mut self, out: &mut Out) {
        while !self.is_installing() {
            let seq = self.learned.next();
            let Some((_, batch)) = self.chosen(seq) else { break };
            let batch = batch.clone();
            self.learned = seq;
            out.applied(if batch.is_null() { Rule::ExecuteNoOp } else { Rule::Execute });
            out.assign(Task::Execute { seq, batch });
            if self.config.is_checkpoint(seq) {
                out.assign(Task::Seal { seq });
                out.assign(Task::Checkpoint { seq });
            }
        }
        self.request_more_decisions(out);
        // A leader may now have room in its pipeline, and a candidate may have reached the checkpoint of a promise.
        match self.role {
            Role::Leader { .. } => self.propose(out),
            Role::Candidate(_) => self.try_lead(out),
            Role::Follower => {}
        }
    }

    /// The service executed a batch.
    pub(super) fn on_executed(&mut self, seq: Seq, outcomes: Vec<Executed>, out: &mut Out) {
        if seq <= self.executed {
            // A fetched state that includes this batch was installed meanwhile.
            out.applied(Rule::IgnoreUnwanted);
            return;
        }
        self.executed = seq;
        self.tell_first_execution(seq, out);
        if self.is_chosen_in_latest_ballot(seq) {
            // The latest ballot works, even if it has chosen only a no-op, so the backoff shrinks.
            self.attempts = self.attempts.saturating_sub(1);
        }
        let batch = self.chosen(seq).map(|(_, batch)| batch.clone());
        self.answer_batch(batch.as_ref(), outcomes, out);
    }

    /// Whether the value of a slot is known to be chosen in the latest ballot.
    pub(super) fn is_chosen_in_latest_ballot(&self, seq: Seq) -> bool {
        self.chosen(seq).is_some_and(|(chosen, _)| Some(chosen.accepted.ballot) == self.latest)
    }

    /// Asks a peer for the decisions after the last slot that was learned here, unless a peer was asked already in this
    /// status interval.
    pub(super) fn request_decisions(&mut self, peer: ReplicaId, out: &mut Out) {
        if self.has_requested_decisions {
            return;
        }
        self.has_requested_decisions = true;
        out.hint(Target::One(peer), Hint::Learn { after: self.learned });
    }

    /// Asks the peer that has more decisions, once all that it has sent is learned and the window has room for more.
    fn request_more_decisions(&mut self, out: &mut Out) {
        if let Some((peer, last_sent)) = self.more_decisions
            && self.learned >= last_sent
            && self.is_in_window(self.learned.next())
        {
            self.more_decisions = None;
            // The last question was answered, so the next one need not wait for another status interval.
            self.has_requested_decisions = false;
            self.request_decisions(peer, out);
        }
    }

    /// A peer asks for what was chosen after a slot.
    pub(super) fn on_learn(&mut self, from: ReplicaId, after: Seq, out: &mut Out) {
        let mut seq = after.plus(1);
        let mut bytes = 0;
        for count in 1..=ANSWER_SLOTS_MAX {
            let Some((chosen, value)) = self.decision_at(seq) else { break };
            bytes += weight(&value);
            let next = seq.plus(1);
            let is_last = bytes >= ANSWER_BYTES_MAX || count == ANSWER_SLOTS_MAX;
            let more = is_last && self.decision_at(next).is_some();
            out.hint(Target::One(from), Hint::Learned { chosen, value, more });
            if is_last {
                return;
            }
            seq = next;
        }
        if bytes == 0 {
            // This replica lacks the first slot. The progress message names its checkpoint, which the peer can fetch.
            self.send_progress(Target::One(from), out);
        }
    }

    /// The decision in a slot, also from before the checkpoint if it is still kept.
    fn decision_at(&self, seq: Seq) -> Option<(Chosen, Batch)> {
        match self.slots.get(&seq) {
            Some(slot) => slot.chosen.clone(),
            None => self.decisions.at(seq),
        }
    }

    /// A peer tells what was chosen.
    pub(super) fn on_learned(&mut self, chosen: Chosen, value: Batch, out: &mut Out) {
        let seq = chosen.accepted.seq;
        if seq <= self.learned || !self.is_in_window(seq) {
            out.applied(Rule::IgnoreOutsideWindow);
            return;
        }
        self.learn(chosen, value, out);
    }
}
