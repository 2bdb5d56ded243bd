//! Says who holds each transport key, and so whose connections a replica admits.
//!
//! The directory follows the state that this replica has executed, so replicas may differ for a moment. For requests
//! it mostly saves work: what a client may do is decided when its request is executed. The exception is a question
//! for the records of the audit log, which the replicated rules answer for more clients than a replica takes it from.

use alloc::collections::{BTreeMap, BTreeSet};
use synod_governance::{self as governance, Registration, SystemTables};
use synod_kernel::change::Chain;
use synod_kernel::descriptor::Descriptor;
use synod_kernel::{Address, ClientId, ReplicaId};
use synod_state::map::MerkleMap;

/// The transport keys that a replica knows. Verifying descriptors and registrations has ensured that they are distinct.
#[derive(Debug, Default)]
pub struct Directory {
    /// Who takes part in the current epoch.
    peers: BTreeMap<[u8; 32], Address>,
    clients: BTreeSet<ClientId>,
    suspended: BTreeSet<ClientId>,
    replica_clients: BTreeSet<ClientId>,
    /// The clients that may see the calls of others.
    auditors: BTreeSet<ClientId>,
    roles: BTreeMap<[u8; 32], Role>,
}

/// What the holder of a key may ask on a handover connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// A member, or a newcomer of the change that is under way. It may fetch the state.
    Replica,
    /// A client with the right to read everything, without joint governance. It may fetch the state if that right is
    /// all that the service asks.
    Reader,
    /// A client that may fetch the state of any service. Under joint governance that is a right of its own. Otherwise
    /// it is a reader that administers, or that is the first client of a descriptor without administrators.
    Saver,
    /// Any other client, or somebody whom an earlier descriptor names. It may follow the chain.
    Other,
}

impl Directory {
    /// Takes the keys from a chain and a state. The replica with the transport key `own` never connects to itself.
    pub fn new(chain: &Chain, state: &MerkleMap, own: [u8; 32]) -> Self {
        let cluster = chain.current();
        let mut directory = Self::default();
        // Whoever has ever been named may follow the chain. Later steps replace this role with a better one.
        for descriptor in chain.clusters().iter().map(|cluster| cluster.contents()) {
            let clients = descriptor.clients.iter().map(|entry| entry.transport_key);
            directory.roles.extend(replicas(descriptor).chain(clients).map(|key| (key, Role::Other)));
        }
        for client in governance::clients(cluster, state) {
            directory.peers.insert(client.transport_key, Address::Client(client.client));
            directory.clients.insert(client.client);
            if cluster.contents().is_joint() && SystemTables::of(state).suspension(client.client).is_active() {
                directory.suspended.insert(client.client);
            }
            if client.may_see_calls() {
                directory.auditors.insert(client.client);
            }
            let role = directory.role_of_client(cluster.contents(), &client);
            directory.roles.insert(client.transport_key, role);
        }
        directory.replica_clients.extend(cluster.contents().replica_clients());
        let members = replicas(cluster.contents()).zip((0..).map(|id| Address::Replica(ReplicaId::new(id))));
        directory.peers.extend(members.filter(|(key, _)| *key != own));
        // The newcomers of an announced change fetch the state before they are members.
        let announced = SystemTables::of(state).announced().map(|successor| successor.draft.descriptor);
        let coming = announced.iter().filter(|it| it.epoch > cluster.epoch().get());
        let fetchers = coming.chain([cluster.contents()]).flat_map(replicas);
        directory.roles.extend(fetchers.map(|key| (key, Role::Replica)));
        directory
    }

    /// The peer with this key.
    pub fn find(&self, key: &[u8; 32]) -> Option<Address> {
        self.peers.get(key).copied()
    }

    /// What the holder of this key may ask about epochs. None if it may ask nothing.
    pub fn role(&self, key: &[u8; 32]) -> Option<Role> {
        self.roles.get(key).copied()
    }

    /// Whether a client is registered.
    pub fn serves(&self, client: ClientId) -> bool {
        self.clients.contains(&client)
    }

    /// Whether an operator has suspended a client.
    pub fn is_suspended(&self, client: ClientId) -> bool {
        self.suspended.contains(&client)
    }

    /// Whether a client is the own client of a replica.
    pub fn belongs_to_replica(&self, client: ClientId) -> bool {
        self.replica_clients.contains(&client)
    }

    /// Whether a client [may see the calls](Registration::may_see_calls) of others.
    pub fn may_see_calls(&self, client: ClientId) -> bool {
        self.auditors.contains(&client)
    }

    fn role_of_client(&self, descriptor: &Descriptor, client: &Registration) -> Role {
        if descriptor.is_joint() {
            let may_save = client.rights.snapshots && !self.is_suspended(client.client);
            return if may_save { Role::Saver } else { Role::Other };
        }
        if !client.rights.may_read_all() {
            return Role::Other;
        }
        let is_first = descriptor.clients.first().is_some_and(|first| first.transport_key == client.transport_key);
        let administers = client.rights.administer || (descriptor.governance.is_none() && is_first);
        if administers { Role::Saver } else { Role::Reader }
    }
}

fn replicas(descriptor: &Descriptor) -> impl Iterator<Item = [u8; 32]> {
    descriptor.replicas.iter().map(|entry| entry.transport_key)
}
