//! The options that say which history a command reads, and how that history is opened.

use super::auditor::Auditor;
use super::saved::SavedState;
use crate::arguments::{CLIENT_FOLDER, parse_duration};
use crate::ceremony::connection;
use crate::ceremony::folders::Role;
use crate::failure::Failure;
use crate::proof::allowed::Allowed;
use crate::session::{Mailbox, block_on, untold};
use crate::trust::Trust;
use clap::Args;
use std::path::{Path, PathBuf};
use std::time::Duration;
use synod_client::Client;
use synod_folders::ClientFolder;
use synod_kernel::change::Chain;
use synod_keyring::{Follower, Identity, Keyring, KeyringFile};

/// The client that asks about the audit log.
#[derive(Args, Debug)]
pub(super) struct Asker {
    /// The folder of an operator or a client
    #[arg(long, default_value = CLIENT_FOLDER)]
    dir: PathBuf,
    /// How long to wait for each answer, e.g. 500ms or 30s
    #[arg(long, value_name = "TIME", default_value = "15s", value_parser = parse_duration)]
    pub(super) timeout: Duration,
}

/// The history that a command reads: that of a running cluster, or the one in a snapshot.
#[derive(Args, Debug)]
#[command(mut_arg("allow", |allow| allow.requires("snapshot")))]
pub struct Source {
    /// The folder of an operator or a client
    #[arg(long, default_value = CLIENT_FOLDER)]
    dir: PathBuf,
    /// How long to wait for each answer, e.g. 500ms or 30s
    #[arg(long, value_name = "TIME", default_value = "15s", value_parser = parse_duration)]
    timeout: Duration,
    /// Read the history in this snapshot instead of asking a cluster; - is standard input
    #[arg(long, value_name = "FILE", requires = "descriptor", conflicts_with_all = ["dir", "timeout"])]
    snapshot: Option<PathBuf>,
    /// With --snapshot: the descriptor.toml of the cluster that has saved it, or a folder that has it. Take it from
    /// somebody whom you trust
    #[arg(long, value_name = "FILE", requires = "snapshot", conflicts_with = "dir")]
    descriptor: Option<PathBuf>,
    #[command(flatten)]
    allowed: Allowed,
}

impl Asker {
    /// The descriptors in the client's folder.
    pub(super) fn chain(&self) -> Result<Chain, Failure> {
        Trust { descriptor: self.dir.clone() }.chain()
    }

    pub(super) async fn connect(&self) -> Result<Client, Failure> {
        connect(&self.dir, self.timeout).await
    }
}

impl Source {
    /// The keyring of the client that asks. For a snapshot it is that in the folder of the descriptor, if one is given.
    pub(super) async fn keyring(&self) -> Result<Keyring, Failure> {
        let Some(dir) = Role::Client.find(self.descriptor.as_ref().unwrap_or(&self.dir)) else {
            return Ok(Keyring::default());
        };
        let file = KeyringFile::in_folder(&dir);
        let memory = file.read_whatever_is_there()?;
        if memory.is_empty() {
            return Ok(Keyring::default());
        }
        let follower = Follower::new(file, Identity::of(&ClientFolder::open(&dir)?), memory);
        if self.snapshot.is_none() {
            follower.newest(&Mailbox::of(&connect(&dir, self.timeout).await?)).await.map_err(untold)?;
        }
        Ok(follower.known().keyring.clone())
    }

    /// Runs `work` with an auditor of this history.
    pub(super) fn ask(&self, work: impl AsyncFnOnce(&Auditor) -> Result<(), Failure>) -> Result<(), Failure> {
        if let Some((snapshot, descriptor)) = self.snapshot.as_ref().zip(self.descriptor.clone()) {
            let trust = Trust { descriptor };
            let read = |state| block_on(work(&Auditor::of_snapshot(state)));
            return SavedState::open(snapshot, &trust, &self.allowed, read);
        }
        block_on(async { work(&Auditor::of(connect(&self.dir, self.timeout).await?)?).await })
    }
}

async fn connect(dir: &Path, timeout: Duration) -> Result<Client, Failure> {
    connection::connect(&connection::open(dir).await?, timeout).await
}
