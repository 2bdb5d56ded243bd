//! A development cluster without governance: it has no edition, every client may do everything, and nobody can change
//! it. Guarded Paxos can have no other kind.

use super::{DevCluster, DevOptions, GenesisError, PairOfKeys, describe, new_seed, numbered, own_entries};
use super::{write_operator, write_replicas};
use crate::{ClusterFile, OperatorSignature, ReplicaSettings, create_folder, write_client_folder};
use std::path::Path;
use synod_kernel::descriptor::ServiceName;
use synod_kernel::ed25519::SecretKey;

/// The terms of such a cluster, besides its [`DevOptions`].
#[derive(Clone, Debug, Default)]
pub struct Ungoverned {
    /// What the replicas run; none for the key-value store without a quota.
    pub service: Option<ServiceName>,
    /// Whether the folder of each replica has a [client](super::REPLICA_CLIENT) of its own. That client has all rights,
    /// so the service has to restrict it.
    pub has_replica_clients: bool,
    /// The names of the first clients and of their folders. The others are numbered.
    pub client_names: Vec<String>,
    /// The local settings of the first replicas. The others have the defaults.
    pub settings: Vec<ReplicaSettings>,
}

impl Ungoverned {
    /// Creates all keys and the signed descriptor. In `folder` it makes `replica-0` … `replica-(n-1)`, a folder for
    /// each client, and `operator`.
    ///
    /// # Errors
    /// If the options are not valid, `folder` exists and is not empty, or the system refuses.
    pub fn create(self, folder: &Path, options: &DevOptions) -> Result<DevCluster, GenesisError> {
        let operator_seed = new_seed()?;
        let client_keys = PairOfKeys::several(usize::from(options.clients.max(1)).max(self.client_names.len()))?;
        let replica_keys = PairOfKeys::several(options.endpoints.len())?;
        let own_clients = PairOfKeys::several(if self.has_replica_clients { replica_keys.len() } else { 0 })?;
        let mut descriptor = describe(options, &operator_seed, &replica_keys, &client_keys);
        for (client, name) in descriptor.clients.iter_mut().zip(&self.client_names) {
            client.name.clone_from(name);
        }
        descriptor.clients.extend(own_entries(&own_clients));
        let signature = SecretKey::from_seed(&operator_seed).sign(&descriptor.digest_with(self.service.as_ref()));
        let file = ClusterFile::new(descriptor, self.service, vec![OperatorSignature { operator: 0, signature }]);
        // This comes before the first write, so that options which make no cluster leave nothing behind.
        let cluster = file.clone().verify()?;

        create_folder(folder)?;
        let settings = |position: u16| self.settings.get(usize::from(position)).cloned().unwrap_or_default();
        let replicas = write_replicas(folder, &file, &replica_keys, &own_clients, settings)?;
        let mut clients = Vec::new();
        for (position, keys) in client_keys.iter().enumerate() {
            let name = self.client_names.get(position).cloned().unwrap_or_else(|| numbered("client", position + 1));
            let path = folder.join(name);
            write_client_folder(&path, &file, &keys.signing, &keys.transport)?;
            clients.push(path);
        }
        let operator = folder.join("operator");
        write_operator(&operator, &file, "dev", &operator_seed)?;
        Ok(DevCluster { cluster, replicas, client: clients[0].clone(), clients, operator })
    }
}
