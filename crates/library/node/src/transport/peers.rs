//! Finds peers by their transport keys: the door of a replica.
//!
//! The door follows the state that this replica has executed, so replicas may differ for a moment. It only saves work:
//! what a client may do is decided when its request is executed.

use std::collections::{BTreeMap, BTreeSet};
use synod_kernel::change::Chain;
use synod_kernel::descriptor::Descriptor;
use synod_kernel::{Address, ClientId, ReplicaId};
use synod_state::governance::{self, Records};
use synod_state::map::MerkleMap;
use tokio::sync::watch;

/// The transport keys that a replica knows. Verifying descriptors and registrations has ensured that they are distinct.
#[derive(Debug, Default)]
pub(crate) struct PeerDirectory(watch::Sender<Keys>);

#[derive(Debug, Default)]
struct Keys {
    /// Who takes part in the current epoch.
    peers: BTreeMap<[u8; 32], Address>,
    clients: BTreeSet<ClientId>,
    visitors: BTreeMap<[u8; 32], Visitor>,
}

/// Who may ask about epochs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Visitor {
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

impl PeerDirectory {
    /// Takes the keys from a chain and a state. The replica with the transport key `own` never connects to itself.
    pub(crate) fn refresh(&self, chain: &Chain, state: &MerkleMap, own: [u8; 32]) {
        let (cluster, mut keys) = (chain.current(), Keys::default());
        for descriptor in chain.clusters().iter().map(|cluster| cluster.contents()) {
            let clients = descriptor.clients.iter().map(|entry| entry.transport_key);
            keys.visitors.extend(replicas(descriptor).chain(clients).map(|key| (key, Visitor::Other)));
        }
        let first = cluster.contents().clients.first().filter(|_| cluster.contents().governance.is_none());
        let first = first.map(|entry| entry.transport_key);
        for client in governance::clients(cluster, state) {
            keys.peers.insert(client.transport_key, Address::Client(client.client));
            keys.clients.insert(client.client);
            let visitor = match client.rights.may_read_all() {
                _ if cluster.contents().is_joint() => {
                    let may_save = client.rights.snapshots && !Records::of(state).suspension(client.client).is_active();
                    if may_save { Visitor::Saver } else { Visitor::Other }
                }
                true if client.rights.administer || first == Some(client.transport_key) => Visitor::Saver,
                true => Visitor::Reader,
                false => Visitor::Other,
            };
            keys.visitors.insert(client.transport_key, visitor);
        }
        let members = replicas(cluster.contents()).zip((0..).map(|id| Address::Replica(ReplicaId::new(id))));
        keys.peers.extend(members.filter(|(key, _)| *key != own));
        let announced = Records::of(state).announced().map(|successor| successor.draft.descriptor);
        let coming = announced.iter().filter(|it| it.epoch > cluster.epoch().get());
        let readers = coming.chain([cluster.contents()]).flat_map(replicas);
        keys.visitors.extend(readers.map(|key| (key, Visitor::Replica)));
        self.0.send_replace(keys);
    }

    /// The peer with this key.
    pub(crate) fn find(&self, key: &[u8; 32]) -> Option<Address> {
        self.0.borrow().peers.get(key).copied()
    }

    /// What the holder of this key may ask about epochs.
    pub(crate) fn visitor(&self, key: &[u8; 32]) -> Option<Visitor> {
        self.0.borrow().visitors.get(key).copied()
    }

    /// Whether a client is registered.
    pub(crate) fn serves(&self, client: ClientId) -> bool {
        self.0.borrow().clients.contains(&client)
    }

    /// Waits until a client is no longer registered.
    pub(crate) async fn revokes(&self, client: ClientId) {
        // Fails only if the sender is gone, and `self` holds it.
        let _ = self.0.subscribe().wait_for(|keys| !keys.clients.contains(&client)).await;
    }
}

fn replicas(descriptor: &Descriptor) -> impl Iterator<Item = [u8; 32]> {
    descriptor.replicas.iter().map(|entry| entry.transport_key)
}
