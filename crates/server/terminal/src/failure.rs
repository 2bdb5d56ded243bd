//! How a command fails: its message on standard error, and its exit code.
//!
//! The codes are part of the interface: scripts decide by them whether to retry, to repair or to give up. None is
//! reused.

use std::fmt;
use synod_folders::genesis::GenesisError;
use synod_folders::{FileError, FileProblem};
use synod_node::RunError;

/// The causes that need different reactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// The command was carried out, and the answer is no.
    Failed,
    /// The command ended before it reached a result.
    Inconclusive,
    /// Too few replicas answered. A write may or may not have happened.
    Unreachable,
    /// Replicas sent something that does not verify.
    Unverified,
    /// The cluster differs from its file.
    Drift,
    /// The command line is not valid.
    Usage,
    /// A broken invariant of synod: a bug.
    Internal,
    /// An error of the disk or of another part of the system.
    Disk,
    /// Keys, descriptor, settings or folders cannot be used.
    Configuration,
}

impl Cause {
    /// The exit code. Codes from 64 on follow `sysexits.h`.
    pub const fn code(self) -> u8 {
        match self {
            Self::Failed => 1,
            Self::Inconclusive => 2,
            Self::Unreachable => 3,
            Self::Unverified => 4,
            Self::Drift => 5,
            Self::Usage => 64,
            Self::Internal => 70,
            Self::Disk => 74,
            Self::Configuration => 78,
        }
    }
}

/// Why a command did not succeed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    cause: Cause,
    /// `None` if the command's own output has already said it.
    message: Option<String>,
}

impl Failure {
    /// A failure with a message for standard error.
    pub fn new(cause: Cause, message: impl fmt::Display) -> Self {
        Self { cause, message: Some(message.to_string()) }
    }

    /// A failure that the command's output has already reported.
    pub fn told(cause: Cause) -> Self {
        Self { cause, message: None }
    }

    /// The same failure with more text after its message.
    pub fn and(self, more: impl fmt::Display) -> Self {
        Self { message: self.message.map(|message| format!("{message}; {more}")), ..self }
    }

    /// The cause.
    pub fn cause(&self) -> Cause {
        self.cause
    }

    /// The message for standard error, if there is one.
    pub fn message(&self) -> Option<&str> {
        self.message.as_deref()
    }
}

impl From<FileError> for Failure {
    fn from(error: FileError) -> Self {
        let cause = match error.problem {
            FileProblem::System { .. } => Cause::Disk,
            FileProblem::Missing { .. }
            | FileProblem::TooLarge { .. }
            | FileProblem::Exposed { .. }
            | FileProblem::BadKeyFile { .. }
            | FileProblem::ForeignKey { .. }
            | FileProblem::Syntax { .. }
            | FileProblem::Value { .. }
            | FileProblem::Descriptor(_)
            | FileProblem::NoSuchReplica { .. }
            | FileProblem::Occupied
            | FileProblem::Protocol { .. }
            | FileProblem::ForeignMarker => Cause::Configuration,
        };
        Self::new(cause, error)
    }
}

impl From<RunError> for Failure {
    fn from(error: RunError) -> Self {
        let is_code = |cause: &Cause| cause.code() == error.exit_code();
        Self::new([Cause::Disk, Cause::Configuration].into_iter().find(is_code).unwrap_or(Cause::Internal), error)
    }
}

impl From<GenesisError> for Failure {
    fn from(error: GenesisError) -> Self {
        match error {
            GenesisError::File(error) => error.into(),
            GenesisError::NoRandomness(_) => Self::new(Cause::Internal, error),
            GenesisError::Options(_) | GenesisError::Ports { .. } | GenesisError::SamePorts { .. } => {
                Self::new(Cause::Usage, error)
            }
        }
    }
}
