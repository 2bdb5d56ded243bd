//! Descriptors, folders, and the options of a client.

mod description;
mod folders;
mod options;
mod protocol;

pub use crate::error::{FileError, GenesisError};
pub use description::{Cluster, OperatorEntry, ReplicaEntry};
pub use folders::{ClientFolder, ReplicaFolder};
pub use options::{ClientOptions, Timeouts};
pub use protocol::Protocol;
