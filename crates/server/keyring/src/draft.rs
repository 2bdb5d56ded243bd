//! The next declaration of a prefix, while its owner works on it.

use crate::boxes::{self, Identity, Purpose, RecoveryKey};
use crate::cipher::Secret;
use crate::inherited::Inherited;
use bytes::Bytes;
use std::collections::BTreeSet;
use std::sync::Arc;
use synod_etcd::MAX_KEY_BYTES;
use synod_etcd::encryption::{
    ClientKeys, Declaration, Fingerprint, Generation, GenerationId, MAX_ACCEPTED, MAX_GENERATIONS, MAX_READERS, Reader,
    Sealed, Succession, Terms,
};
use synod_kernel::Signer;
use zeroize::Zeroizing;

/// The terms of a prefix with its secrets.
#[derive(Clone, Debug)]
pub struct Draft {
    prefix: Bytes,
    succession: Succession,
    /// The number of the declaration that this one follows.
    earlier_number: u64,
    /// Each secret, with its box for the recovery key if it has one already.
    generations: Vec<(Arc<Secret>, Option<Sealed>)>,
    accepted: Vec<GenerationId>,
    /// Who reads besides the owner.
    readers: BTreeSet<ClientKeys>,
    /// Whether somebody who knows the accepted secrets is to read no further values.
    needs_rotation: bool,
}

/// Why a draft cannot become a declaration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DraftError {
    /// No key can begin with the prefix.
    #[error("a prefix has at most {MAX_KEY_BYTES} bytes")]
    LongPrefix,
    /// There are too many generations.
    #[error("a prefix has at most {MAX_GENERATIONS} generations; copy its values below a new prefix")]
    TooManyGenerations,
    /// There are too many readers.
    #[error("a prefix has at most {MAX_READERS} readers, with its owner")]
    TooManyReaders,
    /// Nothing can be sealed to a key.
    #[error("the key with the fingerprint {0} is not valid")]
    BadKey(Fingerprint),
    /// A keyring that is to be adopted is a copy without these secrets.
    #[error("the keyrings lack a secret of this prefix; also give a keyring or shares that have all of them")]
    LacksSecret,
}

/// The secrets of all generations of a declaration, if this client is a reader and they are the declared ones.
pub(crate) fn secrets_for(declaration: &Declaration, identity: &Identity) -> Option<Vec<Arc<Secret>>> {
    let Terms { prefix, generations, readers, secrets, .. } = &declaration.terms;
    let reader = readers.iter().find(|reader| reader.keys == identity.keys())?;
    let key = Secret::new(identity.open(prefix, &reader.sealed)?);
    let all = Zeroizing::new(Vec::from(key.decrypt(prefix, secrets)?));
    let mut opened = Vec::new();
    for (index, generation) in generations.iter().enumerate() {
        let bytes = all.get(32 * index..)?.first_chunk()?;
        let secret = Secret::new(Zeroizing::new(*bytes));
        if secret.digest() != generation.digest {
            return None;
        }
        opened.push(Arc::new(secret));
    }
    Some(opened)
}

/// The secrets of a declaration that a recovery key opens, each with its box. A stolen owner may have spoilt the boxes
/// of the generations that it has added.
pub(crate) fn recovered_secrets(declaration: &Declaration, key: &RecoveryKey) -> Vec<(Arc<Secret>, Sealed)> {
    let Terms { prefix, generations, .. } = &declaration.terms;
    let open = |Generation { digest, for_recovery }: &Generation| {
        let secret = Secret::new(boxes::open(&key.0, Purpose::Recovery, prefix, for_recovery)?);
        (secret.digest() == *digest).then(|| (Arc::new(secret), *for_recovery))
    };
    generations.iter().filter_map(open).collect()
}

impl Draft {
    /// The draft for a new prefix. It gets a new secret, unless it [adopts](Draft::adopt) some.
    pub fn first(prefix: Bytes, succession: Succession) -> Self {
        Self {
            prefix,
            succession,
            earlier_number: 0,
            generations: Vec::new(),
            accepted: Vec::new(),
            readers: BTreeSet::new(),
            needs_rotation: false,
        }
    }

    /// A draft with the terms of a declaration. None unless this client owns it, and can read its secrets.
    pub fn following(declaration: &Declaration, identity: &Identity) -> Option<Self> {
        let terms = &declaration.terms;
        if declaration.owner() != identity.keys() {
            return None;
        }
        let boxes = terms.generations.iter().map(|generation| Some(generation.for_recovery));
        let readers = terms.readers.iter().map(|reader| reader.keys);
        Some(Self {
            earlier_number: terms.number,
            generations: secrets_for(declaration, identity)?.into_iter().zip(boxes).collect(),
            accepted: terms.accepted.clone(),
            readers: readers.filter(|keys| *keys != identity.keys()).collect(),
            ..Self::first(terms.prefix.clone(), terms.succession.clone())
        })
    }

    /// The draft of the new owner that `succession` names, with the secrets that the recovery key opens or that this
    /// client can read. It has a new secret and no readers, because a stolen owner or an old backup may have chosen the
    /// earlier ones.
    pub fn recovered(declaration: &Declaration, key: &RecoveryKey, heir: &Identity, succession: Succession) -> Self {
        let secrets = recovered_secrets(declaration, key).into_iter();
        let mut generations: Vec<_> = secrets.map(|(secret, sealed)| (secret, Some(sealed))).collect();
        for secret in secrets_for(declaration, heir).unwrap_or_default() {
            if generations.iter().all(|(known, _)| known.digest() != secret.digest()) {
                generations.push((secret, None));
            }
        }
        Self { generations, ..Self::first(declaration.terms.prefix.clone(), succession) }
    }

    /// The prefix.
    pub fn prefix(&self) -> &Bytes {
        &self.prefix
    }

    /// Who reads besides the owner.
    pub fn readers(&self) -> &BTreeSet<ClientKeys> {
        &self.readers
    }

    /// How many secrets it has so far.
    pub fn secret_count(&self) -> usize {
        self.generations.len()
    }

    /// Lets a client read all generations.
    pub fn admit(&mut self, reader: ClientKeys) {
        if reader != self.succession.owner() {
            self.readers.insert(reader);
        }
    }

    /// Removes a reader. The declaration then has a new secret.
    pub fn shut_out(&mut self, reader: &ClientKeys) {
        self.needs_rotation |= self.readers.remove(reader);
    }

    /// Gives the declaration a new secret, and retires all others.
    pub fn rotate(&mut self) {
        self.needs_rotation = true;
    }

    /// Puts the draft under another succession of its owner. If that has another recovery key, the declaration has a
    /// new secret, and all secrets are sealed to that key.
    pub fn move_to(&mut self, succession: Succession) {
        if succession.recovery_key() != self.succession.recovery_key() {
            self.needs_rotation = true;
            for (_, sealed) in &mut self.generations {
                *sealed = None;
            }
        }
        self.succession = succession;
    }

    /// Adds the secrets that a keyring of release 1.1.0 has for this prefix.
    ///
    /// The first declaration accepts the newest of them, so that the folders with that keyring go on writing. A later
    /// one accepts none of them, because a rotation may have been meant to retire them.
    ///
    /// # Errors
    /// If the keyring names a secret of the prefix, and lacks it.
    pub fn adopt(&mut self, keyring: &Inherited) -> Result<(), DraftError> {
        let is_first = self.generations.is_empty();
        let mut adopted: Vec<_> = keyring.generations().iter().filter(|it| it.prefix == self.prefix).collect();
        for generation in &adopted {
            if self.generations.iter().all(|(known, _)| known.id() != generation.id()) {
                self.generations.push((generation.secret.clone().ok_or(DraftError::LacksSecret)?, None));
            }
        }
        if is_first {
            // Readers use the first one, which has to be a generation that every folder has.
            adopted.sort_by_key(|generation| generation.is_active);
            self.accepted = adopted.iter().rev().take(MAX_ACCEPTED).map(|generation| generation.id()).collect();
        }
        Ok(())
    }

    /// Seals the secrets, and signs. `signer` is that of the owner, and `now_ms` its time.
    ///
    /// The number comes from the clock. So two declarations differ in rank even if a restore has made the store forget
    /// one that its owner had not noted yet.
    ///
    /// # Errors
    /// If the draft is beyond a limit.
    pub fn sign(mut self, signer: &dyn Signer, now_ms: u64) -> Result<Declaration, DraftError> {
        if self.needs_rotation || self.accepted.is_empty() {
            let secret = Secret::generate();
            self.accepted = vec![secret.id()];
            self.generations.push((Arc::new(secret), None));
        }
        self.readers.insert(self.succession.owner());
        self.check_limits()?;

        let key = Secret::generate();
        let mut all = Zeroizing::new(Vec::with_capacity(32 * self.generations.len()));
        let mut generations = Vec::new();
        for (secret, sealed) in &self.generations {
            all.extend_from_slice(secret.as_bytes());
            let recovery_key = self.succession.recovery_key();
            let sealed =
                sealed.or_else(|| boxes::seal(&recovery_key, Purpose::Recovery, &self.prefix, secret.as_bytes()));
            let for_recovery = sealed.ok_or(DraftError::BadKey(Fingerprint::of(&[recovery_key])))?;
            generations.push(Generation { digest: secret.digest(), for_recovery });
        }
        let mut readers = Vec::new();
        for keys in self.readers {
            let sealed = boxes::seal(&keys.transport_key, Purpose::Reading, &self.prefix, key.as_bytes());
            readers.push(Reader { keys, sealed: sealed.ok_or(DraftError::BadKey(keys.fingerprint()))? });
        }
        let terms = Terms {
            secrets: key.encrypt(&self.prefix, &all),
            prefix: self.prefix,
            succession: self.succession,
            number: now_ms.max(self.earlier_number.saturating_add(1)),
            generations,
            accepted: self.accepted,
            readers,
        };
        Ok(terms.sign(signer))
    }

    fn check_limits(&self) -> Result<(), DraftError> {
        if self.prefix.len() > MAX_KEY_BYTES {
            Err(DraftError::LongPrefix)
        } else if self.generations.len() > Terms::generations_max(&self.succession) {
            Err(DraftError::TooManyGenerations)
        } else if self.readers.len() > MAX_READERS {
            Err(DraftError::TooManyReaders)
        } else {
            Ok(())
        }
    }
}
