//! Shared by the tests of the node and of the client: a PBFT cluster on real sockets of this machine, with a
//! service that counts.
#![allow(clippy::unwrap_used)]

use bytes::Bytes;
use std::fs;
use std::future::Future;
use std::net::{SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Duration;
use synod_folders::ReplicaFolder;
use synod_folders::genesis::{self, DevCluster, DevOptions, Endpoints, GenesisError};
use synod_kernel::descriptor::{Cluster, Parameters, ServiceName};
use synod_kernel::{Protocol, ReplicaId, Signer};
use synod_node::{Gauge, measure, run_measured};
use synod_node::{ReplicaOptions, RunError, Shutdown, ShutdownHandle, shutdown};
use synod_protocols::pbft::{Config, Replica};
use synod_state::{Context, Space, StateMachine};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// Waits longer than any of these tests needs, and fails if `what` does not happen.
pub(crate) async fn soon<T>(what: impl Future<Output = T>) -> T {
    tokio::time::timeout(Duration::from_secs(60), what).await.expect("it happens soon")
}

/// Answers every operation with the number of operations so far. Panics for the operation `panic`, and does not count
/// the operation `look`. Stores an operation of over a kibibyte under its first byte, until the operation `clear`.
pub(crate) struct Counter;

impl StateMachine for Counter {
    fn apply(&self, space: &mut Space<'_>, _: &Context, operation: &Bytes) -> Bytes {
        let before = space.get(b"count").map_or(0, |count| u64::from_le_bytes(count[..].try_into().unwrap()));
        if operation == "look" {
            return Bytes::copy_from_slice(&before.to_le_bytes());
        }
        if operation.len() > 1024 {
            space.set(&operation[..1], operation);
        } else if operation == "clear" {
            for key in 0..=u8::MAX {
                space.remove(&[key]);
            }
        }
        let count = before + 1;
        space.insert(b"count", &count.to_le_bytes()).unwrap();
        assert!(operation != "panic", "as the test wants it");
        Bytes::copy_from_slice(&count.to_le_bytes())
    }

    fn may_grow(&self, operation: &Bytes) -> bool {
        operation != "look" && operation != "clear"
    }

    fn may_remove(&self, operation: &Bytes) -> bool {
        operation == "clear"
    }

    /// Repeats the question twice, unless it is empty or `panic`.
    fn answer_locally(&self, question: &Bytes) -> Option<Bytes> {
        assert!(question != "panic", "as the test wants it");
        (!question.is_empty()).then(|| question.repeat(2).into())
    }
}

/// Four replicas on ports that stay reserved as long as the test runs.
pub(crate) struct Site {
    _folder: TempDir,
    pub(crate) made: DevCluster,
    listeners: Vec<(TcpListener, TcpListener)>,
}

/// A replica on its own thread.
pub(crate) struct Running {
    handle: ShutdownHandle,
    thread: JoinHandle<Result<(), RunError>>,
}

impl Running {
    /// Shuts it down and returns its result.
    pub(crate) fn end(self) -> Result<(), RunError> {
        self.handle.trigger();
        self.thread.join().unwrap()
    }
}

fn bind() -> TcpListener {
    TcpListener::bind("127.0.0.1:0").unwrap()
}

impl Site {
    pub(crate) fn new() -> Self {
        Self::without_own_clients(8)
    }

    /// Replicas that take a checkpoint after every `checkpoint_interval` batches.
    pub(crate) fn without_own_clients(checkpoint_interval: u64) -> Self {
        Self::made_by(checkpoint_interval, |folder, options| genesis::Ungoverned::default().create(folder, options))
    }

    /// Replicas that have clients of their own, and take a checkpoint after every `checkpoint_interval` batches.
    pub(crate) fn with_own_clients(checkpoint_interval: u64) -> Self {
        Self::made_by(checkpoint_interval, |folder, options| {
            let service = ServiceName::new("counter/1").unwrap();
            genesis::Ungoverned { service: Some(service), has_replica_clients: true, ..Default::default() }
                .create(folder, options)
        })
    }

    fn made_by(checkpoint_interval: u64, make: fn(&Path, &DevOptions) -> Result<DevCluster, GenesisError>) -> Self {
        let folder = TempDir::new().unwrap();
        let listeners: Vec<_> = (0..4).map(|_| (bind(), bind())).collect();
        let address = |listener: &TcpListener| listener.local_addr().unwrap().to_string();
        let endpoints = listeners
            .iter()
            .map(|(peers, admin)| Endpoints { address: address(peers), admin: address(admin) })
            .collect();
        let parameters = Parameters { checkpoint_interval, window: 2 * checkpoint_interval, ..Parameters::default() };
        let options = DevOptions { protocol: Protocol::Pbft, faults: 1, endpoints, parameters, clients: 2 };
        let made = make(&folder.path().join("cluster"), &options).unwrap();
        Self { _folder: folder, made, listeners }
    }

    pub(crate) fn folder(&self, position: usize) -> &Path {
        &self.made.replicas[position]
    }

    pub(crate) fn data(&self, position: usize) -> PathBuf {
        self.folder(position).join("data")
    }

    pub(crate) fn admin(&self, position: usize) -> SocketAddr {
        self.listeners[position].1.local_addr().unwrap()
    }

    pub(crate) fn address(&self, position: usize) -> SocketAddr {
        self.listeners[position].0.local_addr().unwrap()
    }

    /// The options with which a replica listens on its ports.
    pub(crate) fn options(&self, position: usize) -> ReplicaOptions {
        let (peers, admin) = &self.listeners[position];
        let listener = Some(peers.try_clone().unwrap());
        let admin_listener = Some(admin.try_clone().unwrap());
        ReplicaOptions { listener, admin_listener, ..ReplicaOptions::default() }
    }

    /// Runs a replica on this thread.
    pub(crate) fn run(&self, position: usize, shutdown: Shutdown) -> Result<(), RunError> {
        run(self.folder(position), self.options(position), u32::MAX, shutdown, Box::new(measure))
    }

    /// Starts a replica that tolerates any number of offences by its peers.
    pub(crate) fn start(&self, position: usize) -> Running {
        self.start_strict(position, u32::MAX)
    }

    /// Starts a replica whose disk has as much space as `gauge` says.
    pub(crate) fn start_measured(&self, position: usize, gauge: Gauge) -> Running {
        self.start_with(position, u32::MAX, gauge)
    }

    /// Starts a replica that shuts out a peer after so many offences.
    pub(crate) fn start_strict(&self, position: usize, offences_free: u32) -> Running {
        self.start_with(position, offences_free, Box::new(measure))
    }

    /// Starts a copy of a replica that has not run yet.
    pub(crate) fn start_copy(&self, position: usize) -> Running {
        let copy = self.folder(position).with_extension("copy");
        copy_folder(self.folder(position), &copy);
        self.start_in(copy, position, u32::MAX, Box::new(measure))
    }

    fn start_with(&self, position: usize, offences_free: u32, gauge: Gauge) -> Running {
        self.start_in(self.folder(position).to_owned(), position, offences_free, gauge)
    }

    fn start_in(&self, folder: PathBuf, position: usize, offences_free: u32, gauge: Gauge) -> Running {
        let (handle, shutdown) = shutdown();
        let options = self.options(position);
        let thread = thread::spawn(move || run(&folder, options, offences_free, shutdown, gauge));
        Running { handle, thread }
    }

    /// Requests an admin page of a replica, and returns the status code and the body.
    pub(crate) async fn get(&self, position: usize, path: &str) -> (u16, String) {
        let answer = self.ask(position, &format!("GET {path} HTTP/1.1\r\nHost: admin\r\n\r\n")).await;
        let code = answer.split(' ').nth(1).unwrap().parse().unwrap();
        (code, answer.split_once("\r\n\r\n").unwrap().1.to_owned())
    }

    pub(crate) async fn ask(&self, position: usize, request: &str) -> String {
        let mut stream = TcpStream::connect(self.admin(position)).await.unwrap();
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut answer = String::new();
        soon(stream.read_to_string(&mut answer)).await.unwrap();
        answer
    }

    /// Requests a page until it has this status code, and returns its body.
    pub(crate) async fn wait_for(&self, position: usize, path: &str, expected: u16) -> String {
        soon(async {
            loop {
                let (code, body) = self.get(position, path).await;
                if code == expected {
                    return body;
                }
            }
        })
        .await
    }

    /// Requests the metrics until this one is not 0.
    pub(crate) async fn wait_until_counted(&self, position: usize, metric: &str) {
        let counts = |line: &str| line.strip_prefix(metric).is_some_and(|rest| rest.starts_with(' ') && rest != " 0");
        soon(async { while !self.get(position, "/metrics").await.1.lines().any(counts) {} }).await;
    }

    /// Requests the metrics until they contain this line.
    pub(crate) async fn wait_for_metric(&self, position: usize, line: &str) {
        soon(async { while !self.get(position, "/metrics").await.1.lines().any(|found| found == line) {} }).await;
    }
}

fn copy_folder(from: &Path, to: &Path) {
    fs::create_dir(to).unwrap();
    for entry in fs::read_dir(from).unwrap().map(Result::unwrap) {
        let copy = to.join(entry.file_name());
        match entry.file_type().unwrap().is_dir() {
            true => copy_folder(&entry.path(), &copy),
            false => drop(fs::copy(entry.path(), copy).unwrap()),
        }
    }
}

fn run(
    folder: &Path,
    mut options: ReplicaOptions,
    offences_free: u32,
    shutdown: Shutdown,
    gauge: Gauge,
) -> Result<(), RunError> {
    let folder = ReplicaFolder::open(folder)?;
    options.log.segment_bytes = 1 << 20;
    options.inspection.interval = Duration::from_millis(100);
    options.limits.offences_free = offences_free;
    run_measured(&folder, build, Arc::new(Counter), options, shutdown, gauge)
}

pub(crate) fn build(cluster: &Cluster, _: ReplicaId, signer: Arc<dyn Signer>) -> Replica {
    Replica::new(Config::of(*cluster.scope(), cluster.contents().parameters, signer))
}
