//! The snapshots, proofs and evidence that a command line names. They are read and written where people point.
//!
//! `-` stands for standard input or output, and a pipe serves as well as a file. The files in the folders of replicas
//! and clients are left to `synod_folders`, which takes regular files only.

pub(crate) mod input;
pub(crate) mod metrics;
mod partial;
pub(crate) mod scratch;
mod sink;
mod spool;
mod target;

pub(crate) use partial::{Partial, beside};
pub(crate) use sink::{Sink, unwritable};
pub(crate) use spool::Spool;
pub(crate) use target::{Place, Target};

use crate::output::typed;
use std::path::Path;

/// Whether a path stands for standard input or output. A file of that name is `./-`.
pub fn is_standard(path: &Path) -> bool {
    path.as_os_str() == "-"
}

/// What stands for a file in a command that we advise. Nobody knows where a stream has ended up.
pub(crate) fn advised(path: &Path) -> String {
    if input::is_stream(path) { "FILE".to_owned() } else { typed(path) }
}
