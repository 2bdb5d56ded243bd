//! All keys that a descriptor gives one replica, and the replicas for which a change has to wait.

use super::Descriptor;
use alloc::vec::Vec;

/// The public keys of one replica. It can start only if it has the secrets of all of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicaKeys {
    /// Signs its protocol statements.
    pub voting: [u8; 32],
    /// Authenticates its channels.
    pub transport: [u8; 32],
    /// The signing key and the transport key of the replica's own client, if it has one.
    pub client: Option<[[u8; 32]; 2]>,
}

impl Descriptor {
    /// The keys of each replica, in their order.
    pub fn replica_keys(&self) -> Vec<ReplicaKeys> {
        let keys = self.replicas.iter().enumerate().map(|(position, entry)| {
            let name = Self::replica_client_name(position);
            let client = self.clients.iter().find(|client| client.name == name);
            let client = client.map(|client| [client.key, client.transport_key]);
            ReplicaKeys { voting: entry.voting_key, transport: entry.transport_key, client }
        });
        keys.collect()
    }

    /// The positions of the replicas that `before` does not have with all the same keys and the same admin address.
    /// Only the consent of such a replica shows that it can start with this descriptor.
    pub fn renewed_since(&self, before: &Self) -> Vec<u16> {
        let old: Vec<_> = before.replica_keys().into_iter().zip(before.replicas.iter().map(|it| &it.admin)).collect();
        let new = self.replica_keys().into_iter().zip(self.replicas.iter().map(|it| &it.admin));
        (0..).zip(new).filter(|(_, replica)| !old.contains(replica)).map(|(position, _)| position).collect()
    }

    /// The positions of the replicas without whose consent the switch from `before` is denied. Before format 4 these
    /// are only the replicas with a new voting key.
    pub fn awaited_since(&self, before: &Self) -> Vec<u16> {
        let is_new = |position: &u16| {
            let key = self.replicas[usize::from(*position)].voting_key;
            before.replicas.iter().all(|entry| entry.voting_key != key)
        };
        self.renewed_since(before).into_iter().filter(|position| self.rules().is_some() || is_new(position)).collect()
    }
}
