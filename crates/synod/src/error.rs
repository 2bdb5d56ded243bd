//! Why a replica or a client does not start.

use std::io;
use std::path::{Path, PathBuf};

/// Gives an error its message as its `Debug` output, which is what a `main` prints that returns the error.
macro_rules! debug_as_display {
    ($error:ty) => {
        impl std::fmt::Debug for $error {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                std::fmt::Display::fmt(self, f)
            }
        }
    };
}

pub(crate) use debug_as_display;

/// Why a replica or a client does not start, or a replica ends. The message says what to do about it.
#[derive(thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// A file in the folder cannot be used.
    #[error(transparent)]
    File(#[from] FileError),
    /// The cluster runs another service, or another version of it.
    #[error("this program has the service `{expected}`, and {}", theirs(found.as_deref()))]
    OtherService {
        /// The service of this program.
        expected: String,
        /// The service in the descriptor.
        found: Option<String>,
    },
    /// No cluster was made.
    #[error(transparent)]
    Genesis(#[from] GenesisError),
    /// The replica cannot start, or cannot go on.
    #[error(transparent)]
    Run(#[from] RunError),
    /// The system gives no signal handlers.
    #[error(transparent)]
    Signals(io::Error),
    /// The system gives no thread.
    #[error("cannot start a thread: {0}")]
    Thread(#[source] io::Error),
    /// A thread of the replica has panicked.
    #[error("the replica has panicked outside any operation; the message above says where")]
    Panicked,
    /// No cluster was made, because a client cannot have this name.
    #[error("a client cannot be called {0:?}; use letters, digits and `-_`, and neither `operator` nor `replica-...`")]
    ClientName(String),
    /// No cluster was made, because a service cannot have this name.
    #[error("a service cannot be called {0:?}; use 1 to 64 letters, digits and `._-/`")]
    ServiceName(String),
    /// No cluster was made, because a client was given the name of an operator.
    #[error("a client cannot be called {0:?}, because the operators are called alice, bob, carol and dave")]
    OperatorsName(String),
    /// No cluster was made, because so many replicas tolerate no fault, and nobody has asked for that.
    #[error("{0} replicas tolerate no faulty one; take more replicas, or ask for such a cluster with `faults(0)`")]
    NoFaultTolerated(u16),
    /// The file of a first state was not written.
    #[error("cannot write the first state to {}: {source}", path.display())]
    FirstState {
        /// The file.
        path: PathBuf,
        /// Why the system has refused.
        source: io::Error,
    },
    /// No cluster was made, because its first state is that of another service or version.
    #[error("the cluster is for `{expected}`, and its first state for `{found}`")]
    OtherFirstState {
        /// The service of the cluster.
        expected: String,
        /// The service of the state.
        found: String,
    },
    /// No cluster was made, because it cannot begin with a state.
    #[error("a first state needs the edition 2028, and another protocol than guarded Paxos")]
    NoFirstState,
    /// No trust file was made, because an operation or an answer cannot be converted to JSON by its shape.
    #[error(
        "the types of the operations and answers cannot be described; remove serde's `alias`, and give the fields of \
         a tuple names if one of them validates its value"
    )]
    UnknownShape,
    /// The replica does not start, because a version of the service is among its own earlier versions.
    #[error("`{0}` is an upgrade of itself; give each version a NAME of its own")]
    UpgradeOfItself(String),
    /// The replica does not start, because two listed collections would share their entries.
    #[error("`{service}` has two collections of the name `{name}`; give each a name of its own")]
    SharedCollectionName {
        /// The version of the service that lists them.
        service: String,
        /// Their name.
        name: String,
    },
    /// No trust file was made, because the type with this name has a form in JSON that the verifier does not know.
    #[error(
        "`{0}` looks different in JSON than in its encoding, and the verifier cannot convert it; in operations and \
         answers, put a `String` or another plain type in its place"
    )]
    UnknownJson(&'static str),
}

/// A file or a folder cannot be used. The message names it, and says what to do about it.
#[derive(thiserror::Error)]
#[error(transparent)]
pub struct FileError(pub(crate) synod_folders::FileError);

/// No cluster was made. The message says why.
#[derive(thiserror::Error)]
#[error(transparent)]
pub struct GenesisError(pub(crate) synod_folders::genesis::GenesisError);

/// A replica cannot start, or cannot go on. It has sent nothing that was not durable.
#[derive(thiserror::Error)]
#[error(transparent)]
pub struct RunError(pub(crate) synod_node::RunError);

debug_as_display!(Error);
debug_as_display!(FileError);
debug_as_display!(GenesisError);
debug_as_display!(RunError);

impl FileError {
    /// The file or the folder.
    pub fn path(&self) -> &Path {
        &self.0.path
    }
}

impl RunError {
    /// The exit code with which `synod start` ends after this error.
    pub fn exit_code(&self) -> u8 {
        self.0.exit_code()
    }
}

fn theirs(found: Option<&str>) -> String {
    match found {
        Some(found) => format!("this cluster runs `{found}`: use the program that belongs to it"),
        None => {
            "the descriptor of this cluster names none: make a cluster for it with `synod::ClusterBuilder`, or with \
             `synod genesis dev --service NAME`"
                .to_owned()
        }
    }
}
