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
        records.extend(self.slots.stable().map(|proof| Record::Fact(Fact::Stable(proof.clone()))));
        records.extend(self.view.proof().cloned().map(|message| match message.signer() == own {
            true => Record::Vow(Vow::NewView(message)),
            false => Record::Fact(Fact::NewView(message)),
        }));
        records.extend(self.own_view_change().map(|justified| Record::Vow(Vow::ViewChange(justified.clone()))));
        // The batches of our own proposals stand in the PRE-PREPAREs.
        let prepares = self.slots.range(..).filter_map(|(_, slot)| slot.prepare_of(own)).map(Signed::statement);
        let proposals = prepares.filter(|vote| self.config.is_primary(vote.view));
        let proposed: BTreeSet<Digest> = proposals.map(|vote| vote.digest).collect();
        let batches = self.batches.all().filter(|batch| !proposed.contains(&batch.digest()));
        records.extend(batches.map(|batch| Record::Fact(Fact::Body(batch.clone()))));
        self.slots.range(..).for_each(|(_, slot)| self.record_slot(slot, &mut records));
        let checkpoints = self.checkpoints.votes_of(own);
        records.extend(checkpoints.map(|vote| Record::Vow(Vow::Checkpoint(vote.clone()))));
        records.extend(self.evidence.all().map(|evidence| Record::Fact(Fact::Evidence(evidence.clone()))));
        records
    }

    fn record_slot(&self, slot: &Slot, records: &mut Vec<Record<Self>>) {
        let own = self.config.id();
        records.extend(slot.accepted().map(|acceptance| Record::Fact(Fact::Accepted(acceptance))));
        records.extend(slot.round().map(|round| Record::Fact(Fact::Round { view: self.view(), round: round.clone() })));
        records.extend(slot.proposal().map(|vote| Record::Fact(Fact::Proposal(vote.clone()))));
        records.extend(slot.prepare_of(own).map(|vote| Record::Vow(self.own_prepare(vote))));
        records.extend(slot.prepared().map(|proof| Record::Fact(proof.clone().into())));
        records.extend(slot.committed().map(|proof| Record::Fact(proof.clone().into())));
        records.extend(slot.commit_of(own).map(|vote| Record::Vow(Vow::Commit(vote.clone()))));
    }

    /// Our own prepare in the form in which it was vowed, so that repeating it is recognised as a repetition.
    fn own_prepare(&self, vote: &Signed<Prepare>) -> Vow {
        let Prepare { view, digest, .. } = *vote.statement();
        match self.batches.stored(digest).filter(|_| self.config.is_primary(view)) {
            Some(batch) => Vow::PrePrepare(PrePrepare::new(vote.clone(), batch.clone())),
            None => Vow::Prepare(vote.clone()),
        }
    }

    /// First of all, and after a crash with everything that was durable: the old vows bind again. (C3)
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

    /// Goes on with what was read.
    pub(crate) fn begin(&mut self, Restart { records, executed, state }: Restart, out: &mut Out) {
        if records > 2 * self.records().len() {
            // What comes after the last checkpoint is done and written again after each crash.
            self.compact(out);
        }
        let low = self.slots.low();
        self.execution.restart_after(executed);
        self.peers.note_told(executed);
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
        // The state may have been lost.
        self.checkpoints.restore_target(self.slots.stable().cloned());
        if low > Seq::default() {
            out.assign(Task::Discard { before: low });
        }
        self.slots.seqs().into_iter().for_each(|seq| self.advance(seq, out));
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
            self.slots.at(vote.statement().seq).accept(vote);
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
            Fact::PreparedInRound(proof) => drop(self.slots.at(proof.seq()).note_prepared(proof)),
            Fact::Accepted(acceptance) => {
                let (is_current, slot) = (self.is_voting_in(acceptance.view), self.slots.at(acceptance.seq));
                slot.note_accepted(acceptance);
                if is_current {
                    slot.offer(acceptance.view, acceptance.digest);
                }
            }
            Fact::Round { view, round } => {
                if self.is_voting_in(view) {
                    self.slots.open(view, round);
                }
            }
            // It stands before everything else: the log was written anew when it became stable.
            Fact::Stable(proof) => drop(self.slots.move_to(proof)),
            Fact::NewView(message) => self.recall_new_view(message),
            Fact::Decided(certificate) => self.recall_fact(Fact::DecidedInRound(certificate.into())),
            Fact::DecidedInRound(proof) => self.slots.at(proof.seq()).note_committed(proof),
            Fact::Evidence(evidence) => self.evidence.restore(evidence),
        }
    }
}
