//! How one descriptor follows another: the rules that anybody can check with the descriptors alone.
//!
//! * A [`Successor`] is a descriptor that enough operators *of its predecessor* have approved. That alone does not make
//!   it the next one, because operators can approve two successors.
//! * The replicas order the switch to one successor like a request. Each replica that has executed the switch, and
//!   holds the resulting state durably, signs a [`Closing`] statement.
//! * A [`Link`] is a successor with such statements of a strong quorum. At least one correct replica has executed the
//!   switch then, so there is no other link for this epoch, and f+1 correct replicas hold the state.
//! * A [`Chain`] is the first descriptor and the links after it. Whoever trusts one descriptor can follow it.

mod chain;
mod error;
mod lineage;

pub use chain::Chain;
pub use error::ChangeError;
pub use lineage::{Lineage, LineageError, MAX_LINKS};

use crate::descriptor::{Cluster, Draft, MAX_ENTRIES, read_key, write_key};
use crate::ed25519::{PublicKey, SecretKey};
use crate::membership::MAX_REPLICAS;
use crate::signature::{Author, Check};
use crate::{Digest, Encode, Kind, Protocol, ReplicaId, Seq, Signature, Verifier, wire};
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

/// Bytes of an encoded [`Successor`], at most. It has to fit into a request.
pub const MAX_SUCCESSOR_BYTES: usize = 1 << 20;

const CLOSING: Kind = Kind { protocol: 0, statement: 4 };

/// A signature, and the position of the operator or the replica that has made it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Endorsement {
    /// The position in a descriptor.
    pub position: u16,
    /// The signature.
    pub signature: Signature,
}

/// Proof that somebody holds the secret of a key, so that no cluster comes to depend on a mistyped key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Possession {
    /// The public key.
    pub key: [u8; 32],
    /// Made with that key.
    pub signature: Signature,
}

/// A descriptor that is to replace another one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Successor {
    /// The descriptor.
    pub draft: Draft,
    /// A proof for each key that the predecessor does not have.
    pub possessions: Vec<Possession>,
    /// Signatures of the predecessor's operators under the draft's digest, in the order of the operators.
    pub approvals: Vec<Endorsement>,
}

/// A replica's statement that it has executed the switch to a successor, and holds the resulting state durably.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Closing {
    /// The digest of the successor.
    pub successor: Digest,
    /// The last batch of the epoch.
    pub seq: Seq,
    /// The digest of the state after that batch, from which the next epoch starts.
    pub state: Digest,
}

/// The proof that an epoch has ended, and which descriptor the next one has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Link {
    /// The next descriptor.
    pub successor: Successor,
    /// The last batch of the epoch.
    pub seq: Seq,
    /// The digest of the state after that batch.
    pub state: Digest,
    /// The signatures of a strong quorum under the [`Closing`] statement, in the order of the replicas.
    pub votes: Vec<Endorsement>,
}

wire!(struct Endorsement { position, signature });
wire!(struct Possession { key: with(write_key, read_key), signature });
wire!(struct Successor {
    draft,
    possessions: list("proofs of possession", 5 * MAX_ENTRIES),
    approvals: list("approvals", MAX_ENTRIES),
});
wire!(struct Closing { successor, seq, state });
wire!(struct Link { successor, seq, state, votes: list("closing votes", usize::from(MAX_REPLICAS)) });

impl Possession {
    /// Proves the possession of this key.
    pub fn prove(secret: &SecretKey) -> Self {
        let key = secret.public().to_bytes();
        Self { key, signature: secret.sign(&Self::statement(&key)) }
    }

    /// Whether the key is a valid public key, and has made the signature.
    pub fn is_valid(&self) -> bool {
        has_signed(&self.key, &Self::statement(&self.key), &self.signature)
    }

    fn statement(key: &[u8; 32]) -> Digest {
        Digest::of("synod possession v1", key)
    }
}

/// Whether these bytes are a public key that has made this signature.
pub fn has_signed(key: &[u8; 32], digest: &Digest, signature: &Signature) -> bool {
    PublicKey::parse(*key).is_ok_and(|key| key.verifies(digest, signature))
}

/// What a replica of a successor signs with its voting key to consent: it has a recent state, and can run the
/// successor.
pub fn consent_statement(successor: &Digest) -> Digest {
    Digest::of("synod consent v1", successor.as_bytes())
}

/// Whether the positions ascend, so that nobody counts twice.
pub fn are_ascending(endorsements: &[Endorsement]) -> bool {
    endorsements.is_sorted_by(|one, next| one.position < next.position)
}

impl Closing {
    /// What a replica of `cluster` signs.
    pub fn digest(&self, cluster: &Cluster) -> Digest {
        cluster.scope().domain.digest(CLOSING, &self.to_bytes())
    }

    /// Whether a replica of `cluster` has signed this.
    pub fn is_signed(&self, cluster: &Cluster, vote: &Endorsement) -> bool {
        let author = Author::Replica(ReplicaId::new(vote.position));
        let digest = self.digest(cluster);
        cluster.verifier().verify(&[Check { author, digest, signature: vote.signature }]).is_ok()
    }
}

impl Successor {
    /// The cluster that follows `predecessor` if the replicas switch to this successor.
    ///
    /// # Errors
    /// The first rule that it breaks.
    pub fn verify(&self, predecessor: &Cluster) -> Result<Cluster, ChangeError> {
        self.check_succession(predecessor)?;
        // Any client can send a successor, so the approvals are checked before the expensive checks of the contents.
        self.check_approvals(predecessor)?;
        self.check_contents(predecessor)
    }

    /// Checks all that operators need to know before they approve.
    ///
    /// # Errors
    /// The first rule that it breaks, except for missing approvals.
    pub fn review(&self, predecessor: &Cluster) -> Result<(), ChangeError> {
        self.check_succession(predecessor)?;
        self.check_contents(predecessor).map(drop)
    }

    /// Checks that the draft names this cluster, the next epoch and this predecessor.
    fn check_succession(&self, predecessor: &Cluster) -> Result<(), ChangeError> {
        let descriptor = &self.draft.descriptor;
        let current = predecessor.epoch().get();
        let succession = descriptor.succession().ok_or(ChangeError::NoSuccessor)?;
        if predecessor.contents().protocol == Protocol::GuardedPaxos {
            Err(ChangeError::Fixed)
        } else if succession.cluster != predecessor.scope().domain.cluster {
            Err(ChangeError::OtherCluster)
        } else if Some(descriptor.epoch) != current.checked_add(1) {
            Err(ChangeError::WrongEpoch { current, proposed: descriptor.epoch })
        } else if succession.predecessor != predecessor.digest() {
            Err(ChangeError::WrongPredecessor)
        } else {
            Ok(())
        }
    }

    /// Checks that enough distinct operators of the predecessor have signed the draft.
    fn check_approvals(&self, predecessor: &Cluster) -> Result<(), ChangeError> {
        let present = self.approvals.len();
        let needed = predecessor.contents().threshold();
        if present < needed || !are_ascending(&self.approvals) {
            let distinct: BTreeSet<u16> = self.approvals.iter().map(|approval| approval.position).collect();
            return Err(ChangeError::TooFewApprovals { present: distinct.len(), needed });
        }
        let digest = self.draft.digest();
        let operators = &predecessor.contents().operators;
        for approval in &self.approvals {
            let operator = operators.get(usize::from(approval.position));
            let is_signed = operator.is_some_and(|operator| has_signed(&operator.key, &digest, &approval.signature));
            if !is_signed {
                return Err(ChangeError::BadApproval(approval.position));
            }
        }
        Ok(())
    }

    /// Checks the descriptor itself, its keys, and that it gives up nothing that a cluster has to keep.
    fn check_contents(&self, predecessor: &Cluster) -> Result<Cluster, ChangeError> {
        let Draft { descriptor, service } = self.draft.clone();
        let (mut cluster, _) = descriptor.check(service).map_err(ChangeError::Descriptor)?;
        let before = predecessor.contents().keys();
        let keys = cluster.contents().keys();
        let proofs: BTreeMap<_, _> = self.possessions.iter().map(|proof| (proof.key, proof)).collect();
        // A key that stays has to keep its use, and a new key needs a proof that somebody holds its secret.
        for (key, usage) in &keys {
            match before.get(key) {
                Some(earlier) if earlier == usage => {}
                Some(_) => return Err(ChangeError::KeyReused(*key)),
                None if proofs.get(key).is_some_and(|proof| proof.is_valid()) => {}
                None => return Err(ChangeError::NoPossession(*key)),
            }
        }
        cluster.dev_keys = predecessor.dev_keys.iter().filter(|key| keys.contains_key(*key)).copied().collect();
        // One machine has made all keys of a development cluster, so the mark stays until the last of them has left.
        let has_dev_keys = !cluster.dev_keys.is_empty();
        if cluster.contents().dev != has_dev_keys {
            return Err(ChangeError::WrongDevelopmentMark);
        }
        let old = predecessor.contents();
        let new = cluster.contents();
        if old.rules().is_some() && new.rules().is_none() {
            return Err(ChangeError::EarlierFormat);
        }
        if old.retention().is_some() && new.retention().is_none() {
            return Err(ChangeError::EarlierFormat);
        }
        // A successor has to name the clients that stay if it adopts joint governance, or if somebody leaves under it.
        let needs_registry = new.is_joint() && (!old.is_joint() || new.dismisses_somebody_of(old));
        if needs_registry && new.registry().is_none() {
            return Err(ChangeError::NoRegistry);
        }
        // No signature covers the proofs, so anybody could fill everybody's files with further ones.
        if self.possessions.len() > 2 * keys.len() || self.to_bytes().len() > MAX_SUCCESSOR_BYTES {
            return Err(ChangeError::TooLarge);
        }
        if new.edition() < old.edition() {
            return Err(ChangeError::EarlierFormat);
        }
        Ok(cluster)
    }
}

impl Link {
    /// What the replicas have signed.
    pub fn closing(&self) -> Closing {
        Closing { successor: self.successor.draft.digest(), seq: self.seq, state: self.state }
    }

    /// The cluster in the epoch after that of `predecessor`.
    ///
    /// # Errors
    /// If the successor breaks a rule, or the votes do not prove the switch.
    pub fn verify(&self, predecessor: &Cluster) -> Result<Cluster, ChangeError> {
        let mut cluster = self.successor.verify(predecessor)?;
        let closing = self.closing();
        // The signers are the replicas of the epoch that ends. A strong quorum of them includes f+1 correct ones, which
        // hold the closed state and sign no other closing.
        let is_proved = self.votes.len() >= predecessor.scope().membership.strong()
            && are_ascending(&self.votes)
            && self.votes.iter().all(|vote| closing.is_signed(predecessor, vote));
        if !is_proved {
            return Err(ChangeError::NotClosed);
        }
        cluster.start = self.seq;
        Ok(cluster)
    }
}

impl Cluster {
    /// The keys that one person made for a development cluster, as far as they are still in use.
    pub fn dev_keys(&self) -> &BTreeSet<[u8; 32]> {
        &self.dev_keys
    }
}

#[cfg(test)]
mod tests;
