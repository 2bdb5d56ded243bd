//! How much a replica does for peers that lag.
//!
//! A few bytes from a peer can make this replica send megabytes. So one rule holds for every peer, correct or not:
//! **it gets each decision once and each batch once, and all else counts against its [allowances](Allowance).** A
//! correct replica needs a second copy only if the first was lost, or came before there was room for it. The latter
//! grows with the load, so each ordered byte also pays a byte of batches back. A restart costs no second copy, because
//! a replica logs its decisions before it [reports](super::progress) them. A question beyond the allowance is dropped,
//! as if the network had lost it, and a peer that needs the answer asks again.

use crate::decisions::weight;
use crate::pbft::message::Hint;
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::Rule;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use synod_kernel::allowance::{Allowance, Rate, Rationed, UsedUp};
use synod_kernel::{Batch, Digest, Encode, ReplicaId, Seq, Target};

/// What a message costs besides its content, in bytes.
const MESSAGE_BYTES: usize = 128;
/// The bytes of batches that a peer can fetch in one status interval. This is half of the queue of its connection, so
/// that no first copy is dropped there.
const FETCHED_BYTES_MAX: usize = 16 << 20;

/// What each peer was given.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Help {
    /// The allowances that are not whole: at most five for each peer.
    allowances: BTreeMap<(ReplicaId, Rationed), Allowance>,
    /// The highest sequence number whose decision each peer was sent.
    decided: BTreeMap<ReplicaId, Seq>,
    /// The batches that each peer has fetched, as long as they are stored here.
    fetched: BTreeSet<(ReplicaId, Digest)>,
    /// The bytes of the batches that each peer has fetched in this status interval.
    fetched_bytes: BTreeMap<ReplicaId, usize>,
}

impl Help {
    /// Whether a peer has something left of its allowance for this kind of help.
    pub(crate) fn allows(&self, peer: ReplicaId, kind: Rationed) -> bool {
        self.allowances.get(&(peer, kind)).is_none_or(|allowance| allowance.is_left(Rate::ANSWERS))
    }

    /// Charges a message of so many bytes to a peer's allowance.
    pub(crate) fn charge(&mut self, peer: ReplicaId, kind: Rationed, bytes: usize) {
        self.allowances.entry((peer, kind)).or_default().charge(Rate::ANSWERS, bytes + MESSAGE_BYTES);
    }

    /// Sends a peer a hint, and charges it to the peer's allowance.
    pub(crate) fn send(&mut self, peer: ReplicaId, kind: Rationed, hint: Hint, out: &mut Out) {
        self.charge(peer, kind, hint.to_bytes().len());
        out.hint(Target::One(peer), hint);
    }

    /// Whether a peer may be sent the decision at this number.
    pub(crate) fn allows_decision(&self, peer: ReplicaId, seq: Seq) -> bool {
        self.is_new_to(peer, seq) || self.allows(peer, Rationed::Decisions)
    }

    /// A peer is sent the decision at this number, which has so many bytes.
    pub(crate) fn note_decision(&mut self, peer: ReplicaId, seq: Seq, bytes: usize) {
        if self.is_new_to(peer, seq) {
            self.decided.insert(peer, seq);
        } else {
            self.charge(peer, Rationed::Decisions, bytes);
        }
    }

    /// A batch was ordered, which pays as many bytes of batches back for each peer.
    pub(crate) fn note_batch(&mut self, batch: &Batch) {
        for ((_, kind), allowance) in &mut self.allowances {
            if *kind == Rationed::Batches {
                allowance.pass_time(Rate::ANSWERS.time_for(weight(batch)));
            }
        }
    }

    fn is_new_to(&self, peer: ReplicaId, seq: Seq) -> bool {
        self.decided.get(&peer).is_none_or(|last| seq > *last)
    }
}

impl Replica {
    /// A status interval has passed: the peers pay a part of their debts back, and get the pieces that they wait for.
    pub(crate) fn renew_allowances(&mut self, out: &mut Out) {
        for allowance in self.help.allowances.values_mut() {
            allowance.pass_time(self.config.status_interval());
        }
        self.help.allowances.retain(|_, allowance| !allowance.is_whole());
        self.help.fetched.retain(|(_, digest)| self.batches.contains(*digest));
        self.help.fetched_bytes.clear();
        self.renew_pieces(out);
    }

    /// All allowances that peers have used up here.
    pub(crate) fn used_up_allowances(&self) -> Vec<UsedUp> {
        let mut all = Vec::new();
        for (&(peer, kind), allowance) in &self.help.allowances {
            all.extend(UsedUp::after(peer, kind, allowance.wait(Rate::ANSWERS)));
        }
        all.extend(self.pieces.used_up());
        // The views on request are one allowance for all peers.
        let wait_for_view = self.config.status_interval() * self.monitor.intervals_until_view_on_request();
        for peer in self.config.membership().replicas().filter(|id| *id != self.config.id()) {
            all.extend(UsedUp::after(peer, Rationed::Views, wait_for_view));
        }
        for (peer, client) in self.config.membership().replicas().zip(self.config.replica_clients()) {
            all.extend(UsedUp::after(peer, Rationed::Requests, self.requests.wait_of_replica_client(*client)));
        }
        all
    }

    /// A peer asks for a batch or a round that it knows by its digest. It may lack the primary's proposal as well.
    pub(crate) fn on_fetch(&mut self, from: ReplicaId, digest: Digest, out: &mut Out) {
        if self.help.fetched_bytes.get(&from).is_some_and(|bytes| *bytes >= FETCHED_BYTES_MAX) {
            out.applied(Rule::DeferHelp);
            return;
        }
        let batch = self.batches.stored(digest);
        let is_first_copy = batch.is_some() && self.help.fetched.insert((from, digest));
        if !is_first_copy {
            if !self.help.allows(from, Rationed::Batches) {
                out.applied(Rule::DeferHelp);
                return;
            }
            // The search for the proposal takes time even if nothing is found.
            self.help.charge(from, Rationed::Batches, batch.map_or(0, weight));
        }
        *self.help.fetched_bytes.entry(from).or_default() += batch.map_or(0, weight);
        // The primary is not shown its own proposal.
        let is_backup = from != self.config.primary(self.view());
        if is_backup
            && let Some((_, slot)) = self.slots.range(..).rfind(|(_, slot)| slot.signed() == Some(digest))
            && let Some(proposal) = slot.shown_proposal()
        {
            if !is_first_copy {
                self.help.charge(from, Rationed::Batches, proposal.to_bytes().len());
            }
            out.hint(Target::One(from), proposal);
        }
        match batch {
            Some(batch) => out.hint(Target::One(from), Hint::Body(batch.clone())),
            None => out.applied(Rule::IgnoreUnwanted),
        }
    }
}

#[cfg(test)]
mod tests;
