//! A keyring of release 1.1.0: prefixes and their secrets, without an owner.
//!
//! It only grows, so two copies can always be merged, in any order, and an old copy cannot take anything away.

use crate::cipher::Secret;
use std::sync::Arc;
use synod_etcd::encryption::GenerationId;
use synod_kernel::Digest;

/// Generations of such a keyring, at most.
const MAX_GENERATIONS: usize = 4096;

/// The generations of a keyring that has no owner.
#[derive(Clone, Debug, Default)]
pub struct Inherited {
    /// In the order of their prefixes, numbers and digests.
    generations: Vec<InheritedGeneration>,
}

/// One secret of one prefix.
#[derive(Clone, Debug)]
pub struct InheritedGeneration {
    /// The keys that it is for begin with this.
    pub prefix: String,
    /// Counts the generations of the prefix, from 1.
    pub number: u32,
    /// Whether it may encrypt. The newest active generation of the longest prefix does. All generations decrypt.
    pub is_active: bool,
    pub(crate) digest: Digest,
    /// None in a copy for a client that must not use this prefix.
    pub(crate) secret: Option<Arc<Secret>>,
}

/// Why keyrings cannot be merged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InheritedError {
    /// They have too many generations.
    #[error("a keyring has at most {MAX_GENERATIONS} generations")]
    TooMany,
    /// Two generations have one id.
    #[error("two different generations have the id {0}, so a file is damaged or forged")]
    Conflict(GenerationId),
}

impl Inherited {
    /// All generations, in the order of their prefixes and numbers.
    pub fn generations(&self) -> &[InheritedGeneration] {
        &self.generations
    }

    /// The generations of each prefix.
    pub fn by_prefix(&self) -> impl Iterator<Item = (&str, &[InheritedGeneration])> {
        let groups = self.generations.chunk_by(|one, other| one.prefix == other.prefix);
        groups.map(|group| (&*group[0].prefix, group))
    }

    /// Adds all that another keyring has.
    ///
    /// # Errors
    /// If the two contradict each other, or have too many generations together. Some may have been added then.
    pub fn merge(&mut self, other: &Self) -> Result<(), InheritedError> {
        for generation in &other.generations {
            self.insert(generation.clone())?;
        }
        Ok(())
    }

    /// Adds a keyring that was recovered from shares, in which all generations are active. A generation that is not
    /// active here stays so, because other gateways may lack it.
    ///
    /// # Errors
    /// As [`Inherited::merge`].
    pub fn merge_recovered(&mut self, recovered: &Self) -> Result<(), InheritedError> {
        for generation in &recovered.generations {
            let is_new = self.find(generation.id()).is_none();
            self.insert(InheritedGeneration { is_active: generation.is_active && is_new, ..generation.clone() })?;
        }
        Ok(())
    }

    /// The generation with this id.
    pub fn find(&self, id: GenerationId) -> Option<&InheritedGeneration> {
        self.generations.iter().find(|generation| generation.id() == id)
    }

    /// Adds a generation, or what it knows beyond the copy that is here.
    pub(crate) fn insert(&mut self, new: InheritedGeneration) -> Result<(), InheritedError> {
        if let Some(known) = self.generations.iter_mut().find(|known| known.id() == new.id()) {
            if known.place() != new.place() {
                return Err(InheritedError::Conflict(new.id()));
            }
            known.is_active |= new.is_active;
            known.secret = known.secret.take().or(new.secret);
            return Ok(());
        }
        if self.generations.len() == MAX_GENERATIONS {
            return Err(InheritedError::TooMany);
        }
        let position = self.generations.partition_point(|known| known.place() < new.place());
        self.generations.insert(position, new);
        Ok(())
    }

    /// A digest of all that the keyring has. The digests of the secrets stand for them.
    pub(crate) fn checksum(&self) -> Digest {
        let mut places = Vec::new();
        let mut flags = Vec::new();
        for InheritedGeneration { prefix, number, is_active, digest, secret } in &self.generations {
            places.extend_from_slice(digest.as_bytes());
            places.extend_from_slice(&number.to_le_bytes());
            places.extend_from_slice(&(prefix.len() as u64).to_le_bytes());
            places.extend_from_slice(prefix.as_bytes());
            flags.extend([u8::from(*is_active), u8::from(secret.is_some())]);
        }
        let fingerprint = Digest::of("synod keyring v1", &places);
        Digest::of("synod keyring checksum v1", &[fingerprint.as_bytes(), &flags[..]].concat())
    }
}

impl InheritedGeneration {
    /// The id by which stored values name this generation.
    pub fn id(&self) -> GenerationId {
        GenerationId::of(&self.digest)
    }

    /// Whether the secret is here.
    pub fn has_secret(&self) -> bool {
        self.secret.is_some()
    }

    /// What generations are sorted by. Two copies that were rotated apart have equal numbers, and the digest decides.
    fn place(&self) -> (&str, u32, Digest) {
        (&self.prefix, self.number, self.digest)
    }
}
