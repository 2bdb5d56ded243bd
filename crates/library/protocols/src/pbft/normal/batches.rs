//! The batches that votes name by digest: they come with a PRE-PREPARE, or are asked for.

use super::bytes::bytes_of;
use super::slot::Slot;
use crate::pbft::message::{Fact, Hint};
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::Rule;
use crate::pbft::statement::Commit;
use alloc::collections::{BTreeMap, BTreeSet};
use synod_kernel::{Batch, Certificate, Digest, Seq, Target};

/// The batches that are durable here. These are at most five for each slot, the batches that the held view-change
/// messages name, and, until a view is entered, the proposals of the view that was left last.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Batches {
    by_digest: BTreeMap<Digest, Batch>,
}

impl Batches {
    /// The batch with this digest. The null request is always here.
    pub(crate) fn get(&self, digest: Digest) -> Option<Batch> {
        if let Some(batch) = self.by_digest.get(&digest) {
            return Some(batch.clone());
        }
        let null = Batch::null();
        if null.digest() == digest { Some(null) } else { None }
    }

    /// Whether the batch with this digest is here.
    pub(crate) fn contains(&self, digest: Digest) -> bool {
        self.by_digest.contains_key(&digest) || Batch::null().digest() == digest
    }

    /// The batch with this digest, if it is stored. Unlike [`Self::get`], this never supplies the null request.
    pub(crate) fn stored(&self, digest: Digest) -> Option<&Batch> {
        self.by_digest.get(&digest)
    }

    /// All stored batches.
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
    /// A message about `seq` has brought the batch that it names. If the batch was here before, the rules at other
    /// numbers have seen it, and only those at `seq` have to be tried.
    pub(crate) fn receive_batch(&mut self, seq: Seq, batch: Batch, out: &mut Out) {
        if self.batches.contains(batch.digest()) {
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
        // The record comes before the votes, so that the gate holds them back until the batch is durable.
        out.remember(Fact::Body(batch.clone()));
        self.batches.insert(batch);
        for seq in self.slots.naming(digest) {
            self.advance(seq, out);
        }
        self.try_new_view(out);
    }

    /// A batch that was asked for.
    pub(crate) fn on_batch(&mut self, batch: Batch, out: &mut Out) {
        if self.config.is_oversized(&batch) {
            out.applied(Rule::IgnoreBadBatch);
            return;
        }
        let digest = batch.digest();
        // Several peers are asked for a batch, and each further copy would be logged again.
        if self.batches.contains(digest) {
            out.applied(Rule::IgnoreUnwanted);
            return;
        }
        // Any peer can send any batch, so a batch is taken only if a slot or the next view names its digest.
        let naming = self.slots.naming(digest);
        let is_wanted_by_slot = naming.iter().any(|seq| self.may_hold(*seq, &batch));
        if is_wanted_by_slot || self.wants_for_new_view(digest) {
            self.take_batch(batch, out);
            self.fetch_more_for_new_view(out);
        } else if naming.is_empty() {
            out.applied(Rule::IgnoreUnwanted);
        } else {
            for seq in naming {
                self.postpone(seq, &batch, out);
            }
        }
    }

    /// Asks the signers of its certificate for a batch that was just committed and is not durable here. If nobody
    /// answers, all peers are asked in the next status intervals.
    pub(crate) fn fetch_committed(&self, seq: Seq, out: &mut Out) {
        let Some(proof) = self.slots.get(seq).and_then(Slot::committed) else { return };
        if seq > self.execution.ordered() && !self.batches.contains(proof.batch()) {
            self.fetch_from_signers(proof.certificate(), proof.batch(), out);
        }
    }

    /// A vote for this digest has come. If f+1 backups have cast such votes and this replica lacks the proposal, it
    /// asks them at once: one of them is correct, and a faulty primary would send the proposal too late or never.
    pub(super) fn repair(&mut self, seq: Seq, digest: Digest, out: &mut Out) {
        let Some(slot) = self.slots.get(seq) else { return };
        if slot.committed().is_some() || slot.has_asked() || self.has_proposal(slot) {
            return;
        }
        let primary = self.config.primary(self.view());
        let mut voters = slot.voters(digest);
        // The primary is not among those who are asked, because it may be the one that withholds the proposal.
        voters.retain(|id| *id != self.config.id() && *id != primary);
        let needed = self.config.membership().weak();
        if voters.len() < needed || !self.config.repairs() {
            return;
        }
        out.applied(Rule::Repair);
        // Otherwise each further vote would have the batch sent again.
        self.slots.at(seq).note_asked();
        for voter in voters.into_iter().take(needed) {
            out.hint(Target::One(voter), Hint::Fetch(digest));
        }
    }

    /// Whether the primary's proposal is here, with the round or the batch that it names.
    fn has_proposal(&self, slot: &Slot) -> bool {
        slot.round().is_some() || slot.signed().is_some_and(|digest| self.batches.contains(digest))
    }

    /// Asks f+1 backups that have signed these commits for a batch, so that a correct replica is among them.
    pub(crate) fn fetch_from_signers(&self, certificate: &Certificate<Commit>, digest: Digest, out: &mut Out) {
        // The primary is not asked, because it should have sent the batch already.
        let primary = self.config.primary(self.view());
        let backups = certificate.signers().filter(|&id| id != self.config.id() && id != primary);
        for backup in backups.take(self.config.membership().weak()) {
            out.hint(Target::One(backup), Hint::Fetch(digest));
        }
    }

    /// Asks everybody for a batch that is named here and not durable here.
    pub(crate) fn fetch_missing(&mut self, seq: Seq, out: &mut Out) {
        if seq <= self.execution.ordered() {
            return;
        }
        let Some(slot) = self.slots.get(seq) else { return };
        let Some(digest) = slot.decided_or_proposed() else { return };
        // Further copies of a batch for which there is no room yet would only use up this replica's allowances.
        let has_to_wait =
            self.bytes.is_postponed(seq) && slot.decided().is_none() && seq > self.execution.ordered().next();
        if !self.batches.contains(digest) && !has_to_wait {
            out.hint(Target::Others, Hint::Fetch(digest));
        }
    }

    /// Forgets the batches that nothing names any more.
    ///
    /// A batch for which this replica has sent PREPARE, but has no certificate, may go when its view is left. A replica
    /// that puts a certificate into its view-change message holds the batch, unless another batch is decided there.
    pub(crate) fn forget_batches(&mut self) {
        let mut named = BTreeSet::new();
        for (seq, slot) in self.slots.range(..) {
            for digest in slot.digests() {
                if let Some(batch) = self.batches.stored(digest)
                    && self.may_hold(seq, batch)
                {
                    named.insert(digest);
                }
            }
        }
        // The next primary fetches the batches for O before any slot names them, and needs them to start its view.
        named.extend(self.named_in_view_changes());
        let forgotten_bytes = self.batches.retain(&named);
        self.bytes.obsolete += forgotten_bytes;
    }
}
