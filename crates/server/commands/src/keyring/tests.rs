//! The clients and the declarations with which the decisions of these commands are tested.
#![allow(clippy::unwrap_used)]

use synod_etcd::Revision;
use synod_etcd::encryption::{Declaration, Rule, RuleState, Succession};
use synod_kernel::ed25519::{Ed25519Signer, SecretKey};
use synod_kernel::{ClientId, Signer};
use synod_keyring::{Draft, Identity, Keyring, Memory, RecoveryKey};

/// A client with its keys.
pub(super) struct Party {
    number: u8,
    pub(super) identity: Identity,
}

impl Party {
    pub(super) fn new(number: u8) -> Self {
        let client = ClientId::new(SecretKey::from_seed(&[number; 32].into()).public().to_bytes());
        Self { number, identity: Identity::new(client, [100 + number; 32].into()) }
    }

    pub(super) fn signer(&self) -> impl Signer {
        Ed25519Signer::client(SecretKey::from_seed(&[self.number; 32].into()))
    }

    pub(super) fn found(&self, key: &RecoveryKey) -> Succession {
        Succession::found(self.identity.keys(), &self.signer(), &key.for_signing())
    }

    /// The first declaration of a prefix.
    pub(super) fn declare(&self, prefix: &'static str, key: &RecoveryKey, readers: &[&Self]) -> Declaration {
        let mut draft = Draft::first(prefix.into(), self.found(key));
        for reader in readers {
            draft.admit(reader.identity.keys());
        }
        draft.sign(&self.signer(), 0).unwrap()
    }

    pub(super) fn rotate(&self, earlier: &Declaration) -> Declaration {
        let mut draft = Draft::following(earlier, &self.identity).unwrap();
        draft.rotate();
        draft.sign(&self.signer(), 0).unwrap()
    }

    /// The keyring of this client, if its folder and the store have these declarations.
    pub(super) fn keyring(&self, declarations: &[&Declaration]) -> Keyring {
        let rules: Vec<Rule> = declarations.iter().copied().map(rule_of).collect();
        Keyring::new(&holding(declarations), &self.identity, &rules)
    }
}

pub(super) fn holding(declarations: &[&Declaration]) -> Memory {
    let mut memory = Memory::default();
    for declaration in declarations {
        memory.insist_on((*declaration).clone());
    }
    memory
}

fn rule_of(declaration: &Declaration) -> Rule {
    let terms = &declaration.terms;
    Rule {
        prefix: terms.prefix.clone(),
        state: RuleState::Open,
        accepted: terms.accepted.clone(),
        declaration: declaration.digest(),
        owner: declaration.owner(),
        recovery_key: terms.succession.recovery_key(),
        founding: terms.succession.founding(),
        declared_by: declaration.owner().client,
        declared_at: Revision::new(1),
    }
}
