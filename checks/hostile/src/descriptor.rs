//! Reads and checks the descriptor, and computes the name of the cluster.

use crate::codec::Out;
use crate::digest::{Domain, digest};
use crate::governance::Governance;
use ed25519_zebra::{Signature, VerificationKey};
use serde::Deserialize;
use std::collections::BTreeSet;
use std::io;

/// The content of the file, in format 1 or 6.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Descriptor {
    format: Option<u8>,
    dev: bool,
    epoch: u64,
    pub(crate) faults: u16,
    #[serde(default)]
    protocol: Protocol,
    service: Option<String>,
    parameters: Parameters,
    governance: Option<Governance>,
    operator: Vec<Operator>,
    pub(crate) replica: Vec<Replica>,
    pub(crate) client: Vec<ClientEntry>,
    signature: Vec<SignatureEntry>,
}

/// PBFT and its modes, with their numbers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
enum Protocol {
    #[default]
    #[serde(skip)]
    Pbft = 1,
    #[serde(rename = "speculative-pbft")]
    Speculative = 5,
    #[serde(rename = "linear-pbft")]
    Linear = 6,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Parameters {
    checkpoint_interval: u64,
    window: u64,
    pipeline: u64,
    batch_bytes: u32,
    view_timeout_ms: u32,
    status_interval_ms: u32,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Operator {
    name: String,
    key: Key,
}

/// One replica.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Replica {
    operator: u16,
    pub(crate) voting_key: Key,
    pub(crate) transport_key: Key,
    pub(crate) address: String,
    pub(crate) admin: String,
}

/// One client.
#[derive(Debug, Deserialize)]
pub(crate) struct ClientEntry {
    name: String,
    pub(crate) key: Key,
    pub(crate) transport_key: Key,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct SignatureEntry {
    operator: u16,
    signature: String,
}

/// 32 bytes, written as hexadecimal digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Key(pub(crate) [u8; 32]);

impl TryFrom<String> for Key {
    type Error = &'static str;

    fn try_from(digits: String) -> Result<Self, Self::Error> {
        from_hexadecimal(&digits).map(Self).ok_or("64 lowercase hexadecimal digits are a key")
    }
}

/// Decodes lowercase hexadecimal digits.
pub(crate) fn from_hexadecimal<const N: usize>(digits: &str) -> Option<[u8; N]> {
    let mut bytes = [0; N];
    hex::decode_to_slice(digits, &mut bytes).ok()?;
    // The library also accepts capital letters, which the format does not allow.
    (hex::encode(bytes) == digits).then_some(bytes)
}

fn bad(why: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("descriptor: {why}"))
}

impl Descriptor {
    /// Parses a descriptor, and makes all checks that the document requires.
    pub(crate) fn parse(text: &str) -> io::Result<Self> {
        let descriptor: Self = toml::from_str(text).map_err(|error| bad(&error.to_string()))?;
        descriptor.check()?;
        Ok(descriptor)
    }

    fn check(&self) -> io::Result<()> {
        let n = self.replica.len();
        let f = usize::from(self.faults);
        if n > 100 || n < 3 * f + 1 {
            return Err(bad("so many replicas cannot tolerate so many faults"));
        }
        if self.format != self.governance.as_ref().map(|_| 6) {
            return Err(bad("only the formats 1 and 6 are known"));
        }
        let name = self.name();
        for (position, operator) in self.operator.iter().enumerate() {
            let signature = self.signature.iter().find(|signature| usize::from(signature.operator) == position);
            let signature = signature.ok_or_else(|| bad("an operator has not signed"))?;
            let signature = from_hexadecimal::<64>(&signature.signature).ok_or_else(|| bad("not a signature"))?;
            verify(&operator.key, &name, &signature).map_err(|_| bad("an operator's signature is not good"))?;
        }
        let operators = self.operator.iter().map(|operator| operator.key);
        let replicas = self.replica.iter().flat_map(|replica| [replica.voting_key, replica.transport_key]);
        let clients = self.clients().flat_map(|client| [client.key, client.transport_key]);
        let mut seen = BTreeSet::new();
        if operators.chain(replicas).chain(clients).all(|key| seen.insert(key)) {
            Ok(())
        } else {
            Err(bad("a key occurs twice"))
        }
    }

    /// All clients, also those of the registry.
    pub(crate) fn clients(&self) -> impl Iterator<Item = &ClientEntry> {
        self.client.iter().chain(self.governance.iter().flat_map(Governance::clients))
    }

    /// Refuses all clusters but development clusters: operators of a real cluster have not agreed to attacks.
    pub(crate) fn check_that_it_may_be_attacked(&self) -> io::Result<()> {
        let refused =
            || io::Error::other("this is no development cluster's descriptor: nobody attacks what others use");
        if self.dev { Ok(()) } else { Err(refused()) }
    }

    /// The signed encoding.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let Parameters { checkpoint_interval, window, pipeline, batch_bytes, view_timeout_ms, status_interval_ms } =
            self.parameters;
        let members = Out::default()
            .bool(self.dev)
            .u64(self.epoch)
            .u16(self.faults)
            .u64(checkpoint_interval)
            .u64(window)
            .u64(pipeline)
            .u32(batch_bytes)
            .u32(view_timeout_ms)
            .u32(status_interval_ms)
            .list(&self.operator, |out, operator| out.bytes(operator.name.as_bytes()).raw(&operator.key.0))
            .list(&self.replica, |out, replica| {
                let out = out.u16(replica.operator).raw(&replica.voting_key.0).raw(&replica.transport_key.0);
                out.bytes(replica.address.as_bytes()).bytes(replica.admin.as_bytes())
            })
            .list(&self.client, |out, client| client.encode(out));
        let service = self.service.as_deref().unwrap_or_default().as_bytes();
        match &self.governance {
            Some(governance) => governance.encode(members.u8(self.protocol as u8).bytes(service)),
            None if self.service.is_some() => members.u8(self.protocol as u8).bytes(service),
            None if self.protocol != Protocol::Pbft => members.u8(self.protocol as u8),
            None => members,
        }
        .done()
    }

    /// The name of the cluster.
    pub(crate) fn name(&self) -> [u8; 32] {
        digest(if self.governance.is_some() { "synod descriptor v2" } else { "synod descriptor v1" }, &self.encode())
    }

    /// The domain for signatures, which separates the statements of this cluster from those of others.
    pub(crate) fn domain(&self) -> Domain {
        Domain { cluster: self.name(), epoch: self.epoch, protocol: self.protocol as u8 }
    }
}

impl ClientEntry {
    /// Appends the name and the keys.
    pub(crate) fn encode(&self, out: Out) -> Out {
        out.bytes(self.name.as_bytes()).raw(&self.key.0).raw(&self.transport_key.0)
    }
}

/// Checks the signature of a digest.
pub(crate) fn verify(key: &Key, digest: &[u8; 32], signature: &[u8; 64]) -> io::Result<()> {
    let bad = |_| io::Error::new(io::ErrorKind::InvalidData, "a signature is not good");
    let key = VerificationKey::try_from(key.0).map_err(bad)?;
    key.verify(&Signature::from(*signature), digest).map_err(bad)
}
