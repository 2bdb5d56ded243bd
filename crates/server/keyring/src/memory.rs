//! What a folder trusts: the newest declaration of each prefix of its owners.
//!
//! The store only offers declarations. A folder takes one if an owner whom it trusts has signed it, and if it is later
//! than what the folder has. So nothing that the store says makes a folder use a stranger's secret, go back to an
//! earlier one, or forget a prefix.

use crate::boxes::{Identity, RecoveryKey};
use crate::draft::secrets_for;
use crate::inherited::{Inherited, InheritedError};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use synod_etcd::encryption::{
    ClientKeys, Declaration, Fingerprint, GenerationId, Rule, RuleState, Succession, overlap,
};

/// The contents of a folder's keyring.
#[derive(Clone, Debug, Default)]
pub struct Memory {
    /// The secrets that the folder has from release 1.1.0.
    pub inherited: Inherited,
    /// The succession that this client has founded or lengthened last. It may not be in any declaration yet.
    pub own: Option<Succession>,
    /// The recovery key of that succession, if its shares were declined.
    pub kept: Option<RecoveryKey>,
    /// A new recovery key whose shares are not all written yet. No declaration names it.
    pub unsplit: Option<RecoveryKey>,
    pub(crate) declarations: BTreeMap<Bytes, Declaration>,
    /// The owners that the folder is to trust, and of which it has no declaration yet.
    pub(crate) awaited: BTreeSet<Fingerprint>,
}

/// Why a folder does not take a declaration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Distrust {
    /// It is not valid.
    #[error("its owner has not signed it")]
    Forged,
    /// Nobody has named its owner.
    #[error("this folder does not trust its owner")]
    Stranger,
    /// The folder knows better.
    #[error("this folder knows a later declaration or a later owner")]
    Outranked,
    /// Its owner has forgotten a rotation.
    #[error(
        "it lacks a secret that this folder has seen, so the owner's folder is an earlier copy, and may have admitted \
         a reader again that was shut out"
    )]
    Forgetful,
    /// It would take keys away from another succession.
    #[error("this folder has these keys from another owner, or under another recovery key")]
    Foreign,
    /// It would take keys away from a keyring of release 1.1.0.
    #[error("this folder has its own secret for these keys, and the declaration does not give it that secret")]
    NotAdopted,
}

impl Memory {
    /// Whether the folder knows nothing of encryption.
    pub fn is_empty(&self) -> bool {
        self.inherited.generations().is_empty() && !self.knows_owners()
    }

    /// Whether it has anything that release 1.1.0 did not know.
    pub(crate) fn knows_owners(&self) -> bool {
        !self.declarations.is_empty() || !self.awaited.is_empty() || self.own.is_some() || self.unsplit.is_some()
    }

    /// The declarations, in the order of their prefixes.
    pub fn declarations(&self) -> impl Iterator<Item = &Declaration> {
        self.declarations.values()
    }

    /// The declaration of exactly this prefix.
    pub fn declaration(&self, prefix: &[u8]) -> Option<&Declaration> {
        self.declarations.get(prefix)
    }

    /// The owners that the folder trusts, and of which it has no declaration yet.
    pub fn awaited(&self) -> impl Iterator<Item = Fingerprint> {
        self.awaited.iter().copied()
    }

    /// The prefixes of release 1.1.0 whose declaration the folder has not taken.
    pub fn not_adopted(&self) -> impl Iterator<Item = &str> {
        let prefixes = self.inherited.by_prefix().map(|(prefix, _)| prefix);
        prefixes.filter(|prefix| !self.declarations.contains_key(prefix.as_bytes()))
    }

    /// The succession under which a client declares its next prefix, if it owns one.
    pub fn succession_of(&self, owner: ClientKeys) -> Option<&Succession> {
        self.successions().find(|succession| succession.owner() == owner && !self.is_outdated(succession))
    }

    /// Trusts the owner with this fingerprint, and the owners that its recovery key appoints.
    ///
    /// # Errors
    /// If the folder knows that another owner has replaced this one.
    pub fn trust(&mut self, owner: Fingerprint) -> Result<(), Distrust> {
        let has_replaced = |succession: &Succession| {
            succession.owner().fingerprint() != owner && succession.appointed().any(|(it, _)| it.fingerprint() == owner)
        };
        if self.successions().any(has_replaced) {
            return Err(Distrust::Outranked);
        }
        self.awaited.insert(owner);
        Ok(())
    }

    /// Stops waiting for an owner, and forgets these prefixes. Only a person can decide that.
    pub fn withdraw(&mut self, owner: Fingerprint, prefixes: &[Bytes]) {
        self.awaited.remove(&owner);
        self.declarations.retain(|prefix, _| !prefixes.contains(prefix));
    }

    /// Whether the declaration behind a rule could be one to take.
    pub(crate) fn wants(&self, rule: &Rule) -> bool {
        let is_trusted = self.awaited.contains(&rule.owner.fingerprint())
            || self.successions().any(|succession| succession.founding() == rule.founding);
        match self.declaration(&rule.prefix) {
            Some(held) => is_trusted && held.digest() != rule.declaration,
            None => is_trusted && rule.state != RuleState::Ended,
        }
    }

    /// Takes those of these declarations that it can trust. Returns whether it has taken any.
    pub fn take_all(&mut self, mut offered: Vec<Declaration>, identity: &Identity) -> bool {
        // While a new owner declares its prefixes one after the other, the rest are still those of the old one.
        offered.sort_by_key(|declaration| declaration.terms.succession.length());
        let mut has_taken = false;
        for declaration in offered {
            if self.examine(&declaration, identity).is_ok() {
                self.insist_on(declaration);
                has_taken = true;
            }
        }
        self.stop_awaiting();
        has_taken
    }

    /// Checks that the folder may take a declaration.
    ///
    /// # Errors
    /// If it may not.
    pub fn examine(&self, declaration: &Declaration, identity: &Identity) -> Result<(), Distrust> {
        let prefix = &declaration.terms.prefix;
        let succession = &declaration.terms.succession;
        if !declaration.is_valid() {
            return Err(Distrust::Forged);
        }
        let is_kin = |known: &Succession| known.founding() == succession.founding();
        // An owner that has founded a new succession moves its prefixes there one after the other.
        let is_moving = |other: &Declaration| self.own.as_ref() == Some(succession) && other.owner() == identity.keys();
        let is_foreign = |other: &Declaration| {
            overlap(&other.terms.prefix, prefix) && !is_kin(&other.terms.succession) && !is_moving(other)
        };
        let held = self.declaration(prefix);
        if held.map_or_else(|| self.declarations().any(is_foreign), is_foreign) {
            return Err(Distrust::Foreign);
        }
        if !self.successions().any(is_kin) && !self.awaited.contains(&declaration.owner().fingerprint()) {
            return Err(Distrust::Stranger);
        }
        let held = held.filter(|held| is_kin(&held.terms.succession));
        if self.is_outdated(succession) || held.is_some_and(|held| !declaration.outranks(held)) {
            return Err(Distrust::Outranked);
        }
        if held.is_some_and(|held| !declaration.may_follow(held)) {
            return Err(Distrust::Forgetful);
        }
        if held.is_none() && !self.is_adopted_by(declaration, identity) {
            return Err(Distrust::NotAdopted);
        }
        Ok(())
    }

    /// Takes a valid declaration, whatever the folder has for its prefix. Only a person can decide that.
    pub fn insist_on(&mut self, declaration: Declaration) {
        self.declarations.insert(declaration.terms.prefix.clone(), declaration);
    }

    /// Adds what another copy of this folder's memory has learnt. Where the two disagree, this one stays as it is.
    ///
    /// # Errors
    /// If their secrets of release 1.1.0 contradict each other.
    pub fn catch_up_with(&mut self, other: &Self) -> Result<(), InheritedError> {
        for declaration in other.declarations() {
            if self.declaration(&declaration.terms.prefix).is_none_or(|held| declaration.may_follow(held)) {
                self.insist_on(declaration.clone());
            }
        }
        self.inherited.merge(&other.inherited)
    }

    /// Ends the wait for the owners whose declarations have come. From then on the folder follows their successions, so
    /// a stolen owner that was replaced cannot found a new one.
    pub(crate) fn stop_awaiting(&mut self) {
        let owners = self.declarations.values().flat_map(|declaration| declaration.terms.succession.appointed());
        for (owner, _) in owners {
            self.awaited.remove(&owner.fingerprint());
        }
    }

    /// Whether a declaration names this generation.
    pub(crate) fn declares(&self, id: GenerationId) -> bool {
        let mut generations = self.declarations().flat_map(|declaration| &declaration.terms.generations);
        generations.any(|generation| GenerationId::of(&generation.digest) == id)
    }

    fn successions(&self) -> impl Iterator<Item = &Succession> {
        self.own.iter().chain(self.declarations().map(|declaration| &declaration.terms.succession))
    }

    /// Whether the folder knows an appointment that this form of a succession lacks.
    fn is_outdated(&self, succession: &Succession) -> bool {
        let founding = succession.founding();
        self.successions().any(|known| !succession.extends(known) && known.founding() == founding)
    }

    /// Whether the owner shows that it has the secret with which a keyring of release 1.1.0 encrypts the keys of its
    /// declaration. It then learns nothing by taking them over.
    fn is_adopted_by(&self, declaration: &Declaration, identity: &Identity) -> bool {
        let prefix = &declaration.terms.prefix;
        let mut generations = self.inherited.generations().iter().rev();
        let Some(writer) = generations.find(|it| it.is_active && prefix.starts_with(it.prefix.as_bytes())) else {
            return true;
        };
        let has_secret = || {
            let secrets = secrets_for(declaration, identity).unwrap_or_default();
            secrets.iter().any(|secret| secret.digest() == writer.digest)
        };
        !writer.has_secret() || self.declaration(writer.prefix.as_bytes()).is_some() || has_secret()
    }
}
