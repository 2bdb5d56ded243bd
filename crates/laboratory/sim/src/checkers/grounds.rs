//! What a vow depends on is durable: it is in the log when the vow is sent, and not only on its way there.
//!
//! A replica that says that it holds a certificate has to hold it after a power cut as well. That the vow itself is
//! durable is not enough: the certificate could have been written later, or never. So it has to be written before the
//! vow, because a sync can end between any two records, and it has to be durable when the vow is sent. A certificate
//! may be removed once a later one replaces it, and a batch once its view is left, so of a batch it is enough that it
//! was durable once.

use super::{Acceptance, Rule, Violation};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use synod_kernel::{Batch, Digest, ReplicaId, Seq};

/// Something in a log that vows depend on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ground {
    /// A batch, whole.
    Batch(Digest),
    /// A certificate for this acceptance.
    Proof(Acceptance),
    /// Everything up to this sequence number is settled: vows about it depend on nothing any more.
    Settled(Seq),
}

/// What is in the logs of honest replicas.
#[derive(Clone, Debug)]
pub struct Grounds {
    logs: Vec<Log>,
}

#[derive(Clone, Debug, Default)]
struct Log {
    /// Written and not synced.
    written: Vec<Ground>,
    /// What the log is being replaced by.
    replacement: Vec<Ground>,
    /// Batches that were durable at some time.
    batches: BTreeSet<Digest>,
    /// The last durable certificate for each sequence number.
    proofs: BTreeMap<Seq, Acceptance>,
    settled: Seq,
}

impl Log {
    fn hold(&mut self, grounds: Vec<Ground>) {
        for ground in grounds {
            match ground {
                Ground::Batch(digest) => _ = self.batches.insert(digest),
                Ground::Settled(seq) => self.settled = self.settled.max(seq),
                Ground::Proof(proof) => {
                    let last = self.proofs.entry(proof.seq).or_insert(proof);
                    if proof.ballot > last.ballot {
                        *last = proof;
                    }
                }
            }
        }
    }

    /// Whether `ground` is durable, or not needed because `seq` is settled.
    fn holds(&self, (seq, ground): &(Seq, Ground)) -> bool {
        *seq <= self.settled
            || match ground {
                Ground::Batch(digest) => self.batches.contains(digest) || *digest == Batch::null().digest(),
                Ground::Settled(_) => false,
                Ground::Proof(proof) => self.proofs.get(&proof.seq).is_some_and(|held| replaces(held, proof)),
            }
    }

    /// Whether `ground` is written, but not durable yet.
    fn awaits(&self, (seq, ground): &(Seq, Ground)) -> bool {
        self.written.iter().any(|written| match (written, ground) {
            (Ground::Settled(settled), _) => seq <= settled,
            (Ground::Proof(held), Ground::Proof(proof)) => replaces(held, proof),
            (Ground::Batch(_), _) | (Ground::Proof(_), _) => written == ground,
        })
    }
}

/// Whether one certificate makes another one superfluous.
fn replaces(held: &Acceptance, proof: &Acceptance) -> bool {
    held == proof || (held.seq == proof.seq && held.ballot > proof.ballot)
}

impl Grounds {
    /// The checker before anything was written, for this many replicas.
    pub fn new(replicas: usize) -> Self {
        Self { logs: vec![Log::default(); replicas] }
    }

    /// These were written to the log.
    pub fn written(&mut self, at: ReplicaId, grounds: Vec<Ground>) {
        self.logs[at.index()].written.extend(grounds);
    }

    /// Everything written to the log so far was synced.
    pub fn synced(&mut self, at: ReplicaId) {
        let log = &mut self.logs[at.index()];
        let written = std::mem::take(&mut log.written);
        log.hold(written);
    }

    /// The log is about to be replaced by records that contain these.
    pub fn replacing(&mut self, at: ReplicaId, grounds: Vec<Ground>) {
        self.logs[at.index()].replacement = grounds;
    }

    /// The log was replaced, durably.
    pub fn replaced(&mut self, at: ReplicaId) {
        let replacement = std::mem::take(&mut self.logs[at.index()].replacement);
        self.recovered(at, replacement);
    }

    /// The replica restarted from durable records that contain these. Everything else is lost.
    pub fn recovered(&mut self, at: ReplicaId, grounds: Vec<Ground>) {
        let log = &mut self.logs[at.index()];
        *log = Log { batches: std::mem::take(&mut log.batches), ..Log::default() };
        log.hold(grounds);
    }

    /// An honest replica is about to write a vow that depends on these.
    ///
    /// # Errors
    /// If one of them was not written before, and its sequence number is not settled.
    pub fn vowed(&self, at: ReplicaId, vow: &impl Debug, needs: &[(Seq, Ground)]) -> Result<(), Violation> {
        let log = &self.logs[at.index()];
        let Some((_, ground)) = needs.iter().find(|need| !log.holds(need) && !log.awaits(need)) else { return Ok(()) };
        let sentence = format!("replica {at} writes {vow:?} to its log before what it depends on: {ground:?}");
        Err(Violation::of(Rule::PersistBeforeSend, sentence))
    }

    /// An honest replica sends a vow that depends on these.
    ///
    /// # Errors
    /// If one of them is not durable, and its sequence number is not settled.
    pub fn leaves(&self, at: ReplicaId, vow: &impl Debug, needs: &[(Seq, Ground)]) -> Result<(), Violation> {
        let log = &self.logs[at.index()];
        let Some((_, ground)) = needs.iter().find(|need| !log.holds(need)) else { return Ok(()) };
        let sentence = format!("replica {at} sent {vow:?}, and its log does not hold durably: {ground:?}");
        Err(Violation::of(Rule::PersistBeforeSend, sentence))
    }
}

#[cfg(test)]
mod tests;
