//! Runs a replica of a state machine.

use super::{Context, RunError, StateMachine};
use crate::cluster::ReplicaFolder;
use crate::{Caller, Space};
use bytes::Bytes;
use std::net::TcpListener;
use std::num::NonZeroUsize;
use synod_state as state;

/// The options of one replica. Begin with the default, and change its fields.
#[derive(Debug)]
#[non_exhaustive]
pub struct ReplicaOptions {
    /// How many threads verify signatures. By default that is one less than there are processors, but at least one.
    pub verify_threads: NonZeroUsize,
    /// Listens on this socket instead of the address in the folder.
    pub listener: Option<TcpListener>,
    /// Serves the admin pages on this socket instead of the admin address in the folder.
    pub admin_listener: Option<TcpListener>,
}

/// Ends replicas. Dropping the last of its clones ends them, too.
#[derive(Clone, Debug)]
pub struct ShutdownHandle(synod_node::ShutdownHandle);

/// Tells a replica when to end.
#[derive(Clone, Debug)]
pub struct Shutdown(synod_node::Shutdown);

/// A handle, and what it triggers.
pub fn shutdown() -> (ShutdownHandle, Shutdown) {
    let (handle, shutdown) = synod_node::shutdown();
    (ShutdownHandle(handle), Shutdown(shutdown))
}

/// Runs a replica on this thread, through all changes of its cluster, until `shutdown` is triggered. Nothing checks
/// that the cluster is one of this state machine.
///
/// # Errors
/// If the replica cannot start or go on.
pub fn run_state_machine(
    folder: &ReplicaFolder,
    machine: Box<dyn StateMachine>,
    options: ReplicaOptions,
    shutdown: Shutdown,
) -> Result<(), RunError> {
    let ReplicaOptions { verify_threads, listener, admin_listener } = options;
    let options = synod_node::ReplicaOptions { verify_threads, listener, admin_listener, ..Default::default() };
    synod_replica::run_state_machine(&folder.0, Box::new(Embedded(machine)), options, shutdown.0).map_err(RunError)
}

impl Default for ReplicaOptions {
    fn default() -> Self {
        let verify_threads = synod_node::ReplicaOptions::default().verify_threads;
        Self { verify_threads, listener: None, admin_listener: None }
    }
}

impl ShutdownHandle {
    /// Shuts the replicas down in an orderly way. It may be called from any thread.
    pub fn trigger(&self) {
        self.0.trigger();
    }

    /// Ends the replicas like a crash of their process, for tests: they hand nothing over and tell nobody.
    pub fn crash(&self) {
        self.0.crash();
    }
}

/// An embedder's state machine, as the node runs it.
struct Embedded(Box<dyn StateMachine>);

impl state::StateMachine for Embedded {
    fn apply(&self, space: &mut state::Space<'_>, context: &state::Context, operation: &Bytes) -> Bytes {
        let state::Context { client, seq, index, room } = *context;
        let context = Context { client: Caller::of(client), seq: seq.get(), index, room };
        self.0.apply(Space::of_mut(space), &context, operation)
    }

    fn after_panic(&self) -> Option<Bytes> {
        self.0.after_panic()
    }

    fn may_grow(&self, operation: &Bytes) -> bool {
        self.0.may_grow(operation)
    }
}
