//! The cluster with which restores are tested.
#![allow(clippy::unwrap_used)]

use synod_folders::ReplicaSettings;
use synod_folders::genesis::{DevOptions, Founding, dev_of_edition};
use synod_kernel::descriptor::{Cluster, Rules};

/// A cluster under joint governance, with four operators and the client `client`. No replica runs.
pub(super) fn cluster() -> Cluster {
    let folder = tempfile::tempdir().unwrap();
    let rules = Rules { is_joint: true, ..Rules::default() };
    let founding = Founding { service: None, rules, origin: None, taken_names: Vec::new(), client_names: Vec::new() };
    let options = DevOptions::local(4, 1, 7000, 7100).unwrap();
    dev_of_edition(folder.path(), &options, founding, |_| ReplicaSettings::default()).unwrap().cluster
}
