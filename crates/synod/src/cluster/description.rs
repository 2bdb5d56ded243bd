//! What the verified descriptor of an epoch says.

use super::Protocol;
use synod_kernel::descriptor;

/// A cluster in one epoch, as its verified descriptor describes it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Cluster {
    /// The name of the cluster, which is the digest of its first descriptor, as 64 hexadecimal digits.
    pub name: String,
    /// The number of the epoch. It begins at 0, and each change adds one.
    pub epoch: u64,
    /// What the replicas run.
    pub protocol: Protocol,
    /// How many replicas may be faulty.
    pub faults: u16,
    /// The name of the service, if the descriptor has one.
    pub service: Option<String>,
    /// Whether it still has keys that one person has made for a development cluster.
    pub is_development: bool,
    /// Who signs its descriptors.
    pub operators: Vec<OperatorEntry>,
    /// The replicas, in the order of their numbers.
    pub replicas: Vec<ReplicaEntry>,
}

/// An operator in a descriptor.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct OperatorEntry {
    /// Its name.
    pub name: String,
    /// Its public key.
    pub key: [u8; 32],
}

/// A replica in a descriptor.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ReplicaEntry {
    /// The position of its operator in [`Cluster::operators`].
    pub operator: u16,
    /// Where replicas and clients reach it, as `host:port`.
    pub address: String,
    /// Where its operator reaches its admin pages, as `host:port`.
    pub admin: String,
}

impl Cluster {
    pub(crate) fn of(cluster: &descriptor::Cluster) -> Self {
        let descriptor = cluster.contents();
        let operator = |entry: &descriptor::OperatorEntry| OperatorEntry { name: entry.name.clone(), key: entry.key };
        let replica = |entry: &descriptor::ReplicaEntry| ReplicaEntry {
            operator: entry.operator,
            address: entry.address.clone(),
            admin: entry.admin.clone(),
        };
        Self {
            name: hex::encode(cluster.scope().domain.cluster.0),
            epoch: cluster.epoch().get(),
            protocol: Protocol::of(descriptor.protocol),
            faults: descriptor.faults,
            service: cluster.service().map(ToString::to_string),
            is_development: descriptor.dev,
            operators: descriptor.operators.iter().map(operator).collect(),
            replicas: descriptor.replicas.iter().map(replica).collect(),
        }
    }
}
