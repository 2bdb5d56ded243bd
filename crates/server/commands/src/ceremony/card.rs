//! A card: the public keys that somebody hands out to become an operator, to run a replica or to be a client.
//!
//! Every key on a card signs the whole card: the name, the addresses, and each key in its role. So nobody can take a
//! card apart or add to it. A key that the cluster knows already can sign it, too, which shows whose card it is. For a
//! stranger's card, people compare fingerprints. A stored card may have no such signatures.

use super::text::{self, digits, fingerprint, parse_name, unusable};
use crate::failure::Failure;
use crate::genesis::addresses::{parse_address, parse_admin};
use serde::{Deserialize, Serialize};
use std::path::Path;
use synod_folders::genesis::Endpoints;
use synod_folders::{ClusterFile, RightsTable, SecretSeed, replica_client_seeds};
use synod_kernel::change::{Possession, has_signed};
use synod_kernel::descriptor::{ClientEntry, ReplicaEntry, Rights};
use synod_kernel::ed25519::SecretKey;
use synod_kernel::{Digest, Encode, Signature, Writer};

/// The content of a card's file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Card {
    /// The name of the operator or the client.
    pub(crate) name: String,
    /// The voting key or the operator's key that a rotation retires.
    pub(crate) replaces: Option<Retired>,
    pub(crate) operator: Option<Key>,
    pub(crate) replica: Option<Replica>,
    pub(crate) client: Option<Pair>,
    /// The rights that the client asks for in a new cluster.
    pub(crate) rights: Option<RightsTable>,
    #[serde(default, rename = "signature", skip_serializing_if = "Vec::is_empty")]
    pub(crate) signatures: Vec<CardSignature>,
}

/// A signature under a whole card.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct CardSignature {
    #[serde(with = "digits")]
    key: [u8; 32],
    #[serde(with = "digits")]
    signature: [u8; 64],
}

/// A public key that is to leave the descriptor.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub(crate) struct Retired(#[serde(with = "digits")] pub(crate) [u8; 32]);

/// A public key with its proof of possession.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Key {
    #[serde(with = "digits")]
    pub(crate) key: [u8; 32],
    #[serde(with = "digits")]
    proof: [u8; 64],
}

/// The two keys of a replica or a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Pair {
    pub(crate) signing: Key,
    pub(crate) transport: Key,
}

/// A replica on a card.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Replica {
    pub(crate) address: String,
    pub(crate) admin: String,
    pub(crate) keys: Pair,
    /// The keys of its own client, which only etcd's data model needs.
    pub(crate) client: Pair,
}

impl Card {
    /// Reads a card, and checks its name, its address, its proofs and its signatures.
    pub(crate) fn read(path: &Path) -> Result<Self, Failure> {
        let card: Self = text::read_toml(path, "a card")?;
        card.check().map_err(|why| unusable(path, why)).map(|()| card)
    }

    /// The cards in a draft or a change, checked like any other.
    pub(crate) fn attached_to(file: &ClusterFile, path: &Path) -> Result<Vec<Self>, Failure> {
        let read = |table: &toml::Table| {
            let card: Self = table.clone().try_into().map_err(|error: toml::de::Error| error.message().to_owned())?;
            card.check().map(|()| card)
        };
        let cards = file.cards().iter().map(read).collect::<Result<_, String>>();
        cards.map_err(|why| unusable(path, format_args!("one of the cards in it is not valid: {why}")))
    }

    /// The cards that are worth attaching to a draft or a change, because they prove something.
    pub(crate) fn attachments<'a>(cards: impl Iterator<Item = &'a Self>) -> Vec<toml::Table> {
        let signed = cards.filter(|card| !card.signatures.is_empty());
        signed.map(|card| toml::Table::try_from(card).expect("a card is a table")).collect()
    }

    fn check(&self) -> Result<(), String> {
        parse_name(&self.name)?;
        if self.replaces.is_none()
            && let Some(Replica { address, admin, .. }) = &self.replica
        {
            check_addresses(address, admin).map_err(|why| format!("{why}; get the card again"))?;
        }
        let possessions = self.possessions();
        if possessions.is_empty() || !possessions.iter().all(Possession::is_valid) {
            return Err("a key on this card is missing or damaged; get the card again".to_owned());
        }
        let is_valid = |it: &CardSignature| has_signed(&it.key, &self.digest(), &Signature(it.signature));
        let signers = possessions.iter().filter(|proof| self.is_signed_by(&proof.key)).count();
        if !self.signatures.iter().all(is_valid) || ![0, possessions.len()].contains(&signers) {
            return Err("this card was altered after it was made; get it again from its owner".to_owned());
        }
        Ok(())
    }

    /// The digest that the card's signatures sign. It covers the whole card except for the signatures.
    pub(crate) fn digest(&self) -> Digest {
        let Self { name, replaces, operator, replica, client, rights, signatures: _ } = self;
        let mut writer = Writer::default();
        let pair = |pair: Pair| [pair.signing.key, pair.transport.key].concat();
        let parts = [
            Some(name.as_bytes().to_vec()),
            replaces.map(|retired| retired.0.to_vec()),
            operator.map(|operator| operator.key.to_vec()),
            replica.as_ref().map(|replica| replica.address.as_bytes().to_vec()),
            replica.as_ref().map(|replica| replica.admin.as_bytes().to_vec()),
            replica.as_ref().map(|replica| [pair(replica.keys), pair(replica.client)].concat()),
            client.map(pair),
            rights.clone().map(|rights| Rights::from(rights).to_bytes()),
        ];
        // No part that is present is empty, except for the admin address of an old descriptor.
        for part in &parts {
            writer.bytes(part.as_deref().unwrap_or_default());
        }
        Digest::of("synod card v1", &writer.into_bytes())
    }

    /// Adds the signature of a key, unless the card has it.
    pub(crate) fn sign(&mut self, secret: &SecretKey) {
        let key = secret.public().to_bytes();
        if !self.is_signed_by(&key) {
            self.signatures.push(CardSignature { key, signature: secret.sign(&self.digest()).0 });
        }
    }

    /// The same card with the signatures of the keys that have these seeds.
    pub(crate) fn signed<'a>(mut self, seeds: impl IntoIterator<Item = &'a SecretSeed>) -> Self {
        for seed in seeds {
            self.sign(&SecretKey::from_seed(seed));
        }
        self
    }

    /// Whether a key has signed this card, which was checked.
    pub(crate) fn is_signed_by(&self, key: &[u8; 32]) -> bool {
        self.signatures.iter().any(|signature| signature.key == *key)
    }

    pub(crate) fn write(&self, path: &Path) -> Result<(), Failure> {
        text::write_toml(path, "A card of synod. It has public keys only, and anybody may see it.", self)
    }

    /// The proofs for all of its keys.
    pub(crate) fn possessions(&self) -> Vec<Possession> {
        let pairs = self.replica.iter().flat_map(|replica| [replica.keys, replica.client]).chain(self.client);
        self.operator.map(Key::possession).into_iter().chain(pairs.flat_map(Pair::possessions)).collect()
    }

    /// One line for each fingerprint, as reviews and plans show them.
    pub(crate) fn fingerprints(&self) -> String {
        let parts = [
            ("operator", self.operator.map(|operator| fingerprint(&[operator.key]))),
            ("replica", self.replica.as_ref().map(|replica| replica.keys.fingerprint())),
            ("replica's client", self.replica.as_ref().map(|replica| replica.client.fingerprint())),
            ("client", self.client.map(Pair::fingerprint)),
        ];
        parts.into_iter().filter_map(|(part, digits)| Some(format!("  {part:17} {}\n", digits?))).collect()
    }
}

/// Checks that both addresses of a replica are written as `synod init` writes them.
pub(crate) fn check_addresses(address: &str, admin: &str) -> Result<(), String> {
    let parsed = [(address, parse_address(address)), (admin, parse_admin(admin))];
    let odd = parsed.into_iter().find(|(text, parsed)| parsed.as_deref() != Ok(*text));
    odd.map_or(Ok(()), |(text, _)| Err(format!("`{text}` is no HOST:PORT")))
}

impl Key {
    pub(crate) fn of(seed: &SecretSeed) -> Self {
        Possession::prove(&SecretKey::from_seed(seed)).into()
    }

    fn possession(self) -> Possession {
        Possession { key: self.key, signature: Signature(self.proof) }
    }
}

impl From<Possession> for Key {
    fn from(Possession { key, signature }: Possession) -> Self {
        Self { key, proof: signature.0 }
    }
}

impl Pair {
    /// The public keys for the seeds of a signing key and a transport key.
    pub(crate) fn of([signing, transport]: &[SecretSeed; 2]) -> Self {
        Self { signing: Key::of(signing), transport: Key::of(transport) }
    }

    pub(crate) fn possessions(self) -> [Possession; 2] {
        [self.signing.possession(), self.transport.possession()]
    }

    pub(crate) fn keys(self) -> [[u8; 32]; 2] {
        [self.signing.key, self.transport.key]
    }

    pub(crate) fn fingerprint(self) -> String {
        fingerprint(&self.keys())
    }

    pub(crate) fn entry(self, name: String) -> ClientEntry {
        ClientEntry { name, key: self.signing.key, transport_key: self.transport.key }
    }
}

impl Replica {
    /// The replica with the seeds of this voting key and this transport key.
    pub(crate) fn of(Endpoints { address, admin }: Endpoints, seeds: &[SecretSeed; 2]) -> Self {
        Self { address, admin, keys: Pair::of(seeds), client: Pair::of(&replica_client_seeds(&seeds[0])) }
    }

    pub(crate) fn entry(&self, operator: u16) -> ReplicaEntry {
        let voting_key = self.keys.signing.key;
        let transport_key = self.keys.transport.key;
        ReplicaEntry { operator, voting_key, transport_key, address: self.address.clone(), admin: self.admin.clone() }
    }
}
