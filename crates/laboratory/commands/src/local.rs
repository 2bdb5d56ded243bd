//! A local cluster that runs as long as a command does: its folder, its ports, its replicas as child processes, and the
//! network between them.

mod folder;
mod network;
mod ports;
mod readiness;
mod replicas;

pub(crate) use folder::ClusterFolder;
pub(crate) use network::Network;
pub(crate) use ports::options;
pub(crate) use readiness::wait_until_connected;
pub(crate) use replicas::{Liar, Replicas};
