//! The cluster descriptor: members, keys, addresses and parameters, signed by the operators.
//!
//! The digest of the first descriptor is the cluster's name; [`change`](crate::change) says how others follow it.
//! Operator keys sign the descriptor and are kept offline; voting keys sign protocol statements; transport keys
//! authenticate channels. No key serves two purposes or two owners, and small-order or non-canonical keys are refused.
//! Reading and writing the file is the node's business; this module says what a descriptor is and when it is good.

mod edition;
mod governance;
mod replica_keys;
mod retention;
mod rights;
mod rules;
mod service;

pub use edition::{Edition, UnknownEdition};
pub use governance::{
    Draft, Governance, MAX_TEXT_BYTES, Origin, Succession, read_key, read_text, write_key, write_text,
};
pub use replica_keys::ReplicaKeys;
pub use retention::{Budget, MAX_BUDGET_BYTES, MAX_RETENTION_SECONDS, Retention};
pub use rights::{MAX_ACCOUNT_BYTES, MAX_PREFIX_BYTES, MAX_PREFIXES, Rights};
pub use rules::{Grant, Registry, Rules};
pub use service::{BadServiceName, MAX_SERVICE_NAME, ServiceName};

use crate::codec::{Encode, Scope, Writer};
use crate::digest::Digest;
use crate::ed25519::{BadKey, Ed25519Verifier, PublicKey, SecretKey};
use crate::frame::MAX_REPLICA_FRAME;
use crate::id::{ClientId, Epoch, Seq};
use crate::membership::{Membership, MembershipError};
use crate::protocol::Protocol;
use crate::request::MAX_REQUEST_BYTES;
use crate::signature::Signature;
use crate::statement::Domain;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

/// The widest window there may be.
pub const MAX_WINDOW: u64 = 4096;
/// Batches that one round of votes covers in speculative PBFT, at most.
pub const MAX_ROUND: usize = 16;

/// Operators, replicas or clients in one descriptor, at most.
pub const MAX_ENTRIES: usize = 10_000;

/// Bytes of a piece of state on the wire, at most.
const MAX_PIECE: usize = 8 << 20;
/// Bytes that a frame may have besides its largest part: keys, signatures, certificates, the frames of operations.
const FRAME_MARGIN: usize = 1 << 20;

/// What all replicas must agree on, so it is in the signed descriptor and never in a local file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Parameters {
    /// A checkpoint is taken every this many batches. [PBFT-OSDI99 §4.3], K.
    pub checkpoint_interval: u64,
    /// Sequence numbers run at most this far ahead of the last stable checkpoint. [PBFT-OSDI99 §4.2], L.
    pub window: u64,
    /// Batches the primary has in flight at once.
    pub pipeline: u64,
    /// Bytes of one batch, at most.
    pub batch_bytes: u32,
    /// How long a backup waits for a silent primary before it asks for another; doubles with every view change that
    /// brings nothing. A primary that does other work gets five times as long for a request. Milliseconds.
    pub view_timeout_ms: u32,
    /// How often a replica tells the others how far it is, so that they can send what it lacks. Milliseconds.
    pub status_interval_ms: u32,
}

impl Default for Parameters {
    fn default() -> Self {
        Self {
            checkpoint_interval: 128,
            window: 256,
            pipeline: 8,
            batch_bytes: 1 << 20,
            view_timeout_ms: 1_000,
            status_interval_ms: 250,
        }
    }
}

/// A party that runs replicas and signs descriptors.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OperatorEntry {
    /// What people call it.
    pub name: String,
    /// Signs descriptors. Kept offline.
    pub key: [u8; 32],
}

/// One replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplicaEntry {
    /// Position of its operator.
    pub operator: u16,
    /// Signs its protocol statements.
    pub voting_key: [u8; 32],
    /// Authenticates its channels.
    pub transport_key: [u8; 32],
    /// Where replicas and clients reach it, `host:port`.
    pub address: String,
    /// Where its operator reaches it, `host:port`; not for strangers.
    pub admin: String,
}

/// One registered client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientEntry {
    /// What people call it.
    pub name: String,
    /// Signs its requests; this key is its identity.
    pub key: [u8; 32],
    /// Authenticates its channels.
    pub transport_key: [u8; 32],
}

/// The unsigned content.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Descriptor {
    /// All keys were made by one person, for trying things out. Enables features that production must not have.
    pub dev: bool,
    /// The configuration's number; 0 is the first.
    pub epoch: u64,
    /// What the replicas run.
    pub protocol: Protocol,
    /// f: how many replicas may be faulty: Byzantine, or, if the protocol tolerates only crashes, stopped.
    pub faults: u16,
    /// What all replicas agree on.
    pub parameters: Parameters,
    /// Who signs.
    pub operators: Vec<OperatorEntry>,
    /// Who votes, by position.
    pub replicas: Vec<ReplicaEntry>,
    /// Who may ask.
    pub clients: Vec<ClientEntry>,
    /// Who may change the cluster. None in format 1, where all operators have to agree and nobody administers clients.
    pub governance: Option<Governance>,
}

/// What a key of a descriptor is for. A key keeps its use as long as the cluster exists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyUse {
    /// It signs descriptors.
    Operator,
    /// It signs the statements of a replica.
    Voting,
    /// It authenticates the channels of a replica.
    Transport,
    /// It signs the requests of a client.
    Client,
    /// It signs the requests of a replica's own client.
    ReplicaClient,
    /// It authenticates the channels of this client.
    ClientTransport(ClientId),
}

/// A descriptor that was checked. Everything else takes only this type.
#[derive(Clone, Debug)]
pub struct Cluster {
    descriptor: Descriptor,
    service: Option<ServiceName>,
    scope: Scope,
    verifier: Ed25519Verifier,
    digest: Digest,
    /// The last batch of the epoch before, or the sequence number of the first state.
    pub(crate) start: Seq,
    /// The keys of a development cluster's first descriptor that are still in use.
    pub(crate) dev_keys: BTreeSet<[u8; 32]>,
}

/// Why a descriptor is no good.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DescriptorError {
    /// The replicas and faults do not fit.
    Membership(MembershipError),
    /// A key is not usable. Says whose.
    BadKey(String, BadKey),
    /// Two entries have the same key. Says which.
    SharedKey(String, String),
    /// A replica names an operator that is not there.
    NoSuchOperator {
        /// The replica's position.
        replica: usize,
        /// The operator it names.
        operator: u16,
    },
    /// A parameter is out of its range. Says which and why.
    Parameter(&'static str),
    /// More entries than anyone needs.
    TooManyEntries,
    /// An operator has not signed. Says who.
    MissingSignature(String),
    /// A signature is not the operator's, or the content was changed after it was made. Says whose.
    BadSignature(String),
}

impl fmt::Display for DescriptorError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Membership(error) => error.fmt(f),
            Self::BadKey(whose, error) => write!(f, "the {whose}: {error}"),
            Self::SharedKey(one, other) => write!(f, "the {one} and the {other} are the same key"),
            Self::NoSuchOperator { replica, operator } => {
                write!(f, "replica {replica} belongs to operator {operator}, and there is none")
            }
            Self::Parameter(why) => write!(f, "parameters: {why}"),
            Self::TooManyEntries => write!(f, "more than {MAX_ENTRIES} entries"),
            Self::MissingSignature(who) => write!(f, "operator {who} has not signed it"),
            Self::BadSignature(who) => {
                write!(
                    f,
                    "the signature of operator {who} does not fit: it was changed after signing, or is not theirs"
                )
            }
        }
    }
}

impl core::error::Error for DescriptorError {}

/// The encoding of format 1.
impl Encode for Descriptor {
    fn encode(&self, writer: &mut Writer) {
        self.encode_members(writer);
        // Descriptors are older than their protocols: nothing stands for the first of them.
        if self.protocol != Protocol::Pbft {
            writer.raw(&[self.protocol.number()]);
        }
    }
}

impl Descriptor {
    /// Writes what both formats begin with.
    fn encode_members(&self, writer: &mut Writer) {
        self.dev.encode(writer);
        self.epoch.encode(writer);
        self.faults.encode(writer);
        let Parameters { checkpoint_interval, window, pipeline, batch_bytes, view_timeout_ms, status_interval_ms } =
            self.parameters;
        checkpoint_interval.encode(writer);
        window.encode(writer);
        pipeline.encode(writer);
        batch_bytes.encode(writer);
        view_timeout_ms.encode(writer);
        status_interval_ms.encode(writer);
        writer.count(self.operators.len());
        for OperatorEntry { name, key } in &self.operators {
            writer.bytes(name.as_bytes());
            writer.raw(key);
        }
        writer.count(self.replicas.len());
        for ReplicaEntry { operator, voting_key, transport_key, address, admin } in &self.replicas {
            operator.encode(writer);
            writer.raw(voting_key);
            writer.raw(transport_key);
            writer.bytes(address.as_bytes());
            writer.bytes(admin.as_bytes());
        }
        writer.count(self.clients.len());
        for ClientEntry { name, key, transport_key } in &self.clients {
            writer.bytes(name.as_bytes());
            writer.raw(key);
            writer.raw(transport_key);
        }
    }

    /// The name of the client that belongs to the replica at this position.
    pub fn replica_client_name(position: usize) -> String {
        alloc::format!("replica-{position}")
    }

    /// The clients that belong to replicas, in the order of the replicas; empty if they have none.
    pub fn replica_clients(&self) -> Vec<ClientId> {
        let names = (0..self.replicas.len()).map(Self::replica_client_name);
        let client = |name: String| self.clients.iter().find(|client| client.name == name);
        names.filter_map(client).map(|client| ClientId::new(client.key)).collect()
    }

    /// Every key, with what it is for.
    pub fn keys(&self) -> BTreeMap<[u8; 32], KeyUse> {
        let own = self.replica_clients();
        let operators = self.operators.iter().map(|entry| (entry.key, KeyUse::Operator));
        let replicas = self.replicas.iter();
        let replicas =
            replicas.flat_map(|entry| [(entry.voting_key, KeyUse::Voting), (entry.transport_key, KeyUse::Transport)]);
        let clients = self.clients.iter().flat_map(|entry| {
            let client = ClientId::new(entry.key);
            let usage = if own.contains(&client) { KeyUse::ReplicaClient } else { KeyUse::Client };
            [(entry.key, usage), (entry.transport_key, KeyUse::ClientTransport(client))]
        });
        operators.chain(replicas).chain(clients).collect()
    }

    /// How many operators have to approve a change.
    pub fn threshold(&self) -> usize {
        self.governance.as_ref().map_or(self.operators.len(), |governance| governance.threshold.into()).max(1)
    }

    /// The place of this descriptor in the chain of its cluster; none for the first one.
    pub fn succession(&self) -> Option<&Succession> {
        self.governance.as_ref()?.succession.as_ref()
    }

    /// The state from which the cluster starts, if this is its first descriptor and that state is not empty.
    pub fn origin(&self) -> Option<Origin> {
        self.governance.as_ref()?.origin
    }

    /// What operators sign, and the cluster's name, if the descriptor names no service.
    pub fn digest(&self) -> Digest {
        self.digest_with(None)
    }

    /// What operators sign, and the cluster's name, if the cluster runs this service.
    pub fn digest_with(&self, service: Option<&ServiceName>) -> Digest {
        let mut writer = Writer::default();
        if self.governance.is_some() {
            governance::encode(self, service, &mut writer);
            return Digest::of("synod descriptor v2", &writer.into_bytes());
        }
        self.encode(&mut writer);
        if let Some(service) = service {
            // The protocol stands before the service, also the one that descriptors leave out.
            if self.protocol == Protocol::Pbft {
                writer.raw(&[self.protocol.number()]);
            }
            writer.bytes(service.as_str().as_bytes());
        }
        Digest::of("synod descriptor v1", &writer.into_bytes())
    }

    /// Signs as one operator.
    pub fn sign(&self, operator: &SecretKey) -> Signature {
        operator.sign(&self.digest())
    }

    /// Checks everything: counts, keys, parameters, and the signature of every operator, in their order.
    pub fn verify(self, signatures: &[Option<Signature>]) -> Result<Cluster, DescriptorError> {
        self.verify_with(None, signatures)
    }

    /// The same for a cluster that runs this service, which the operators have signed with the rest.
    pub fn verify_with(
        self,
        service: Option<ServiceName>,
        signatures: &[Option<Signature>],
    ) -> Result<Cluster, DescriptorError> {
        let (cluster, operators) = self.check(service)?;
        for (position, operator) in cluster.descriptor.operators.iter().enumerate() {
            let signature = signatures.get(position).copied().flatten();
            let signature = signature.ok_or_else(|| DescriptorError::MissingSignature(operator.name.clone()))?;
            if !operators[position].verifies(&cluster.digest, &signature) {
                return Err(DescriptorError::BadSignature(operator.name.clone()));
            }
        }
        if cluster.descriptor.epoch != 0 || cluster.descriptor.succession().is_some() {
            return Err(DescriptorError::Parameter("the first descriptor has the epoch 0, and no predecessor"));
        }
        Ok(cluster)
    }

    /// Checks everything but signatures, so that a draft can be reviewed before anybody signs it.
    ///
    /// # Errors
    /// The first rule that it breaks.
    pub fn check_unsigned(&self) -> Result<(), DescriptorError> {
        self.clone().check(None).map(drop)
    }

    /// The cluster that this describes if it is signed, and the keys of its operators.
    pub(crate) fn check(self, service: Option<ServiceName>) -> Result<(Cluster, Vec<PublicKey>), DescriptorError> {
        let entries = [self.operators.len(), self.replicas.len(), self.clients.len()];
        if entries.iter().any(|&count| count > MAX_ENTRIES) {
            return Err(DescriptorError::TooManyEntries);
        }
        let replicas = u16::try_from(self.replicas.len()).map_err(|_| DescriptorError::TooManyEntries)?;
        let membership = self.protocol.membership(replicas, self.faults).map_err(DescriptorError::Membership)?;
        self.parameters.check(&membership)?;
        if self.protocol.speculates() && !self.parameters.fit_speculation(&membership) {
            return Err(DescriptorError::Parameter("window is too large for this many replicas that speculate"));
        }
        let keys = self.parse_keys()?;
        if let Some(governance) = &self.governance {
            governance.check(&self)?;
        }
        let digest = self.digest_with(service.as_ref());
        let name = self.succession().map_or(digest, |succession| succession.cluster);
        let domain = Domain { cluster: name, epoch: Epoch::new(self.epoch) };
        let scope = Scope { domain, membership, window: self.parameters.window };
        let verifier = Ed25519Verifier::new(keys.replicas, keys.clients);
        let verifier = if self.governance.is_some() { verifier.for_any_client() } else { verifier };
        let dev_keys = if self.dev { self.keys().into_keys().collect() } else { BTreeSet::new() };
        let start = self.origin().map_or(Seq::default(), |origin| origin.seq);
        Ok((Cluster { descriptor: self, service, scope, verifier, digest, start, dev_keys }, keys.operators))
    }

    fn parse_keys(&self) -> Result<Keys, DescriptorError> {
        let mut seen = BTreeMap::new();
        let mut parse = |owner: String, bytes: [u8; 32]| {
            let key = PublicKey::parse(bytes).map_err(|error| DescriptorError::BadKey(owner.clone(), error))?;
            match seen.insert(bytes, owner.clone()) {
                Some(other) => Err(DescriptorError::SharedKey(other, owner)),
                None => Ok(key),
            }
        };
        let mut keys = Keys::default();
        for operator in &self.operators {
            keys.operators.push(parse(alloc::format!("key of operator {}", operator.name), operator.key)?);
        }
        for (position, replica) in self.replicas.iter().enumerate() {
            if usize::from(replica.operator) >= self.operators.len() {
                return Err(DescriptorError::NoSuchOperator { replica: position, operator: replica.operator });
            }
            keys.replicas.push(parse(alloc::format!("voting key of replica {position}"), replica.voting_key)?);
            parse(alloc::format!("transport key of replica {position}"), replica.transport_key)?;
        }
        for client in &self.clients {
            keys.clients.push(parse(alloc::format!("key of client {}", client.name), client.key)?);
            parse(alloc::format!("transport key of client {}", client.name), client.transport_key)?;
        }
        Ok(keys)
    }
}

#[derive(Default)]
struct Keys {
    operators: Vec<PublicKey>,
    replicas: Vec<PublicKey>,
    clients: Vec<PublicKey>,
}

impl Parameters {
    /// The default for such a cluster: the larger it is, the narrower its window, so that its messages fit their
    /// frames. With a collector, large clusters also report their progress less often, because those reports go from
    /// all to all and would outnumber the votes.
    pub fn suited_to(protocol: Protocol, membership: &Membership) -> Self {
        let mut parameters = Self::default();
        if protocol == Protocol::LinearPbft {
            let grown = parameters.status_interval_ms * (1 + u32::from(membership.size()) / 8);
            parameters.status_interval_ms = grown.min(parameters.view_timeout_ms);
        }
        while parameters.checkpoint_interval > 1 && !parameters.suit(protocol, membership) {
            parameters.checkpoint_interval /= 2;
            parameters.window = 2 * parameters.checkpoint_interval;
            parameters.pipeline = parameters.pipeline.min(parameters.window);
        }
        parameters
    }

    /// Whether a cluster of this protocol and size can work with them.
    pub fn suit(&self, protocol: Protocol, membership: &Membership) -> bool {
        self.check(membership).is_ok() && (!protocol.speculates() || self.fit_speculation(membership))
    }

    /// Bytes of a NEW-VIEW, about: it carries up to n VIEW-CHANGEs, each with up to `window` certificates of up to n
    /// signers, and proposals for up to three windows.
    fn new_view_bytes(&self, membership: &Membership) -> u64 {
        let size = u64::from(membership.size());
        let window = self.window;
        let certificate = size * 66 + 64;
        let view_change = window.saturating_mul(certificate).saturating_add(certificate + 256);
        size.saturating_mul(view_change).saturating_add(window.saturating_mul(3 * 128))
    }

    /// Whether a NEW-VIEW fits its frame if each VIEW-CHANGE has a whole round and an acceptance for every number.
    fn fit_speculation(&self, membership: &Membership) -> bool {
        let reports = u64::from(membership.size()) * self.window * (32 * MAX_ROUND as u64 + 80);
        self.new_view_bytes(membership) + reports < self.frame_max(membership) as u64
    }

    /// Bytes of one frame between replicas of such a cluster, at most: a piece of state, a batch with what proves it,
    /// or a NEW-VIEW with space to spare. Never more than [`MAX_REPLICA_FRAME`].
    pub fn frame_max(&self, membership: &Membership) -> usize {
        let batch = (self.batch_bytes as usize).max(MAX_REQUEST_BYTES) + FRAME_MARGIN;
        let new_view = usize::try_from(self.new_view_bytes(membership).saturating_mul(4)).unwrap_or(usize::MAX);
        batch.max(MAX_PIECE).max(new_view).saturating_add(FRAME_MARGIN).min(MAX_REPLICA_FRAME)
    }

    /// Whether a cluster of this size can work with them.
    ///
    /// # Errors
    /// The first rule that they break.
    pub fn check(&self, membership: &Membership) -> Result<(), DescriptorError> {
        let new_view = self.new_view_bytes(membership);
        let rules = [
            (self.checkpoint_interval >= 1, "checkpoint_interval must be at least 1"),
            (
                self.window >= self.checkpoint_interval.saturating_mul(2),
                "window must be at least twice checkpoint_interval",
            ),
            (self.window <= MAX_WINDOW, "window must be at most 4096"),
            ((1..=self.window).contains(&self.pipeline), "pipeline must be between 1 and window"),
            (self.batch_bytes >= 1 << 11, "batch_bytes must be at least 2048"),
            (self.batch_bytes <= 16 << 20, "batch_bytes must be at most 16 MiB"),
            ((10..=600_000).contains(&self.view_timeout_ms), "view_timeout_ms must be between 10 and 600000"),
            ((5..=60_000).contains(&self.status_interval_ms), "status_interval_ms must be between 5 and 60000"),
            (new_view < MAX_REPLICA_FRAME as u64, "window is too large for this many replicas"),
        ];
        match rules.iter().find(|(holds, _)| !holds) {
            Some((_, why)) => Err(DescriptorError::Parameter(why)),
            None => Ok(()),
        }
    }
}

impl Cluster {
    /// What the descriptor says.
    pub fn contents(&self) -> &Descriptor {
        &self.descriptor
    }

    /// The digest of the descriptor. That of the first descriptor is the name of the cluster.
    pub fn digest(&self) -> Digest {
        self.digest
    }

    /// The number of the descriptor's epoch, from 0.
    pub fn epoch(&self) -> Epoch {
        self.scope.domain.epoch
    }

    /// The sequence number of the state from which the epoch starts: the last batch of the epoch before, that of the
    /// [`Origin`], or 0.
    pub fn start(&self) -> Seq {
        self.start
    }

    /// The service that its replicas run, if the descriptor names one.
    pub fn service(&self) -> Option<&ServiceName> {
        self.service.as_ref()
    }

    /// What signatures are separated by, and who the members are.
    pub fn scope(&self) -> &Scope {
        &self.scope
    }

    /// Knows everybody's signing keys.
    pub fn verifier(&self) -> &Ed25519Verifier {
        &self.verifier
    }
}

#[cfg(test)]
mod tests;
