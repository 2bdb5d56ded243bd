//! What a replica has in its log, and how it restarts with it.

use super::amnesia::Restart;
use crate::pbft::message::{Fact, PrePrepare, Vow};
use crate::pbft::normal::slot::Slot;
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::Timer;
use crate::pbft::statement::{NewView, Prepare};
use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use synod_kernel::process::Record;
use synod_kernel::{Digest, Seq, Signed, Target, Task, View};

impl Replica {
    /// Writes the log anew, with what it still has to hold.
    pub(crate) fn compact(&mut self, out: &mut Out) {
        self.view_changes.note_compacted(self.config.id());
        self.bytes.obsolete = 0;
        out.compact(self.records());
    }

    /// Everything the log still has to hold, in an order that `Start` understands: the view first.
    fn records(&self) -> Vec<Record<Self>> {
        let own = self.config.id();
        let mut records = Vec::new();
        if let Some(proof) = self.slots.stable() {
            records.push(Record::Fact(Fact::Stable(proof.clone())));
        }
        if let Some(message) = self.view.proof() {
            // Our own message has to stay a vow. The check for an old copy reads only vows, and would otherwise take
            // our proposals in O for votes that the log has lost.
            if message.signer() == own {
                records.push(Record::Vow(Vow::NewView(message.clone())));
            } else {
                records.push(Record::Fact(Fact::NewView(message.clone())));
            }
        }
        // Without this record, the replica would vote after a crash in a view that it has left.
        if let Some(justified) = self.own_view_change() {
            records.push(Record::Vow(Vow::ViewChange(justified.clone())));
        }
        self.record_batches(&mut records);
        for (_, slot) in self.slots.range(..) {
            self.record_slot(slot, &mut records);
        }
        // Without these, a replica whose state was wrong could announce another one after a crash, and convict itself.
        for vote in self.checkpoints.votes_of(own) {
            records.push(Record::Vow(Vow::Checkpoint(vote.clone())));
        }
        for evidence in self.evidence.all() {
            records.push(Record::Fact(Fact::Evidence(evidence.clone())));
        }
        records
    }

    /// Records the batches, except those of our own proposals, which stand in the PRE-PREPAREs.
    fn record_batches(&self, records: &mut Vec<Record<Self>>) {
        let own = self.config.id();
        let prepares = self.slots.range(..).filter_map(|(_, slot)| slot.prepare_of(own)).map(Signed::statement);
        let proposals = prepares.filter(|vote| self.config.is_primary(vote.view));
        let proposed: BTreeSet<Digest> = proposals.map(|vote| vote.digest).collect();
        for batch in self.batches.all() {
            if !proposed.contains(&batch.digest()) {
                records.push(Record::Fact(Fact::Body(batch.clone())));
            }
        }
    }

    fn record_slot(&self, slot: &Slot, records: &mut Vec<Record<Self>>) {
        let own = self.config.id();
        if let Some(acceptance) = slot.accepted() {
            records.push(Record::Fact(Fact::Accepted(acceptance)));
        }
        if let Some(round) = slot.round() {
            records.push(Record::Fact(Fact::Round { view: self.view(), round: round.clone() }));
        }
        if let Some(vote) = slot.proposal() {
            records.push(Record::Fact(Fact::Proposal(vote.clone())));
        }
        if let Some(vote) = slot.prepare_of(own) {
            records.push(Record::Vow(self.own_prepare(vote)));
        }
        if let Some(proof) = slot.prepared() {
            records.push(Record::Fact(proof.clone().into()));
        }
        if let Some(proof) = slot.committed() {
            records.push(Record::Fact(proof.clone().into()));
        }
        if let Some(vote) = slot.commit_of(own) {
            records.push(Record::Vow(Vow::Commit(vote.clone())));
        }
    }

    /// Our own prepare in the form in which it was vowed, so that repeating it is recognised as a repetition.
    fn own_prepare(&self, vote: &Signed<Prepare>) -> Vow {
        let Prepare { view, digest, .. } = *vote.statement();
        if self.config.is_primary(view)
            && let Some(batch) = self.batches.stored(digest)
        {
            Vow::PrePrepare(PrePrepare::new(vote.clone(), batch.clone()))
        } else {
            Vow::Prepare(vote.clone())
        }
    }

    /// The first input, which brings all records that were durable, so that the old vows bind again. This is rule C3 of
    /// the contract in `kernel::process`.
    pub(crate) fn on_start(&mut self, records: Vec<Record<Self>>, executed: Seq, state: Digest, out: &mut Out) {
        let restart = Restart { records: records.len(), executed, state };
        if let Some(check) = &mut self.rollback_check {
            check.read(&records);
        }
        for record in records {
            match record {
                Record::Vow(vow) => self.recall_vow(vow),
                Record::Fact(fact) => self.recall_fact(fact),
            }
        }
        self.restart(restart, out);
    }

    /// Begins to take part in the protocol, with the state that was read from the log.
    pub(crate) fn begin(&mut self, Restart { records, executed, state }: Restart, out: &mut Out) {
        // What comes after the last checkpoint is done and logged again after each crash. So that the log does not grow
        // with crashes, it is rewritten when more than half of it is obsolete.
        if records > 2 * self.records().len() {
            self.compact(out);
        }
        let low = self.slots.low();
        self.execution.restart_after(executed);
        self.peers.note_reported(executed);
        if self.is_active() {
            // It is not up to the primary how long this replica takes to execute its log again.
            let last_logged = self.slots.range(..).next_back().map_or(low, |(seq, _)| seq);
            self.observe_entry(last_logged);
        }
        self.checkpoints.note_durable(executed, state);
        out.arm(Timer::Status, self.config.status_interval());
        if executed > low && self.config.is_checkpoint(executed) {
            // The state may have become durable just before the crash, and its announcement not.
            self.vow_checkpoint(executed, state, out);
        }
        // The state of the stable checkpoint may have been lost, and then has to be fetched.
        self.checkpoints.restore_target(self.slots.stable().cloned());
        if low > Seq::default() {
            // The crash may have come after the log was rewritten and before the older states were discarded.
            out.assign(Task::Discard { before: low });
        }
        // The crash may have come between a record and the vote that follows from it.
        for seq in self.slots.seqs() {
            self.advance(seq, out);
        }
        // The log has the votes of peers only in complete certificates, so all others have to be sent again.
        self.ask_for_help(Target::Others, out);
    }

    /// Whether this is the view that the replica was voting in, according to the records read so far.
    fn is_voting_in(&self, view: View) -> bool {
        view == self.view() && self.is_active()
    }

    fn recall_vow(&mut self, vow: Vow) {
        match vow {
            Vow::PrePrepare(message) => {
                self.batches.insert(message.batch().clone());
                self.recall_proposal(message.vote().clone());
            }
            // The primary logs its proposal of a round or of the null request as a plain PREPARE.
            Vow::Prepare(vote) if self.config.is_primary(vote.statement().view) => self.recall_proposal(vote),
            Vow::Prepare(vote) => {
                if self.is_voting_in(vote.statement().view) {
                    let slot = self.slots.at(vote.statement().seq);
                    slot.count_prepare(vote).expect("a replica never prepares two batches at one sequence number");
                }
            }
            Vow::Commit(vote) => {
                if self.is_voting_in(vote.statement().view) {
                    let slot = self.slots.at(vote.statement().seq);
                    slot.count_commit(vote).expect("a replica never commits to two batches at one sequence number");
                }
            }
            Vow::Checkpoint(vote) => self.checkpoints.count(vote).expect("a replica never announces two states"),
            Vow::ViewChange(justified) => {
                self.view_changes.note_logged();
                if justified.view() > self.view() {
                    self.view.leave_for(justified.view());
                    self.slots.leave_view();
                    self.view_changes.insert(justified);
                }
            }
            Vow::NewView(message) => self.recall_new_view(message),
        }
    }

    fn recall_proposal(&mut self, vote: Signed<Prepare>) {
        if self.is_voting_in(vote.statement().view) {
            self.slots.at(vote.statement().seq).set_proposal(vote);
        }
    }

    fn recall_new_view(&mut self, message: Signed<NewView>) {
        if message.statement().view() >= self.view() {
            self.adopt_view(message);
        }
    }

    fn recall_fact(&mut self, fact: Fact) {
        match fact {
            Fact::Body(batch) => self.batches.insert(batch),
            Fact::Proposal(vote) => self.recall_proposal(vote),
            Fact::Prepared(certificate) => self.recall_fact(Fact::PreparedInRound(certificate.into())),
            Fact::PreparedInRound(proof) => {
                self.slots.at(proof.seq()).note_prepared(proof);
            }
            Fact::Accepted(acceptance) => {
                let is_current = self.is_voting_in(acceptance.view);
                let slot = self.slots.at(acceptance.seq);
                slot.note_accepted(acceptance);
                if is_current {
                    // An offer has no record of its own.
                    slot.offer(acceptance.view, acceptance.digest);
                }
            }
            Fact::Round { view, round } => {
                if self.is_voting_in(view) {
                    self.slots.open_round(view, round);
                }
            }
            // This is the first record, because the log was rewritten when the checkpoint became stable. So no slot is
            // below it.
            Fact::Stable(proof) => drop(self.slots.move_to(proof)),
            Fact::NewView(message) => self.recall_new_view(message),
            Fact::Decided(certificate) => self.recall_fact(Fact::DecidedInRound(certificate.into())),
            Fact::DecidedInRound(proof) => self.slots.at(proof.seq()).note_committed(proof),
            Fact::Evidence(evidence) => self.evidence.restore(evidence),
        }
    }
}
