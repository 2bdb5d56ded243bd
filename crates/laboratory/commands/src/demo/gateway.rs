//! The gateway of a demonstration that stays up, for etcd's clients.

use crate::failure::{Cause, Failure};
use std::io::ErrorKind;
use std::net::{self, Ipv4Addr, SocketAddr};
use std::path::Path;
use std::sync::Arc;
use synod_folders::ClientFolder;
use synod_gateway::{Cluster, Options, serve};
use tokio::net::TcpListener;
use tokio::task::JoinSet;

/// The port at which etcd's clients look for it.
const USUAL_PORT: u16 = 2379;
/// The last port that is tried if that one is taken, before any other.
const LAST_PORT: u16 = 2479;

/// The port that the user chose. It is held from the start, so that a port that is taken is refused before the
/// demonstration, and no replica gets it.
pub(crate) struct ReservedPort(net::TcpListener);

impl ReservedPort {
    /// Listens at this port of the loopback address.
    pub(crate) fn new(port: u16) -> Result<Self, Failure> {
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        let listener = net::TcpListener::bind(address).and_then(|it| it.set_nonblocking(true).map(|()| it));
        listener.map(Self).map_err(|error| {
            let why = match error.kind() {
                ErrorKind::AddrInUse => format!("{address} is taken"),
                _ => format!("cannot listen at {address}: {error}"),
            };
            Failure::new(
                Cause::Failed,
                format_args!("{why}; choose another --gateway-port, or none for any that is free"),
            )
        })
    }
}

/// A gateway that serves until it is dropped.
pub(crate) struct Gateway {
    address: SocketAddr,
    _serving: JoinSet<()>,
}

impl Gateway {
    /// Serves the cluster to which this folder of a client belongs. Without a reserved port, it listens at the usual
    /// port or else the next free one.
    pub(crate) async fn start(folder: &Path, port: Option<ReservedPort>) -> Result<Self, Failure> {
        let refused = |error| Failure::new(Cause::Disk, format_args!("cannot start the gateway: {error}"));
        let listener = match port {
            Some(ReservedPort(listener)) => TcpListener::from_std(listener).map_err(refused)?,
            None => listen().await?,
        };
        let address = listener.local_addr().map_err(refused)?;
        let cluster = Cluster::connect(&ClientFolder::open(folder)?).await;
        let cluster = Arc::new(cluster.map_err(|behind| Failure::new(Cause::Unverified, behind))?);
        let mut serving = JoinSet::new();
        serving.spawn(async move {
            // `serve` fails only at an address where it is not allowed to listen, and loopback is always allowed.
            let _ = serve(listener, cluster, Options::default()).await;
        });
        Ok(Self { address, _serving: serving })
    }

    /// Where it serves.
    pub(crate) fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// A command to try it with.
    pub(crate) fn example(&self) -> String {
        let endpoints =
            if self.address.port() == USUAL_PORT { String::new() } else { format!("--endpoints {} ", self.address) };
        format!("etcdctl {endpoints}put hello world")
    }
}

async fn listen() -> Result<TcpListener, Failure> {
    for port in USUAL_PORT..=LAST_PORT {
        if let Ok(listener) = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await {
            return Ok(listener);
        }
    }
    let any = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await;
    any.map_err(|error| Failure::new(Cause::Disk, format_args!("there is no port for the gateway: {error}")))
}
