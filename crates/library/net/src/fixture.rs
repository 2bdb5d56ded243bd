//! Shared by the tests of this crate: the keys of a cluster, and a bound on every wait.
#![allow(clippy::unwrap_used)]

use std::path::Path;
use std::time::Duration;
use synod_folders::genesis::{self, DevCluster, DevOptions};
use tempfile::TempDir;

/// Waits longer than any of these tests needs, and fails if `what` does not happen.
pub(crate) async fn soon<T>(what: impl Future<Output = T>) -> T {
    tokio::time::timeout(Duration::from_secs(60), what).await.expect("it happens soon")
}

/// The folders of four replicas and a client. Nothing runs.
pub(crate) struct Site {
    _folder: TempDir,
    pub(crate) made: DevCluster,
}

impl Site {
    pub(crate) fn new() -> Self {
        let folder = TempDir::new().unwrap();
        let made = genesis::Ungoverned::default()
            .create(&folder.path().join("cluster"), &DevOptions::local(4, 1, 7000, 7100).unwrap())
            .unwrap();
        Self { _folder: folder, made }
    }

    pub(crate) fn folder(&self, position: usize) -> &Path {
        &self.made.replicas[position]
    }
}
