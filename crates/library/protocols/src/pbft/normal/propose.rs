//! When the primary proposes, and what: the requests that wait, as one batch. [PBFT-OSDI99 §4.2]
//!
//! A request that arrives while everything in flight is prepared leaves at once, unless other clients are about to ask
//! ([`super::gathering`]). Until then, what arrives waits, so that batches grow with the load by themselves: under a
//! high one, many requests share their votes and syncs. Only batches that are large by then use the pipeline to its
//! depth. [PBFT-TOCS02 "batching"]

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
        self.slots.range(first..).take_while(move |(seq, _)| *seq <= last).filter(move |(_, slot)| !is_prepared(slot))
    }

    /// Whether another batch may leave after those in flight, of which the last is `last`: a large one as far as the
    /// pipeline allows, a small one only when everything before it is prepared here. More small ones would cost every
    /// replica the votes and the syncs of a large one each (decision 0006). A batch that was offered is out of the way
    /// as soon as it is answered here, but its bytes count until it is committed, so that slow links slow the primary
    /// down. Any other batch counts until it is executed, so that requests wait where their clients take turns, and not
    /// in front of a slow service.
    fn may_propose(&self, last: Seq) -> bool {
        let answered = self.speculation.answered();
        let unexecuted = last.get().saturating_sub(self.execution.executed().max(answered).get());
        unexecuted < self.throttle.pipeline(self.config.pipeline())
            && (answered <= self.execution.ordered() || self.has_bytes_left(last))
            && (self.requests.has_large_batch(self.config.batch_bytes())
                || self.unprepared(last).all(|(seq, slot)| seq <= answered && slot.offered().is_some()))
    }

    /// Whether the batches in flight, of which the last is `last`, have fewer bytes than a full pipeline.
    pub(crate) fn has_bytes_left(&self, last: Seq) -> bool {
        let in_flight = self.slots.range(self.execution.ordered().next()..).take_while(|(seq, _)| *seq <= last);
        let batches = in_flight.filter_map(|(_, slot)| self.batches.stored(slot.proposed()?));
        let bytes: usize = batches.flat_map(Batch::requests).map(Request::size).sum();
        (bytes as u64) < self.config.pipeline().saturating_mul(self.config.batch_bytes() as u64)
    }

    /// The primary gives waiting requests a number, as far as pipeline and window allow. [PBFT-OSDI99 §4.2, TOCS02
    /// "batching"]
    pub(crate) fn propose(&mut self, out: &mut Out) {
        while self.is_active_primary() {
            self.start_round(out);
            let seq = self.next_free();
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
                    self.rounds.want_if(self.puts_round_off());
                    return self.start_round(out);
                }
            }
            if !self.may_propose(seq.minus(1)) || self.waits_for_clients(out) {
                return;
            }
            let batch = self.requests.next_batch(self.throttle.requests_max(), self.config.batch_bytes());
            let Some(batch) = batch else { return };
            self.gather_after(seq, &batch, out);
            if self.is_to_be_offered(seq, &batch) {
                self.offer(seq, batch, out);
                continue;
            }
            let vote = self.config.sign(Prepare { view: self.view(), seq, digest: batch.digest() });
            self.slots.at(seq).accept(vote.clone());
            self.note_own_prepare();
            out.applied(Rule::Propose);
            self.batches.insert(batch.clone());
            out.vow(Target::Others, Vow::PrePrepare(PrePrepare::new(vote, batch)));
            self.advance(seq, out);
        }
    }

    /// The primary brings the next checkpoint about, unless requests wait or batches are in flight.
    pub(crate) fn propose_null_if_idle(&mut self, out: &mut Out) {
        let seq = self.next_free();
        if self.is_active_primary() && seq == self.execution.ordered().next() && self.requests.waiting() == 0 {
            self.sign_null_requests(seq, out);
        }
    }

    /// Whether the votes for a batch can be put off, or had better be shared with offered batches before it.
    fn is_to_be_offered(&self, seq: Seq, batch: &Batch) -> bool {
        self.config.speculates()
            && (batch.speculative_requests() > 0 || self.unprepared(seq).any(|(_, slot)| slot.offered().is_some()))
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
