//! The sequence numbers between the watermarks: h, the last stable checkpoint, and H, a window of L above it.
//! [PBFT-OSDI99 §4.2, §4.3]

use super::slot::Slot;
use crate::pbft::speculation::round::Round;
use crate::pbft::statement::{Checkpoint, Prepare, Reports};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::ops::RangeBounds;
use synod_kernel::descriptor::MAX_ROUND;
use synod_kernel::{Certificate, Digest, Seq, View};

/// The watermarks, and a [`Slot`] for each sequence number above h that something is known about.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Slots {
    /// L
    window: u64,
    /// The proof of the last stable checkpoint; none before the first.
    stable: Option<Certificate<Checkpoint>>,
    /// At most two windows above h.
    slots: BTreeMap<Seq, Slot>,
}

impl Slots {
    /// No slots yet, for a window of this length.
    pub(crate) fn new(window: u64) -> Self {
        Self { window, stable: None, slots: BTreeMap::new() }
    }

    /// The proof of the last stable checkpoint.
    pub(crate) fn stable(&self) -> Option<&Certificate<Checkpoint>> {
        self.stable.as_ref()
    }

    /// h: the last stable checkpoint. [PBFT-OSDI99 §4.3]
    pub(crate) fn low(&self) -> Seq {
        self.stable.as_ref().map_or(Seq::default(), |stable| stable.statement().seq)
    }

    /// H: the last sequence number that this replica votes for. [PBFT-OSDI99 §4.3]
    pub(crate) fn high(&self) -> Seq {
        self.low().plus(self.window)
    }

    /// Whether messages about this sequence number are kept. They are for twice the window, because others may be a
    /// checkpoint ahead, and a new view may start up to two windows above our h; this replica votes in the first
    /// window only.
    pub(crate) fn keeps(&self, seq: Seq) -> bool {
        self.low() < seq && seq <= self.low().plus(2 * self.window)
    }

    /// What is known about a sequence number.
    pub(crate) fn get(&self, seq: Seq) -> Option<&Slot> {
        self.slots.get(&seq)
    }

    /// The slot of a sequence number, to add something to it.
    pub(crate) fn at(&mut self, seq: Seq) -> &mut Slot {
        self.slots.entry(seq).or_default()
    }

    /// The slots of some sequence numbers, ascending.
    pub(crate) fn range(&self, seqs: impl RangeBounds<Seq>) -> impl DoubleEndedIterator<Item = (Seq, &Slot)> {
        self.slots.range(seqs).map(|(&seq, slot)| (seq, slot))
    }

    /// Every sequence number that something is known about.
    pub(crate) fn seqs(&self) -> Vec<Seq> {
        self.slots.keys().copied().collect()
    }

    /// The sequence numbers at which something names this batch.
    pub(crate) fn naming(&self, digest: Digest) -> Vec<Seq> {
        let names = |slot: &Slot| slot.digests().any(|named| named == digest);
        self.range(..).filter(|(_, slot)| names(slot)).map(|(seq, _)| seq).collect()
    }

    /// What a view-change message says about the numbers above h, ascending: the certificates of P that are for single
    /// batches, and the rounds and acceptances of a replica that speculates. [PBFT-OSDI99 §4.4]
    pub(crate) fn reports(&self) -> (Vec<Certificate<Prepare>>, Reports) {
        let mut alone = Vec::new();
        let mut reports = Reports::default();
        for slot in self.slots.values() {
            // A batch that is committed here is reported, too: nobody else may tell the next primary of it.
            if let Some(proof) = slot.prepared() {
                match proof.round() {
                    Some(_) => reports.prepared.push(proof.clone()),
                    None => alone.push(proof.certificate().clone()),
                }
            }
            if let Some(acceptance) = slot.accepted() {
                reports.accepted.push(acceptance);
            }
        }
        (alone, reports)
    }

    /// Notes a round of the current view, and that its batches are offered.
    pub(crate) fn open_round(&mut self, view: View, round: Round) {
        for (seq, batch) in round.batches() {
            self.at(seq).offer(view, batch);
        }
        self.at(round.last()).note_round(round);
    }

    /// The last numbers of the rounds that include this sequence number and end after it.
    pub(crate) fn rounds_over(&self, seq: Seq) -> Vec<Seq> {
        let later = self.range(seq.next()..seq.plus(MAX_ROUND as u64));
        let includes_seq = |slot: &Slot| slot.round().is_some_and(|round| round.first() <= seq);
        later.filter(|(_, slot)| includes_seq(slot)).map(|(last, _)| last).collect()
    }

    /// Forgets the votes and proposals of a view that was left.
    pub(crate) fn leave_view(&mut self) {
        for slot in self.slots.values_mut() {
            slot.leave_view();
        }
    }

    /// Moves the watermarks to a checkpoint, and returns the slots that are below them now. [PBFT-OSDI99 §4.3]
    pub(crate) fn move_to(&mut self, stable: Certificate<Checkpoint>) -> impl Iterator<Item = Slot> + use<> {
        let kept = self.slots.split_off(&stable.statement().seq.next());
        self.stable = Some(stable);
        let below = core::mem::replace(&mut self.slots, kept);
        below.into_values()
    }
}
