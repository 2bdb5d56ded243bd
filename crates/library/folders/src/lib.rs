//! Everything on disk except the log and the checkpoints: keys, the descriptor, and the folders that hold them.
//!
//! The invariant: a file is either valid or refused, with an error that names the file, the problem and the remedy. A
//! secret is never read from a file that other users can read, and no valid file is ever overwritten. The log and the
//! checkpoints belong to the storage crate.

// These macros panic if nobody reads the output, and a replica must go on then.
#![warn(clippy::print_stderr, clippy::print_stdout)]

mod client_folder;
mod cluster;
pub mod durable;
mod entered;
mod error;
mod evidence;
mod folder;
pub mod genesis;
pub mod git;
mod key;
mod marker;
mod newest;
mod parser_memory;
pub mod ports;
mod recovering;
mod replica_keys;
mod signer;
mod size;
pub mod text;
mod undone_switches;
mod wrong_folder;

pub use client_folder::{CLIENT_KEY, ClientFolder, KEYRING_FILE, replica_client_seeds, write_client_folder};
pub use cluster::{ClusterFile, OperatorSignature, RightsTable};
pub use durable::open;
pub use durable::{create_folder, read_small_text, read_toml, write_text};
pub use entered::{entered, entered_at, mark_as_entered};
pub use error::{FileError, FileProblem};
pub use evidence::{EvidenceFolder, read_evidence};
pub use folder::{
    DATA_FOLDER, DESCRIPTOR_FILE, FIRST_STATE_FILE, ReplicaFolder, ReplicaSettings, write_newcomer_folder,
    write_replica_folder,
};
pub use key::parse_hex;
pub use key::{SecretSeed, demanded_generations, read_key, read_secret_text, with_demand_of_keyring, write_key};
pub use marker::fence_off_earlier_programs;
pub use marker::{has_voted, mark_as_voted};
pub use newest::{NewestFile, Proved};
pub use recovering::RecoveringMarker;
pub use replica_keys::{NEXT_FOLDER, TRANSPORT_KEY, VOTING_KEY};
pub use size::{SIZE_FORMS, parse_size};
pub use undone_switches::{UNDONE_FILE, note_undone_switch, undone_switches};
