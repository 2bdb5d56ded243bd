//! Which secret encrypts and decrypts which key.
//!
//! A keyring only grows: generations are added and activated, and never removed, because history, undo and backups
//! need the old ones. So two copies can always be merged, in any order, and an old copy cannot take anything away.

use crate::cipher::{self, GenerationId, Secret, is_encrypted};
use bytes::Bytes;
use std::fmt;
use std::sync::Arc;
use synod_kernel::Digest;
use zeroize::Zeroizing;

/// Generations of a keyring, at most. That is a rotation of ten prefixes in each month of 34 years.
pub const MAX_GENERATIONS: usize = 4096;
/// Bytes of a prefix, at most, which is the length of the longest key.
pub(crate) const MAX_PREFIX_BYTES: usize = 1000;

/// The prefixes whose values are encrypted, and their secrets.
#[derive(Clone, Debug, Default)]
pub struct Keyring {
    /// In the order of their prefixes, numbers and digests.
    generations: Vec<Generation>,
}

/// One secret of one prefix.
#[derive(Clone)]
pub struct Generation {
    /// The keys that it is for begin with this.
    pub prefix: String,
    /// Counts the generations of the prefix, from 1.
    pub number: u32,
    /// Whether it may encrypt. The newest active generation of the longest prefix does. All generations decrypt.
    pub is_active: bool,
    /// The digest of the secret. It commits the fingerprint to the secret, also in a copy that lacks it.
    pub(crate) digest: Digest,
    /// None in a copy for a gateway that must not use this prefix.
    pub(crate) secret: Option<Arc<Secret>>,
}

/// What a stored value is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Stored {
    /// The value is empty, or its key is below no prefix. It is meant as it is.
    Exempt,
    /// The value is below a prefix, and is not encrypted.
    Plain,
    /// The value was encrypted.
    Decrypted {
        /// What was written.
        value: Bytes,
        /// Whether its generation is the one that would encrypt it now.
        is_current: bool,
    },
}

/// Why a value that claims to be encrypted cannot be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unreadable {
    /// It names a generation that is not here.
    #[error("it was encrypted with a secret that this keyring lacks")]
    UnknownSecret,
    /// It names a generation whose secret this copy of the keyring was not given.
    #[error("it lies below a prefix whose secrets this keyring was not given")]
    Withheld,
    /// It is not what the secret has encrypted for this key.
    #[error("it is damaged, forged, or was encrypted for another key")]
    NotAuthentic,
    /// Its header is cut off, or has a version that this program does not know.
    #[error("it has a format that this release does not know")]
    OtherFormat,
}

/// A value has to be encrypted with a secret that is not here.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the values below this prefix are encrypted, and this keyring lacks their secret")]
pub struct NoSecret;

/// Why a keyring cannot be changed in some way.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ChangeError {
    /// The prefix is there already.
    #[error("the keyring has the prefix {0:?} already; `synod keyring rotate` gives it a new secret")]
    KnownPrefix(String),
    /// The prefix is not there.
    #[error("the keyring has no prefix {0:?}; `synod keyring show` lists its prefixes")]
    UnknownPrefix(String),
    /// No key can begin with the prefix.
    #[error("a prefix has at most {MAX_PREFIX_BYTES} bytes")]
    LongPrefix,
    /// The keyring would have too many generations.
    #[error("a keyring has at most {MAX_GENERATIONS} generations")]
    TooMany,
    /// Two generations have one id.
    #[error("two different generations have the id {}, so a file is damaged or forged", hex::encode(.0))]
    Conflict(GenerationId),
}

impl Keyring {
    /// All generations, in the order of their prefixes and numbers.
    pub fn generations(&self) -> &[Generation] {
        &self.generations
    }

    /// All prefixes, in ascending order.
    pub fn prefixes(&self) -> Vec<&str> {
        let mut prefixes: Vec<&str> = self.generations.iter().map(|generation| &*generation.prefix).collect();
        prefixes.dedup();
        prefixes
    }

    /// Whether it has the secrets of all its generations.
    pub fn is_whole(&self) -> bool {
        self.generations.iter().all(Generation::has_secret)
    }

    /// Stands for all generations. It is the same for every copy, whatever is active there and whatever secrets the
    /// copy lacks.
    pub fn fingerprint(&self) -> Digest {
        let mut bytes = Vec::new();
        for Generation { prefix, number, digest, .. } in &self.generations {
            bytes.extend_from_slice(digest.as_bytes());
            bytes.extend_from_slice(&number.to_le_bytes());
            bytes.extend_from_slice(&(prefix.len() as u64).to_le_bytes());
            bytes.extend_from_slice(prefix.as_bytes());
        }
        Digest::of("synod keyring v1", &bytes)
    }

    /// Whether a key lies below a prefix.
    pub fn covers(&self, key: &[u8]) -> bool {
        self.generations_of(key).next().is_some()
    }

    /// The generations whose prefixes a key begins with: the longest prefix first, and of each prefix the newest first.
    /// Every value needs them, so the generations of other prefixes are passed by bisection.
    fn generations_of<'a>(&'a self, mut key: &[u8]) -> impl Iterator<Item = &'a Generation> {
        let mut candidates = &self.generations[..];
        std::iter::from_fn(move || {
            loop {
                let (last, earlier) = candidates.split_last()?;
                if last.covers(key) {
                    candidates = earlier;
                    return Some(last);
                }
                let prefix = last.prefix.as_bytes();
                if prefix < key {
                    // A prefix of the key that sorts before this one ends before the two differ.
                    let shared = prefix.iter().zip(key).take_while(|(one, other)| one == other).count();
                    key = &key[..shared];
                }
                candidates = &earlier[..earlier.partition_point(|it| it.prefix.as_bytes() <= key)];
            }
        })
    }

    /// Whether any key from `from` on, and before `to` if there is an end, lies below a prefix.
    pub fn covers_any(&self, from: &[u8], to: Option<&[u8]>) -> bool {
        let is_inside = |key: &[u8]| from <= key && to.is_none_or(|to| key < to);
        // The least such key is either the first key of the range, or the next prefix itself.
        let next = self.generations.get(self.generations.partition_point(|it| it.prefix.as_bytes() < from));
        is_inside(from) && self.covers(from) || next.is_some_and(|it| is_inside(it.prefix.as_bytes()))
    }

    /// The generation that encrypts the values of this key; none if they are written as they are.
    pub fn writer_of(&self, key: &[u8]) -> Option<&Generation> {
        self.generations_of(key).find(|generation| generation.is_active)
    }

    /// What is stored for this value of this key. An empty value stays empty.
    ///
    /// # Errors
    /// If the value has to be encrypted, and the secret is not here.
    pub fn encrypt(&self, key: &[u8], value: Bytes) -> Result<Bytes, NoSecret> {
        match self.writer_of(key) {
            Some(generation) if !value.is_empty() => {
                Ok(generation.secret.as_ref().ok_or(NoSecret)?.encrypt(generation.short_id(), key, &value))
            }
            Some(_) | None => Ok(value),
        }
    }

    /// What a stored value of this key is.
    ///
    /// # Errors
    /// If the value lies below a prefix and claims to be encrypted, but cannot be decrypted.
    pub fn examine(&self, key: &[u8], stored: &[u8]) -> Result<Stored, Unreadable> {
        if stored.is_empty() || !self.covers(key) {
            return Ok(Stored::Exempt);
        }
        if !is_encrypted(stored) {
            return Ok(Stored::Plain);
        }
        let id = cipher::generation_of(stored).ok_or(Unreadable::OtherFormat)?;
        // Whoever has the secret of a prefix must not be able to make values for keys outside it.
        let generation = self.generations_of(key).find(|it| it.short_id() == id);
        let secret = generation.ok_or(Unreadable::UnknownSecret)?.secret.as_ref().ok_or(Unreadable::Withheld)?;
        let value = secret.decrypt(key, stored).ok_or(Unreadable::NotAuthentic)?;
        Ok(Stored::Decrypted { value, is_current: self.writer_of(key).is_some_and(|writer| writer.short_id() == id) })
    }

    /// The value that was written, whether it was encrypted or not.
    ///
    /// # Errors
    /// As [`Keyring::examine`].
    pub fn decrypt(&self, key: &[u8], stored: &Bytes) -> Result<Bytes, Unreadable> {
        match self.examine(key, stored)? {
            Stored::Decrypted { value, .. } => Ok(value),
            Stored::Exempt | Stored::Plain => Ok(stored.clone()),
        }
    }

    /// Adds a prefix with its first generation.
    ///
    /// # Errors
    /// If the prefix is there already, or is too long, or the keyring is full.
    pub fn add(&mut self, prefix: &str, is_active: bool) -> Result<(), ChangeError> {
        if self.prefixes().contains(&prefix) {
            return Err(ChangeError::KnownPrefix(prefix.to_owned()));
        }
        self.insert(Generation { is_active, ..Generation::new(prefix, 1) })
    }

    /// Adds a generation to a prefix. It is not active, because other gateways have to get it first.
    ///
    /// # Errors
    /// If the prefix is not there, or the keyring is full.
    pub fn rotate(&mut self, prefix: &str) -> Result<(), ChangeError> {
        let newest = self.generations.iter().rfind(|generation| generation.prefix == prefix);
        let newest = newest.ok_or_else(|| ChangeError::UnknownPrefix(prefix.to_owned()))?;
        let number = newest.number.checked_add(1).ok_or(ChangeError::TooMany)?;
        self.insert(Generation::new(prefix, number))
    }

    /// Activates all generations, so that the newest one of each prefix encrypts.
    pub fn activate(&mut self) {
        for generation in &mut self.generations {
            generation.is_active = true;
        }
    }

    /// Adds all that another keyring has.
    ///
    /// # Errors
    /// If the two contradict each other, or have too many generations together. Some may have been added then.
    pub fn merge(&mut self, other: &Self) -> Result<(), ChangeError> {
        other.generations.iter().try_for_each(|generation| self.insert(generation.clone()))
    }

    /// Adds a keyring that was recovered from shares, in which all generations are active. A generation that waits here
    /// for its activation goes on waiting, because other gateways may still lack it.
    ///
    /// # Errors
    /// As [`Keyring::merge`].
    pub fn merge_recovered(&mut self, recovered: &Self) -> Result<(), ChangeError> {
        for generation in &recovered.generations {
            let is_active = generation.is_active && !self.has(generation);
            self.insert(Generation { is_active, ..generation.clone() })?;
        }
        Ok(())
    }

    /// Whether this generation is here, with or without its secret.
    pub fn has(&self, generation: &Generation) -> bool {
        self.generations.binary_search_by_key(&generation.place(), Generation::place).is_ok()
    }

    /// A copy with the secrets of these prefixes alone. It still knows the other prefixes, so that its holder refuses
    /// to write there instead of writing in the clear.
    ///
    /// # Errors
    /// If a prefix is not there.
    pub fn restricted_to(&self, prefixes: &[String]) -> Result<Self, ChangeError> {
        let known = self.prefixes();
        if let Some(unknown) = prefixes.iter().find(|prefix| !known.contains(&prefix.as_str())) {
            return Err(ChangeError::UnknownPrefix(unknown.clone()));
        }
        let mut copy = self.clone();
        for generation in &mut copy.generations {
            if !prefixes.contains(&generation.prefix) {
                generation.secret = None;
            }
        }
        Ok(copy)
    }

    /// Adds a generation, or what it knows beyond the copy that is here.
    pub(crate) fn insert(&mut self, new: Generation) -> Result<(), ChangeError> {
        if new.prefix.len() > MAX_PREFIX_BYTES {
            return Err(ChangeError::LongPrefix);
        }
        if let Some(known) = self.generations.iter_mut().find(|known| known.short_id() == new.short_id()) {
            if known.place() != new.place() {
                return Err(ChangeError::Conflict(new.short_id()));
            }
            known.is_active |= new.is_active;
            known.secret = known.secret.take().or(new.secret);
            return Ok(());
        }
        if self.generations.len() == MAX_GENERATIONS {
            return Err(ChangeError::TooMany);
        }
        let position = self.generations.partition_point(|known| known.place() < new.place());
        self.generations.insert(position, new);
        Ok(())
    }
}

impl Generation {
    fn new(prefix: &str, number: u32) -> Self {
        let secret = Arc::new(Secret::new(Zeroizing::new(cipher::random())));
        Self { prefix: prefix.to_owned(), number, is_active: false, digest: secret.digest(), secret: Some(secret) }
    }

    /// The id by which stored values name this generation, in hexadecimal digits.
    pub fn id(&self) -> String {
        hex::encode(self.short_id())
    }

    fn short_id(&self) -> GenerationId {
        *self.digest.as_bytes().first_chunk().expect("a digest is longer")
    }

    /// Whether the secret is here.
    pub fn has_secret(&self) -> bool {
        self.secret.is_some()
    }

    fn covers(&self, key: &[u8]) -> bool {
        key.starts_with(self.prefix.as_bytes())
    }

    /// What generations are sorted by. Two copies that were rotated apart have equal numbers, and the digest decides.
    fn place(&self) -> (&str, u32, Digest) {
        (&self.prefix, self.number, self.digest)
    }
}

/// Never shows the secret.
impl fmt::Debug for Generation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "generation {} of {:?}", self.number, self.prefix)
    }
}

#[cfg(test)]
mod tests;
