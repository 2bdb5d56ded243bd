//! Errors about files: each names the file, the problem and the remedy.
//!
//! All of them are for an operator to fix; no peer can cause them.

use crate::text::shortened;
use std::io;
use std::path::{Path, PathBuf};
use synod_kernel::descriptor::DescriptorError;

/// A file or folder that cannot be used.
#[derive(Debug, thiserror::Error)]
#[error("{}: {problem}", path.display())]
pub struct FileError {
    /// The path.
    pub path: PathBuf,
    /// The problem, and what to do about it.
    #[source]
    pub problem: FileProblem,
}

/// What is wrong with a file.
#[derive(Debug, thiserror::Error)]
pub enum FileProblem {
    /// It does not exist.
    #[error("{what} is missing; check that this is the right path")]
    Missing {
        /// What kind of file was expected.
        what: &'static str,
    },
    /// The operating system refused.
    #[error("cannot {action}: {source}; check the disk, its mount and the permissions of the folder")]
    System {
        /// What we tried to do.
        action: &'static str,
        /// The error of the system.
        #[source]
        source: io::Error,
    },
    /// It is longer than any valid file of its kind.
    #[error("it has at least {bytes} bytes, but such a file has at most {maximum}; this is another kind of file")]
    TooLarge {
        /// Its length, or as much as was read of a pipe.
        bytes: u64,
        /// The maximum length.
        maximum: u64,
    },
    /// A secret key that other users can read.
    #[error(
        "{} this secret (mode {mode:o}); treat it as leaked if other people use this machine, else run `chmod 600` on \
         it{}",
        who_else(*mode),
        exception(*mode)
    )]
    Exposed {
        /// Its permission bits.
        mode: u32,
    },
    /// Not a key file.
    #[error("not a key file: {why}; restore it from its backup")]
    BadKeyFile {
        /// The problem.
        why: &'static str,
    },
    /// A key that is not the one in the descriptor.
    #[error(
        "the key in it is not the {whose} that the descriptor names; this key and this descriptor are from different \
         folders, or the descriptor is an old copy that the cluster's current one has to replace"
    )]
    ForeignKey {
        /// The key that the descriptor expects.
        whose: String,
    },
    /// A text that cannot be parsed.
    #[error("cannot be understood: {message}")]
    Syntax {
        /// Line, column and reason.
        message: String,
    },
    /// A value that is not valid where it stands.
    #[error("{place}: {why}")]
    Value {
        /// Where the value stands, such as the name of its field.
        place: String,
        /// The problem.
        why: &'static str,
    },
    /// A protocol that this version does not have.
    #[error("its replicas run `{name}`, which this program does not know; get one that does")]
    Protocol {
        /// Its name in the file.
        name: String,
    },
    /// A well-formed text that is not a valid descriptor.
    #[error("not a valid descriptor: {0}; get the one that all operators signed")]
    Descriptor(#[source] DescriptorError),
    /// The settings name a replica that the descriptor does not have.
    #[error("this folder is for replica {position}, but the descriptor has {replicas} replicas, counted from 0")]
    NoSuchReplica {
        /// The position of that replica.
        position: u16,
        /// The number of replicas in the descriptor.
        replicas: usize,
    },
    /// The file or folder exists already.
    #[error("it already exists and is not empty; nothing was changed, choose another folder")]
    Occupied,
    /// The marker belongs to another replica.
    #[error("this folder was used by another replica or cluster; never copy a data folder between replicas")]
    ForeignMarker,
}

impl FileProblem {
    /// The same problem, without most of a long text that it repeats from the file.
    pub(crate) fn shortened(self) -> Self {
        match self {
            Self::Value { place, why } => Self::Value { place: shortened(&place), why },
            Self::Protocol { name } => Self::Protocol { name: shortened(&name) },
            other => other,
        }
    }
}

/// Which users other than the owner can access a file with these permission bits, and how.
fn who_else(mode: u32) -> String {
    let everybody = mode & 0o007;
    let (who, rights) =
        if everybody != 0 { ("every user of this machine", everybody) } else { ("its group", mode >> 3 & 0o007) };
    let how = match (rights & 0o4 != 0, rights & 0o2 != 0) {
        (true, true) => "read and change",
        (true, false) => "read",
        (false, true) => "change",
        (false, false) => "execute",
    };
    format!("{who} can {how}")
}

/// A hint for group permissions, which are often set automatically.
fn exception(mode: u32) -> &'static str {
    match mode & 0o077 {
        0o040 => "; only what root owns may be read by its group",
        0o060 => {
            "; a Kubernetes volume with an fsGroup gets this mode again at each mount, unless fsGroupChangePolicy is \
             OnRootMismatch"
        }
        _ => "",
    }
}

impl FileError {
    pub(crate) fn new(path: &Path, problem: FileProblem) -> Self {
        Self { path: path.to_owned(), problem }
    }

    /// An error of the system for `action`; a missing file gets its own variant.
    pub(crate) fn system(path: &Path, what: &'static str, action: &'static str, source: io::Error) -> Self {
        let problem = match source.kind() {
            // `NotADirectory` means that a part of the path is a file, so the file does not exist either.
            io::ErrorKind::NotFound | io::ErrorKind::NotADirectory => FileProblem::Missing { what },
            _ => FileProblem::System { action, source },
        };
        Self::new(path, problem)
    }
}
