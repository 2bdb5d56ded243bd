//! What descriptors of format 2 add: who may change the cluster, and which descriptor came before. Format 3 adds the
//! state from which a new cluster starts, and format 4 the [`Rules`].

use super::{ClientEntry, Descriptor, DescriptorError, MAX_ENTRIES, OperatorEntry, Parameters, ReplicaEntry};
use super::{MAX_SERVICE_NAME, Rules, ServiceName};
use crate::codec::{Decode, Encode, Malformed, Reader, Writer};
use crate::{ClientId, Digest, Protocol, Seq, wire};
use alloc::collections::BTreeSet;
use alloc::string::String;
use alloc::vec::Vec;

/// Bytes of a name or an address in a descriptor of format 2, at most.
pub const MAX_TEXT_BYTES: usize = 300;

/// Who governs a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Governance {
    /// g: how many operators may be faulty.
    pub faulty_operators: u16,
    /// How many operators have to approve a change: more than g, or the faulty ones could elect themselves, and at most
    /// all but g, or a faulty one could block its own removal.
    pub threshold: u16,
    /// The clients of the descriptor that register and revoke other clients. Only a change takes that right away.
    pub administrators: Vec<ClientId>,
    /// None in the first descriptor of a cluster.
    pub succession: Option<Succession>,
    /// None in a successor, and if the cluster starts with the empty state.
    pub origin: Option<Origin>,
    /// The rules of governance; `None` before format 4.
    pub rules: Option<Rules>,
}

/// The state from which a cluster starts that was restored from a backup, or imported.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Origin {
    /// The sequence number before that of the cluster's first batch: from 1 to [`Origin::SEQ_MAX`].
    pub seq: Seq,
    /// The digest of the state.
    pub state: Digest,
}

impl Origin {
    /// The highest sequence number at which a cluster may start. No cluster uses up the numbers above it.
    pub const SEQ_MAX: Seq = Seq::new(1 << 62);
}

/// The place of a descriptor in the chain of its cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Succession {
    /// The name of the cluster: the digest of its first descriptor.
    pub cluster: Digest,
    /// The digest of the descriptor that this one replaces.
    pub predecessor: Digest,
    /// When the change was proposed, in milliseconds since 1970. Of two changes the later one supersedes the other.
    pub proposed_ms: u64,
    /// No correct replica consents to the change after this time on its own clock.
    pub expires_ms: u64,
    /// The last sequence number at which the change may take effect, whoever has consented.
    pub last_seq: Seq,
}

/// All that operators sign: a descriptor and the service that it names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Draft {
    /// The descriptor.
    pub descriptor: Descriptor,
    /// The service, if the descriptor names one.
    pub service: Option<ServiceName>,
}

impl Draft {
    /// What operators sign.
    pub fn digest(&self) -> Digest {
        self.descriptor.digest_with(self.service.as_ref())
    }

    /// The cluster with this name, if this is its first descriptor. The name covers the whole draft, so whoever knows
    /// the name needs no signatures.
    pub fn named(&self, name: &Digest) -> Option<super::Cluster> {
        let (cluster, _) = self.descriptor.clone().check(self.service.clone()).ok()?;
        (cluster.digest() == *name && self.descriptor.epoch == 0).then_some(cluster)
    }
}

impl Governance {
    /// The usual governance of so many operators whose replicas tolerate so many faults, without administrators.
    pub fn usual(operators: u16, faults: u16) -> Self {
        let faulty_operators = faults.min(operators.saturating_sub(1) / 2);
        let threshold = operators - faulty_operators;
        Self { faulty_operators, threshold, administrators: Vec::new(), succession: None, origin: None, rules: None }
    }

    pub(super) fn check(&self, descriptor: &Descriptor) -> Result<(), DescriptorError> {
        let Descriptor { operators, replicas, clients, .. } = descriptor;
        let faulty = usize::from(self.faulty_operators);
        let threshold = usize::from(self.threshold);
        let names = || operators.iter().map(|entry| &entry.name).chain(clients.iter().map(|entry| &entry.name));
        let mut texts = names().chain(replicas.iter().flat_map(|entry| [&entry.address, &entry.admin]));
        let own = descriptor.replica_clients();
        let keys: BTreeSet<ClientId> = clients.iter().map(|client| ClientId::new(client.key)).collect();
        let rules = [
            (
                descriptor.protocol != Protocol::GuardedPaxos,
                "guarded Paxos is for development clusters that stay fixed",
            ),
            (self.origin.is_none() || self.succession.is_none(), "only the first descriptor names a first state"),
            (
                self.origin.is_none_or(|origin| (Seq::new(1)..=Origin::SEQ_MAX).contains(&origin.seq)),
                "the sequence number of the first state must be between 1 and 2^62",
            ),
            (threshold > faulty, "threshold must be above faulty_operators"),
            (threshold + faulty <= operators.len(), "threshold must be at most the operators less faulty_operators"),
            (texts.all(|text| text.len() <= MAX_TEXT_BYTES), "a name or an address has at most 300 bytes"),
            (are_distinct(operators.iter().map(|entry| &entry.name)), "two operators have the same name"),
            (are_distinct(clients.iter().map(|entry| &entry.name)), "two clients have the same name"),
            (are_distinct(replicas.iter().map(|entry| &entry.address)), "two replicas have the same address"),
            (are_distinct(self.administrators.iter()), "an administrator is named twice"),
            (
                self.administrators.iter().all(|key| keys.contains(key) && !own.contains(key)),
                "an administrator must be a client of the descriptor, and not that of a replica",
            ),
        ];
        if let Some((_, why)) = rules.iter().find(|(holds, _)| !holds) {
            return Err(DescriptorError::Parameter(why));
        }
        match &self.rules {
            Some(rules) => rules.check(descriptor, &self.administrators),
            None => Ok(()),
        }
    }
}

fn are_distinct<T: Ord>(mut items: impl Iterator<Item = T>) -> bool {
    let mut seen = BTreeSet::new();
    items.all(|item| seen.insert(item))
}

/// What follows the administrators. Rules are followed by one of the other parts.
enum Part {
    Nothing,
    Succession(Succession),
    Origin(Origin),
    Rules(Rules),
}

impl Encode for Governance {
    fn encode(&self, writer: &mut Writer) {
        self.faulty_operators.encode(writer);
        self.threshold.encode(writer);
        writer.list(self.administrators.iter());
        if let Some(rules) = &self.rules {
            Part::Rules(rules.clone()).encode(writer);
        }
        let past = self.succession.map(Part::Succession).or(self.origin.map(Part::Origin));
        past.unwrap_or(Part::Nothing).encode(writer);
    }
}

impl Decode for Governance {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, Malformed> {
        let faulty_operators = u16::decode(reader)?;
        let threshold = u16::decode(reader)?;
        let administrators = reader.list("administrators", MAX_ENTRIES)?;
        let (rules, past) = match Part::decode(reader)? {
            Part::Rules(rules) => (Some(rules), Part::decode(reader)?),
            past @ (Part::Nothing | Part::Succession(_) | Part::Origin(_)) => (None, past),
        };
        let (succession, origin) = match past {
            Part::Nothing => (None, None),
            Part::Succession(succession) => (Some(succession), None),
            Part::Origin(origin) => (None, Some(origin)),
            Part::Rules(_) => return Err(Malformed::Inconsistent("a descriptor has its rules twice")),
        };
        Ok(Self { faulty_operators, threshold, administrators, succession, origin, rules })
    }
}

wire!(enum Part("part of a descriptor") {
    0 => Nothing,
    1 => Succession(succession),
    2 => Origin(origin),
    3 => Rules(rules),
});
wire!(struct Origin { seq, state });
wire!(struct Succession { cluster, predecessor, proposed_ms, expires_ms, last_seq });

/// Writes a name or an address.
pub fn write_text(text: &str, writer: &mut Writer) {
    writer.bytes(text.as_bytes());
}

/// Reads a name or an address.
///
/// # Errors
/// If it is longer than [`MAX_TEXT_BYTES`], or not UTF-8.
pub fn read_text(reader: &mut Reader<'_>) -> Result<String, Malformed> {
    let text = String::from_utf8(reader.bytes("name or address", MAX_TEXT_BYTES)?.to_vec());
    text.map_err(|_| Malformed::Inconsistent("a name or an address that is not UTF-8"))
}

/// Writes a public key.
pub fn write_key(key: &[u8; 32], writer: &mut Writer) {
    writer.raw(key);
}

/// Reads a public key, without checking that it is one.
///
/// # Errors
/// If the input ends.
pub fn read_key(reader: &mut Reader<'_>) -> Result<[u8; 32], Malformed> {
    reader.array()
}

/// The encoding of format 2. Its parts stand in the order of format 1.
pub(super) fn encode(descriptor: &Descriptor, service: Option<&ServiceName>, writer: &mut Writer) {
    descriptor.encode_members(writer);
    descriptor.protocol.number().encode(writer);
    writer.bytes(service.map_or("", ServiceName::as_str).as_bytes());
    descriptor.governance.encode(writer);
}

impl Encode for Draft {
    fn encode(&self, writer: &mut Writer) {
        encode(&self.descriptor, self.service.as_ref(), writer);
    }
}

impl Decode for Draft {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, Malformed> {
        let dev = bool::decode(reader)?;
        let epoch = u64::decode(reader)?;
        let faults = u16::decode(reader)?;
        let parameters = Parameters {
            checkpoint_interval: u64::decode(reader)?,
            window: u64::decode(reader)?,
            pipeline: u64::decode(reader)?,
            batch_bytes: u32::decode(reader)?,
            view_timeout_ms: u32::decode(reader)?,
            status_interval_ms: u32::decode(reader)?,
        };
        let operators = entries(reader, |reader| Ok(OperatorEntry { name: read_text(reader)?, key: reader.array()? }))?;
        let replicas = entries(reader, |reader| {
            let operator = u16::decode(reader)?;
            let voting_key = reader.array()?;
            let transport_key = reader.array()?;
            let address = read_text(reader)?;
            let admin = read_text(reader)?;
            Ok(ReplicaEntry { operator, voting_key, transport_key, address, admin })
        })?;
        let clients = entries(reader, ClientEntry::decode)?;
        let tag = u8::decode(reader)?;
        let protocol = Protocol::ALL.into_iter().find(|protocol| protocol.number() == tag);
        let protocol = protocol.ok_or(Malformed::UnknownTag { what: "protocol", tag })?;
        let service = match &reader.bytes("name of a service", MAX_SERVICE_NAME)?[..] {
            [] => None,
            name => {
                let name = core::str::from_utf8(name).ok().and_then(|name| ServiceName::new(name).ok());
                Some(name.ok_or(Malformed::Inconsistent("not the name of a service"))?)
            }
        };
        let governance = Decode::decode(reader)?;
        let descriptor =
            Descriptor { dev, epoch, protocol, faults, parameters, operators, replicas, clients, governance };
        Ok(Self { descriptor, service })
    }
}

fn entries<T>(
    reader: &mut Reader<'_>,
    read: impl Fn(&mut Reader<'_>) -> Result<T, Malformed>,
) -> Result<Vec<T>, Malformed> {
    (0..reader.count("entries of a descriptor", MAX_ENTRIES)?).map(|_| read(reader)).collect()
}
