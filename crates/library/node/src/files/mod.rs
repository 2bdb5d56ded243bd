//! Everything on disk except the log and the checkpoints: keys, the descriptor, and the folders that hold them.
//!
//! The invariant: a file is either valid or refused, with an error that names the file, the problem and the remedy. A
//! secret is never read from a file that other users can read, and no valid file is ever overwritten. The log and the
//! checkpoints belong to the storage crate.

mod cluster;
mod durable;
mod error;
mod folder;
mod key;
mod marker;
mod newest;
mod recovering;
mod signer;
pub mod text;

pub use cluster::{ClusterFile, OperatorSignature};
pub(crate) use durable::create_folder;
pub use error::{FileError, FileProblem};
pub use folder::{
    ClientFolder, DATA_FOLDER, DESCRIPTOR_FILE, ReplicaFolder, ReplicaSettings, write_client_folder,
    write_replica_folder,
};
pub(crate) use key::parse_hex;
pub use key::{SecretSeed, read_key, write_key};
pub use marker::fence_off_earlier_programs;
pub(crate) use marker::{has_voted, mark_as_voted};
pub use newest::{NewestFile, Proved};
pub(crate) use recovering::RecoveringMarker;
