//! Development clusters, made from the options of release 0.2.0.

use std::path::Path;
use synod_folders::ReplicaSettings;
use synod_folders::genesis::{self as successor, DevCluster, Endpoints, GenesisError};
use synod_kernel::ClientId;
use synod_kernel::descriptor::ServiceName;
use synod_kernel::frozen::{Descriptor, Parameters, Protocol};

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
    /// Replica i listens on `port + i` of this machine, and its admin pages on `admin_port + i`. There is one client,
    /// and the replicas run PBFT.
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
        successor::DevOptions::local_with(protocol.into(), replicas, faults, port, admin_port).map(Self::of)
    }

    /// A cluster on this machine, on ports in a row that are free now; `None` if there are none.
    ///
    /// # Errors
    /// If the number of replicas does not tolerate so many faults.
    pub fn on_free_ports(protocol: Protocol, replicas: u16, faults: u16) -> Result<Option<Self>, GenesisError> {
        Ok(successor::DevOptions::on_free_ports(protocol.into(), replicas, faults)?.map(Self::of))
    }

    /// The first address on which this machine cannot listen.
    pub fn taken(&self) -> Option<&str> {
        let options = self.successor();
        let taken = options.taken()?;
        self.endpoints.iter().flat_map(|it| [it.address.as_str(), it.admin.as_str()]).find(|it| *it == taken)
    }

    fn of(successor::DevOptions { protocol, faults, endpoints, parameters, clients }: successor::DevOptions) -> Self {
        Self { protocol: protocol.into(), faults, endpoints, parameters: parameters.into(), clients }
    }

    fn successor(&self) -> successor::DevOptions {
        let Self { protocol, faults, endpoints, parameters, clients } = self.clone();
        successor::DevOptions { protocol: protocol.into(), faults, endpoints, parameters: parameters.into(), clients }
    }
}

/// Creates all keys, the descriptor and the folders of a cluster that names no service.
pub fn dev(folder: &Path, options: &DevOptions) -> Result<DevCluster, GenesisError> {
    successor::dev(folder, &options.successor())
}

/// The same with the local settings of each replica.
pub fn dev_with_settings(
    folder: &Path,
    options: &DevOptions,
    settings: impl Fn(u16) -> ReplicaSettings,
) -> Result<DevCluster, GenesisError> {
    successor::dev_with_settings(folder, &options.successor(), settings)
}

/// Creates all keys and the signed descriptor of a cluster that runs this service. In `folder` it makes a folder for
/// each replica, for each client and for the operator. `settings` gives the local settings of each replica.
///
/// # Errors
/// If the options are not valid, `folder` exists and is not empty, or the system refuses.
pub fn dev_for_service(
    folder: &Path,
    options: &DevOptions,
    service: ServiceName,
    settings: impl Fn(u16) -> ReplicaSettings,
) -> Result<DevCluster, GenesisError> {
    successor::dev_for_service(folder, &options.successor(), service, settings)
}

/// The same for a service whose replicas have clients of their own.
pub fn dev_with_replica_clients(
    folder: &Path,
    options: &DevOptions,
    service: ServiceName,
    settings: impl Fn(u16) -> ReplicaSettings,
) -> Result<DevCluster, GenesisError> {
    successor::dev_with_replica_clients(folder, &options.successor(), service, settings)
}

/// The clients that belong to replicas, in the order of the replicas.
pub fn replica_clients(descriptor: &Descriptor) -> Vec<ClientId> {
    successor::replica_clients(&descriptor.clone().into())
}
