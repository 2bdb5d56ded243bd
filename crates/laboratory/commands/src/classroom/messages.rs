//! The messages between the coordinator and its nodes.

use crate::classroom::channel::PeerKey;
use serde::{Deserialize, Serialize};
use std::net::SocketAddr;

/// What a node sends.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum NodeMessage {
    /// Its addresses and keys, once it knows which protocol the cluster runs.
    Register(Registration),
    /// Its replica runs, and is connected to enough others.
    Ready,
    /// Its replica has this value at this position.
    Decided { position: u64, value: String },
    /// A line of its log, for people to read.
    Event(String),
    /// The result of an order to propagate a value.
    Answer { order: u64, answer: Answer },
    /// The replicas that its own can prove to be faulty.
    Accused(Vec<u16>),
    /// It ends, for this reason.
    Failed(String),
}

/// The addresses and the public keys of a node, which has made all of its keys itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Registration {
    /// The address of its replica.
    pub(crate) address: SocketAddr,
    /// The admin address of its replica.
    pub(crate) admin: SocketAddr,
    /// With which its replica signs votes.
    pub(crate) voting: PeerKey,
    /// With which its replica authenticates connections.
    pub(crate) transport: PeerKey,
    /// With which its client signs requests.
    pub(crate) client: PeerKey,
    /// With which its client authenticates connections.
    pub(crate) client_transport: PeerKey,
}

/// The result of an order to propagate a value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Answer {
    /// The position has this value now: the proposed one, or an earlier one.
    Stands(String),
    /// Positions before this one are free. This one is next.
    Future(u64),
    /// It is unknown, for this reason.
    Unknown(String),
}

/// What the coordinator sends.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Order {
    /// All nodes are registered. The node is the replica of this number in this cluster.
    Join { position: u16, descriptor: String },
    /// The first message: the protocol of the cluster, and how many faulty nodes it tolerates.
    Welcome { protocol: String, tolerated: u16 },
    /// The coordinator does not admit this node, for this reason.
    Refuse(String),
    /// Propose this value at this position. `order` names the answer.
    Propagate { order: u64, position: u64, value: String },
    /// End.
    Exit,
}
