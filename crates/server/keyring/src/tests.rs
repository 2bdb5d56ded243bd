//! Owners, readers and thieves around a real store without replicas.
#![allow(clippy::unwrap_used)]

mod drafts;
mod files;
mod following;
mod inheriting;
mod thieves;
mod trust;
mod values;

use crate::{Draft, Follower, Identity, Keyring, KeyringFile, Knowledge, Memory, RecoveryKey, Store};
use bytes::Bytes;
use std::convert::Infallible;
use std::path::Path;
use std::sync::{Arc, Mutex};
use synod_etcd::encryption::{ClientKeys, Declaration, EncryptionRequest, EncryptionResponse, Rule, Succession};
use synod_etcd::{Answer, EtcdStore, Level, Levels, Operation, Revision};
use synod_kernel::ed25519::{Ed25519Signer, SecretKey};
use synod_kernel::request::MAX_RESULT_BYTES;
use synod_kernel::{ClientId, Digest, Encode, Seq, Signer};
use synod_state::map::MerkleMap;
use synod_state::{Context, Space, StateMachine};

/// A client with its keys.
struct Party {
    number: u8,
    identity: Identity,
}

/// The state of a store, and how many requests it has executed.
#[derive(Default)]
struct Replicas(Mutex<(MerkleMap, u64)>);

/// The replicas as one client asks them.
struct Asking<'r>(&'r Replicas, ClientId);

impl Party {
    fn new(number: u8) -> Self {
        let client = ClientId::new(SecretKey::from_seed(&[number; 32].into()).public().to_bytes());
        Self { number, identity: Identity::new(client, [100 + number; 32].into()) }
    }

    fn keys(&self) -> ClientKeys {
        self.identity.keys()
    }

    fn signer(&self) -> impl Signer {
        Ed25519Signer::client(SecretKey::from_seed(&[self.number; 32].into()))
    }

    fn found(&self, key: &RecoveryKey) -> Succession {
        Succession::found(self.keys(), &self.signer(), &key.for_signing())
    }

    fn sign(&self, draft: Draft) -> Declaration {
        draft.sign(&self.signer(), 0).unwrap()
    }

    /// The first declaration of a prefix.
    fn declare(&self, prefix: &'static str, key: &RecoveryKey, readers: &[&Self]) -> Declaration {
        let mut draft = Draft::first(prefix.into(), self.found(key));
        readers.iter().for_each(|reader| draft.admit(reader.keys()));
        self.sign(draft)
    }

    /// The next declaration of a prefix that this client owns.
    fn amend(&self, earlier: &Declaration, change: impl FnOnce(&mut Draft)) -> Declaration {
        let mut draft = Draft::following(earlier, &self.identity).unwrap();
        change(&mut draft);
        self.sign(draft)
    }

    /// The declaration by which this client becomes the owner, with the recovery key.
    fn recover(&self, earlier: &Declaration, key: &RecoveryKey, readers: &[&Self]) -> Declaration {
        let signing = key.for_signing();
        let succession = earlier.terms.succession.appoint(self.keys(), &self.signer(), [&signing, &signing]).unwrap();
        let mut draft = Draft::recovered(earlier, key, &self.identity, succession);
        readers.iter().for_each(|reader| draft.admit(reader.keys()));
        self.sign(draft)
    }

    /// A follower without a folder, which trusts this owner.
    fn following(&self, owner: &Self) -> Follower {
        self.following_with(trusting(owner))
    }

    fn following_with(&self, memory: Memory) -> Follower {
        Follower::new(KeyringFile::in_folder(Path::new("/no such folder")), self.identity.clone(), memory)
    }
}

impl Replicas {
    fn run(&self, client: ClientId, operation: &Operation) -> Answer {
        let levels = Levels { cluster: Digest::ZERO, first: Level::NEWEST, needed: 1 };
        let store = EtcdStore::new([ClientId::new([0; 32])], 1, 1 << 30).with_levels(levels);
        let (map, seq) = &mut *self.0.lock().unwrap();
        *seq += 1;
        let context = Context { client, seq: Seq::new(*seq), index: 0, room: MAX_RESULT_BYTES };
        Answer::parse(&store.apply(&mut Space::new(map), &context, &operation.to_bytes().into())).unwrap()
    }

    fn answer(&self, client: ClientId, request: EncryptionRequest) -> EncryptionResponse {
        let Answer::Encryption { response, .. } = self.run(client, &request.into()) else { panic!("it was refused") };
        *response
    }

    fn rules(&self) -> Vec<Rule> {
        let answer = self.answer(ClientId::new([9; 32]), EncryptionRequest::Rules { known: None });
        let EncryptionResponse::Rules { rules, .. } = answer else { panic!("{answer:?}") };
        rules
    }

    /// Hands a declaration in as its owner.
    fn offer(&self, declaration: &Declaration) -> EncryptionResponse {
        let present = self.rules().into_iter().find(|rule| rule.prefix == declaration.terms.prefix);
        let replaces = present.map(|rule| rule.declaration);
        self.answer(
            declaration.owner().client,
            EncryptionRequest::Declare { declaration: declaration.clone(), replaces },
        )
    }

    fn take(&self, declaration: &Declaration) {
        assert_eq!(self.offer(declaration), EncryptionResponse::Done);
    }

    /// Replicas that all lie can show any declaration. These remove the present one first.
    fn force(&self, declaration: &Declaration) {
        self.forget(&declaration.terms.prefix);
        self.take(declaration);
    }

    /// Ends the rule of a prefix, and leaves its declaration.
    fn end(&self, prefix: &'static str) {
        let answer = self.answer(ClientId::new([9; 32]), EncryptionRequest::End { prefix: prefix.into() });
        assert_eq!(answer, EncryptionResponse::Done);
    }

    fn forget(&self, prefix: &Bytes) {
        let ask = |request| self.answer(ClientId::new([9; 32]), request);
        ask(EncryptionRequest::End { prefix: prefix.clone() });
        if let EncryptionResponse::Declared { rule, .. } = ask(EncryptionRequest::Fetch { prefix: prefix.clone() }) {
            ask(EncryptionRequest::Remove { prefix: rule.prefix, declaration: rule.declaration });
        }
    }

    /// The store that a restore makes of this one.
    fn restored(&self) -> Self {
        let mut map = self.0.lock().unwrap().0.clone();
        synod_etcd::restore(&mut Space::new(&mut map), |_| Revision::new(1000));
        Self(Mutex::new((map, 0)))
    }

    fn executed(&self) -> u64 {
        self.0.lock().unwrap().1
    }

    async fn tell(&self, follower: &Follower) -> Arc<Knowledge> {
        follower.newest(&Asking(self, follower.identity().keys().client)).await.unwrap()
    }
}

impl Store for Asking<'_> {
    type Error = Infallible;

    async fn ask(&self, request: EncryptionRequest) -> Result<Answer, Infallible> {
        Ok(self.0.run(self.1, &request.into()))
    }
}

fn trusting(owner: &Party) -> Memory {
    let mut memory = Memory::default();
    memory.trust(owner.keys().fingerprint()).unwrap();
    memory
}

/// The keyring of a client that takes these declarations from a store which has them.
fn keyring_of(party: &Party, declarations: &[&Declaration]) -> Keyring {
    let replicas = Replicas::default();
    let mut memory = Memory::default();
    for declaration in declarations {
        replicas.take(declaration);
        memory.insist_on((*declaration).clone());
    }
    Keyring::new(&memory, &party.identity, &replicas.rules())
}

fn encrypted(keyring: &Keyring, key: &str, value: &[u8]) -> Bytes {
    keyring.encrypt(key.as_bytes(), Bytes::copy_from_slice(value)).unwrap()
}
