//! Creates the keys, the descriptor and the folders of a cluster.
//!
//! [`dev_of_edition`] and [`Ungoverned`] create the keys of all parties on one machine, for development only. The
//! descriptors record that for as long as one of these keys is in use. In production each operator creates their own
//! keys on their own machine.

mod edition;
mod ungoverned;

pub use edition::{DEV_OPERATORS, Founding, dev_of_edition};
pub use ungoverned::Ungoverned;

use crate::{ClusterFile, DESCRIPTOR_FILE, FileError, ReplicaSettings, SecretSeed, create_folder, ports};
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use synod_kernel::Protocol;
use synod_kernel::descriptor::{
    ClientEntry, Cluster, Descriptor, DescriptorError, OperatorEntry, Parameters, ReplicaEntry,
};
use synod_kernel::ed25519::SecretKey;
use zeroize::Zeroizing;

/// The addresses of one replica, as `host:port`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Endpoints {
    /// For replicas and clients.
    pub address: String,
    /// For its operator: the admin pages.
    pub admin: String,
}

/// The options of a development cluster.
#[derive(Clone, Debug)]
pub struct DevOptions {
    /// The protocol that the replicas run.
    pub protocol: Protocol,
    /// How many replicas may be faulty: f.
    pub faults: u16,
    /// One entry for each replica.
    pub endpoints: Vec<Endpoints>,
    /// The parameters that all replicas share.
    pub parameters: Parameters,
    /// How many clients to register; at least one is registered.
    pub clients: u16,
}

impl DevOptions {
    /// Replica i listens on `port + i` of this machine, and its admin pages on `admin_port + i`. There is one client.
    /// The replicas run PBFT.
    ///
    /// # Errors
    /// If the port ranges exceed 65535 or overlap, or if the number of replicas does not tolerate so many faults.
    pub fn local(replicas: u16, faults: u16, port: u16, admin_port: u16) -> Result<Self, GenesisError> {
        Self::local_with(Protocol::Pbft, replicas, faults, port, admin_port)
    }

    /// The same with another protocol.
    ///
    /// # Errors
    /// As [`DevOptions::local`].
    pub fn local_with(
        protocol: Protocol,
        replicas: u16,
        faults: u16,
        port: u16,
        admin_port: u16,
    ) -> Result<Self, GenesisError> {
        for first in [port, admin_port] {
            if first.checked_add(replicas.saturating_sub(1)).is_none() {
                return Err(GenesisError::Ports { replicas, port: first });
            }
        }
        if port.abs_diff(admin_port) < replicas {
            return Err(GenesisError::SamePorts { replicas });
        }
        let endpoints = (0..replicas).map(|position| Endpoints {
            address: format!("127.0.0.1:{}", port + position),
            admin: format!("127.0.0.1:{}", admin_port + position),
        });
        let membership = protocol.membership(replicas, faults).map_err(DescriptorError::Membership)?;
        let parameters = Parameters::suited_to(protocol, &membership);
        Ok(Self { protocol, faults, endpoints: endpoints.collect(), parameters, clients: 1 })
    }

    /// A cluster on this machine, on free ports in a row; `None` if there are none. Further calls, also in other
    /// processes, avoid these ports until this process has ended or has made dozens of further clusters.
    ///
    /// # Errors
    /// If the number of replicas does not tolerate so many faults.
    pub fn on_free_ports(protocol: Protocol, replicas: u16, faults: u16) -> Result<Option<Self>, GenesisError> {
        protocol.membership(replicas, faults).map_err(DescriptorError::Membership)?;
        let options = |port| Self::local_with(protocol, replicas, faults, port, port + replicas);
        ports::free(replicas.saturating_mul(2)).map(options).transpose()
    }

    /// The first address on which we cannot listen.
    pub fn taken(&self) -> Option<&str> {
        let addresses = self.endpoints.iter().flat_map(|endpoints| [&endpoints.address, &endpoints.admin]);
        addresses.map(String::as_str).find(|address| TcpListener::bind(*address).is_err())
    }
}

/// A development cluster that was created.
#[derive(Clone, Debug)]
pub struct DevCluster {
    /// The verified descriptor.
    pub cluster: Cluster,
    /// A folder for each replica.
    pub replicas: Vec<PathBuf>,
    /// The folder of the first client.
    pub client: PathBuf,
    /// A folder for each client, the first included.
    pub clients: Vec<PathBuf>,
    /// The folder with the operator's key.
    pub operator: PathBuf,
}

/// Why no cluster was created.
#[derive(Debug, thiserror::Error)]
pub enum GenesisError {
    /// The system provides no randomness.
    #[error("the operating system gives no randomness ({0}); keys cannot be made on this machine")]
    NoRandomness(getrandom::Error),
    /// The options do not make a valid descriptor.
    #[error("these options make no cluster: {0}")]
    Options(#[from] DescriptorError),
    /// The port range exceeds 65535.
    #[error("{replicas} replicas from port {port} on go beyond port 65535; choose a lower port")]
    Ports {
        /// How many replicas.
        replicas: u16,
        /// The first port.
        port: u16,
    },
    /// The port ranges overlap.
    #[error("the ports of the replicas and of their admin pages overlap; choose ports at least {replicas} apart")]
    SamePorts {
        /// The number of replicas.
        replicas: u16,
    },
    /// A folder or file could not be written.
    #[error(transparent)]
    File(#[from] FileError),
}

/// A random seed from the operating system.
///
/// # Errors
/// If the system provides no randomness.
pub fn new_seed() -> Result<SecretSeed, GenesisError> {
    let mut seed = Zeroizing::new([0; 32]);
    getrandom::fill(&mut *seed).map_err(GenesisError::NoRandomness)?;
    Ok(seed)
}

struct PairOfKeys {
    signing: SecretSeed,
    transport: SecretSeed,
}

impl PairOfKeys {
    fn new() -> Result<Self, GenesisError> {
        Ok(Self { signing: new_seed()?, transport: new_seed()? })
    }

    fn several(count: usize) -> Result<Vec<Self>, GenesisError> {
        (0..count).map(|_| Self::new()).collect()
    }
}

fn public(seed: &SecretSeed) -> [u8; 32] {
    SecretKey::from_seed(seed).public().to_bytes()
}

/// The folder of a replica's own client in that of the replica.
pub const REPLICA_CLIENT: &str = "client";

/// Writes the folder of each replica, with that of its own client if replicas have clients.
fn write_replicas(
    folder: &Path,
    file: &ClusterFile,
    replicas: &[PairOfKeys],
    own_clients: &[PairOfKeys],
    settings: impl Fn(u16) -> ReplicaSettings,
) -> Result<Vec<PathBuf>, GenesisError> {
    let mut folders = Vec::new();
    for (position, keys) in (0..).zip(replicas) {
        let settings = ReplicaSettings { position, ..settings(position) };
        let path = folder.join(format!("replica-{position}"));
        crate::write_replica_folder(&path, file, &settings, &keys.signing, &keys.transport)?;
        if let Some(keys) = own_clients.get(usize::from(position)) {
            crate::write_client_folder(&path.join(REPLICA_CLIENT), file, &keys.signing, &keys.transport)?;
        }
        folders.push(path);
    }
    Ok(folders)
}

fn write_operator(folder: &Path, file: &ClusterFile, name: &str, seed: &SecretSeed) -> Result<(), GenesisError> {
    create_folder(folder)?;
    crate::write_key(&folder.join("operator.key"), &format!("key of the operator {name}"), seed)?;
    Ok(file.write(&folder.join(DESCRIPTOR_FILE))?)
}

/// The first one has the plain name, the others are numbered from 2.
fn numbered(name: &str, number: usize) -> String {
    if number == 1 { name.to_owned() } else { format!("{name}-{number}") }
}

fn client_entry(name: String, keys: &PairOfKeys) -> ClientEntry {
    ClientEntry { name, key: public(&keys.signing), transport_key: public(&keys.transport) }
}

/// The entries of the replicas' own clients.
fn own_entries(clients: &[PairOfKeys]) -> impl Iterator<Item = ClientEntry> {
    clients.iter().enumerate().map(|(position, keys)| client_entry(Descriptor::replica_client_name(position), keys))
}

fn describe(
    options: &DevOptions,
    operator: &SecretSeed,
    replicas: &[PairOfKeys],
    clients: &[PairOfKeys],
) -> Descriptor {
    let replica = |(endpoints, keys): (&Endpoints, &PairOfKeys)| ReplicaEntry {
        operator: 0,
        voting_key: public(&keys.signing),
        transport_key: public(&keys.transport),
        address: endpoints.address.clone(),
        admin: endpoints.admin.clone(),
    };
    let client = |(number, keys): (usize, &PairOfKeys)| client_entry(numbered("dev", number), keys);
    Descriptor {
        dev: true,
        governance: None,
        epoch: 0,
        protocol: options.protocol,
        faults: options.faults,
        parameters: options.parameters,
        operators: vec![OperatorEntry { name: "dev".to_owned(), key: public(operator) }],
        replicas: options.endpoints.iter().zip(replicas).map(replica).collect(),
        clients: (1..).zip(clients).map(client).collect(),
    }
}

#[cfg(test)]
mod tests;
