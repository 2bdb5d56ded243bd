//! When the primary proposes, and what: the requests that wait, as one batch. [PBFT-OSDI99 §4.2]
//!
//! A request that arrives while everything in flight is prepared leaves at once, unless other clients are about to ask
//! ([`super::gathering`]). Any other request waits, so that batches grow with the load by themselves: under a high
//! load, many requests share their votes and syncs. Only large batches use the pipeline to its full depth.
//! [PBFT-TOCS02 "batching"]

use super::bytes::ProposalRoom;
use super::slot::Slot;
use crate::pbft::message::{PrePrepare, Vow};
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::Rule;
use crate::pbft::statement::Prepare;
use synod_kernel::{Batch, Request, Seq, Target};

impl Replica {
    /// The numbers in flight, up to `last`, that are not prepared here yet.
    pub(crate) fn unprepared(&self, last: Seq) -> impl Iterator<Item = (Seq, &Slot)> {
        let is_prepared = |slot: &Slot| {
            slot.prepared().is_some_and(|proof| proof.view() == self.view()) || slot.committed().is_some()
        };
        // Up to the floor nothing is voted on in this view, so nothing will be prepared there either.
        let first = self.execution.ordered().max(self.floor()).next();
        let in_flight = self.slots.range(first..).take_while(move |(seq, _)| *seq <= last);
        in_flight.filter(move |(_, slot)| !is_prepared(slot))
    }

    /// Whether another batch may leave after those in flight, of which the last is `last`.
    fn may_propose(&self, last: Seq) -> bool {
        // A batch fills the pipeline until it is executed, be it speculatively. So requests wait in the queue, where
        // their clients take turns, and not in front of a slow service.
        let answered = self.speculation.answered();
        let executed = self.execution.executed().max(answered);
        let unexecuted = last.get().saturating_sub(executed.get());
        if unexecuted >= self.throttle.pipeline(self.config.pipeline()) {
            return false;
        }

        // The bytes of an answered offer count until it is committed, so that slow links slow the primary down.
        let has_uncommitted_answers = answered > self.execution.ordered();
        if has_uncommitted_answers && !self.has_bytes_left(last) {
            return false;
        }

        if self.requests.has_large_batch(self.config.batch_bytes()) {
            return true;
        }
        // A small batch costs every replica the same votes and syncs as a large one. So it waits until each batch
        // before it is prepared, or was offered and is answered (decision 0006).
        self.unprepared(last).all(|(seq, slot)| seq <= answered && slot.offered().is_some())
    }

    /// Whether the batches in flight, of which the last is `last`, have fewer bytes than a full pipeline.
    pub(crate) fn has_bytes_left(&self, last: Seq) -> bool {
        let in_flight = self.slots.range(self.execution.ordered().next()..).take_while(|(seq, _)| *seq <= last);
        let batches = in_flight.filter_map(|(_, slot)| self.batches.stored(slot.proposed()?));
        let bytes: usize = batches.flat_map(Batch::requests).map(Request::size).sum();
        let pipeline_bytes = self.config.pipeline().saturating_mul(self.config.batch_bytes() as u64);
        (bytes as u64) < pipeline_bytes
    }

    /// The primary gives waiting requests a number, as far as pipeline and window allow. [PBFT-OSDI99 §4.2, TOCS02
    /// "batching"]
    pub(crate) fn propose(&mut self, out: &mut Out) {
        while self.is_active_primary() {
            // A round that is full or has reached a checkpoint must start before the next offer, which it cannot hold.
            self.start_round(out);
            let seq = self.next_free();
            // The requests stay in the queue until a stable checkpoint moves the window, and `stabilize` proposes them.
            if seq > self.slots.high() {
                return;
            }
            match self.allowed_at(seq) {
                ProposalRoom::Requests => {}
                ProposalRoom::Null => {
                    self.propose_null(seq, out);
                    continue;
                }
                ProposalRoom::Nothing => {
                    // Only a commit makes room, so the round of the offered batches must not wait for its timer.
                    self.rounds.want_if(self.puts_round_off());
                    self.start_round(out);
                    return;
                }
            }
            if !self.may_propose(seq.minus(1)) {
                return;
            }
            if self.waits_for_clients(out) {
                return;
            }
            let batch = self.requests.next_batch(self.throttle.requests_max(), self.config.batch_bytes());
            let Some(batch) = batch else { return };
            self.gather_after(seq, &batch, out);
            if self.is_to_be_offered(seq, &batch) {
                self.offer(seq, batch, out);
            } else {
                self.send_pre_prepare(seq, batch, out);
            }
        }
    }

    /// The primary signs its proposal of a batch, and sends it. [PBFT-OSDI99 §4.2]
    fn send_pre_prepare(&mut self, seq: Seq, batch: Batch, out: &mut Out) {
        let vote = self.config.sign(Prepare { view: self.view(), seq, digest: batch.digest() });
        self.slots.at(seq).set_proposal(vote.clone());
        self.note_own_prepare();
        out.applied(Rule::Propose);
        // The batch needs no record of its own, because the PRE-PREPARE is logged with it.
        self.batches.insert(batch.clone());
        out.vow(Target::Others, Vow::PrePrepare(PrePrepare::new(vote, batch)));
        // A primary that speculates has to accept its own batch, and in a cluster of one its vote is a quorum already.
        self.advance(seq, out);
    }

    /// The primary brings the next checkpoint about, unless requests wait or batches are in flight.
    pub(crate) fn propose_null_if_idle(&mut self, out: &mut Out) {
        let seq = self.next_free();
        let is_idle = seq == self.execution.ordered().next() && self.requests.waiting() == 0;
        if self.is_active_primary() && is_idle {
            // These are signed in every mode, because without bounds in bytes backups refuse an offer of the null
            // request.
            self.sign_null_requests(seq, out);
        }
    }

    /// Whether a batch is offered without a signature: its clients ask for that, or it can share a round of votes with
    /// the offered batches before it.
    fn is_to_be_offered(&self, seq: Seq, batch: &Batch) -> bool {
        if !self.config.speculates() {
            return false;
        }
        batch.speculative_requests() > 0 || self.unprepared(seq).any(|(_, slot)| slot.offered().is_some())
    }

    /// The next sequence number that is free: the view did not begin with it, nothing is decided there, and this
    /// replica has neither voted nor accepted there in this view, before a crash perhaps.
    pub(crate) fn next_free(&self) -> Seq {
        let is_taken = |slot: &Slot| {
            slot.committed().is_some() || slot.prepare_of(self.config.id()).is_some() || slot.offered().is_some()
        };
        let mut seq = self.view.max_s().max(self.execution.ordered()).max(self.floor()).next();
        while self.slots.get(seq).is_some_and(is_taken) {
            seq = seq.next();
        }
        seq
    }
}
