//! The folder of a replica.
//!
//! ```text
//! descriptor.toml  replica.toml  voting.key  transport.key  data/
//! voted, entered (once it has voted)   recovering (while it recovers)   left (once it has left the cluster)
//! evidence/ (once it has found a replica faulty)
//! next/ (keys that are being rotated)  client/ (from `genesis dev`, with etcd's data model)
//! first.state (in a cluster that was restored or imported)
//! ```
//! Opening a folder verifies the descriptor, and finds the replica in it by its voting key.

use super::client_folder::{CLIENT_KEY, ClientFolder, replica_client_seeds};
use super::cluster::ClusterFile;
use super::durable::{self, create_folder};
use super::error::{FileError, FileProblem};
use super::key::{SecretSeed, read_key, write_key};
use super::recovering::RecoveringMarker;
use super::replica_keys::{NEXT_FOLDER, TRANSPORT_KEY, VOTING_KEY, find_key, is_next, next_key, promote, public};
use super::signer::NativeSigner;
use crate::genesis::REPLICA_CLIENT;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use synod_kernel::change::Chain;
use synod_kernel::descriptor::{Cluster, ReplicaEntry, ReplicaKeys};
use synod_kernel::process::Memory;
use synod_kernel::signature::Author;
use synod_kernel::{ClientId, Epoch, ReplicaId, Signer};
use synod_storage::log::Log;
use synod_storage::{Identity, RealDisk, Untouched};

/// The name of the descriptor in every folder.
pub const DESCRIPTOR_FILE: &str = "descriptor.toml";
/// The name of the folder with the log and the checkpoints.
pub const DATA_FOLDER: &str = "data";

/// The name of the file from which a replica of a restored cluster takes the first state.
pub const FIRST_STATE_FILE: &str = "first.state";

const SETTINGS_FILE: &str = "replica.toml";
const LEFT_FILE: &str = "left";
const MAX_SETTINGS_BYTES: u64 = 64 << 10;
/// The smallest memory budget. A smaller budget would not hold the writes of one batch.
const MEMORY_BUDGET_MIN: u64 = 16 << 20;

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

/// The content of `replica.toml`. A replica that `genesis dev` has made has a position, any other an id and an address.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
struct SettingsFile {
    /// The position in the first descriptor.
    position: Option<u16>,
    /// Marks the files in its data folder.
    id: Option<u32>,
    /// Its address until a descriptor names one.
    address: Option<String>,
    listen: Option<String>,
    admin: Option<String>,
    #[serde(default, deserialize_with = "ip_address")]
    outgoing: Option<IpAddr>,
    /// The budget of memory for the state, in bytes.
    #[serde(default, deserialize_with = "memory_budget")]
    memory: Option<u64>,
    /// The limit of memory for the whole process, in bytes.
    #[serde(default, deserialize_with = "memory_budget")]
    memory_limit: Option<u64>,
    /// The level of the store to which the replica consents even if another replica does not report that it knows it.
    consent_to_level: Option<u32>,
}

/// A replica's folder, read and checked.
#[derive(Clone)]
pub struct ReplicaFolder {
    path: PathBuf,
    chain: Chain,
    /// What the newest descriptor that names this replica says of it; for a newcomer, what its folder says.
    entry: ReplicaEntry,
    /// The position in that descriptor; 0 for a newcomer.
    id: ReplicaId,
    settings: SettingsFile,
    signer: Arc<dyn Signer>,
    voting: SecretSeed,
    transport: SecretSeed,
}

impl ReplicaFolder {
    /// Reads and checks everything in the folder except the data.
    ///
    /// # Errors
    /// If a file is missing, malformed or readable by others, or if the files do not belong together.
    pub fn open(path: &Path) -> Result<Self, FileError> {
        let file = super::wrong_folder::read_descriptor(path, VOTING_KEY)?;
        Self::open_with(path, file.chain(&path.join(DESCRIPTOR_FILE))?)
    }

    fn open_with(path: &Path, chain: Chain) -> Result<Self, FileError> {
        let settings = read_settings(&path.join(SETTINGS_FILE))?;
        if path.join(LEFT_FILE).exists() {
            // It may have crashed before it had destroyed all of them.
            destroy_keys(path)?;
            let why = "its keys are destroyed, and its folder can be deleted; a new replica needs a new folder";
            let place = "this replica has left the cluster".to_owned();
            return Err(FileError::new(path, FileProblem::Value { place, why }));
        }
        let (id, entry) = find_entry(path, &chain, &settings)?;
        let hint = if settings.position == Some(id.get()) { " (the position in replica.toml)" } else { "" };
        let voting = find_key(path, VOTING_KEY, entry.voting_key, format!("voting key of replica {id}{hint}"))?;
        let whose = format!("transport key of replica {id}{hint}");
        let transport = find_key(path, TRANSPORT_KEY, entry.transport_key, whose)?;
        let signer = Arc::new(NativeSigner::new(Author::Replica(id), &voting));
        Ok(Self { path: path.to_owned(), chain, entry, id, settings, signer, voting, transport })
    }

    /// Saves a chain that is at least as long as the folder's, and puts the keys in place that it names.
    /// `seen_switch_to` is the epoch whose beginning this process has seen.
    pub fn follow(&self, chain: Chain, seen_switch_to: Option<Epoch>) -> Result<Self, FileError> {
        if chain.epoch() > self.chain.epoch() {
            ClusterFile::save_chain(&self.path.join(DESCRIPTOR_FILE), &chain)?;
        }
        let folder =
            if chain.epoch() > self.chain.epoch() { Self::open_with(&self.path, chain)? } else { self.clone() };
        let marker = RecoveringMarker::of(&self.path);
        // A new key has forgotten nothing. But an older copy of a folder makes a key look new that has voted since.
        let is_new =
            seen_switch_to == Some(folder.chain.epoch()) && is_next(&self.path, VOTING_KEY, folder.entry.voting_key)?;
        if is_new && marker.read()? == Memory::Lost {
            marker.remove()?;
        }
        promote(&self.path, TRANSPORT_KEY, folder.entry.transport_key)?;
        promote(&self.path, VOTING_KEY, folder.entry.voting_key)?;
        // This fails unless the folder is there and empty.
        let _ = std::fs::remove_dir(self.path.join(NEXT_FOLDER));
        let own = read_key(&self.path.join(REPLICA_CLIENT).join(CLIENT_KEY));
        let first = folder.chain.clusters()[0].contents().replica_clients();
        if own.is_ok_and(|own| first.contains(&ClientId::new(public(&own))) && !folder.lists(&own)) {
            destroy(&self.path.join(REPLICA_CLIENT), &[CLIENT_KEY, TRANSPORT_KEY])?;
        }
        Ok(folder)
    }

    /// Notes that this replica has left the cluster, and destroys its keys.
    pub fn leave(&self) -> Result<(), FileError> {
        durable::write_anew(&self.path.join(LEFT_FILE), 0o644, "# This replica has left the cluster.\n")?;
        destroy_keys(&self.path)
    }

    /// The voting key, and the one that is to replace it.
    pub fn voting_seeds(&self) -> Vec<SecretSeed> {
        let next = next_key(&self.path, VOTING_KEY).inspect_err(|error| tracing::warn!("{error}"));
        [self.voting.clone()].into_iter().chain(next.ok().flatten()).collect()
    }

    /// Each set of keys with which this folder could be opened and run.
    pub fn startable_keys(&self) -> Vec<ReplicaKeys> {
        let next = next_key(&self.path, TRANSPORT_KEY).inspect_err(|error| tracing::warn!("{error}"));
        let transports: Vec<_> = [&self.transport].into_iter().chain(next.iter().flatten()).map(public).collect();
        let mut all = Vec::new();
        for voting in self.voting_seeds() {
            let clients = [None, Some(replica_client_seeds(&voting)), self.listed_client()];
            for client in clients.map(|seeds| seeds.map(|seeds| seeds.each_ref().map(public))) {
                let keys = |transport: &_| ReplicaKeys { voting: public(&voting), transport: *transport, client };
                all.extend(transports.iter().map(keys));
            }
        }
        all
    }

    /// Whether `replica.toml` says where the admin pages are, whatever the descriptor says.
    pub fn has_own_admin_address(&self) -> bool {
        self.settings.admin.is_some()
    }

    /// What marks the checkpoints of this replica. It stays the same in all epochs.
    pub fn identity(&self) -> Identity {
        let replica = self.settings.position.unwrap_or(u16::MAX);
        let id = self.settings.id.unwrap_or_default();
        Identity { cluster: self.cluster().scope().domain.cluster.0, replica, incarnation: u64::from(id) << 32 }
    }

    /// What marks its log, which belongs to one epoch.
    pub fn log_identity(&self) -> Identity {
        Identity { incarnation: self.identity().incarnation + self.chain.epoch().get(), ..self.identity() }
    }

    /// The descriptors of the cluster, as far as the folder knows them.
    pub fn chain(&self) -> &Chain {
        &self.chain
    }

    /// The keys and addresses of this replica.
    pub fn entry(&self) -> &ReplicaEntry {
        &self.entry
    }

    /// The client with which this replica asks for operations itself.
    ///
    /// # Errors
    /// If the descriptor names a client for it whose keys it does not have.
    pub fn own_client(&self) -> Result<ClientFolder, FileError> {
        let derived = replica_client_seeds(&self.voting);
        let keys = match self.listed_client() {
            None if self.lists(&derived[0]) => derived,
            None => return ClientFolder::open(&self.path.join(REPLICA_CLIENT)),
            Some(keys) => keys,
        };
        Ok(ClientFolder::of_keys(&self.path, self.chain.clone(), keys))
    }

    /// The keys in the folder `client`, if the descriptor lists them.
    fn listed_client(&self) -> Option<[SecretSeed; 2]> {
        let read = |name| read_key(&self.path.join(REPLICA_CLIENT).join(name)).ok();
        Some([read(CLIENT_KEY).filter(|seed| self.lists(seed))?, read(TRANSPORT_KEY)?])
    }

    fn lists(&self, client: &SecretSeed) -> bool {
        let key = public(client);
        self.cluster().contents().clients.iter().any(|entry| entry.key == key)
    }

    /// Whether `replica.toml` says where to listen, whatever the descriptor says.
    pub fn has_own_listen_address(&self) -> bool {
        self.settings.listen.is_some()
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
        RealDisk::open(&self.data()).is_ok_and(|disk| Log::is_open(&Untouched::new(disk)))
    }

    /// The cluster that the replica belongs to.
    pub fn cluster(&self) -> &Arc<Cluster> {
        self.chain.current()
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
        self.settings.listen.as_deref().unwrap_or(&self.entry.address)
    }

    /// The `host:port` of the admin pages.
    pub fn admin_address(&self) -> &str {
        self.settings.admin.as_deref().unwrap_or(&self.entry.admin)
    }

    /// The local address from which to connect to the other replicas; `None` to let the system choose.
    pub fn outgoing_address(&self) -> Option<IpAddr> {
        self.settings.outgoing
    }

    /// The bytes of memory that the state may take; `None` to let the machine's memory decide.
    pub fn memory_budget(&self) -> Option<u64> {
        self.settings.memory
    }

    /// The bytes of memory that the whole process may use; `None` to follow the container, the unit or the machine.
    pub fn memory_limit(&self) -> Option<u64> {
        self.settings.memory_limit
    }

    /// The level of the store up to which the operator consents, whatever the other replicas report.
    pub fn consent_to_level(&self) -> Option<u32> {
        self.settings.consent_to_level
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

/// Writes the folder of a replica that no descriptor names yet. It listens on `address` once it has a descriptor.
///
/// # Errors
/// If the folder exists and is not empty, or the system refuses.
pub fn write_newcomer_folder(
    path: &Path,
    address: &str,
    voting: &SecretSeed,
    transport: &SecretSeed,
) -> Result<(), FileError> {
    create_folder(path)?;
    write_key(&path.join(VOTING_KEY), "voting key of a replica", voting)?;
    write_key(&path.join(TRANSPORT_KEY), "transport key of a replica", transport)?;
    let [a, b, c, d, ..] = public(voting);
    let id = u32::from_le_bytes([a, b, c, d]) >> 1;
    let address = toml::Value::from(address);
    let text = format!(
        "# The settings of this replica alone; those of the whole cluster are in {DESCRIPTOR_FILE}.\n\
         # The id marks its data. The address holds until a descriptor names this replica.\n\
         id = {id}\naddress = {address}\n"
    );
    durable::write_new(&path.join(SETTINGS_FILE), 0o644, &text)
}

fn destroy_keys(folder: &Path) -> Result<(), FileError> {
    destroy(&folder.join(NEXT_FOLDER), &[VOTING_KEY, TRANSPORT_KEY])?;
    destroy(folder, &[VOTING_KEY, TRANSPORT_KEY])
}

fn destroy(folder: &Path, names: &[&str]) -> Result<(), FileError> {
    let present = names.iter().map(|name| folder.join(name)).filter(|path| path.exists());
    for path in present {
        durable::move_or_remove(&path, None)?;
    }
    Ok(())
}

/// The position and the entry of a replica in the newest descriptor that has one of its voting keys.
fn find_entry(path: &Path, chain: &Chain, settings: &SettingsFile) -> Result<(ReplicaId, ReplicaEntry), FileError> {
    let first = &chain.clusters()[0].contents().replicas;
    let by_position = |position: u16| {
        let entry = first.get(usize::from(position)).cloned();
        let problem = FileProblem::NoSuchReplica { position, replicas: first.len() };
        Ok((ReplicaId::new(position), entry.ok_or_else(|| FileError::new(&path.join(SETTINGS_FILE), problem))?))
    };
    // A change can move a replica, so the position in its settings counts only in the first epoch.
    if let Some(position) = settings.position
        && chain.links().is_empty()
    {
        return by_position(position);
    }
    let voting_key = public(&read_key(&path.join(VOTING_KEY))?);
    let own = [Some(voting_key), next_key(path, VOTING_KEY)?.as_ref().map(public)];
    let mut entries = chain.clusters().iter().rev().flat_map(|cluster| (0..).zip(&cluster.contents().replicas));
    if let Some((position, entry)) = entries.find(|(_, entry)| own.contains(&Some(entry.voting_key))) {
        return Ok((ReplicaId::new(position), entry.clone()));
    }
    let Some(address) = settings.address.clone() else { return by_position(settings.position.unwrap_or_default()) };
    let transport_key = public(&read_key(&path.join(TRANSPORT_KEY))?);
    Ok((ReplicaId::new(0), ReplicaEntry { operator: 0, voting_key, transport_key, address, admin: String::new() }))
}

fn read_settings(path: &Path) -> Result<SettingsFile, FileError> {
    const WHAT: &str = "the file with the settings of a replica";
    let text = durable::read_text(&mut durable::open(path, WHAT)?, path, WHAT, MAX_SETTINGS_BYTES)?;
    let refuse = |problem| FileError::new(path, problem);
    if text.trim().is_empty() {
        let message = "it is empty; `position = 0` is the least that replica 0 needs".to_owned();
        return Err(refuse(FileProblem::Syntax { message }));
    }
    let syntax = |error| refuse(FileProblem::Syntax { message: crate::text::toml_complaint(&text, &error) });
    let settings: SettingsFile = toml::from_str(&text).map_err(syntax)?;
    if settings.position.is_none() && (settings.id.is_none() || settings.address.is_none()) {
        let message = "missing field `position`, or else the fields `id` and `address`".to_owned();
        return Err(refuse(FileProblem::Syntax { message }));
    }
    for (name, address) in [("address", &settings.address), ("listen", &settings.listen), ("admin", &settings.admin)] {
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

fn memory_budget<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<u64>, D::Error> {
    let text = String::deserialize(deserializer).unwrap_or_default();
    let bytes = crate::parse_size(&text).filter(|bytes| *bytes >= MEMORY_BUDGET_MIN);
    let why = "this takes a size in quotes, such as \"512MiB\" or \"4Gi\", and at least 16MiB";
    bytes.map(Some).ok_or_else(|| D::Error::custom(why))
}

/// Whether the text has the form `host:port`. Only the system can tell whether the host exists.
fn has_port(address: &str) -> bool {
    let is_host = |host: &str| !host.is_empty() && !host.contains([':', '/', '[', ']', ' ']);
    let is_name = || address.rsplit_once(':').is_some_and(|(host, port)| is_host(host) && port.parse::<u16>().is_ok());
    address.parse::<SocketAddr>().is_ok() || is_name()
}

#[cfg(test)]
mod tests;
