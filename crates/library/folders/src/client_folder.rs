//! The folder of a client: `descriptor.toml`, `client.key` and `transport.key`, and perhaps `keyring.toml`.
//!
//! With a descriptor of format 1, opening the folder checks that the descriptor lists the keys. Later formats register
//! clients in the state, so only the replicas can tell. A client that has joined by a change keeps that change in its
//! descriptor's file until the switch, because by then no replica of the epoch before may be left to ask.

use super::cluster::ClusterFile;
use super::durable::create_folder;
use super::error::FileError;
use super::folder::DESCRIPTOR_FILE;
use super::key::{KeyFile, SecretSeed, read_key, read_key_file, write_key};
use super::replica_keys::{TRANSPORT_KEY, expect_key, public, unexpected};
use super::signer::NativeSigner;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use synod_kernel::change::Chain;
use synod_kernel::descriptor::{Cluster, Descriptor};
use synod_kernel::signature::Author;
use synod_kernel::{ClientId, Digest, Signer};
use zeroize::Zeroizing;

/// The name of the key that signs a client's requests.
pub const CLIENT_KEY: &str = "client.key";
/// The name of the file with the secrets by which a client encrypts values.
pub const KEYRING_FILE: &str = "keyring.toml";

/// A client's folder, read and checked.
#[derive(Clone)]
pub struct ClientFolder {
    path: PathBuf,
    chain: Chain,
    /// The descriptor of the change by which the client joins, until the chain has that epoch. It is not verified.
    awaited: Option<Arc<Descriptor>>,
    /// Whether the client adds new epochs to the descriptor's file. For a replica's own client the replica does.
    saves_chain: bool,
    id: ClientId,
    signer: Arc<dyn Signer>,
    transport: SecretSeed,
}

impl ClientFolder {
    /// Reads and checks everything in the folder.
    ///
    /// # Errors
    /// If a file is missing, malformed or readable by others, or if the files do not belong together.
    pub fn open(path: &Path) -> Result<Self, FileError> {
        let descriptor = path.join(DESCRIPTOR_FILE);
        let key_path = path.join(CLIENT_KEY);
        let file = super::wrong_folder::read_descriptor(path, CLIENT_KEY)?;
        let chain = file.chain(&descriptor)?;
        let awaited = file.proposal().map(|it| &it.draft.descriptor).filter(|it| it.epoch > chain.epoch().get());
        super::wrong_folder::check_is_no_replica(path)?;
        let KeyFile { seed, label, .. } = read_key_file(&key_path)?;
        let contents = chain.current().contents();
        let key = public(&seed);
        let transport = match contents.clients.iter().find(|entry| entry.key == key) {
            Some(entry) => {
                let whose = format!("transport key of client {}", entry.name);
                expect_key(&path.join(TRANSPORT_KEY), entry.transport_key, whose)?
            }
            // A descriptor of format 1 may be an old copy, but then its holder has to get the current one.
            None if awaited.unwrap_or(contents).governance.is_some() && label.is_none_or(|label| label == key) => {
                read_key(&path.join(TRANSPORT_KEY))?
            }
            None => return Err(FileError::new(&key_path, unexpected(key, label, "key of any client".to_owned()))),
        };
        let awaited = awaited.cloned().map(Arc::new);
        Ok(Self { saves_chain: true, awaited, ..Self::of_keys(path, chain, [seed, transport]) })
    }

    /// A client with this signing key and this transport key that writes nothing.
    pub(super) fn of_keys(path: &Path, chain: Chain, [seed, transport]: [SecretSeed; 2]) -> Self {
        let id = ClientId::new(public(&seed));
        let signer = Arc::new(NativeSigner::new(Author::Client(id), &seed));
        Self { path: path.to_owned(), chain, awaited: None, saves_chain: false, id, signer, transport }
    }

    /// The descriptors of the cluster, as far as the folder knows them.
    pub fn chain(&self) -> &Chain {
        &self.chain
    }

    /// The same folder with the epochs that the replicas can prove now. Each round of questions takes at most
    /// `timeout`.
    pub async fn catch_up(mut self, timeout: Duration) -> Self {
        let awaited = self.awaited.as_deref();
        if let Some(chain) = synod_net::handover::follow(&self.chain, awaited, &self.transport, timeout).await {
            self.chain = chain;
            self.awaited = None;
            let folder = self.clone();
            // An error means that the runtime ends.
            let _ = tokio::task::spawn_blocking(move || folder.save_chain()).await;
        }
        self
    }

    /// Whether the client has joined by a change whose switch it has not seen.
    pub fn awaits_change(&self) -> bool {
        self.awaited.is_some()
    }

    /// Whether the newest descriptor of the folder names the client as an administrator, or the change by which it
    /// joins does.
    pub fn is_administrator(&self) -> bool {
        let newest = self.awaited.as_deref().unwrap_or(self.cluster().contents());
        newest.administrators().contains(&self.id)
    }

    /// A folder that cannot be written works as well, as long as a replica of its last epoch is still there.
    fn save_chain(&self) {
        if self.saves_chain
            && let Err(error) = ClusterFile::save_chain(&self.path.join(DESCRIPTOR_FILE), &self.chain)
        {
            tracing::warn!("{error}; replace it with the descriptor of epoch {} by hand", self.chain.epoch());
        }
    }

    /// The path of the folder.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The cluster in which the client is registered, in the newest epoch that the folder knows.
    pub fn cluster(&self) -> &Arc<Cluster> {
        self.chain.current()
    }

    /// The id of the client.
    pub fn id(&self) -> ClientId {
        self.id
    }

    /// The signer with the client's key.
    pub fn signer(&self) -> &Arc<dyn Signer> {
        &self.signer
    }

    /// The seed of the transport key.
    pub fn transport(&self) -> &SecretSeed {
        &self.transport
    }
}

/// The signing key and the transport key of a replica's own client. They follow from its voting key, so they are
/// rotated with it and need no files.
pub fn replica_client_seeds(voting: &SecretSeed) -> [SecretSeed; 2] {
    ["synod replica client key v1", "synod replica client transport key v1"]
        .map(|purpose| Zeroizing::new(Digest::of(purpose, &voting[..]).0))
}

/// Writes a new client folder. Does not check that the keys are those in the descriptor; opening the folder does.
///
/// # Errors
/// If the folder exists and is not empty, or the system refuses.
pub fn write_client_folder(
    path: &Path,
    descriptor: &ClusterFile,
    key: &SecretSeed,
    transport: &SecretSeed,
) -> Result<(), FileError> {
    create_folder(path)?;
    write_key(&path.join(CLIENT_KEY), "key of a client", key)?;
    write_key(&path.join(TRANSPORT_KEY), "transport key of a client", transport)?;
    descriptor.write(&path.join(DESCRIPTOR_FILE))
}

#[cfg(test)]
mod tests;
