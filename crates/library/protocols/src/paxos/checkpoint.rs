//! What is durable, what of it is still needed, and how a replica comes back with it.
//!
//! Everything up to a checkpoint is chosen, and whoever has the state needs neither the values nor the votes. Crash
//! faults only: so our own durable checkpoint is reason enough to forget, and nobody has to vouch for it. Of a majority
//! that accepted a value, each acceptor then either has the value or a state that includes it.
//!
//! Or it had: a checkpoint can be lost to a bad disk. So the log says up to where votes were forgotten, and an acceptor
//! that has less goes on telling candidates so. They have to learn what was chosen there, and so has it, before it
//! leads.

use super::ballot::Ballot;
use super::message::{Accepted, Fact, Vow};
use super::replica::{Out, Replica};
use super::rule::{Rule, Timer};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use synod_kernel::{Batch, Digest, Record, Seq, Target, Task};

impl Replica {
    /// First of all, and after a crash with everything that was durable: the old vows bind again. (C3)
    pub(super) fn on_start(&mut self, records: Vec<Record<Self>>, executed: Seq, state: Digest, out: &mut Out) {
        let mut values: BTreeMap<Digest, Batch> = BTreeMap::new();
        for record in records {
            match record {
                Record::Vow(Vow::Promise(promise)) => {
                    self.join(promise.ballot);
                    self.promise = Some(promise);
                }
                Record::Vow(Vow::Accepted(accepted)) => self.recall_accepted(accepted, &values),
                Record::Fact(Fact::Value(value)) => drop(values.insert(value.digest(), value)),
                Record::Fact(Fact::Joined(ballot)) => self.join(ballot),
                Record::Fact(Fact::Settled(seq)) => self.discarded = self.discarded.max(seq),
            }
        }
        if executed > self.discarded {
            // It crashed before its log said so, and may lose this checkpoint, too.
            self.discarded = executed;
            out.remember(Fact::Settled(executed));
        }
        (self.checkpoint, self.state) = (executed, state);
        (self.learned, self.executed, self.reported) = (executed, executed, executed);
        self.slots = self.slots.split_off(&executed.next());
        // It may have led, and does not any more: until somebody else is heard, nobody leads.
        self.latest = self.promised;
        self.miss_leader();
        out.arm(Timer::Status, self.config.status_interval());
        if executed > Seq::default() {
            out.assign(Task::Discard { before: executed });
        }
        self.tell_progress(Target::Others, out);
        self.stand_if_due(out);
    }

    fn recall_accepted(&mut self, accepted: Accepted, values: &BTreeMap<Digest, Batch>) {
        let Accepted { ballot, seq, value } = accepted;
        self.join(ballot);
        let null = || Some(Batch::null()).filter(|null| null.digest() == value);
        let value = values.get(&value).cloned().or_else(null).expect("a value is recorded before it is accepted");
        self.slots.entry(seq).or_default().accepted = Some((ballot, value));
    }

    /// Our own state at a checkpoint is durable.
    pub(super) fn on_checkpoint_taken(&mut self, seq: Seq, state: Digest, out: &mut Out) {
        if seq <= self.checkpoint {
            // A later state was installed meanwhile.
            return out.applied(Rule::IgnoreUnwanted);
        }
        self.note_checkpoint(seq, state, out);
        // The window has space again.
        self.execute_ready(out);
    }

    /// A state is durable here: forgets what came before.
    pub(super) fn note_checkpoint(&mut self, seq: Seq, state: Digest, out: &mut Out) {
        out.applied(Rule::StableCheckpoint);
        (self.checkpoint, self.state, self.discarded) = (seq, state, self.discarded.max(seq));
        let kept = self.slots.split_off(&seq.next());
        for (seq, slot) in core::mem::replace(&mut self.slots, kept) {
            if let Some(decision) = slot.chosen {
                self.decisions.keep(seq, decision, self.config.history_bytes());
            }
        }
        self.compact(out);
        out.assign(Task::Discard { before: seq });
    }

    /// Writes the log anew, with what it still has to hold.
    pub(super) fn compact(&mut self, out: &mut Out) {
        self.ballots = usize::from(self.promised.is_some());
        out.compact(self.records());
    }

    /// Everything the log still has to hold, in an order that `Start` understands: values before what accepts them.
    fn records(&self) -> Vec<Record<Self>> {
        let joined = self.promised.filter(|ballot| self.promise.as_ref().map(|promise| promise.ballot) < Some(*ballot));
        let joined = joined.map(|ballot: Ballot| Record::Fact(Fact::Joined(ballot)));
        let promise = self.promise.clone().map(|promise| Record::Vow(Vow::Promise(promise)));
        let settled = Record::Fact(Fact::Settled(self.discarded));
        let mut records: Vec<Record<Self>> = [settled].into_iter().chain(promise).chain(joined).collect();
        for (&seq, slot) in &self.slots {
            if let (Some((_, value)), Some(accepted)) = (&slot.accepted, self.accepted(seq)) {
                records.push(Record::Fact(Fact::Value(value.clone())));
                records.push(Record::Vow(Vow::Accepted(accepted)));
            }
        }
        records
    }
}
