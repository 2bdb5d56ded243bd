//! The batches that votes name by digest: they come with a PRE-PREPARE, or are asked for.

use super::bytes::bytes_of;
use super::slot::Slot;
use crate::pbft::message::{Fact, Hint};
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::Rule;
use crate::pbft::statement::Commit;
use alloc::collections::{BTreeMap, BTreeSet};
use synod_kernel::{Batch, Certificate, Digest, Seq, Target};

/// Batches that are durable here: at most five per slot, those that the view-change messages name which
/// this replica holds, and what was proposed in the view left last, until a view is entered.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Batches {
    by_digest: BTreeMap<Digest, Batch>,
}

impl Batches {
    /// The batch with this digest. The null request is always here.
    pub(crate) fn get(&self, digest: Digest) -> Option<Batch> {
        let kept = self.by_digest.get(&digest).cloned();
        kept.or_else(|| Some(Batch::null()).filter(|null| null.digest() == digest))
    }

    /// Whether it is here.
    pub(crate) fn contain(&self, digest: Digest) -> bool {
        self.by_digest.contains_key(&digest) || Batch::null().digest() == digest
    }

    /// The batch with this digest, if it was brought here: the null request never is.
    pub(crate) fn stored(&self, digest: Digest) -> Option<&Batch> {
        self.by_digest.get(&digest)
    }

    /// All of them.
    pub(crate) fn all(&self) -> impl Iterator<Item = &Batch> {
        self.by_digest.values()
    }

    /// Keeps a batch that is durable.
    pub(crate) fn insert(&mut self, batch: Batch) {
        self.by_digest.insert(batch.digest(), batch);
    }

    /// Forgets every batch but these, and returns the bytes of the forgotten batches.
    fn retain(&mut self, named: &BTreeSet<Digest>) -> u64 {
        let forgotten = self.by_digest.values().filter(|batch| !named.contains(&batch.digest())).map(bytes_of).sum();
        self.by_digest.retain(|digest, _| named.contains(digest));
        forgotten
    }
}

impl Replica {
    /// A message about `seq` brings the batch that it names. If it is here already, nothing else waits for it.
    pub(crate) fn bring_batch(&mut self, seq: Seq, batch: Batch, out: &mut Out) {
        if self.batches.contain(batch.digest()) {
            self.advance(seq, out);
        } else if self.may_hold(seq, &batch) {
            self.take_batch(batch, out);
        } else {
            self.postpone(seq, &batch, out);
        }
    }

    /// Records a batch that is new here, and applies every rule that waited for it: at any sequence number, and to
    /// start a view.
    fn take_batch(&mut self, batch: Batch, out: &mut Out) {
        let digest = batch.digest();
        out.remember(Fact::Body(batch.clone()));
        self.batches.insert(batch);
        self.slots.naming(digest).into_iter().for_each(|seq| self.advance(seq, out));
        self.try_new_view(out);
    }

    /// A batch that was asked for.
    pub(crate) fn on_batch(&mut self, batch: Batch, out: &mut Out) {
        if self.config.is_oversized(&batch) {
            return out.applied(Rule::IgnoreBadBatch);
        }
        let digest = batch.digest();
        if self.batches.contain(digest) {
            return out.applied(Rule::IgnoreUnwanted);
        }
        let naming = self.slots.naming(digest);
        if naming.iter().any(|seq| self.may_hold(*seq, &batch)) || self.wants_for_new_view(digest) {
            self.take_batch(batch, out);
        } else if naming.is_empty() {
            out.applied(Rule::IgnoreUnwanted);
        } else {
            naming.into_iter().for_each(|seq| self.postpone(seq, &batch, out));
        }
    }

    /// Asks for a batch that was just committed and is not durable here: of those who proved to have it, so many that
    /// one is correct. The primary is not asked first, because it should have sent it. If nobody answers, everybody is
    /// asked with the next progress reports.
    pub(crate) fn fetch_committed(&self, seq: Seq, out: &mut Out) {
        let Some(proof) = self.slots.get(seq).and_then(Slot::committed) else { return };
        if seq > self.execution.ordered() && !self.batches.contain(proof.batch()) {
            self.fetch_from_signers(proof.certificate(), proof.batch(), out);
        }
    }

    /// A vote for this digest has come. If f+1 backups have cast such votes and this replica lacks the proposal, it
    /// asks them at once: one of them is correct, and a faulty primary would send the proposal too late or never.
    pub(super) fn repair(&mut self, seq: Seq, digest: Digest, out: &mut Out) {
        let lacks = |slot: &&Slot| slot.committed().is_none() && !slot.has_asked() && !self.has_proposal(slot);
        let Some(slot) = self.slots.get(seq).filter(lacks) else { return };
        let (mut voters, needed) = (slot.voters(digest), self.config.membership().weak());
        voters.retain(|id| *id != self.config.id() && *id != self.config.primary(self.view()));
        if voters.len() >= needed && self.config.repairs() {
            out.applied(Rule::Repair);
            self.slots.at(seq).note_asked();
            voters.into_iter().take(needed).for_each(|id| out.hint(Target::One(id), Hint::Fetch(digest)));
        }
    }

    /// Whether the primary's proposal is here, with the round or the batch that it names.
    fn has_proposal(&self, slot: &Slot) -> bool {
        slot.round().is_some() || slot.signed().is_some_and(|digest| self.batches.contain(digest))
    }

    /// Asks f+1 backups that have signed these commits for a batch.
    pub(crate) fn fetch_from_signers(&self, certificate: &Certificate<Commit>, digest: Digest, out: &mut Out) {
        let (own, primary) = (self.config.id(), self.config.primary(self.view()));
        let peers = certificate.signers().filter(|&id| id != own && id != primary);
        peers.take(self.config.membership().weak()).for_each(|id| out.hint(Target::One(id), Hint::Fetch(digest)));
    }

    /// Asks everybody for a batch that is named here and not durable here.
    pub(crate) fn fetch_missing(&mut self, seq: Seq, out: &mut Out) {
        let Some(slot) = self.slots.get(seq).filter(|_| seq > self.execution.ordered()) else { return };
        let named = slot.decided().or(slot.proposed());
        if let Some(digest) = named.filter(|&digest| !self.batches.contain(digest)) {
            out.hint(Target::Others, Hint::Fetch(digest));
        }
    }

    /// Forgets batches that nothing names any more. A batch that this replica prepared without a certificate may go
    /// when its view is left: whoever puts a certificate into a view-change message holds the batch, unless another
    /// batch is decided at that number.
    pub(crate) fn forget_batches(&mut self) {
        let named = self.slots.range(..).flat_map(|(seq, slot)| slot.digests().map(move |digest| (seq, digest)));
        let held = named.filter(|(seq, digest)| self.batches.stored(*digest).is_some_and(|it| self.may_hold(*seq, it)));
        let mut named: BTreeSet<Digest> = held.map(|(_, digest)| digest).collect();
        named.extend(self.named_in_view_changes());
        self.bytes.obsolete += self.batches.retain(&named);
    }
}
