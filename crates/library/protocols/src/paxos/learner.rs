//! The learner: what is chosen is executed in order, without gaps, and told to those who lag. [PAXOS-01 §2.3, §3]

use super::message::{Chosen, Hint};
use super::replica::{Out, Replica, Role};
use super::rule::Rule;
use crate::decisions::weight;
use alloc::vec::Vec;
use synod_kernel::{Batch, Executed, ReplicaId, Seq, Target, Task};

/// How many slots the answer to one question covers, at most.
const TEACH_MAX: usize = 128;
/// Bytes of values in the answer to one question, at most (one value always goes).
const TEACH_BYTES_MAX: usize = 8 << 20;

impl Replica {
    /// The leader says that a value is chosen. [PAXOS-01 §2.3]
    pub(super) fn on_chosen(&mut self, from: ReplicaId, chosen: Chosen, out: &mut Out) {
        self.hear_of(chosen.accepted.ballot, out);
        self.hear_owner(from);
        let seq = chosen.accepted.seq;
        if seq <= self.learned || !self.is_kept(seq) {
            return out.applied(Rule::IgnoreOutsideWindow);
        }
        let accepted = self.slots.get(&seq).and_then(|slot| slot.accepted.as_ref()).map(|(_, value)| value.clone());
        match accepted.filter(|value| value.digest() == chosen.accepted.value) {
            Some(value) => self.learn(chosen, value, out),
            // It overtook the value, or the value is lost.
            None => self.ask(from, out),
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
            let Some((_, batch)) = self.slots.get(&seq).and_then(|slot| slot.chosen.clone()) else { break };
            self.learned = seq;
            out.applied(if batch.is_null() { Rule::ExecuteNoOp } else { Rule::Execute });
            out.assign(Task::Execute { seq, batch });
            if self.config.is_checkpoint(seq) {
                out.assign(Task::Seal { seq });
                out.assign(Task::Checkpoint { seq });
            }
        }
        self.ask_on(out);
        match self.role {
            Role::Leader { .. } => self.propose(out),
            Role::Candidate(_) => self.try_lead(out),
            Role::Follower => {}
        }
    }

    /// The service executed a batch.
    pub(super) fn on_executed(&mut self, seq: Seq, outcomes: Vec<Executed>, out: &mut Out) {
        if seq <= self.executed {
            // Reported before state was installed over it.
            return out.applied(Rule::IgnoreUnwanted);
        }
        self.executed = seq;
        self.tell_first_execution(seq, out);
        let chosen = self.slots.get(&seq).and_then(|slot| slot.chosen.as_ref());
        if chosen.is_some_and(|(chosen, _)| Some(chosen.accepted.ballot) == self.latest) {
            // The latest ballot brings something, be it a no-op.
            self.attempts = self.attempts.saturating_sub(1);
        }
        let batch = chosen.map(|(_, batch)| batch.clone());
        self.answer_batch(batch.as_ref(), outcomes, out);
    }

    /// Asks a peer for what was chosen after the last slot that is known here, unless somebody was asked already in
    /// this status interval.
    pub(super) fn ask(&mut self, peer: ReplicaId, out: &mut Out) {
        if !core::mem::replace(&mut self.asked, true) {
            out.hint(Target::One(peer), Hint::Learn { after: self.learned });
        }
    }

    /// Asks who has more for it, once everything that it gave is taken in, and the window has space for more.
    pub(super) fn ask_on(&mut self, out: &mut Out) {
        if let Some((teacher, last)) = self.teacher
            && self.learned >= last
            && self.is_kept(self.learned.next())
        {
            (self.teacher, self.asked) = (None, false);
            self.ask(teacher, out);
        }
    }

    /// A peer asks for what was chosen after a slot.
    pub(super) fn on_learn(&mut self, from: ReplicaId, after: Seq, out: &mut Out) {
        let (mut seq, mut bytes) = (after.plus(1), 0);
        for count in 1..=TEACH_MAX {
            let Some((chosen, value)) = self.chosen_at(seq) else { break };
            bytes += weight(&value);
            let next = seq.plus(1);
            let is_last = bytes >= TEACH_BYTES_MAX || count == TEACH_MAX;
            let more = is_last && self.chosen_at(next).is_some();
            out.hint(Target::One(from), Hint::Learned { chosen, value, more });
            if is_last {
                return;
            }
            seq = next;
        }
        if bytes == 0 {
            // Perhaps it is time to fetch a state.
            self.tell_progress(Target::One(from), out);
        }
    }

    fn chosen_at(&self, seq: Seq) -> Option<(Chosen, Batch)> {
        match self.slots.get(&seq) {
            Some(slot) => slot.chosen.clone(),
            None => self.decisions.at(seq),
        }
    }

    /// A peer tells what was chosen.
    pub(super) fn on_learned(&mut self, chosen: Chosen, value: Batch, out: &mut Out) {
        let seq = chosen.accepted.seq;
        if seq <= self.learned || !self.is_kept(seq) {
            return out.applied(Rule::IgnoreOutsideWindow);
        }
        self.learn(chosen, value, out);
    }
}
