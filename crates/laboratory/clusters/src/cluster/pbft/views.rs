//! What a new view must propose, computed a second time from its view-change messages. [PBFT-OSDI99 §4.4]
//!
//! This uses neither the replica's own function nor its types, which cannot hold anything else: both are under test.

use std::collections::BTreeMap;
use synod_kernel::{Batch, Digest, Membership, Signed};
use synod_protocols::pbft::NewView;

/// A NEW-VIEW message in plain numbers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Claim {
    pub(super) members: u64,
    pub(super) tolerated: u64,
    pub(super) view: u64,
    pub(super) primary: u64,
    pub(super) view_changes: BTreeMap<u64, Told>,
    /// O: sequence numbers and digests, in order.
    pub(super) proposals: Vec<(u64, Digest)>,
}

/// A view-change message.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Told {
    pub(super) stable: u64,
    /// Sequence number, view and digest of each prepared batch.
    pub(super) prepared: Vec<(u64, u64, Digest)>,
    /// The same of each batch that its author has accepted last.
    pub(super) accepted: Vec<(u64, u64, Digest)>,
}

impl Claim {
    pub(super) fn of(message: &Signed<NewView>, members: &Membership) -> Self {
        let new_view = message.statement();
        let view_changes = new_view.view_changes().iter().map(|view_change| {
            let message = view_change.statement();
            let prepared = message.all_prepared().map(|proof| (proof.seq().get(), proof.view().get(), proof.batch()));
            let accepted = message.reports().accepted.iter().map(|it| (it.seq.get(), it.view.get(), it.digest));
            let told =
                Told { stable: message.stable_seq().get(), prepared: prepared.collect(), accepted: accepted.collect() };
            (u64::from(view_change.signer().get()), told)
        });
        let proposals = new_view.proposals().iter().map(|vote| (vote.statement().seq.get(), vote.statement().digest));
        Self {
            members: u64::from(members.size()),
            tolerated: u64::from(members.tolerated()),
            view: new_view.view().get(),
            primary: u64::from(message.signer().get()),
            view_changes: view_changes.collect(),
            proposals: proposals.collect(),
        }
    }

    /// Checks the message.
    ///
    /// # Errors
    /// What is wrong, as the end of a sentence.
    pub(super) fn check(&self) -> Result<(), String> {
        let wrong = |what: String| Err(format!("a NEW-VIEW for view {} {what}", self.view));
        let told = self.view_changes.len() as u64;
        let needed = (self.members + self.tolerated) / 2 + 1;
        if told < needed {
            return wrong(format!("with view-change messages of {told} of {needed} replicas"));
        }
        if self.primary != self.view % self.members {
            return wrong(format!("by replica {}, whose turn it is not", self.primary));
        }
        let due = self.due();
        if due != self.proposals {
            return wrong(format!(
                "that proposes {:?} where {due:?} follows from its view-change messages",
                self.proposals
            ));
        }
        Ok(())
    }

    /// O: every number from the highest stable checkpoint to the highest one with a certificate or with f+1
    /// acceptances. Each has the batch of the highest view, a certificate's before any other, or the null request.
    fn due(&self) -> Vec<(u64, Digest)> {
        let stable = self.view_changes.values().map(|told| told.stable).max().unwrap_or(0);
        let prepared = self.view_changes.values().flat_map(|told| told.prepared.iter().copied());
        let accepted = || self.view_changes.values().flat_map(|told| told.accepted.iter().copied());
        let is_supported = |&(seq, view, digest): &(u64, u64, Digest)| {
            accepted().filter(|other| (other.0, other.2) == (seq, digest) && other.1 >= view).count() as u64
                > self.tolerated
        };
        let mut supported: Vec<(u64, u64, Digest)> = accepted().filter(is_supported).collect();
        supported.sort_by_key(|(.., digest)| *digest);
        let candidates: Vec<(u64, u64, Digest)> = prepared.chain(supported).collect();
        let last = candidates.iter().map(|(seq, ..)| *seq).max().unwrap_or(0);
        let of_slot = |slot: u64| {
            let first_of_highest =
                candidates.iter().rev().filter(|(seq, ..)| *seq == slot).max_by_key(|(_, view, _)| *view);
            (slot, first_of_highest.map_or(Batch::null().digest(), |(.., digest)| *digest))
        };
        (stable + 1..=last).map(of_slot).collect()
    }
}
