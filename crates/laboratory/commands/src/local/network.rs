//! The network between the replicas of a local cluster, which can be partitioned.
//!
//! Whoever connects to a replica meets a relay at the address in the descriptor. Each replica listens at a loopback
//! address of its own and connects from there, so relays know replicas from one another and from clients. What a
//! partition cuts is closed, and refused until the partition ends. Clients reach every replica at all times.

use crate::failure::{Cause, Failure};
use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener as Probe};
use std::thread;
use std::time::Duration;
use synod_folders::ReplicaSettings;
use synod_folders::genesis::DevOptions;
use synod_kernel::ReplicaId;
use tokio::io::copy_bidirectional_with_sizes;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::sleep;

/// Bytes that a relay reads at once.
const PIECE: usize = 64 << 10;
/// How long to wait after the system has refused something.
const PAUSE: Duration = Duration::from_millis(50);

/// What the relays let through.
#[derive(Clone, Debug, Default)]
struct Links {
    /// Replicas that run.
    up: BTreeSet<ReplicaId>,
    /// Replicas that reach only each other.
    apart: BTreeSet<ReplicaId>,
}

impl Links {
    /// Whether a replica, or else a client, reaches this replica.
    fn carry(&self, from: Option<ReplicaId>, to: ReplicaId) -> bool {
        let is_apart = |id| self.apart.contains(&id);
        self.up.contains(&to) && from.is_none_or(|from| is_apart(from) == is_apart(to))
    }
}

/// The relays. They end when this is dropped.
pub(crate) struct Network {
    links: watch::Sender<Links>,
}

impl Network {
    /// Whether this machine gives each replica a loopback address of its own, as Linux does.
    pub(crate) fn is_possible() -> bool {
        Probe::bind((address_of(ReplicaId::new(0)), 0)).is_ok()
    }

    /// The settings of a replica in such a network.
    pub(crate) fn settings(options: &DevOptions, position: u16) -> ReplicaSettings {
        let id = ReplicaId::new(position);
        let listen = Some(behind(id, &options.endpoints[id.index()].address).to_string());
        ReplicaSettings { position, listen, outgoing: Some(address_of(id)), ..ReplicaSettings::default() }
    }

    /// Starts the relays on a thread of their own.
    pub(crate) fn start(options: &DevOptions) -> Result<Self, Failure> {
        let refused = |error| Failure::new(Cause::Disk, format_args!("cannot start the network: {error}"));
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(refused)?;
        let links = watch::Sender::new(Links::default());
        let seen = links.subscribe();
        let endpoints = options.endpoints.clone();
        let run = move || {
            runtime.block_on(async {
                let mut relays = JoinSet::new();
                for (id, endpoint) in (0..).map(ReplicaId::new).zip(endpoints) {
                    relays.spawn(relay(id, endpoint.address, seen.clone()));
                }
                relays.join_all().await;
            });
        };
        thread::Builder::new().name("network".to_owned()).spawn(run).map_err(refused)?;
        Ok(Self { links })
    }

    /// A replica runs, so its relay listens.
    pub(super) fn join(&self, id: ReplicaId) {
        self.links.send_modify(|links| {
            links.up.insert(id);
        });
    }

    /// A replica has ended, so nobody listens at its address.
    pub(super) fn leave(&self, id: ReplicaId) {
        self.links.send_modify(|links| {
            links.up.remove(&id);
        });
    }

    /// Cuts these replicas off from the others, and ends any other partition.
    pub(super) fn part(&self, apart: BTreeSet<ReplicaId>) {
        self.links.send_modify(|links| links.apart = apart);
    }
}

/// The loopback address that belongs to a replica.
fn address_of(id: ReplicaId) -> IpAddr {
    let last = u8::try_from(id.get() + 1).expect("a local cluster has at most a hundred replicas");
    IpAddr::V4(Ipv4Addr::new(127, 0, 1, last))
}

/// The replica to which a loopback address belongs; `None` for that of clients.
fn replica_at(address: IpAddr) -> Option<ReplicaId> {
    match address {
        IpAddr::V4(address) if address.octets()[..3] == [127, 0, 1] => {
            Some(ReplicaId::new(u16::from(address.octets()[3].checked_sub(1)?)))
        }
        IpAddr::V4(_) | IpAddr::V6(_) => None,
    }
}

/// Where a replica listens that others know by this address.
fn behind(id: ReplicaId, known_as: &str) -> SocketAddr {
    let known_as: SocketAddr = known_as.parse().expect("local clusters are made with addresses");
    SocketAddr::new(address_of(id), known_as.port())
}

/// Listens in front of a replica as long as it runs.
async fn relay(id: ReplicaId, known_as: String, mut links: watch::Receiver<Links>) {
    let target = behind(id, &known_as);
    let mut carried = JoinSet::new();
    while until(&mut links, |links| links.up.contains(&id)).await {
        let Ok(listener) = TcpListener::bind(&known_as).await else {
            sleep(PAUSE).await;
            continue;
        };
        loop {
            tokio::select! {
                _ = until(&mut links, |links| !links.up.contains(&id)) => break,
                Some(_) = carried.join_next() => {}
                accepted = listener.accept() => match accepted {
                    Ok((incoming, peer)) => {
                        carried.spawn(carry(incoming, target, replica_at(peer.ip()), id, links.clone()));
                    }
                    Err(_) => sleep(PAUSE).await,
                },
            }
        }
    }
}

/// Carries one connection until it ends or is cut.
async fn carry(
    mut incoming: TcpStream,
    target: SocketAddr,
    from: Option<ReplicaId>,
    to: ReplicaId,
    mut links: watch::Receiver<Links>,
) {
    let carried = async {
        let mut outgoing = TcpStream::connect(target).await?;
        incoming.set_nodelay(true)?;
        outgoing.set_nodelay(true)?;
        copy_bidirectional_with_sizes(&mut incoming, &mut outgoing, PIECE, PIECE).await
    };
    // The relay ignores errors, because both ends of the connection notice them.
    tokio::select! {
        biased;
        _ = until(&mut links, |links| !links.carry(from, to)) => {}
        _ = carried => {}
    }
}

/// Waits until this holds of the links; returns whether the network is still there.
async fn until(links: &mut watch::Receiver<Links>, is_so: impl FnMut(&Links) -> bool) -> bool {
    links.wait_for(is_so).await.is_ok()
}
