//! The batches that votes name by digest: they come with a PRE-PREPARE, or are asked for.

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

    /// Forgets every batch but these.
    fn retain(&mut self, named: &BTreeSet<Digest>) {
        self.by_digest.retain(|digest, _| named.contains(digest));
    }
}

impl Replica {
    /// A message about `seq` brings the batch that it names. If it is here already, nothing else waits for it.
    pub(crate) fn bring_batch(&mut self, seq: Seq, batch: Batch, out: &mut Out) {
        if self.batches.contain(batch.digest()) {
            self.advance(seq, out);
        } else {
            self.take_batch(batch, out);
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
        let is_named = || !self.slots.naming(digest).is_empty();
        let is_in_view_change = || self.named_in_view_changes().any(|named| named == digest);
        if self.batches.contain(digest) || !(is_named() || is_in_view_change()) {
            return out.applied(Rule::IgnoreUnwanted);
        }
        self.take_batch(batch, out);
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
    /// when its view is left: whoever puts a certificate into a view-change message holds the batch.
    pub(crate) fn forget_batches(&mut self) {
        let mut named: BTreeSet<Digest> = self.slots.range(..).flat_map(|(_, slot)| slot.digests()).collect();
        named.extend(self.named_in_view_changes());
        self.batches.retain(&named);
    }
}
