//! `synod snapshot`: saves and verifies backups, and makes the first state of a new cluster.

mod drill;
pub(crate) mod first;
mod import;
pub(crate) mod kept;
mod output;
pub(crate) mod restore;
mod save;
pub(crate) mod summary;
mod verify;

pub(crate) use verify::{OpenBackup, open_backup};

use crate::failure::{Cause, Failure};
use crate::files::input::{self, Counted};
use crate::trust::unverified;
use clap::Subcommand;
use std::fs::File;
use std::path::Path;
use synod_client::snapshot::{Reader, SnapshotError};

/// Save, verify and restore backups, or import an etcd
#[derive(Debug, Subcommand)]
pub enum SnapshotCommand {
    /// Save the state of a running cluster, with its proof
    Save(save::Save),
    /// Check offline that a file holds a whole state of a cluster
    Verify(verify::Verify),
    /// Restore a backup into a temporary cluster, and check that
    Drill(drill::Drill),
    /// Make the first state of a new cluster from a backup
    Restore(restore::Restore),
    /// Make the first state of a new cluster from an etcd
    Import(import::Import),
}

/// Runs the command.
pub fn run(command: &SnapshotCommand) -> Result<(), Failure> {
    match command {
        SnapshotCommand::Save(arguments) => save::run(arguments),
        SnapshotCommand::Verify(arguments) => verify::run(arguments),
        SnapshotCommand::Drill(arguments) => drill::run(arguments),
        SnapshotCommand::Restore(arguments) => restore::run(arguments),
        SnapshotCommand::Import(arguments) => import::run(arguments),
    }
}

/// Opens a backup or a first state.
pub(crate) fn open(path: &Path) -> Result<Reader<Counted<File>>, Failure> {
    Reader::new(Counted::new(path, input::open(path)?)).map_err(refusal(path))
}

/// Makes the failure for a file that is refused.
pub(crate) fn refusal(path: &Path) -> impl Fn(SnapshotError) -> Failure {
    move |error| match error {
        SnapshotError::System(_) => Failure::new(Cause::Disk, format_args!("{}: {error}", path.display())),
        error => unverified(path, error),
    }
}

#[cfg(test)]
mod tests;
