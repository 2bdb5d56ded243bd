//! The tables of a descriptor's file. Successors have the same tables as the first descriptor, and their proofs.

mod governance;

pub use governance::RightsTable;

use super::{ClusterFile, OperatorSignature};
use crate::{FileProblem, parse_hex};
use governance::GovernanceTable;
use serde::{Deserialize, Serialize};
use std::mem::take;
use synod_kernel::change::{Endorsement, Link, Possession, Successor};
use synod_kernel::descriptor::{
    BadServiceName, ClientEntry, Descriptor, Draft, OperatorEntry, Parameters, ReplicaEntry, ServiceName,
};
use synod_kernel::{Digest, Protocol, Seq, Signature};

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Document {
    /// Omitted for format 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    format: Option<u32>,
    dev: bool,
    epoch: u64,
    /// Omitted for PBFT, because older descriptors do not have this field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    protocol: Option<String>,
    /// Omitted if the cluster runs the key-value service, and by programs that bring a service of their own without
    /// naming it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    service: Option<String>,
    faults: u16,
    parameters: ParametersTable,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    governance: Option<GovernanceTable>,
    #[serde(default)]
    operator: Vec<OperatorTable>,
    #[serde(default)]
    replica: Vec<ReplicaTable>,
    #[serde(default)]
    client: Vec<ClientTable>,
    #[serde(default)]
    signature: Vec<SignatureTable>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    possession: Vec<PossessionTable>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    closing: Option<ClosingTable>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    successor: Vec<Document>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    proposal: Option<Box<Document>>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    card: Vec<toml::Table>,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct ParametersTable {
    checkpoint_interval: u64,
    window: u64,
    pipeline: u64,
    batch_bytes: u32,
    view_timeout_ms: u32,
    status_interval_ms: u32,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct OperatorTable {
    name: String,
    key: String,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct ReplicaTable {
    operator: u16,
    voting_key: String,
    transport_key: String,
    address: String,
    admin: String,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct ClientTable {
    name: String,
    key: String,
    transport_key: String,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct SignatureTable {
    operator: u16,
    signature: String,
}

fn protocol(name: Option<String>) -> Result<Protocol, FileProblem> {
    name.map_or(Ok(Protocol::Pbft), |name| Protocol::named(&name).ok_or(FileProblem::Protocol { name }))
}

fn service(name: &str) -> Result<ServiceName, FileProblem> {
    let refuse = |_| FileProblem::Value { place: format!("service = {name:?}"), why: BadServiceName::WHY };
    ServiceName::new(name).map_err(refuse)
}

fn key(digits: &str, place: impl FnOnce() -> String) -> Result<[u8; 32], FileProblem> {
    let why = "a key is 64 lowercase hexadecimal digits";
    parse_hex(digits).ok_or_else(|| FileProblem::Value { place: place(), why })
}

impl Document {
    fn of(descriptor: &Descriptor, service: Option<&ServiceName>, signatures: &[OperatorSignature]) -> Self {
        let Descriptor { dev, epoch, protocol, faults, parameters, operators, replicas, clients, governance } =
            descriptor.clone();
        let governance = governance.map(GovernanceTable::of);
        let operator = operators.into_iter().map(|OperatorEntry { name, key }| {
            let key = hex::encode(key);
            OperatorTable { name, key }
        });
        let replica = replicas.into_iter().map(|entry| {
            let ReplicaEntry { operator, voting_key, transport_key, address, admin } = entry;
            let voting_key = hex::encode(voting_key);
            let transport_key = hex::encode(transport_key);
            ReplicaTable { operator, voting_key, transport_key, address, admin }
        });
        let client = clients.into_iter().map(|ClientEntry { name, key, transport_key }| {
            let key = hex::encode(key);
            let transport_key = hex::encode(transport_key);
            ClientTable { name, key, transport_key }
        });
        let signature = signatures.iter().map(|OperatorSignature { operator, signature }| {
            let signature = hex::encode(signature.0);
            SignatureTable { operator: *operator, signature }
        });
        Self {
            dev,
            epoch,
            protocol: (protocol != Protocol::Pbft).then(|| protocol.name().to_owned()),
            format: governance.as_ref().map(GovernanceTable::format),
            governance,
            possession: Vec::new(),
            closing: None,
            successor: Vec::new(),
            proposal: None,
            card: Vec::new(),
            service: service.map(ToString::to_string),
            faults,
            parameters: ParametersTable::from_parameters(parameters),
            operator: operator.collect(),
            replica: replica.collect(),
            client: client.collect(),
            signature: signature.collect(),
        }
    }

    /// The descriptor, once everything around it was taken out.
    fn into_draft(self) -> Result<Draft, FileProblem> {
        let refuse = |place: &str, why| Err(FileProblem::Value { place: place.to_owned(), why });
        if self.format != self.governance.as_ref().map(GovernanceTable::format) {
            let why = "this program knows format 1, format 2 with its table `governance`, format 3 with the table \
                       `governance.origin`, format 4 with the table `governance.rules`, format 5 with the table \
                       `governance.rules.retention`, and format 6 with `governance.rules.edition`";
            return refuse("format", why);
        }
        if !self.possession.is_empty()
            || self.closing.is_some()
            || !self.successor.is_empty()
            || self.proposal.is_some()
            || !self.card.is_empty()
        {
            return refuse("possession, closing, successor, proposal or card", "this table does not belong here");
        }
        let mut descriptor = Descriptor {
            dev: self.dev,
            governance: self.governance.map(GovernanceTable::read).transpose()?,
            epoch: self.epoch,
            protocol: protocol(self.protocol)?,
            faults: self.faults,
            parameters: self.parameters.into_parameters(),
            operators: Vec::new(),
            replicas: Vec::new(),
            clients: Vec::new(),
        };
        for OperatorTable { name, key: digits } in self.operator {
            let key = key(&digits, || format!("key of operator {name}"))?;
            descriptor.operators.push(OperatorEntry { name, key });
        }
        for (position, table) in self.replica.into_iter().enumerate() {
            let ReplicaTable { operator, voting_key, transport_key, address, admin } = table;
            let voting_key = key(&voting_key, || format!("voting_key of replica {position}"))?;
            let transport_key = key(&transport_key, || format!("transport_key of replica {position}"))?;
            descriptor.replicas.push(ReplicaEntry { operator, voting_key, transport_key, address, admin });
        }
        for ClientTable { name, key: digits, transport_key } in self.client {
            let transport_key = key(&transport_key, || format!("transport_key of client {name}"))?;
            let key = key(&digits, || format!("key of client {name}"))?;
            descriptor.clients.push(ClientEntry { name, key, transport_key });
        }
        let service = self.service.as_deref().map(service).transpose()?;
        Ok(Draft { descriptor, service })
    }
}

fn signatures(tables: Vec<SignatureTable>, operators: usize) -> Result<Vec<OperatorSignature>, FileProblem> {
    let mut signatures: Vec<OperatorSignature> = Vec::new();
    for SignatureTable { operator, signature } in tables {
        let refuse = |why| FileProblem::Value { place: format!("signature of operator {operator}"), why };
        if usize::from(operator) >= operators {
            return Err(refuse("there is no operator at this position, counted from 0"));
        }
        if signatures.iter().any(|other| other.operator == operator) {
            return Err(refuse("it stands there twice; keep one"));
        }
        let signature = parse_hex(&signature).map(Signature);
        let signature = signature.ok_or_else(|| refuse("a signature is 128 lowercase hexadecimal digits"))?;
        signatures.push(OperatorSignature { operator, signature });
    }
    Ok(signatures)
}

impl ParametersTable {
    fn from_parameters(parameters: Parameters) -> Self {
        let Parameters { checkpoint_interval, window, pipeline, batch_bytes, view_timeout_ms, status_interval_ms } =
            parameters;
        Self { checkpoint_interval, window, pipeline, batch_bytes, view_timeout_ms, status_interval_ms }
    }

    fn into_parameters(self) -> Parameters {
        let Self { checkpoint_interval, window, pipeline, batch_bytes, view_timeout_ms, status_interval_ms } = self;
        Parameters { checkpoint_interval, window, pipeline, batch_bytes, view_timeout_ms, status_interval_ms }
    }
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct PossessionTable {
    key: String,
    signature: String,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct ClosingTable {
    seq: u64,
    state: String,
    vote: Vec<VoteTable>,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct VoteTable {
    replica: u16,
    signature: String,
}

fn signature(digits: &str, place: &str) -> Result<Signature, FileProblem> {
    let why = "a signature is 128 lowercase hexadecimal digits";
    parse_hex(digits).map(Signature).ok_or_else(|| FileProblem::Value { place: place.to_owned(), why })
}

fn digest(digits: &str, place: &str) -> Result<Digest, FileProblem> {
    let why = "a digest is 64 lowercase hexadecimal digits";
    parse_hex(digits).map(Digest).ok_or_else(|| FileProblem::Value { place: place.to_owned(), why })
}

impl Document {
    pub(super) fn from_file(file: &ClusterFile) -> Self {
        let link = |link: &Link| {
            let vote =
                |vote: &Endorsement| VoteTable { replica: vote.position, signature: hex::encode(vote.signature.0) };
            let seq = link.seq.get();
            let state = hex::encode(link.state.0);
            let vote = link.votes.iter().map(vote).collect();
            Self { closing: Some(ClosingTable { seq, state, vote }), ..Self::of_successor(&link.successor) }
        };
        Self {
            successor: file.links.iter().map(link).collect(),
            proposal: file.proposal.as_ref().map(|proposal| Box::new(Self::of_successor(proposal))),
            card: file.cards.clone(),
            ..Self::of(&file.descriptor, file.service.as_ref(), &file.signatures)
        }
    }

    fn of_successor(Successor { draft, possessions, approvals }: &Successor) -> Self {
        let approval = |it: &Endorsement| OperatorSignature { operator: it.position, signature: it.signature };
        let proof =
            |it: &Possession| PossessionTable { key: hex::encode(it.key), signature: hex::encode(it.signature.0) };
        let approvals: Vec<OperatorSignature> = approvals.iter().map(approval).collect();
        Self {
            possession: possessions.iter().map(proof).collect(),
            ..Self::of(&draft.descriptor, draft.service.as_ref(), &approvals)
        }
    }

    pub(super) fn into_file(mut self) -> Result<ClusterFile, FileProblem> {
        let links = take(&mut self.successor).into_iter().map(Self::into_link).collect::<Result<_, _>>()?;
        let proposal = self.proposal.take().map(|proposal| proposal.into_successor()).transpose()?;
        let signatures = signatures(take(&mut self.signature), self.operator.len())?;
        let cards = take(&mut self.card);
        let Draft { descriptor, service } = self.into_draft()?;
        Ok(ClusterFile { descriptor, service, signatures, links, proposal, cards })
    }

    fn into_link(mut self) -> Result<Link, FileProblem> {
        let why = "it lacks its closing, which proves that the replicas have switched to it";
        let closing = self.closing.take().ok_or_else(|| FileProblem::Value { place: "a successor".to_owned(), why })?;
        let vote =
            |it: &VoteTable| Ok(Endorsement { position: it.replica, signature: signature(&it.signature, "vote")? });
        let mut votes = closing.vote.iter().map(vote).collect::<Result<Vec<_>, FileProblem>>()?;
        votes.sort_by_key(|vote| vote.position);
        let seq = Seq::new(closing.seq);
        let state = digest(&closing.state, "state")?;
        Ok(Link { successor: self.into_successor()?, seq, state, votes })
    }

    fn into_successor(mut self) -> Result<Successor, FileProblem> {
        let approvals = signatures(take(&mut self.signature), usize::MAX)?.into_iter();
        let mut approvals: Vec<_> =
            approvals.map(|it| Endorsement { position: it.operator, signature: it.signature }).collect();
        approvals.sort_by_key(|approval| approval.position);
        let proof = |it: PossessionTable| {
            let key = key(&it.key, || "possession".to_owned())?;
            Ok(Possession { key, signature: signature(&it.signature, "possession")? })
        };
        let possessions = take(&mut self.possession).into_iter().map(proof).collect::<Result<_, FileProblem>>()?;
        Ok(Successor { draft: self.into_draft()?, possessions, approvals })
    }
}
