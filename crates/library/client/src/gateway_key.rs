//! Decides whether a gateway, of whatever kind, may run with a client's key.
//!
//! A gateway is open to its callers all day, and whoever breaks into it has its key. So that key must have no say in
//! how the cluster is run.

use crate::{Client, ClientOptions};
use std::path::PathBuf;
use std::time::Duration;
use synod_client_logic::Outcome;
use synod_folders::ClientFolder;
use synod_governance::{SystemAnswer, SystemOperation};
use tokio::time::timeout;

/// How long the replicas have to tell the rights of the key. A gateway also has to start while they are down.
const PATIENCE: Duration = Duration::from_secs(3);

/// Why no gateway may run with the key in a folder.
#[derive(Debug, thiserror::Error)]
pub enum UnfitKey {
    /// The key is a replica's own.
    #[error(
        "{} has a replica's own key, which is for its votes and not for a gateway; use the folder of a client, such as \
         `client` beside the folders of the replicas",
        .0.display()
    )]
    Replica(PathBuf),
    /// The key is an administrator's.
    #[error(
        "{} has an administrator's key, and whoever broke into a gateway could govern the cluster with it; make a \
         client for the gateway with `synod client init`, and have the operators register it",
        .0.display()
    )]
    Administrator(PathBuf),
}

/// Checks the key in a folder. Where administrators decide alone, they can give their right to any client, so the
/// replicas are asked, too. If they do not answer within 3 s, the folder alone decides.
///
/// # Errors
/// [`UnfitKey`].
///
/// # Panics
/// Outside a tokio runtime with I/O and time enabled.
pub async fn check(folder: &ClientFolder) -> Result<(), UnfitKey> {
    let descriptor = folder.cluster().contents();
    if descriptor.replica_clients().contains(&folder.id()) {
        return Err(UnfitKey::Replica(folder.path().to_owned()));
    }
    let may_be_appointed = descriptor.governance.is_some() && !descriptor.is_joint();
    if folder.is_administrator() || (may_be_appointed && timeout(PATIENCE, is_appointed(folder)).await == Ok(true)) {
        return Err(UnfitKey::Administrator(folder.path().to_owned()));
    }
    Ok(())
}

/// Whether the replicas say that the client administers.
async fn is_appointed(folder: &ClientFolder) -> bool {
    let client = Client::connect_without_proofs(folder, ClientOptions::default()).await;
    let question = SystemOperation::Clients { after: None }.encoded();
    let Ok(Outcome::Committed { results, .. }) = client.read(vec![question]).await else { return false };
    let Some(SystemAnswer::Clients { clients, .. }) = results.first().and_then(SystemAnswer::parse) else {
        return false;
    };
    // Only an administrator is told of other clients, and its own entry may be on a later page.
    clients.iter().any(|entry| entry.client != folder.id() || entry.rights.administer)
}
