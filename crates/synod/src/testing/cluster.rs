//! A real cluster on this machine, for tests.

use super::operators;
use crate::service::{self, Service};
use crate::versions::Program;
use crate::{Client, ClusterBuilder, Error};
use std::marker::PhantomData;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::{fmt, mem};
use synod_folders::ReplicaFolder;
use synod_folders::genesis::{DevCluster, new_seed};
use synod_folders::{ClusterFile, DESCRIPTOR_FILE, write_client_folder};
use synod_kernel::Digest;
use synod_kernel::change::Possession;
use synod_kernel::ed25519::SecretKey;
use synod_liars::{Conduct, Role, run_services_as};
use synod_node::{ReplicaOptions, RunError, ShutdownHandle, shutdown};
use tempfile::TempDir;

/// A real cluster in a temporary folder: sockets, disks and threads, but everything in this process. Its replicas can
/// crash, come back, and lie.
///
/// Dropping it ends the replicas and removes the folder. Methods panic where a test would do so anyway.
///
/// ```
/// # use synod::{Context, Counter, Service, Space};
/// # struct Tally;
/// # impl Service for Tally {
/// #     const NAME: &'static str = "tally/1";
/// #     type Operation = u64;
/// #     type Answer = u64;
/// #     fn apply(&self, space: &mut Space<'_>, _: &Context, number: u64) -> u64 {
/// #         Counter::new("total").add(space, number)
/// #     }
/// # }
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() {
/// let mut cluster = synod::testing::Cluster::of(synod::ClusterBuilder::edition_2028(), || Tally);
/// let client = cluster.client().await;
/// assert_eq!(client.call(2).await, Ok(2));
/// cluster.crash(0); // the first primary
/// assert_eq!(client.call(3).await, Ok(5));
/// # }
/// ```
pub struct Cluster<S> {
    /// What each replica runs.
    programs: Vec<Rc<dyn Fn() -> Program>>,
    service: PhantomData<fn() -> S>,
    made: DevCluster,
    replicas: Vec<Option<Running>>,
    folder: Rc<TempDir>,
}

struct Running {
    role: Role,
    handle: ShutdownHandle,
    thread: JoinHandle<Result<(), RunError>>,
}

impl<S: Service> Cluster<S> {
    /// Starts the cluster that `builder` describes, on free ports unless it names one. `service` makes the service of
    /// each replica.
    ///
    /// # Panics
    /// If the builder makes no cluster, or the system refuses what the cluster needs.
    pub fn of(builder: ClusterBuilder, service: impl Fn() -> S + 'static) -> Self {
        let folder = Rc::new(tempfile::tempdir().expect("the system gives no temporary folder"));
        let made =
            builder.create_for_test::<S>(&folder.path().join("cluster")).unwrap_or_else(|error| panic!("{error}"));
        let replicas = made.cluster.scope().membership.size();
        let programs = vec![program(service); usize::from(replicas)];
        let mut cluster = Self { programs, service: PhantomData, made, replicas: Vec::new(), folder };
        cluster.replicas = (0..replicas).map(|id| Some(cluster.launch(id, Role::HONEST))).collect();
        cluster
    }

    /// A client that is connected to the cluster.
    ///
    /// # Panics
    /// If a replica has ended by itself, and outside a tokio runtime.
    pub async fn client(&self) -> Client<S> {
        let ended = self.replicas.iter().position(|it| it.as_ref().is_some_and(|it| it.thread.is_finished()));
        assert_eq!(ended, None, "this replica has ended by itself; install a `tracing` subscriber to see why");
        Client::connect(&self.made.client).await.unwrap_or_else(|error| panic!("{error}"))
    }

    /// A client with this name, which may read and write. If the cluster has none yet, the operators register it.
    ///
    /// # Panics
    /// As [`Cluster::client`], and if the cluster orders nothing or refuses the name. Guarded Paxos has only the
    /// clients that its builder has named.
    pub async fn client_named(&self, name: &str) -> Client<S> {
        let folder = self.folder_of(name);
        if !folder.exists() {
            let seeds = [(); 2].map(|()| new_seed().unwrap_or_else(|error| panic!("{error}")));
            let keys = Box::new(seeds.each_ref().map(|seed| Possession::prove(&SecretKey::from_seed(seed))));
            operators::register::<S>(&self.made, name, keys).await;
            let file = ClusterFile::read(&self.made.client.join(DESCRIPTOR_FILE));
            let written = file.and_then(|file| write_client_folder(&folder, &file, &seeds[0], &seeds[1]));
            written.unwrap_or_else(|error| panic!("{error}"));
        }
        Client::connect(folder).await.unwrap_or_else(|error| panic!("{error}"))
    }

    /// The folder of the client with this name.
    pub(crate) fn folder_of(&self, name: &str) -> PathBuf {
        if let Some(folder) = self.made.clients.iter().find(|folder| folder.ends_with(name)) {
            return folder.clone();
        }
        self.folder.path().join(format!("client-{}", Digest::of("synod test client", name.as_bytes())))
    }

    /// The folder of the first client, for programs that connect by themselves.
    pub fn client_folder(&self) -> &Path {
        &self.made.client
    }

    /// Ends a replica as a crash of its process would. It keeps its disk.
    ///
    /// # Panics
    /// If there is no such replica, or if it failed before.
    pub fn crash(&mut self, replica: u16) {
        if let Some(running) = self.replicas[usize::from(replica)].take() {
            running.handle.crash();
            let ended = running.thread.join().unwrap_or_else(|_| panic!("replica {replica} has panicked"));
            ended.unwrap_or_else(|error| panic!("replica {replica}: {error}"));
        }
    }

    /// Starts a replica again, after a crash of it. It follows its protocol, even if it lied before.
    ///
    /// # Panics
    /// If there is no such replica, or if it failed before.
    pub fn restart(&mut self, replica: u16) {
        self.crash(replica);
        self.replicas[usize::from(replica)] = Some(self.launch(replica, Role::HONEST));
    }

    /// Restarts a replica with another program from now on: another implementation of the service, or a version that
    /// [upgrades](Service::upgrade) it.
    ///
    /// # Panics
    /// If there is no such replica, or if it failed before.
    pub fn replace<T: Service>(&mut self, replica: u16, service: impl Fn() -> T + 'static) {
        self.programs[usize::from(replica)] = program(service);
        self.restart(replica);
    }

    /// Switches the cluster to a version that [upgrades](Service::upgrade) this one, as its operators would. The
    /// running replicas restart with the new program, and those that have lied go on lying. Clients of this version
    /// then fail.
    ///
    /// # Panics
    /// If the switch has not taken place after a minute, for instance because the migration fails its trial.
    pub async fn switch<T: Service>(mut self, next: impl Fn() -> T + 'static) -> Cluster<T> {
        self.programs.fill(program(next));
        for replica in (0..).take(self.replicas.len()) {
            if let Some(role) = self.replicas[usize::from(replica)].as_ref().map(|running| running.role.clone()) {
                self.crash(replica);
                self.replicas[usize::from(replica)] = Some(self.launch(replica, role));
            }
        }
        operators::switch(&self.made, &self.client().await.client, service::name::<T>()).await;
        let programs = mem::take(&mut self.programs);
        let replicas = mem::take(&mut self.replicas);
        Cluster { programs, service: PhantomData, made: self.made.clone(), replicas, folder: self.folder.clone() }
    }

    /// Replaces a replica by one that has its keys and its disk, and carries out an attack: `"equivocate"`,
    /// `"lying-replies"`, or any other that `synod attacks` lists.
    ///
    /// # Panics
    /// If there is no such replica or no such attack on this protocol, or if the replica failed before.
    pub fn corrupt(&mut self, replica: u16, attack: &str) {
        let role = Role::of(attack);
        let protocol = self.made.cluster.contents().protocol;
        assert!(role.suits(protocol), "there is no attack `{attack}` on {protocol}; `synod attacks` lists them");
        self.crash(replica);
        self.replicas[usize::from(replica)] = Some(self.launch(replica, role));
    }

    fn launch(&self, replica: u16, role: Role) -> Running {
        let folder = &self.made.replicas[usize::from(replica)];
        let folder = ReplicaFolder::open(folder).unwrap_or_else(|error| panic!("{error}"));
        let program = Arc::new(self.programs[usize::from(replica)]());
        let options = ReplicaOptions::default();
        let (handle, shutdown) = shutdown();
        let played = role.clone();
        let run = move || run_services_as(&folder, Conduct { role: &played, harmful: &[] }, program, options, shutdown);
        let thread = thread::Builder::new().name(format!("replica {replica}")).spawn(run);
        Running { role, handle, thread: thread.unwrap_or_else(|error| panic!("{}", Error::Thread(error))) }
    }
}

fn program<S: Service>(service: impl Fn() -> S + 'static) -> Rc<dyn Fn() -> Program> {
    Rc::new(move || Program::of(Arc::new(service())).unwrap_or_else(|error| panic!("{error}")))
}

impl<S> Drop for Cluster<S> {
    fn drop(&mut self) {
        let running: Vec<Running> = self.replicas.iter_mut().filter_map(Option::take).collect();
        // All are told first, so that they end at the same time.
        for running in &running {
            running.handle.crash();
        }
        for running in running {
            // Whether it failed is of no interest any more.
            let _ = running.thread.join();
        }
    }
}

impl<S> fmt::Debug for Cluster<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Cluster").field("made", &self.made).finish_non_exhaustive()
    }
}
