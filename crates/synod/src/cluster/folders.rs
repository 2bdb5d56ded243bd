//! The folders of replicas and of clients. Their secret keys never leave this crate.

use super::{Cluster, FileError};
use crate::Caller;
use std::fmt;
use std::path::Path;
use synod_folders as folders;

/// The opened folder of a replica.
#[derive(Clone)]
pub struct ReplicaFolder(pub(crate) folders::ReplicaFolder);

/// The opened folder of a client.
#[derive(Clone)]
pub struct ClientFolder(pub(crate) folders::ClientFolder);

impl ReplicaFolder {
    /// Reads the folder, and verifies its descriptor.
    ///
    /// # Errors
    /// If a file in it is missing, damaged, readable by others, or does not belong there.
    pub fn open(dir: impl AsRef<Path>) -> Result<Self, FileError> {
        folders::ReplicaFolder::open(dir.as_ref()).map(Self).map_err(FileError)
    }

    /// Where the folder is.
    pub fn path(&self) -> &Path {
        self.0.path()
    }

    /// The cluster in the newest epoch that the folder knew when it was opened.
    pub fn cluster(&self) -> Cluster {
        Cluster::of(self.0.cluster())
    }

    /// The number of the replica in that epoch.
    pub fn id(&self) -> u16 {
        self.0.id().get()
    }

    /// Where the replica listens for replicas and clients, as `host:port`.
    pub fn listen_address(&self) -> &str {
        self.0.listen_address()
    }

    /// Where it serves its admin pages, as `host:port`.
    pub fn admin_address(&self) -> &str {
        self.0.admin_address()
    }
}

impl ClientFolder {
    /// Reads the folder, and verifies its descriptor.
    ///
    /// # Errors
    /// If a file in it is missing, damaged, readable by others, or does not belong there.
    pub fn open(dir: impl AsRef<Path>) -> Result<Self, FileError> {
        folders::ClientFolder::open(dir.as_ref()).map(Self).map_err(FileError)
    }

    /// Where the folder is.
    pub fn path(&self) -> &Path {
        self.0.path()
    }

    /// The cluster in the newest epoch that the folder knew when it was opened.
    pub fn cluster(&self) -> Cluster {
        Cluster::of(self.0.cluster())
    }

    /// The id by which a service knows this client.
    pub fn id(&self) -> Caller {
        Caller::of(self.0.id())
    }
}

impl fmt::Debug for ReplicaFolder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("ReplicaFolder").field(&self.path()).finish()
    }
}

impl fmt::Debug for ClientFolder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("ClientFolder").field(&self.path()).finish()
    }
}
