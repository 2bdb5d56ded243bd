//! The durability prerequisites of a vow hold: the records that it depends on are synced before it is sent.
//!
//! A replica that says that it holds a certificate has to hold it after a power cut as well. That the vow itself is
//! durable is not enough: the certificate could have been written later, or never. So it has to be written before the
//! vow, because a sync can end between any two records, and it has to be durable when the vow is sent. A certificate
//! may be removed once a later one replaces it, and a batch once its view is left, so of a batch it is enough that it
//! was durable once.
//!
//! A report of progress has a prerequisite, too: the decision that it names. Peers ration further copies of a decision,
//! so a replica that restarts must not need one again that it has reported.

use super::{Acceptance, Rule, Violation};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use synod_kernel::{Batch, Digest, ReplicaId, Seq};

/// Something that has to be durable in the log before a message that depends on it is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Prerequisite {
    /// A batch, whole.
    Batch(Digest),
    /// A certificate for this acceptance.
    Proof(Acceptance),
    /// A stable checkpoint: vows about sequence numbers up to this one have no prerequisites any more.
    Stable(Seq),
    /// The decision at this sequence number, or at a later one.
    Decision(Seq),
}

/// The checker, which knows the prerequisites in the log of each honest replica.
#[derive(Clone, Debug)]
pub struct Prerequisites {
    logs: Vec<Log>,
}

#[derive(Clone, Debug, Default)]
struct Log {
    /// Written and not synced.
    written: Vec<Prerequisite>,
    /// What the log is being replaced by.
    replacement: Vec<Prerequisite>,
    /// Batches that were durable at some time.
    batches: BTreeSet<Digest>,
    /// The last durable certificate for each sequence number.
    proofs: BTreeMap<Seq, Acceptance>,
    stable: Seq,
    /// The last decision that was durable at some time, in the log or as part of a state.
    decided: Seq,
}

impl Log {
    fn hold(&mut self, prerequisites: Vec<Prerequisite>) {
        for prerequisite in prerequisites {
            match prerequisite {
                Prerequisite::Batch(digest) => _ = self.batches.insert(digest),
                Prerequisite::Stable(seq) => self.stable = self.stable.max(seq),
                Prerequisite::Decision(seq) => self.decided = self.decided.max(seq),
                Prerequisite::Proof(proof) => {
                    let last = self.proofs.entry(proof.seq).or_insert(proof);
                    if proof.ballot > last.ballot {
                        *last = proof;
                    }
                }
            }
        }
    }

    /// Whether `prerequisite` is durable, or not needed because a stable checkpoint covers `seq`.
    fn holds(&self, (seq, prerequisite): &(Seq, Prerequisite)) -> bool {
        *seq <= self.stable
            || match prerequisite {
                Prerequisite::Batch(digest) => self.batches.contains(digest) || *digest == Batch::null().digest(),
                Prerequisite::Stable(_) => false,
                Prerequisite::Decision(seq) => *seq <= self.decided,
                Prerequisite::Proof(proof) => self.proofs.get(&proof.seq).is_some_and(|held| replaces(held, proof)),
            }
    }

    /// Whether `prerequisite` is written, but not durable yet.
    fn awaits(&self, (seq, prerequisite): &(Seq, Prerequisite)) -> bool {
        self.written.iter().any(|written| match (written, prerequisite) {
            (Prerequisite::Stable(stable), _) => seq <= stable,
            (Prerequisite::Proof(held), Prerequisite::Proof(proof)) => replaces(held, proof),
            (Prerequisite::Batch(_) | Prerequisite::Proof(_) | Prerequisite::Decision(_), _) => written == prerequisite,
        })
    }
}

/// Whether one certificate makes another one superfluous.
fn replaces(held: &Acceptance, proof: &Acceptance) -> bool {
    held == proof || (held.seq == proof.seq && held.ballot > proof.ballot)
}

impl Prerequisites {
    /// The checker before anything was written, for this many replicas.
    pub fn new(replicas: usize) -> Self {
        Self { logs: vec![Log::default(); replicas] }
    }

    /// These prerequisites were written to the log.
    pub fn written(&mut self, at: ReplicaId, prerequisites: Vec<Prerequisite>) {
        self.logs[at.index()].written.extend(prerequisites);
    }

    /// Everything written to the log so far was synced.
    pub fn synced(&mut self, at: ReplicaId) {
        let log = &mut self.logs[at.index()];
        let written = std::mem::take(&mut log.written);
        log.hold(written);
    }

    /// The log is about to be replaced by records that contain these prerequisites.
    pub fn replacing(&mut self, at: ReplicaId, prerequisites: Vec<Prerequisite>) {
        self.logs[at.index()].replacement = prerequisites;
    }

    /// The log was replaced, durably.
    pub fn replaced(&mut self, at: ReplicaId) {
        let replacement = std::mem::take(&mut self.logs[at.index()].replacement);
        self.recovered(at, replacement);
    }

    /// The replica restarted from durable records that contain these prerequisites. Everything else is lost.
    pub fn recovered(&mut self, at: ReplicaId, prerequisites: Vec<Prerequisite>) {
        let log = &mut self.logs[at.index()];
        *log = Log { batches: std::mem::take(&mut log.batches), decided: log.decided, ..Log::default() };
        log.hold(prerequisites);
    }

    /// The replica goes on from the durable state after this sequence number.
    pub fn adopted(&mut self, at: ReplicaId, seq: Seq) {
        self.logs[at.index()].hold(vec![Prerequisite::Decision(seq)]);
    }

    /// An honest replica is about to write a vow that depends on the prerequisites in `needs`.
    ///
    /// # Errors
    /// If one of them was not written before, and no stable checkpoint covers its sequence number.
    pub fn vowed(&self, at: ReplicaId, vow: &impl Debug, needs: &[(Seq, Prerequisite)]) -> Result<(), Violation> {
        let log = &self.logs[at.index()];
        let Some((_, prerequisite)) = needs.iter().find(|need| !log.holds(need) && !log.awaits(need)) else {
            return Ok(());
        };
        let sentence = format!("replica {at} writes {vow:?} to its log before what it depends on: {prerequisite:?}");
        Err(Violation::of(Rule::PersistBeforeSend, sentence))
    }

    /// An honest replica sends a vow or a report that depends on the prerequisites in `needs`.
    ///
    /// # Errors
    /// If one of them is not durable, and no stable checkpoint covers its sequence number.
    pub fn leaves(&self, at: ReplicaId, message: &impl Debug, needs: &[(Seq, Prerequisite)]) -> Result<(), Violation> {
        let log = &self.logs[at.index()];
        let Some((_, prerequisite)) = needs.iter().find(|need| !log.holds(need)) else { return Ok(()) };
        let sentence = format!("replica {at} sent {message:?}, and its log does not hold durably: {prerequisite:?}");
        Err(Violation::of(Rule::PersistBeforeSend, sentence))
    }
}

#[cfg(test)]
mod tests;
