//! `synod lab node`: a replica and a client that know only the address of the coordinator.
//!
//! A node makes all of its keys itself and sends only the public ones. It checks the cluster that the coordinator
//! sends: the descriptor has to contain its own keys and address, and the other nodes have to prove their keys. If a
//! coordinator sends different clusters to different nodes, they refuse each other and report it.

use crate::classroom::arguments::NodeArguments;
use crate::classroom::channel::{ChannelError, Identity, PeerKey, Receiver, Sender};
use crate::classroom::messages::{Answer, NodeMessage, Order, Registration};
use bytes::Bytes;
use std::net::{SocketAddr, TcpListener};
use std::path::Path;
use std::thread;
use std::time::Duration;
use synod_client::{Client, ClientOptions};
use synod_client_logic::Outcome;
use synod_folders::genesis::new_seed;
use synod_folders::{ClientFolder, ReplicaFolder};
use synod_folders::{ClusterFile, ReplicaSettings, SecretSeed};
use synod_kernel::{Protocol, ReplicaId};
use synod_lab::positions::{Decision, Positions, Proposal};
use synod_lab::protocol;
use synod_node::{ReplicaOptions, RunError, Shutdown, ShutdownHandle, shutdown};
use synod_protocols::guard::Stance;
use synod_state::StateMachine;
use synod_terminal::failure::{Cause, Failure};
use synod_terminal::interrupts::Interrupts;
use synod_terminal::stderr::{self, tell};
use synod_terminal::temporary::TemporaryFolder;
use synod_terminal::{logging, runtime};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{MissedTickBehavior, interval, timeout};

/// Reports that wait to be sent, at most. The replica waits while the queue is full.
const REPORTS_MAX: usize = 1024;
/// How long connecting to the other nodes may take.
const CONNECT_MAX: Duration = Duration::from_secs(20);
/// How long sending the reason for ending may take.
const FAREWELL: Duration = Duration::from_secs(1);
/// How long the coordinator may accept no report before the node ends. The replica waits meanwhile.
const STANDSTILL_MAX: Duration = Duration::from_secs(10);
/// Orders that wait until the other nodes are connected, at most.
const ORDERS_MAX: usize = 64;
/// How often the replica is asked whom it accuses.
const STATUS_INTERVAL: Duration = Duration::from_millis(250);

/// Runs a replica of the protocol that the descriptor names, which may make an attack, until it is told to end.
pub(crate) type RunReplica = fn(
    &ReplicaFolder,
    (Option<String>, Stance),
    Box<dyn StateMachine>,
    ReplicaOptions,
    Shutdown,
) -> Result<(), RunError>;

/// The secret keys of a node.
struct Keys {
    voting: SecretSeed,
    transport: SecretSeed,
    client: SecretSeed,
    client_transport: SecretSeed,
}

impl Keys {
    fn new() -> Result<Self, Failure> {
        Ok(Self { voting: new_seed()?, transport: new_seed()?, client: new_seed()?, client_transport: new_seed()? })
    }

    fn register(&self, address: SocketAddr, admin: SocketAddr) -> Registration {
        Registration {
            address,
            admin,
            voting: PeerKey::of(&self.voting),
            transport: PeerKey::of(&self.transport),
            client: PeerKey::of(&self.client),
            client_transport: PeerKey::of(&self.client_transport),
        }
    }
}

/// Runs a node until it is told to end.
///
/// # Errors
/// If the arguments make no sense, the coordinator refuses the node or is gone, or the replica fails.
pub(crate) fn run(arguments: &NodeArguments, replica: RunReplica) -> Result<(), Failure> {
    let (reports, waiting) = mpsc::channel(REPORTS_MAX);
    let events = reports.clone();
    stderr::go_on_without_readers(arguments.log_format);
    logging::start_overheard(arguments.log_format, "info", move |line| {
        // A line is dropped if the queue is full: the log is only for people to read.
        let _ = events.try_send(NodeMessage::Event(line));
    })?;
    runtime::block_on(async {
        let mut interrupts = Interrupts::new()?;
        tokio::select! {
            ended = live(arguments, replica, reports, waiting) => ended,
            signal = interrupts.next() => {
                tell!("{signal}: ending");
                Ok(())
            }
        }
    })
}

fn listen(address: SocketAddr) -> Result<(TcpListener, SocketAddr), Failure> {
    let bound = TcpListener::bind(address).and_then(|listener| listener.local_addr().map(|local| (listener, local)));
    bound.map_err(|error| Failure::new(Cause::Failed, format_args!("cannot listen on {address}: {error}")))
}

async fn live(
    arguments: &NodeArguments,
    replica: RunReplica,
    reports: mpsc::Sender<NodeMessage>,
    waiting: mpsc::Receiver<NodeMessage>,
) -> Result<(), Failure> {
    let (listener, address) = listen(SocketAddr::new(arguments.ip, arguments.port))?;
    let (admin_listener, admin) = listen(SocketAddr::new(arguments.ip, 0))?;
    let keys = Keys::new()?;
    let (mut sender, mut receiver) = connect(arguments).await?;
    let (protocol, tolerated) = welcomed(&mut receiver).await?;
    // Before it registers, so that the coordinator does not wait for a node that cannot take part.
    let behaviour = arguments.behaviour(protocol, tolerated)?;
    sender.send(&NodeMessage::Register(keys.register(address, admin))).await.map_err(|_| vanished())?;
    tell!("registered {address}; the cluster runs {protocol}, and begins when all nodes are there");
    let (position, descriptor) = match receiver.receive().await {
        Ok(Some(Order::Join { position, descriptor })) => (position, descriptor),
        Ok(Some(Order::Refuse(why))) => return Err(turned_away(&why)),
        Ok(Some(Order::Exit)) => return Ok(()),
        Ok(Some(Order::Welcome { .. } | Order::Propagate { .. }) | None) | Err(_) => return Err(vanished()),
    };
    let home = TemporaryFolder::new("synod-node-");
    let home = home.map_err(|error| Failure::new(Cause::Disk, format_args!("cannot make a folder: {error}")))?;
    let (folder, client) = write_folders(home.path(), position, &descriptor, &keys, address)?;
    if folder.cluster().contents().protocol != protocol {
        return Err(Failure::new(Cause::Unverified, "the coordinator tells of a cluster with another protocol"));
    }
    let options =
        ReplicaOptions { listener: Some(listener), admin_listener: Some(admin_listener), ..ReplicaOptions::default() };
    let (handle, ended) = start(replica, folder, behaviour, options, reports.clone())?;
    let options = ClientOptions { connect_timeout: CONNECT_MAX, ..ClientOptions::default() };
    let mut reporting = tokio::spawn(async move { report(&mut sender, waiting, STANDSTILL_MAX).await });
    let (orders, ordered) = mpsc::channel(ORDERS_MAX);
    let result = tokio::select! {
        ended = ended => replica_ended(ended),
        result = hear(receiver, orders) => result,
        result = obey(&client, options, position, ordered, &reports) => result,
        told = &mut reporting => told.unwrap_or_else(|error| Err(Failure::new(Cause::Internal, error))),
    };
    if let Err(failure) = &result
        && !reporting.is_finished()
    {
        // The coordinator may be gone, so this does not wait long.
        let last = NodeMessage::Failed(failure.message().unwrap_or_default().to_owned());
        let _ = timeout(FAREWELL, async { reports.send(last).await.is_ok() && reporting.await.is_ok() }).await;
    }
    handle.trigger();
    result
}

/// The protocol of the coordinator's cluster, and how many faulty nodes it tolerates.
async fn welcomed(receiver: &mut Receiver) -> Result<(Protocol, u16), Failure> {
    let (protocol, tolerated) = match receiver.receive().await {
        Ok(Some(Order::Welcome { protocol, tolerated })) => (protocol, tolerated),
        Ok(Some(Order::Refuse(why))) => return Err(turned_away(&why)),
        Ok(Some(Order::Join { .. } | Order::Propagate { .. } | Order::Exit) | None) | Err(_) => {
            return Err(vanished());
        }
    };
    let refused = |error| Failure::new(Cause::Unverified, format_args!("the coordinator makes no sense: {error}"));
    Ok((protocol::parse(&protocol).map_err(refused)?, tolerated))
}

fn turned_away(why: &str) -> Failure {
    Failure::new(Cause::Failed, format_args!("the coordinator refuses this node: {why}"))
}

fn vanished() -> Failure {
    Failure::new(Cause::Unreachable, "the coordinator is gone: this node ends, because nobody else gives it orders")
}

/// Connects to the coordinator.
async fn connect(arguments: &NodeArguments) -> Result<(Sender, Receiver), Failure> {
    let there = SocketAddr::new(arguments.coord_ip, arguments.coord_port);
    let refused = |error: ChannelError| {
        let cause = if matches!(error, ChannelError::OtherKey { .. }) { Cause::Unverified } else { Cause::Unreachable };
        Failure::new(cause, format_args!("no coordinator at {there}: {error}"))
    };
    let dialled = crate::classroom::channel::dial(there, &Identity::new()?, arguments.coord_key).await;
    let (channel, key) = dialled.map_err(refused)?;
    if arguments.coord_key.is_none() {
        tell!("taking orders from whoever is at {there}; with --coord-key {key} from nobody else");
    }
    Ok((channel.sender, channel.receiver))
}

/// Writes the folders of the replica and of the client, and checks that the cluster has this node as a member.
fn write_folders(
    home: &Path,
    position: u16,
    descriptor: &str,
    keys: &Keys,
    address: SocketAddr,
) -> Result<(ReplicaFolder, ClientFolder), Failure> {
    let refused = |why: &dyn std::fmt::Display| {
        Failure::new(Cause::Unverified, format_args!("the coordinator tells of no cluster for this node: {why}"))
    };
    let file = ClusterFile::parse(descriptor).map_err(|error| refused(&error))?;
    let entry = file.contents().replicas.get(usize::from(position));
    if !file.contents().dev || entry.is_none_or(|entry| entry.address != address.to_string()) {
        return Err(refused(&format_args!("replica {position} is not at {address}")));
    }
    let settings = ReplicaSettings { position, ..ReplicaSettings::default() };
    let replica = home.join("replica");
    let client = home.join("client");
    synod_folders::write_replica_folder(&replica, &file, &settings, &keys.voting, &keys.transport)?;
    synod_folders::write_client_folder(&client, &file, &keys.client, &keys.client_transport)?;
    let opened = ReplicaFolder::open(&replica).and_then(|replica| Ok((replica, ClientFolder::open(&client)?)));
    opened.map_err(|error| refused(&error))
}

/// Runs the replica on a thread of its own.
fn start(
    replica: RunReplica,
    folder: ReplicaFolder,
    behaviour: (Option<String>, Stance),
    options: ReplicaOptions,
    reports: mpsc::Sender<NodeMessage>,
) -> Result<(ShutdownHandle, oneshot::Receiver<Result<(), RunError>>), Failure> {
    let (handle, shutdown) = shutdown();
    let (ending, ended) = oneshot::channel();
    let machine = Box::new(Positions(move |position, value: &Bytes| {
        let value = String::from_utf8_lossy(value).into_owned();
        // The replica waits while the queue is full, so that no value is lost. An error means that the node is ending.
        let _ = reports.blocking_send(NodeMessage::Decided { position, value });
    }));
    let run = move || drop(ending.send(replica(&folder, behaviour, machine, options, shutdown)));
    let spawned = thread::Builder::new().name("replica".to_owned()).spawn(run);
    spawned.map_err(|error| Failure::new(Cause::Disk, format_args!("cannot start a thread: {error}")))?;
    Ok((handle, ended))
}

fn replica_ended(ended: Result<Result<(), RunError>, oneshot::error::RecvError>) -> Result<(), Failure> {
    match ended {
        Ok(Ok(())) => Ok(()),
        Ok(Err(error)) => Err(Failure::new(Cause::Failed, format_args!("the replica ended: {error}"))),
        Err(_) => Err(Failure::new(Cause::Internal, "the replica ended without a word")),
    }
}

/// Sends reports to the coordinator, in order, up to the reason for ending. Fails if the coordinator is gone, or
/// accepts no report for longer than `limit`, because the replica must not wait for ever.
async fn report(sender: &mut Sender, mut waiting: mpsc::Receiver<NodeMessage>, limit: Duration) -> Result<(), Failure> {
    while let Some(report) = waiting.recv().await {
        match timeout(limit, sender.send(&report)).await {
            Ok(Ok(())) if matches!(report, NodeMessage::Failed(_)) => return Ok(()),
            Ok(Ok(())) => {}
            Ok(Err(_)) => return Err(vanished()),
            Err(_) => {
                let sentence = format!("the coordinator has accepted no report for {limit:?}");
                return Err(Failure::new(Cause::Unreachable, sentence));
            }
        }
    }
    Ok(())
}

/// Receives orders and passes them on, until one of them is to end or the coordinator is gone.
async fn hear(mut receiver: Receiver, orders: mpsc::Sender<Order>) -> Result<(), Failure> {
    loop {
        match receiver.receive().await {
            Ok(Some(Order::Exit)) => return Ok(()),
            // An error means that the node is ending.
            Ok(Some(order)) => drop(orders.send(order).await),
            Ok(None) | Err(_) => return Err(vanished()),
        }
    }
}

/// Connects to the other nodes, and then carries out orders.
async fn obey(
    folder: &ClientFolder,
    options: ClientOptions,
    position: u16,
    mut orders: mpsc::Receiver<Order>,
    reports: &mpsc::Sender<NodeMessage>,
) -> Result<(), Failure> {
    let client = Client::connect(folder, options).await;
    let connected = client.connected().len();
    let needed = folder.cluster().scope().membership.strong();
    if connected < needed {
        let sentence = format!(
            "{connected} nodes could be reached in {CONNECT_MAX:?}, and {needed} are needed: they are gone, or the \
             coordinator told them of another cluster"
        );
        return Err(Failure::new(Cause::Unreachable, sentence));
    }
    say(reports, NodeMessage::Ready).await;
    tokio::spawn(watch(client.clone(), ReplicaId::new(position), reports.clone()));
    while let Some(order) = orders.recv().await {
        let Order::Propagate { order, position, value } = order else { continue };
        let client = client.clone();
        let reports = reports.clone();
        tokio::spawn(async move {
            let answer = propagate(&client, position, value).await;
            say(&reports, NodeMessage::Answer { order, answer }).await;
        });
    }
    Ok(())
}

async fn say(reports: &mpsc::Sender<NodeMessage>, report: NodeMessage) {
    // An error means that the node is ending.
    let _ = reports.send(report).await;
}

async fn propagate(client: &Client, position: u64, value: String) -> Answer {
    let proposal = Proposal { position, value: value.into() };
    match client.call(vec![proposal.encode()]).await {
        Ok(Outcome::Committed { results, .. }) => match results.first().and_then(Decision::decode) {
            Some(Decision::Stands(value)) => Answer::Stands(String::from_utf8_lossy(&value).into_owned()),
            Some(Decision::Future(next)) => Answer::Future(next),
            Some(Decision::Refused) => Answer::Unknown("the value is too long".to_owned()),
            None => Answer::Unknown("the answer makes no sense".to_owned()),
        },
        Ok(Outcome::Rejected(refusal)) => Answer::Unknown(format!("refused: {refusal}")),
        Ok(Outcome::Unavailable) => Answer::Unknown("no replica could be reached".to_owned()),
        Ok(Outcome::Unknown) => Answer::Unknown("too few replicas answered in time".to_owned()),
        Err(error) => Answer::Unknown(error.to_string()),
    }
}

/// Reports whom the replica accuses, whenever that changes.
async fn watch(client: Client, own: ReplicaId, reports: mpsc::Sender<NodeMessage>) {
    let mut known = Vec::new();
    let mut ticks = interval(STATUS_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    while !reports.is_closed() {
        ticks.tick().await;
        let Ok(status) = client.status(own).await else { continue };
        let accused: Vec<u16> = status.protocol.accused.iter().map(|id| id.get()).collect();
        if accused != known {
            known.clone_from(&accused);
            say(&reports, NodeMessage::Accused(accused)).await;
        }
    }
}

#[cfg(test)]
mod tests;
