//! The gateway of a demonstration that stays up, for etcd's clients.

use crate::failure::{Cause, Failure};
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::sync::Arc;
use synod_gateway::{Cluster, Options, serve};
use synod_node::ClientFolder;
use tokio::net::TcpListener;
use tokio::task::JoinSet;

/// The port at which etcd's clients look for it.
const USUAL_PORT: u16 = 2379;
/// The last port that is tried if that one is taken, before any other.
const LAST_PORT: u16 = 2479;

/// A gateway that serves until it is dropped.
pub(crate) struct Gateway {
    address: SocketAddr,
    _serving: JoinSet<()>,
}

impl Gateway {
    /// Serves the cluster to which this folder of a client belongs, at the usual port or else the next free one.
    pub(crate) async fn start(folder: &Path) -> Result<Self, Failure> {
        let listener = listen().await?;
        let refused = |error| Failure::new(Cause::Disk, format_args!("cannot start the gateway: {error}"));
        let address = listener.local_addr().map_err(refused)?;
        let cluster = Cluster::connect(&ClientFolder::open(folder)?).await;
        let cluster = Arc::new(cluster.map_err(|behind| Failure::new(Cause::Unverified, behind))?);
        let mut serving = JoinSet::new();
        serving.spawn(async move {
            // It fails only where it may not listen, and it may on this machine's own address.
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
