//! Shares the [`Directory`] of a replica with its connections, which are admitted by their transport keys.

use std::sync::Arc;
use synod_driver::{Directory, Role};
use synod_kernel::{Address, ClientId};
use tokio::sync::watch;

/// The latest directory of a replica.
#[derive(Debug, Default)]
pub struct PeerDirectory(watch::Sender<Arc<Directory>>);

impl PeerDirectory {
    /// This directory holds from now on.
    pub fn publish(&self, directory: &Arc<Directory>) {
        if !Arc::ptr_eq(&self.0.borrow(), directory) {
            self.0.send_replace(directory.clone());
        }
    }

    /// The peer with this key.
    pub(crate) fn find(&self, key: &[u8; 32]) -> Option<Address> {
        self.0.borrow().find(key)
    }

    /// What the holder of this key may ask about epochs.
    pub fn role(&self, key: &[u8; 32]) -> Option<Role> {
        self.0.borrow().role(key)
    }

    /// Whether a client is registered.
    pub fn serves(&self, client: ClientId) -> bool {
        self.0.borrow().serves(client)
    }

    /// Whether an operator has suspended a client.
    pub fn is_suspended(&self, client: ClientId) -> bool {
        self.0.borrow().is_suspended(client)
    }

    /// Whether a client is the own client of a replica.
    pub fn belongs_to_replica(&self, client: ClientId) -> bool {
        self.0.borrow().belongs_to_replica(client)
    }

    /// Whether a client may see the calls of others in the audit log.
    pub fn may_see_calls(&self, client: ClientId) -> bool {
        self.0.borrow().may_see_calls(client)
    }

    /// Waits until [`PeerDirectory::is_suspended`] gives this answer for a client.
    pub async fn wait_for_suspension(&self, client: ClientId, is_suspended: bool) {
        // Fails only if the sender is gone, and `self` holds it.
        let _ = self.0.subscribe().wait_for(|directory| directory.is_suspended(client) == is_suspended).await;
    }

    /// Waits until a client is no longer registered.
    pub(crate) async fn revokes(&self, client: ClientId) {
        // Fails only if the sender is gone, and `self` holds it.
        let _ = self.0.subscribe().wait_for(|directory| !directory.serves(client)).await;
    }
}
