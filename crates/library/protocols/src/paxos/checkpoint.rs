//! Checkpoints, the compaction of the log, and the start from both.
//!
//! Every slot up to a checkpoint is decided, and a replica that has the state needs neither the values nor the votes.
//! Replicas do not lie, so a replica forgets them at its own durable checkpoint, without a certificate. Each acceptor
//! in a majority that has accepted a value then has either the value or a state that includes it.
//!
//! A bad disk can lose a checkpoint, though. So the log records up to which slot votes were forgotten, and the acceptor
//! names that slot in its promises even if its state is older. A candidate has to learn the decisions up to there
//! before it counts such a promise, even if the promise is its own.

use super::message::{Accepted, Fact, Vow};
use super::replica::{Out, Replica};
use super::rule::{Rule, Timer};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use synod_kernel::{Batch, Digest, Record, Seq, Target, Task};

impl Replica {
    /// Starts from the log and the last durable checkpoint, so that the vows from before a crash bind again. (C3)
    pub(super) fn on_start(&mut self, records: Vec<Record<Self>>, executed: Seq, state: Digest, out: &mut Out) {
        let mut values: BTreeMap<Digest, Batch> = BTreeMap::new();
        for record in records {
            match record {
                Record::Vow(Vow::Promise(promise)) => {
                    self.raise_promised(promise.ballot);
                    self.last_promise = Some(promise);
                }
                Record::Vow(Vow::Accepted(accepted)) => self.restore_accepted(accepted, &values),
                Record::Fact(Fact::Value(value)) => {
                    values.insert(value.digest(), value);
                }
                Record::Fact(Fact::Joined(ballot)) => self.raise_promised(ballot),
                Record::Fact(Fact::Settled(seq)) => self.discarded = self.discarded.max(seq),
            }
        }
        if executed > self.discarded {
            // The replica crashed between the checkpoint and the compaction. The log has to record that the votes up to
            // there are forgotten, in case the disk loses this checkpoint later.
            self.discarded = executed;
            out.remember(Fact::Settled(executed));
        }
        self.checkpoint = executed;
        self.state = state;
        self.learned = executed;
        self.executed = executed;
        self.learned_before_interval = executed;
        self.slots = self.slots.split_off(&executed.next());
        // The replica starts as a follower even if it owns this ballot, because it may have sent proposals that are not
        // in its log. Until it hears a leader, it assumes that there is none.
        self.latest = self.promised;
        self.give_up_on_leader();
        out.arm(Timer::Status, self.config.status_interval());
        if executed > Seq::default() {
            out.assign(Task::Discard { before: executed });
        }
        self.send_progress(Target::Others, out);
        self.start_ballot_if_due(out);
    }

    /// Restores a vote from the log. `values` are the values that came before the vote, by digest.
    fn restore_accepted(&mut self, accepted: Accepted, values: &BTreeMap<Digest, Batch>) {
        let Accepted { ballot, seq, value: digest } = accepted;
        self.raise_promised(ballot);
        let value = match values.get(&digest) {
            Some(value) => value.clone(),
            None => {
                let no_op = Batch::null();
                assert!(no_op.digest() == digest, "a value is recorded before it is accepted");
                no_op
            }
        };
        self.slots.entry(seq).or_default().accepted = Some((ballot, value));
    }

    /// Our own state at a checkpoint is durable.
    pub(super) fn on_checkpoint_taken(&mut self, seq: Seq, state: Digest, out: &mut Out) {
        if seq <= self.checkpoint {
            // A later state was installed meanwhile.
            out.applied(Rule::IgnoreUnwanted);
            return;
        }
        self.advance_checkpoint(seq, state, out);
        // The window has moved, so proposals and questions that were waiting for room can go out.
        self.execute_ready(out);
    }

    /// A state is durable here: forgets what came before.
    pub(super) fn advance_checkpoint(&mut self, seq: Seq, state: Digest, out: &mut Out) {
        out.applied(Rule::StableCheckpoint);
        self.checkpoint = seq;
        self.state = state;
        // After the loss of a checkpoint, votes may be forgotten beyond this one.
        self.discarded = self.discarded.max(seq);
        let above = self.slots.split_off(&seq.next());
        let covered = core::mem::replace(&mut self.slots, above);
        // The decisions stay in memory for a while, so that a peer that lags a little need not fetch the state.
        for (seq, slot) in covered {
            if let Some(decision) = slot.chosen {
                self.decisions.keep(seq, decision, self.config.history_bytes());
            }
        }
        self.compact(out);
        out.assign(Task::Discard { before: seq });
    }

    /// Writes the log anew, with what it still has to hold.
    pub(super) fn compact(&mut self, out: &mut Out) {
        self.ballots_in_log = usize::from(self.promised.is_some());
        out.compact(self.records());
    }

    /// Everything the log still has to hold, in an order that `Start` understands: values before what accepts them.
    fn records(&self) -> Vec<Record<Self>> {
        let mut records = Vec::from([Record::Fact(Fact::Settled(self.discarded))]);
        if let Some(promise) = &self.last_promise {
            records.push(Record::Vow(Vow::Promise(promise.clone())));
        }
        // A ballot that was promised only by accepting a value needs a record of its own, because the checkpoint may
        // cover all votes in that ballot.
        if let Some(ballot) = self.promised
            && self.last_promise.as_ref().is_none_or(|promise| promise.ballot < ballot)
        {
            records.push(Record::Fact(Fact::Joined(ballot)));
        }
        for (&seq, slot) in &self.slots {
            if let Some((ballot, value)) = &slot.accepted {
                let accepted = Accepted { ballot: *ballot, seq, value: value.digest() };
                records.push(Record::Fact(Fact::Value(value.clone())));
                records.push(Record::Vow(Vow::Accepted(accepted)));
            }
        }
        records
    }
}
