//! Why a replica does not start, or ends unexpectedly.

use std::io;
use std::path::PathBuf;
use synod_folders::{FileError, FileProblem};
use synod_kernel::Malformed;
use synod_storage::checkpoint::CheckpointError;
use synod_storage::log::LogError;
use synod_storage::{ExecutorError, Failure};

/// Why a replica does not start, or ends unexpectedly. The message names the problem, its location and the remedy.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    /// A file in the replica's folder cannot be used.
    #[error(transparent)]
    File(#[from] FileError),
    /// Another process is using the same folder.
    #[error("{}: another process runs on this folder; stop it first, two processes with one key would contradict \
         each other", path.display())]
    Locked {
        /// The data folder.
        path: PathBuf,
    },
    /// The log of an identity that has voted is missing.
    #[error(
        "{}: this identity has voted before, but its log is gone; started without it, the replica could contradict \
         itself. Check that its disk is mounted, and put this very folder back, never an older copy of it; the others \
         go on without it", path.display()
    )]
    VotesLost {
        /// The data folder.
        path: PathBuf,
    },
    /// The log failed, or cannot be used.
    #[error("{}: {error}", path.display())]
    Log {
        /// The data folder.
        path: PathBuf,
        /// The problem.
        error: Box<LogError>,
    },
    /// A checkpoint failed, or cannot be used.
    #[error("{}: {error}", path.display())]
    Executor {
        /// The data folder.
        path: PathBuf,
        /// The problem.
        error: Box<ExecutorError>,
    },
    /// A record of the log does not belong to this protocol.
    #[error(
        "{}: record {number} of the log is not one of this protocol ({error}); start the version that wrote it",
        path.display()
    )]
    BadRecord {
        /// The data folder.
        path: PathBuf,
        /// The number of the record, counted from 0.
        number: usize,
        /// The problem.
        error: Malformed,
    },
    /// An address on which the system does not let us listen.
    #[error("cannot listen on {address}: {source}; check that the address is this machine's and that it is free")]
    Listen {
        /// The address.
        address: String,
        /// The error of the system.
        #[source]
        source: io::Error,
    },
    /// The system refused a resource.
    #[error("cannot {action}: {source}; check the limits of this machine and user")]
    System {
        /// What we tried to do.
        action: &'static str,
        /// The error of the system.
        #[source]
        source: io::Error,
    },
    /// A thread of this process ended unexpectedly: a bug in synod.
    #[error("the {0} thread ended unexpectedly; this is a defect of synod, and its own message stands above")]
    ThreadEnded(&'static str),
}

impl RunError {
    /// The exit code for this error: 74 if the disk or another part of the system failed, 78 if keys, descriptor,
    /// settings or folders cannot be used, 70 for a bug in synod.
    pub fn exit_code(&self) -> u8 {
        match self {
            Self::File(FileError { problem: FileProblem::System { .. }, .. }) => 74,
            Self::File(_) | Self::Locked { .. } | Self::VotesLost { .. } | Self::BadRecord { .. } => 78,
            Self::Log { error, .. } if is_others_log(error) => 78,
            Self::Executor { error, .. } if is_others_checkpoint(error) => 78,
            Self::Log { .. } | Self::Executor { .. } | Self::Listen { .. } | Self::System { .. } => 74,
            Self::ThreadEnded(_) => 70,
        }
    }

    /// Whether a record of the state cannot be read, which a replica repairs when it opens its folder again.
    pub(super) fn is_damaged_record(&self) -> bool {
        matches!(self, Self::Executor { error, .. } if error.is_damaged_record())
    }

    pub(super) fn log(path: PathBuf, error: LogError) -> Self {
        match &error {
            LogError::Disk(disk) if disk.failure == Failure::Locked => Self::Locked { path },
            _ => Self::Log { path, error: Box::new(error) },
        }
    }

    pub(super) fn executor(path: PathBuf, error: ExecutorError) -> Self {
        match &error {
            ExecutorError::Checkpoint(CheckpointError::Disk(disk)) if disk.failure == Failure::Locked => {
                Self::Locked { path }
            }
            _ => Self::Executor { path, error: Box::new(error) },
        }
    }
}

/// Whether the log is intact, but belongs to another replica or needs another version.
fn is_others_log(error: &LogError) -> bool {
    matches!(error, LogError::ForeignIdentity { .. } | LogError::UnsupportedVersion { .. })
}

fn is_others_checkpoint(error: &ExecutorError) -> bool {
    use CheckpointError::{ForeignIdentity, UnsupportedVersion};
    matches!(error, ExecutorError::Checkpoint(ForeignIdentity { .. } | UnsupportedVersion { .. }))
}
