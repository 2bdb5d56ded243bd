//! The folder of a replica and the folder of a client.
//!
//! ```text
//! replica:  descriptor.toml  replica.toml  voting.key  transport.key  data/
//!           voted (once it has voted)  recovering (while it recovers)  client/ (with etcd's data model)
//! client:   descriptor.toml  client.key  transport.key
//! ```
//! Opening a folder verifies the descriptor, and checks that the keys are those in the descriptor.

use super::cluster::ClusterFile;
use super::durable::{self, create_folder};
use super::error::{FileError, FileProblem};
use super::key::{SecretSeed, read_labelled_key, write_key};
use super::recovering::RecoveringMarker;
use super::signer::NativeSigner;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use synod_kernel::descriptor::Cluster;
use synod_kernel::ed25519::SecretKey;
use synod_kernel::signature::Author;
use synod_kernel::{ClientId, ReplicaId, Signer};
use synod_storage::RealDisk;
use synod_storage::log::Log;

/// The name of the descriptor in every folder.
pub const DESCRIPTOR_FILE: &str = "descriptor.toml";
/// The name of the folder with the log and the checkpoints.
pub const DATA_FOLDER: &str = "data";

const SETTINGS_FILE: &str = "replica.toml";
const VOTING_KEY: &str = "voting.key";
const TRANSPORT_KEY: &str = "transport.key";
const CLIENT_KEY: &str = "client.key";
const MAX_SETTINGS_BYTES: u64 = 64 << 10;

/// The settings of this replica alone: the content of `replica.toml`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct ReplicaSettings {
    /// The position of this replica in the descriptor, counted from 0.
    pub position: u16,
    /// The `host:port` to listen on, if it differs from the address in the descriptor.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub listen: Option<String>,
    /// The `host:port` of the admin pages, if it differs from the one in the descriptor.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub admin: Option<String>,
    /// The local address from which to connect to the other replicas, if this machine has several addresses and the
    /// system would choose the wrong one.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "ip_address")]
    pub outgoing: Option<IpAddr>,
}

/// A replica's folder, read and checked.
pub struct ReplicaFolder {
    path: PathBuf,
    cluster: Arc<Cluster>,
    id: ReplicaId,
    settings: ReplicaSettings,
    signer: Arc<dyn Signer>,
    transport: SecretSeed,
}

/// A client's folder, read and checked.
pub struct ClientFolder {
    path: PathBuf,
    cluster: Arc<Cluster>,
    id: ClientId,
    signer: Arc<dyn Signer>,
    transport: SecretSeed,
}

impl ReplicaFolder {
    /// Reads and checks everything in the folder except the data.
    ///
    /// # Errors
    /// If a file is missing, malformed or readable by others, or if the files do not belong together.
    pub fn open(path: &Path) -> Result<Self, FileError> {
        let cluster = Arc::new(ClusterFile::open(&path.join(DESCRIPTOR_FILE))?);
        let settings = read_settings(&path.join(SETTINGS_FILE))?;
        let replicas = &cluster.contents().replicas;
        let Some(entry) = replicas.get(usize::from(settings.position)) else {
            let problem = FileProblem::NoSuchReplica { position: settings.position, replicas: replicas.len() };
            return Err(FileError::new(&path.join(SETTINGS_FILE), problem));
        };
        let id = ReplicaId::new(settings.position);
        let expect = |name, public, whose: &str| {
            expect_key(&path.join(name), public, format!("{whose} {id} (the position in {SETTINGS_FILE})"))
        };
        let voting = expect(VOTING_KEY, entry.voting_key, "voting key of replica")?;
        let transport = expect(TRANSPORT_KEY, entry.transport_key, "transport key of replica")?;
        let signer = Arc::new(NativeSigner::new(Author::Replica(id), &voting));
        Ok(Self { path: path.to_owned(), cluster, id, settings, signer, transport })
    }

    /// The path of the folder.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The path of the log and the checkpoints.
    pub fn data(&self) -> PathBuf {
        self.path.join(DATA_FOLDER)
    }

    /// Notes that the data of this replica is lost, or an older copy of it: from its next start on it votes only when
    /// it has recovered. Never do this to all replicas of a cluster: each needs others that remember.
    ///
    /// # Errors
    /// If the note cannot be written.
    pub fn begin_recovery(&self) -> Result<(), FileError> {
        RecoveringMarker::of(&self.path).write()
    }

    /// Whether a process runs with the data of this replica.
    pub fn is_running(&self) -> bool {
        RealDisk::open(&self.data()).is_ok_and(|disk| Log::is_open(&disk))
    }

    /// The cluster that the replica belongs to.
    pub fn cluster(&self) -> &Arc<Cluster> {
        &self.cluster
    }

    /// The id of the replica.
    pub fn id(&self) -> ReplicaId {
        self.id
    }

    /// The signer with the voting key.
    pub fn signer(&self) -> &Arc<dyn Signer> {
        &self.signer
    }

    /// The seed of the transport key.
    pub fn transport(&self) -> &SecretSeed {
        &self.transport
    }

    /// The `host:port` to listen on for replicas and clients.
    pub fn listen_address(&self) -> &str {
        let advertised = &self.cluster.contents().replicas[self.id.index()].address;
        self.settings.listen.as_deref().unwrap_or(advertised)
    }

    /// The `host:port` of the admin pages.
    pub fn admin_address(&self) -> &str {
        let advertised = &self.cluster.contents().replicas[self.id.index()].admin;
        self.settings.admin.as_deref().unwrap_or(advertised)
    }

    /// The local address from which to connect to the other replicas; `None` to let the system choose.
    pub fn outgoing_address(&self) -> Option<IpAddr> {
        self.settings.outgoing
    }
}

impl ClientFolder {
    /// Reads and checks everything in the folder.
    ///
    /// # Errors
    /// If a file is missing, malformed or readable by others, or if the files do not belong together.
    pub fn open(path: &Path) -> Result<Self, FileError> {
        let cluster = Arc::new(ClusterFile::open(&path.join(DESCRIPTOR_FILE))?);
        let key_path = path.join(CLIENT_KEY);
        let (seed, label) = read_labelled_key(&key_path)?;
        let key = SecretKey::from_seed(&seed);
        let public = key.public().to_bytes();
        let Some(entry) = cluster.contents().clients.iter().find(|entry| entry.key == public) else {
            return Err(FileError::new(&key_path, unexpected(public, label, "key of any client".to_owned())));
        };
        let whose = format!("transport key of client {}", entry.name);
        let transport = expect_key(&path.join(TRANSPORT_KEY), entry.transport_key, whose)?;
        let signer = Arc::new(NativeSigner::new(Author::Client(ClientId::new(public)), &seed));
        Ok(Self { path: path.to_owned(), cluster, id: ClientId::new(public), signer, transport })
    }

    /// The path of the folder.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The cluster in which the client is registered.
    pub fn cluster(&self) -> &Arc<Cluster> {
        &self.cluster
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

/// Writes a new replica folder. Does not check that the keys are those in the descriptor; opening the folder does.
///
/// # Errors
/// If the folder exists and is not empty, or the system refuses.
pub fn write_replica_folder(
    path: &Path,
    descriptor: &ClusterFile,
    settings: &ReplicaSettings,
    voting: &SecretSeed,
    transport: &SecretSeed,
) -> Result<(), FileError> {
    create_folder(path)?;
    let position = settings.position;
    write_key(&path.join(VOTING_KEY), &format!("voting key of replica {position}"), voting)?;
    write_key(&path.join(TRANSPORT_KEY), &format!("transport key of replica {position}"), transport)?;
    let settings_path = path.join(SETTINGS_FILE);
    let body = toml::to_string(settings).expect("a small number and two strings are always TOML");
    let text =
        format!("# The settings of this replica alone; those of the whole cluster are in {DESCRIPTOR_FILE}.\n{body}");
    durable::write_new(&settings_path, 0o644, &text)?;
    descriptor.write(&path.join(DESCRIPTOR_FILE))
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

fn read_settings(path: &Path) -> Result<ReplicaSettings, FileError> {
    const WHAT: &str = "the file with the settings of a replica";
    let text = durable::read_text(&mut durable::open(path, WHAT)?, path, WHAT, MAX_SETTINGS_BYTES)?;
    let refuse = |problem| FileError::new(path, problem);
    if text.trim().is_empty() {
        let message = "it is empty; `position = 0` is the least that replica 0 needs".to_owned();
        return Err(refuse(FileProblem::Syntax { message }));
    }
    let settings: ReplicaSettings =
        toml::from_str(&text).map_err(|error| refuse(FileProblem::Syntax { message: error.to_string() }))?;
    for (name, address) in [("listen", &settings.listen), ("admin", &settings.admin)] {
        if let Some(address) = address.as_deref().filter(|address| !has_port(address)) {
            let why = "this takes a host and its port, like 0.0.0.0:7600 or [::]:7600";
            return Err(refuse(FileProblem::Value { place: format!("{name} = {address:?}"), why }));
        }
    }
    Ok(settings)
}

fn ip_address<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<IpAddr>, D::Error> {
    let refuse =
        |_| D::Error::custom("this takes an IP address of this machine, without a port: the system chooses one");
    String::deserialize(deserializer)?.parse().map(Some).map_err(refuse)
}

/// Whether the text has the form `host:port`. Only the system can tell whether the host exists.
fn has_port(address: &str) -> bool {
    let is_host = |host: &str| !host.is_empty() && !host.contains([':', '/', '[', ']', ' ']);
    let is_name = || address.rsplit_once(':').is_some_and(|(host, port)| is_host(host) && port.parse::<u16>().is_ok());
    address.parse::<SocketAddr>().is_ok() || is_name()
}

fn expect_key(path: &Path, public: [u8; 32], whose: String) -> Result<SecretSeed, FileError> {
    let (seed, label) = read_labelled_key(path)?;
    let found = SecretKey::from_seed(&seed).public().to_bytes();
    if found == public { Ok(seed) } else { Err(FileError::new(path, unexpected(found, label, whose))) }
}

/// The problem with a key that is not the one in the descriptor: damaged, or another key.
fn unexpected(found: [u8; 32], label: Option<[u8; 32]>, whose: String) -> FileProblem {
    if label.is_none_or(|label| label == found) {
        return FileProblem::ForeignKey { whose };
    }
    let why = "its digits do not make the public key that its comment names; restore it from its backup";
    FileProblem::Value { place: "this key is damaged".to_owned(), why }
}

#[cfg(test)]
mod tests;
