//! Replicas of a service.

use crate::Error;
use crate::error::{FileError, RunError};
use crate::service::{self, Service};
use crate::versions::Program;
use std::future::Future;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::thread;
use synod_folders::ReplicaFolder;
use synod_kernel::descriptor::Cluster;
#[cfg(feature = "testing")]
use synod_liars::{Conduct, Role, run_services_as};
use synod_node::signals::end_on_signals;
use synod_node::{ReplicaOptions, Services, Shutdown, shutdown};
use synod_replica::{Stance, run_services};
use tokio::sync::oneshot;

/// A replica of a service.
///
/// Everything but the service comes from its folder: its keys, the other replicas, the protocol and the limits.
pub struct Replica {
    folder: ReplicaFolder,
    /// The attack that the replica carries out.
    #[cfg(feature = "testing")]
    role: Option<Role>,
}

impl Replica {
    /// Opens the folder of a replica. [`ClusterBuilder`](crate::ClusterBuilder) makes such folders.
    ///
    /// # Errors
    /// If a file in it is missing, damaged, readable by others, or does not belong there.
    pub fn open(dir: impl AsRef<Path>) -> Result<Self, Error> {
        Ok(Self {
            folder: ReplicaFolder::open(dir.as_ref()).map_err(FileError)?,
            #[cfg(feature = "testing")]
            role: None,
        })
    }

    /// Has the replica carry out an attack, to try callers against: `"lying-replies"`, or any other that
    /// `synod attacks` lists. It needs the feature `testing`.
    ///
    /// # Panics
    /// If there is no such attack on the cluster's protocol, or if this is no development cluster.
    #[cfg(feature = "testing")]
    #[must_use]
    pub fn lying(self, attack: &str) -> Self {
        let role = Role::of(attack);
        let descriptor = self.folder.cluster().contents();
        assert!(descriptor.dev, "only a replica of a development cluster may lie");
        assert!(role.suits(descriptor.protocol), "there is no attack `{attack}` here; `synod attacks` lists them");
        Self { role: Some(role), ..self }
    }

    /// Runs the replica until the process is told to end, by Ctrl-C, SIGTERM or SIGHUP, and blocks this thread. A
    /// second signal ends the process at once.
    ///
    /// A replica says what its operator has to know with [`tracing`](https://docs.rs/tracing): install a subscriber to
    /// see it.
    ///
    /// # Errors
    /// If the cluster runs neither this service nor a version that it [upgrades](Service::upgrade), or if the replica
    /// cannot start or go on.
    pub fn run<S: Service>(self, service: S) -> Result<(), Error> {
        let run = move || {
            let (handle, shutdown) = shutdown();
            end_on_signals(handle).map_err(|error| Error::Signals(io::Error::other(error)))?;
            self.run_until(service, shutdown)
        };
        // On a thread of its own it may also be called inside a runtime.
        let thread = thread::Builder::new().name("replica".to_owned()).spawn(run).map_err(Error::Thread)?;
        thread.join().unwrap_or(Err(Error::Panicked))
    }

    /// Runs the replica on a thread of its own until `stop` is ready, and then shuts it down. Dropping the future shuts
    /// it down, too, without waiting for that.
    ///
    /// # Errors
    /// As [`Replica::run`].
    pub async fn serve<S: Service>(self, service: S, stop: impl Future<Output = ()>) -> Result<(), Error> {
        let (handle, shutdown) = shutdown();
        let (sender, mut ended) = oneshot::channel();
        let run = move || drop(sender.send(self.run_until(service, shutdown)));
        thread::Builder::new().name("replica".to_owned()).spawn(run).map_err(Error::Thread)?;
        tokio::select! {
            result = &mut ended => return result.unwrap_or(Err(Error::Panicked)),
            () = stop => handle.trigger(),
        }
        ended.await.unwrap_or(Err(Error::Panicked))
    }

    fn run_until<S: Service>(self, service: S, shutdown: Shutdown) -> Result<(), Error> {
        let cluster = self.folder.cluster();
        let program = Arc::new(Program::of(Arc::new(service))?);
        if !program.can_run(cluster.service()) {
            expect_service::<S>(cluster)?;
        }
        let options = ReplicaOptions::default();
        #[cfg(feature = "testing")]
        if let Some(role) = &self.role {
            let conduct = Conduct { role, harmful: &[] };
            return Ok(run_services_as(&self.folder, conduct, program, options, shutdown).map_err(RunError)?);
        }
        Ok(run_services(&self.folder, Stance::Guarding, program, options, shutdown).map_err(RunError)?)
    }
}

/// Refuses the cluster of another service.
pub(crate) fn expect_service<S: Service>(cluster: &Cluster) -> Result<(), Error> {
    let expected = service::name::<S>();
    if cluster.service() == Some(&expected) {
        return Ok(());
    }
    Err(Error::OtherService { expected: expected.to_string(), found: cluster.service().map(ToString::to_string) })
}
