//! Which secret encrypts and decrypts which key, by what a folder trusts and by the rules of the store.
//!
//! The secrets come from the folder alone. The store's rules can only keep a value from being written.

use crate::boxes::{Identity, RecoveryKey};
use crate::cipher::{Secret, is_encrypted};
use crate::draft::{recovered_secrets, secrets_for};
use crate::inherited::{Inherited, InheritedGeneration};
use crate::memory::Memory;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;
use synod_etcd::encryption::{Declaration, Fingerprint, GenerationId, Rule, RuleState, entries_covering};

/// The prefixes whose values are encrypted, and their secrets.
#[derive(Clone, Debug, Default)]
pub struct Keyring {
    prefixes: BTreeMap<Bytes, Prefix>,
}

#[derive(Clone, Debug, Default)]
struct Prefix {
    secrets: BTreeMap<GenerationId, Arc<Secret>>,
    /// The generations whose values need no rewrite.
    accepted: Vec<GenerationId>,
    /// What encrypts new values. None if a shorter prefix decides that, or none does.
    writer: Option<Result<Arc<Secret>, NoSecret>>,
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
        /// Whether its generation may still encrypt it.
        is_current: bool,
    },
}

/// Why a value that claims to be encrypted cannot be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unreadable {
    /// It names a generation that is not here.
    #[error("it was encrypted with a secret that this client lacks")]
    UnknownSecret,
    /// The client is no reader of its prefix.
    #[error(transparent)]
    Withheld(NoSecret),
    /// It is not what the secret has encrypted for this key.
    #[error("it is damaged, forged, or was encrypted for another key")]
    NotAuthentic,
    /// Its header is cut off, or has a version that this program does not know.
    #[error("it has a format that this release does not know")]
    OtherFormat,
}

/// Why a client has no secret with which it may encrypt a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NoSecret {
    /// The folder has not taken the declaration. Whoever lies about the owner must not be trusted by a paste, so the
    /// sentence has no complete command.
    #[error(
        "the values below this prefix are encrypted, and this client lacks their secret; their owner, which the store \
         names as {owner}, runs `synod keyring admit {client} --prefix PREFIX`, and this client runs \
         `synod keyring trust` with the fingerprint that the owner gives it"
    )]
    NotTrusted {
        /// The owner, as the store says.
        owner: Fingerprint,
        /// This client.
        client: Fingerprint,
    },
    /// The declaration has no box for this client.
    #[error(
        "the values below this prefix are encrypted, and this client is no reader; unless it was shut out on purpose, \
         their owner {owner} has to run `synod keyring admit {client} --prefix PREFIX`"
    )]
    NotAdmitted {
        /// The owner.
        owner: Fingerprint,
        /// This client.
        client: Fingerprint,
    },
    /// The store has a declaration that the folder does not take in the place of its own.
    #[error(
        "the values below this prefix are encrypted, and this client does not take the store's declaration of it; if \
         the cluster was put back to an earlier state, the owner has to run `synod keyring rotate`; \
         `synod keyring trust` with the fingerprint that the owner gives you says which case it is"
    )]
    NotTaken,
    /// The store was restored, or has ended its rule.
    #[error(
        "the values below this prefix are encrypted, and a restore or a vote may have brought back a retired secret; \
         no value is written there until the owner {owner} has run `synod keyring rotate`"
    )]
    Unconfirmed {
        /// The owner.
        owner: Fingerprint,
    },
    /// A keyring of release 1.1.0 was copied without this secret.
    #[error("the values below this prefix are encrypted, and the keyring of this client lacks their secret")]
    NotCopied,
}

impl Keyring {
    /// The keyring of a client whose folder has this memory, in a store with these rules.
    pub fn new(memory: &Memory, identity: &Identity, rules: &[Rule]) -> Self {
        let client = identity.keys().fingerprint();
        let rules: BTreeMap<Bytes, &Rule> = rules.iter().map(|rule| (rule.prefix.clone(), rule)).collect();
        let not_trusted = |rule: &Rule| NoSecret::NotTrusted { owner: rule.owner.fingerprint(), client };
        let mut keyring = Self::default();
        for rule in rules.values() {
            let prefix = keyring.prefixes.entry(rule.prefix.clone()).or_default();
            prefix.accepted.clone_from(&rule.accepted);
            prefix.writer = (rule.state != RuleState::Ended).then(|| Err(not_trusted(rule)));
        }

        // A keyring of release 1.1.0 goes on encrypting for as long as the store takes its values.
        for (name, generations) in memory.inherited.by_prefix() {
            let Some((prefix, writer)) = keyring.inherit(name, generations) else { continue };
            let rule = covering(&rules, name.as_bytes()).find(|rule| rule.state != RuleState::Ended);
            if let Some(rule) = rule.filter(|rule| !writer.has_secret() || !rule.accepts(writer.id())) {
                prefix.writer = Some(Err(not_trusted(rule)));
            }
        }

        for declaration in memory.declarations() {
            let owner = declaration.owner().fingerprint();
            let prefix = keyring.declare(declaration, secrets_for(declaration, identity).unwrap_or_default());
            let open = rules.get(&declaration.terms.prefix).filter(|rule| rule.state == RuleState::Open);
            prefix.writer = Some(match (prefix.secrets.get(&declaration.terms.accepted[0]), open) {
                (None, _) => Err(NoSecret::NotAdmitted { owner, client }),
                (Some(_), None) => Err(NoSecret::Unconfirmed { owner }),
                (Some(secret), Some(rule)) if rule.declaration == declaration.digest() => Ok(secret.clone()),
                (Some(_), Some(_)) => Err(NoSecret::NotTaken),
            });
        }
        keyring
    }

    /// The keyring that a keyring of release 1.1.0 is by itself.
    pub fn of_inherited(inherited: &Inherited) -> Self {
        let mut keyring = Self::default();
        for (name, generations) in inherited.by_prefix() {
            keyring.inherit(name, generations);
        }
        keyring
    }

    /// A keyring that reads what a recovery key opens of these valid declarations, and writes nothing below them.
    pub fn of_recovery(declarations: &[Declaration], key: &RecoveryKey) -> Self {
        let mut keyring = Self::default();
        for declaration in declarations {
            let secrets = recovered_secrets(declaration, key).into_iter().map(|(secret, _)| secret);
            let prefix = keyring.declare(declaration, secrets);
            prefix.writer = Some(Err(NoSecret::Unconfirmed { owner: declaration.owner().fingerprint() }));
        }
        keyring
    }

    /// Adds the generations of one prefix. Returns the prefix and the generation that encrypts, if one is active.
    fn inherit<'g>(
        &mut self,
        name: &str,
        generations: &'g [InheritedGeneration],
    ) -> Option<(&mut Prefix, &'g InheritedGeneration)> {
        let prefix = self.prefixes.entry(Bytes::copy_from_slice(name.as_bytes())).or_default();
        let secrets = generations.iter().filter_map(|generation| generation.secret.clone());
        prefix.secrets.extend(secrets.map(|secret| (secret.id(), secret)));
        let writer = generations.iter().rfind(|generation| generation.is_active)?;
        if prefix.writer.is_none() {
            prefix.accepted = vec![writer.id()];
        }
        prefix.writer = Some(writer.secret.clone().ok_or(NoSecret::NotCopied));
        Some((prefix, writer))
    }

    fn declare(&mut self, declaration: &Declaration, secrets: impl IntoIterator<Item = Arc<Secret>>) -> &mut Prefix {
        let prefix = self.prefixes.entry(declaration.terms.prefix.clone()).or_default();
        prefix.secrets.extend(secrets.into_iter().map(|secret| (secret.id(), secret)));
        // An adoption accepts further generations, which release 1.1.0 may have replaced.
        prefix.accepted = vec![declaration.terms.accepted[0]];
        prefix
    }

    /// The prefixes of which the client has a secret, in ascending order.
    pub fn readable_prefixes(&self) -> impl Iterator<Item = &Bytes> {
        self.prefixes.iter().filter(|(_, prefix)| !prefix.secrets.is_empty()).map(|(name, _)| name)
    }

    /// Whether the client has secrets of the longest prefix that decides about a key.
    pub fn has_secrets_for(&self, key: &[u8]) -> bool {
        covering(&self.prefixes, key).find(|prefix| prefix.is_in_use()).is_some_and(|prefix| !prefix.secrets.is_empty())
    }

    /// How many secrets the client has.
    pub fn secret_count(&self) -> usize {
        self.prefixes.values().map(|prefix| prefix.secrets.len()).sum()
    }

    /// Whether the value of a key may be encrypted, so that the store can neither compare nor sort it.
    pub fn covers(&self, key: &[u8]) -> bool {
        covering(&self.prefixes, key).any(Prefix::is_in_use)
    }

    /// The same for any key from `from` on, and before `to` if there is an end.
    pub fn covers_any(&self, from: &[u8], to: Option<&[u8]>) -> bool {
        let is_before_end = |key: &[u8]| to.is_none_or(|to| key < to);
        // The least such key is either the first key of the range, or a prefix itself.
        let later = self.prefixes.range::<[u8], _>((Bound::Included(from), Bound::Unbounded));
        let mut inside = later.take_while(|(name, _)| is_before_end(name));
        is_before_end(from) && self.covers(from) || inside.any(|(_, prefix)| prefix.is_in_use())
    }

    /// The generation that encrypts the values of this key; none if they are written as they are.
    ///
    /// # Errors
    /// If they have to be encrypted, and the client has no secret for that.
    pub fn writer_of(&self, key: &[u8]) -> Result<Option<GenerationId>, NoSecret> {
        Ok(self.secret_for(key)?.map(Secret::id))
    }

    fn secret_for(&self, key: &[u8]) -> Result<Option<&Secret>, NoSecret> {
        let writer = covering(&self.prefixes, key).find_map(|prefix| prefix.writer.as_ref());
        writer.map(|writer| writer.as_deref().map_err(|why| *why)).transpose()
    }

    /// What is stored for this value of this key. An empty value stays empty.
    ///
    /// # Errors
    /// As [`Keyring::writer_of`].
    pub fn encrypt(&self, key: &[u8], value: Bytes) -> Result<Bytes, NoSecret> {
        if value.is_empty() {
            return Ok(value);
        }
        Ok(self.secret_for(key)?.map_or_else(|| value.clone(), |secret| secret.encrypt(key, &value)))
    }

    /// What a stored value of this key is.
    ///
    /// # Errors
    /// If the value lies below a prefix and claims to be encrypted, but cannot be decrypted.
    pub fn examine(&self, key: &[u8], stored: &[u8]) -> Result<Stored, Unreadable> {
        if !is_encrypted(stored) {
            return Ok(if stored.is_empty() || !self.covers(key) { Stored::Exempt } else { Stored::Plain });
        }
        if covering(&self.prefixes, key).next().is_none() {
            return Ok(Stored::Exempt);
        }
        let id = GenerationId::named_by(stored).ok_or(Unreadable::OtherFormat)?;
        // Whoever has the secret of a prefix must not be able to make values for keys outside it.
        let Some(secret) = covering(&self.prefixes, key).find_map(|prefix| prefix.secrets.get(&id)) else {
            return Err(match self.secret_for(key) {
                Ok(_) | Err(NoSecret::Unconfirmed { .. }) => Unreadable::UnknownSecret,
                Err(why) => Unreadable::Withheld(why),
            });
        };
        let value = secret.decrypt(key, stored).ok_or(Unreadable::NotAuthentic)?;
        let deciding = covering(&self.prefixes, key).find(|prefix| prefix.writer.is_some());
        Ok(Stored::Decrypted { value, is_current: deciding.is_some_and(|prefix| prefix.accepted.contains(&id)) })
    }

    /// Whether a stored value claims to be encrypted with a secret that is not here. A later keyring may know more of
    /// such a value, and of no other.
    pub fn lacks_secret_of(&self, key: &[u8], stored: &[u8]) -> bool {
        let is_here = |id| covering(&self.prefixes, key).any(|prefix| prefix.secrets.contains_key(&id));
        GenerationId::named_by(stored).is_some_and(|id| !is_here(id))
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
}

impl Prefix {
    /// False if all that is known of the prefix is a rule that has ended.
    fn is_in_use(&self) -> bool {
        self.writer.is_some() || !self.secrets.is_empty()
    }
}

/// The entries whose prefixes a key begins with, the longest prefix first.
fn covering<'m, T>(table: &'m BTreeMap<Bytes, T>, key: &[u8]) -> impl Iterator<Item = &'m T> {
    entries_covering(key, |bound| table.range::<[u8], _>((Bound::Unbounded, Bound::Included(bound))).next_back())
}
