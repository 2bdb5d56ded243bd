//! Bounds the window in bytes, so that it cannot hold a batch of the largest size at every sequence number.
//!
//! # The rules
//! The *distance* of a sequence number is how far it lies above the last batch that a replica has ordered.
//!
//! 1. **Reach.** A backup takes a batch, and votes for it, only if its bytes times its distance are within the reach.
//!    The next batch in order is always within the reach, and no batch at a distance of more than a window. A batch
//!    beyond the reach is dropped, and fetched later.
//! 2. **Interval.** Once the ordered batches of a checkpoint interval have their bytes, a backup takes no further batch
//!    in that interval but the null request. This does not apply to the batches that a view begins with.
//! 3. **Decisions.** A replica always takes a batch that is decided. Once it has ordered that batch, it keeps no
//!    other batch for that number.
//! 4. **The primary** uses half of the reach, because backups may lag. It counts its own proposals towards the
//!    interval, and fills the rest of a full interval with null requests.
//!
//! A replica that does not take a batch behaves as if the batch had been lost, so safety does not depend on these
//! rules. docs/auditing/protocol.md has the arguments for the bound and for progress.
//!
//! Deviation: [PBFT-OSDI99 §4.2] bounds only the sequence numbers.

use super::slot::Slot;
use crate::pbft::message::{Hint, Vow};
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::Rule;
use crate::pbft::statement::Prepare;
use alloc::collections::BTreeMap;
use synod_kernel::descriptor::Parameters;
use synod_kernel::request::REQUEST_MEMORY;
use synod_kernel::{Batch, Digest, Seq, Target};

/// The two bounds on the bytes of the batches in the window. Each request counts with the memory that it takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ByteBounds {
    /// The bytes of the batches in one checkpoint interval, after which only null requests follow.
    pub interval: u64,
    /// The bytes of a batch times its distance from the last ordered batch, at most.
    pub reach: u64,
}

impl ByteBounds {
    /// The bounds of the edition for a cluster with these parameters.
    pub fn of(parameters: &Parameters) -> Self {
        Self::for_pipeline(parameters.pipeline.saturating_mul(parameters.batch_bytes.into()))
    }

    /// The bounds for a pipeline of `bytes` bytes.
    pub fn for_pipeline(bytes: u64) -> Self {
        Self { interval: bytes.saturating_mul(4), reach: bytes.saturating_add(bytes / 2) }
    }

    fn reaches(&self, bytes: u64, distance: u64) -> bool {
        // The next batch in order may have any size, or a large request would never be ordered.
        distance <= 1 || bytes.saturating_mul(distance) <= self.reach
    }
}

/// The bytes of memory that `count` requests with a total size of `bytes` take.
fn bytes_of_requests(count: usize, bytes: usize) -> u64 {
    (bytes + count * REQUEST_MEMORY) as u64
}

/// The bytes of memory that a batch takes.
pub(crate) fn bytes_of(batch: &Batch) -> u64 {
    bytes_of_requests(batch.requests().len(), batch.requests().iter().map(synod_kernel::Request::size).sum())
}

/// What a replica has to remember to keep its window within the byte bounds.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct WindowBytes {
    /// The last batch that was counted.
    last_counted: Seq,
    /// The bytes of the ordered batches in the checkpoint interval of that batch.
    in_interval: u64,
    /// The numbers whose batches were beyond the bounds, each with the bytes of its batch. At most one for each slot.
    postponed: BTreeMap<Seq, u64>,
    /// How far this replica had ordered when it last looked at the postponed batches.
    reviewed: Seq,
    /// The bytes of the batches that are forgotten and still in the log.
    pub(crate) obsolete: u64,
}

impl WindowBytes {
    /// Whether the batch for this number was beyond the bounds, and has not come within them since.
    pub(super) fn is_postponed(&self, seq: Seq) -> bool {
        self.postponed.contains_key(&seq)
    }
}

/// What the bounds let the primary propose next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ProposalRoom {
    /// The requests that wait.
    Requests,
    /// Only the null request, because the interval is full.
    Null,
    /// Nothing, until more batches are ordered.
    Nothing,
}

impl Replica {
    /// The batch at the next number was handed to the service.
    pub(crate) fn count_ordered(&mut self, seq: Seq, batch: &Batch) {
        if self.config.byte_bounds().is_none() {
            return;
        }
        self.bytes.in_interval = self.ordered_bytes_before(seq) + bytes_of(batch);
        self.bytes.last_counted = seq;
        // No other batch can be decided at this number any more, so any other that the slot names may go.
        let is_rival = |digest: Digest| digest != batch.digest() && self.batches.stored(digest).is_some();
        if self.slots.get(seq).is_some_and(|slot| slot.digests().any(is_rival)) {
            self.forget_batches();
        }
    }

    /// The first number of the checkpoint interval that has this number.
    fn interval_of(&self, seq: Seq) -> Seq {
        let position = seq.minus(1).get() % self.config.checkpoint_interval();
        seq.minus(position)
    }

    /// The bytes of the ordered batches in the interval of a number that is not ordered yet.
    fn ordered_bytes_before(&self, seq: Seq) -> u64 {
        let is_same_interval = (self.interval_of(seq)..seq).contains(&self.bytes.last_counted);
        if is_same_interval { self.bytes.in_interval } else { 0 }
    }

    fn distance(&self, seq: Seq) -> u64 {
        seq.get().saturating_sub(self.execution.ordered().get())
    }

    /// Whether the first two rules of this module allow a batch of `bytes` bytes at this number.
    fn has_room(&self, bounds: ByteBounds, seq: Seq, bytes: u64) -> bool {
        let distance = self.distance(seq);
        let is_within_reach = distance <= self.config.window() && bounds.reaches(bytes, distance);
        if !is_within_reach {
            return false;
        }
        // The batches of O may be decided, so the view has to carry them over even into a full interval.
        if seq <= self.view.max_s() {
            return true;
        }
        distance > 0 && self.ordered_bytes_before(seq) < bounds.interval
    }

    /// Whether the bounds let this replica vote for a batch at this number.
    fn is_within_bounds(&self, seq: Seq, batch: &Batch) -> bool {
        let Some(bounds) = self.config.byte_bounds() else { return true };
        let Some(slot) = self.slots.get(seq) else { return true };
        // A decided batch has to be executed, and a batch to which this replica is bound has to be there for the next
        // view change. So the bounds hold for neither.
        batch.is_null()
            || slot.decided() == Some(batch.digest())
            || slot.is_bound_to(self.config.id(), batch.digest())
            || self.has_room(bounds, seq, bytes_of(batch))
    }

    /// Whether the batch with this digest is here, and the bounds let this replica vote for it at this number.
    pub(crate) fn has_batch_for(&self, seq: Seq, digest: Digest) -> bool {
        match self.batches.stored(digest) {
            Some(batch) => self.is_within_bounds(seq, batch),
            // The null request is here without being stored.
            None => self.batches.contains(digest),
        }
    }

    /// Whether this replica may hold a batch for this number.
    pub(crate) fn may_hold(&self, seq: Seq, batch: &Batch) -> bool {
        if self.config.byte_bounds().is_none() {
            return true;
        }
        let Some(slot) = self.slots.get(seq) else { return true };
        match slot.decided() {
            Some(decided) => decided == batch.digest(),
            // A strong quorum has committed the unknown digest, so a batch with that digest is decided.
            None => slot.unknown() == Some(batch.digest()) || self.is_within_bounds(seq, batch),
        }
    }

    /// Notes that the batch for this number is beyond the bounds.
    pub(crate) fn postpone(&mut self, seq: Seq, batch: &Batch, out: &mut Out) {
        out.applied(Rule::IgnoreOutsideWindow);
        self.bytes.postponed.insert(seq, bytes_of(batch));
    }

    /// Postpones a proposed batch that is beyond the bounds although this replica holds it, either because another
    /// number names the batch or from before a restart.
    pub(crate) fn postpone_if_beyond(&mut self, seq: Seq) {
        if self.config.byte_bounds().is_none() {
            return;
        }
        let Some(digest) = self.slots.get(seq).and_then(Slot::proposed) else { return };
        let Some(batch) = self.batches.stored(digest) else { return };
        if !self.is_within_bounds(seq, batch) {
            self.bytes.postponed.insert(seq, bytes_of(batch));
        }
    }

    /// Ends each step. Writes the log anew if it has an interval's bytes of forgotten batches.
    pub(crate) fn keep_within_bounds(&mut self, out: &mut Out) {
        let Some(bounds) = self.config.byte_bounds() else { return };
        self.resume_postponed(bounds, out);
        if self.bytes.obsolete >= bounds.interval {
            self.compact(out);
        }
    }

    /// Looks at the postponed batches again if more batches have been ordered, which shortens their distances.
    fn resume_postponed(&mut self, bounds: ByteBounds, out: &mut Out) {
        // A batch that is resumed can be ordered at once, and so bring further batches within the bounds.
        while self.bytes.reviewed != self.execution.ordered() {
            self.bytes.reviewed = self.execution.ordered();
            for (seq, bytes) in core::mem::take(&mut self.bytes.postponed) {
                self.resume_batch(bounds, seq, bytes, out);
            }
        }
    }

    /// Votes for a postponed batch of `bytes` bytes, or asks for it, if it has come within the bounds.
    fn resume_batch(&mut self, bounds: ByteBounds, seq: Seq, bytes: u64, out: &mut Out) {
        let Some(slot) = self.slots.get(seq) else { return };
        let Some(digest) = slot.proposed() else { return };
        if !self.has_room(bounds, seq, bytes) {
            self.bytes.postponed.insert(seq, bytes);
            return;
        }
        if self.batches.contains(digest) {
            self.advance(seq, out);
            return;
        }
        if slot.decided().is_some() {
            // The signers of the decision have been asked already.
            return;
        }
        if self.config.is_primary(self.view()) {
            self.fetch_missing(seq, out);
        } else {
            out.hint(Target::One(self.config.primary(self.view())), Hint::Fetch(digest));
        }
    }

    /// What the primary may propose at the next free number.
    pub(crate) fn allowed_at(&self, seq: Seq) -> ProposalRoom {
        let Some(bounds) = self.config.byte_bounds() else { return ProposalRoom::Requests };
        let (count, bytes) = self.requests.next_size(self.config.batch_bytes());
        if count == 0 {
            return ProposalRoom::Requests;
        }
        // The primary counts all that a backup can have ordered before `seq`, so no backup finds the interval full.
        if self.ordered_bytes_before(seq) + self.unordered_bytes_before(seq) >= bounds.interval {
            return ProposalRoom::Null;
        }
        // The bytes count twice, because the primary keeps to half of the reach: backups may lag behind it.
        let is_within_reach = bounds.reaches(2 * bytes_of_requests(count, bytes), self.distance(seq));
        if is_within_reach { ProposalRoom::Requests } else { ProposalRoom::Nothing }
    }

    /// The bytes of the batches before `seq` in its checkpoint interval that are not ordered yet.
    fn unordered_bytes_before(&self, seq: Seq) -> u64 {
        let first_unordered = self.execution.ordered().next();
        let first = self.interval_of(seq).max(first_unordered).min(seq);
        let digests = self.slots.range(first..seq).filter_map(|(_, slot)| slot.decided_or_proposed());
        digests.filter_map(|digest| self.batches.stored(digest)).map(bytes_of).sum()
    }

    /// The primary proposes the null request at the next free number. Where replicas speculate, many of them share one
    /// round of votes. Otherwise this goes on to the end of the interval.
    pub(crate) fn propose_null(&mut self, first: Seq, out: &mut Out) {
        if self.config.speculates() {
            self.offer(first, Batch::null(), out);
        } else {
            self.sign_null_requests(first, out);
        }
    }

    /// The primary proposes the null request from the next free number to the end of its interval, each with a vote of
    /// its own. Backups take that in every mode, whereas they take an offer only if they speculate.
    pub(super) fn sign_null_requests(&mut self, first: Seq, out: &mut Out) {
        let mut seq = first;
        while self.interval_of(seq) == self.interval_of(first) && seq <= self.slots.high() {
            let vote = self.config.sign(Prepare { view: self.view(), seq, digest: Batch::null().digest() });
            self.slots.at(seq).set_proposal(vote.clone());
            out.applied(Rule::Propose);
            // Backups refuse a PRE-PREPARE with the null request, so the vote is logged and then sent as a hint.
            out.bind(Vow::Prepare(vote.clone()));
            out.hint(Target::Others, Hint::Proposal(vote));
            self.count_votes(seq, out);
            seq = self.next_free();
        }
        self.execute_ready(out);
    }
}
