//! The folder of a local cluster: a temporary one that is removed at the end, or one given by the user, which is kept.

use crate::failure::{Cause, Failure};
use std::cell::RefCell;
use std::path::{Path, PathBuf};
use synod_terminal::temporary::TemporaryFolder;

/// The folder of a local cluster.
pub(crate) struct ClusterFolder {
    path: PathBuf,
    /// The folder around it, which is removed when it is dropped.
    temporary: RefCell<Option<TemporaryFolder>>,
}

impl ClusterFolder {
    /// Uses the given folder, or creates a temporary one.
    pub(crate) fn new(dir: Option<&Path>) -> Result<Self, Failure> {
        if let Some(dir) = dir {
            return Ok(Self { path: dir.to_owned(), temporary: RefCell::new(None) });
        }
        let made = TemporaryFolder::new("synod-demo-").map_err(|error| {
            Failure::new(Cause::Disk, format_args!("cannot make a temporary folder: {error}; name one with --dir"))
        })?;
        Ok(Self { path: made.path().join("cluster"), temporary: RefCell::new(Some(made)) })
    }

    /// The path of the cluster's folder.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Whether the folder is removed at the end.
    pub(crate) fn is_temporary(&self) -> bool {
        self.temporary.borrow().is_some()
    }

    /// Keeps the folder from being removed, and returns its path.
    pub(crate) fn keep(&self) -> &Path {
        if let Some(temporary) = self.temporary.take() {
            temporary.keep();
        }
        &self.path
    }
}
