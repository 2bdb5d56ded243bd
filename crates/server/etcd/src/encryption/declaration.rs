//! What the owner of a prefix signs, and which declaration may follow another.

use super::succession::has_signed;
use super::{ClientKeys, GenerationId, Succession, read_array, write_array};
use super::{MAX_ACCEPTED, MAX_APPOINTMENTS, MAX_GENERATIONS, MAX_READERS};
use crate::MAX_KEY_BYTES;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::{Digest, Encode, Signature, Signer, wire};

/// Generations in any declaration, at most.
const LISTED_MAX: usize = MAX_GENERATIONS + MAX_APPOINTMENTS;
/// Bytes of the encrypted secrets, at most: 32 for each generation, and less than 128 for their encryption.
const SECRETS_BYTES_MAX: usize = 32 * LISTED_MAX + 128;

/// Terms with the signature of their owner. It may not be [valid](Declaration::is_valid).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Declaration {
    /// What is declared.
    pub terms: Terms,
    signature: Signature,
}

/// How the values below a prefix are encrypted, and for whom.
///
/// They name no cluster, because they have to outlast a restore.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Terms {
    /// The keys begin with this.
    pub prefix: Bytes,
    /// Who owns the prefix.
    pub succession: Succession,
    /// It rises with each declaration of one appointment.
    pub number: u64,
    /// All generations so far. The history and the backups need the earlier ones.
    pub generations: Vec<Generation>,
    /// The generations with which values may be written. Readers use the first. There are several only from the
    /// adoption of keyrings until the first rotation.
    pub accepted: Vec<GenerationId>,
    /// Who can read the secrets. The owner is among them.
    pub readers: Vec<Reader>,
    /// The secrets of all generations, encrypted with the key that is in the readers' boxes.
    pub secrets: Bytes,
}

/// One secret of a prefix.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Generation {
    /// The digest of the secret.
    pub digest: Digest,
    /// The secret, sealed to the recovery key. Each has a box of its own, so that the store can see to it that a stolen
    /// owner spoils no earlier one.
    pub for_recovery: Sealed,
}

/// A client that can read the secrets.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Reader {
    /// The client.
    pub keys: ClientKeys,
    /// The key of [`Terms::secrets`], sealed to the client.
    pub sealed: Sealed,
}

/// A box with 32 bytes that only the holder of one key can open: HPKE's encapsulated key, ciphertext and tag.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Sealed(pub [u8; 80]);

wire!(struct Declaration { terms, signature });
wire!(struct Terms {
    prefix: bytes("prefix", MAX_KEY_BYTES),
    succession,
    number,
    generations: list("generations", LISTED_MAX),
    accepted: list("accepted generations", MAX_ACCEPTED),
    readers: list("readers", MAX_READERS),
    secrets: bytes("secrets", SECRETS_BYTES_MAX),
});
wire!(struct Generation { digest, for_recovery });
wire!(struct Reader { keys, sealed });
wire!(struct Sealed(bytes: with(write_array, read_array)));

impl Terms {
    /// Signs the terms. `signer` has to be that of their owner.
    pub fn sign(self, signer: &dyn Signer) -> Declaration {
        Declaration { signature: signer.sign(&self.digest()), terms: self }
    }

    /// How many generations the terms may have.
    pub fn generations_max(succession: &Succession) -> usize {
        MAX_GENERATIONS + succession.length() - 1
    }

    fn digest(&self) -> Digest {
        Digest::of("synod encryption declaration v1", &self.to_bytes())
    }
}

impl Declaration {
    /// Stands for the terms.
    pub fn digest(&self) -> Digest {
        self.terms.digest()
    }

    /// The client that has signed it.
    pub fn owner(&self) -> ClientKeys {
        self.terms.succession.owner()
    }

    /// Whether the terms make sense, and the owner that their succession names has signed them.
    pub fn is_valid(&self) -> bool {
        let Terms { succession, generations, accepted, .. } = &self.terms;
        let is_listed = |id: &GenerationId| generations.iter().any(|it| GenerationId::of(&it.digest) == *id);
        !accepted.is_empty()
            && accepted.iter().all(is_listed)
            && generations.len() <= Terms::generations_max(succession)
            && has_signed(self.owner().client.as_bytes(), &self.digest(), &self.signature)
            && succession.is_valid()
    }

    /// Whether this is later than another declaration of its prefix, by the same succession. Each declaration of a
    /// later appointment is later than all of an earlier one, whatever their numbers are.
    pub fn outranks(&self, other: &Self) -> bool {
        let rank = |terms: &Terms| (terms.succession.length(), terms.number);
        self.terms.succession.extends(&other.terms.succession) && rank(&self.terms) > rank(&other.terms)
    }

    /// Whether this may replace `earlier`. An owner cannot take anything away from the recovery key, and
    /// only an appointment, which that key signs, allows other boxes for it.
    pub fn may_follow(&self, earlier: &Self) -> bool {
        let is_newly_appointed = self.terms.succession != earlier.terms.succession;
        let keeps_generations = self.terms.generations.starts_with(&earlier.terms.generations);
        self.outranks(earlier) && (is_newly_appointed || keeps_generations)
    }
}

#[cfg(test)]
mod tests;
