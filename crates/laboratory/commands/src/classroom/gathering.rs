//! Makes a cluster of nodes that know only where the coordinator is, and exchanges messages with them.
//!
//! Each node proves to hold its transport key, and takes orders from the coordinator's key only.

use crate::classroom::channel::{Channel, Identity, Knock, Listener, PeerKey, Receiver, Sender};
use crate::classroom::messages::{NodeMessage, Order, Registration};
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;
use synod_folders::genesis::new_seed;
use synod_folders::{ClusterFile, OperatorSignature};
use synod_kernel::descriptor::{ClientEntry, Descriptor, OperatorEntry, Parameters, ReplicaEntry};
use synod_kernel::ed25519::SecretKey;
use synod_kernel::{Membership, Protocol};
use synod_terminal::failure::{Cause, Failure};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

/// Reports that wait to be handled, at most. Nodes wait while the queue is full.
const REPORTS_MAX: usize = 1024;
/// Connections on which no node has registered yet, at most.
const CONNECTIONS_MAX: usize = 64;
/// How long a node may take to register after it has connected.
const REGISTRATION_MAX: Duration = Duration::from_secs(10);
/// How long to wait when the system cannot accept a connection.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
/// How long sending an order may take.
const ORDER_MAX: Duration = Duration::from_secs(5);
/// How long a replica waits for a request to be decided before it suspects the leader. Short, because people watch.
const VIEW_TIMEOUT_MS: u32 = 500;

/// A coordinator that waits for its nodes.
pub(crate) struct Gathering {
    listener: Listener,
    identity: Identity,
    membership: Membership,
    protocol: Protocol,
}

/// What happens while the coordinator waits for nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum News {
    /// A node has registered, and has this number. `address` is that of its replica.
    Registered { number: usize, address: SocketAddr },
    /// A node has ended before all were there, for this reason if it gave one. The next node gets its number.
    Left { number: usize, why: Option<String> },
    /// A node was refused.
    TurnedAway { address: SocketAddr, why: String },
}

/// A registered node.
struct Member {
    connection: Connection,
    registration: Registration,
    sender: Sender,
}

/// Numbers the connections on which nodes have registered. Unlike the number of a node it is never used again.
type Connection = u64;
/// Registered nodes by their numbers.
type Members = BTreeMap<usize, Member>;
/// A message from a node, or that its connection is closed.
type Heard = (Connection, Option<NodeMessage>);

/// The nodes of a running cluster.
pub(crate) struct Nodes {
    /// `None` for nodes that are gone.
    senders: Vec<Option<Sender>>,
    connections: Vec<Connection>,
    reports: mpsc::Receiver<Heard>,
    orders: u64,
    /// Refuses nodes that come too late, until this is dropped.
    refusing: JoinSet<()>,
}

impl Gathering {
    /// Listens on an address for as many nodes as the cluster has members.
    pub(crate) async fn open(address: SocketAddr, protocol: Protocol, membership: Membership) -> Result<Self, Failure> {
        let identity = Identity::new()?;
        let listener = Listener::bind(address, &identity).await;
        let listener = listener
            .map_err(|error| Failure::new(Cause::Failed, format_args!("cannot listen on {address}: {error}")))?;
        Ok(Self { listener, identity, membership, protocol })
    }

    /// The address on which it listens.
    pub(crate) fn address(&self) -> Result<SocketAddr, Failure> {
        self.listener.address().map_err(|error| Failure::new(Cause::Disk, format_args!("no address: {error}")))
    }

    /// The key that nodes can ask it to prove.
    pub(crate) fn key(&self) -> PeerKey {
        self.identity.key()
    }

    /// Waits until all nodes have registered, and sends them the descriptor of their cluster. `hear` is called for each
    /// event, and its error ends the wait.
    pub(crate) async fn gather(self, mut hear: impl FnMut(News) -> Result<(), Failure>) -> Result<Nodes, Failure> {
        let (registered, mut registrations) = mpsc::channel(CONNECTIONS_MAX);
        let (reporting, mut reports) = mpsc::channel(REPORTS_MAX);
        let size = usize::from(self.membership.size());
        let mut members = Members::new();
        let mut connections = 0;
        while members.len() < size {
            tokio::select! {
                // A node that has left is removed first, because the next one may be the same node, restarted.
                biased;
                Some((connection, report)) = reports.recv() => {
                    if let Some(news) = remove(&mut members, connection, report) {
                        hear(news)?;
                    }
                }
                knock = self.listener.accept(), if registered.capacity() > 0 => {
                    let refused = |error| Failure::new(Cause::Disk, format_args!("cannot accept: {error}"));
                    let knock = knock.map_err(refused)?;
                    // A task of its own, so that a slow node keeps no other one waiting.
                    let permit = registered.clone().reserve_owned().await;
                    let permit = permit.map_err(|_| Failure::new(Cause::Internal, "nobody waits for nodes"))?;
                    let protocol = self.protocol.name().to_owned();
                    let tolerated = self.membership.tolerated();
                    let welcome = Order::Welcome { protocol, tolerated };
                    tokio::spawn(async move { permit.send(register(knock, welcome).await) });
                }
                registration = registrations.recv() => {
                    let Some(Some((registration, channel))) = registration else { continue };
                    connections += 1;
                    hear(admit(&mut members, connections, registration, channel, &reporting).await)?;
                }
            }
        }
        let descriptor = self.describe(&members)?;
        let mut nodes = Nodes::start(members, reports, &descriptor).await;
        nodes.refusing.spawn(refuse_all(self.listener, format!("all {size} nodes are there already")));
        Ok(nodes)
    }

    /// The descriptor of a cluster of these nodes, as a file.
    fn describe(&self, members: &Members) -> Result<String, Failure> {
        let operator = new_seed()?;
        let key = SecretKey::from_seed(&operator);
        let replica = |Member { registration, .. }: &Member| ReplicaEntry {
            operator: 0,
            voting_key: registration.voting.to_bytes(),
            transport_key: registration.transport.to_bytes(),
            address: registration.address.to_string(),
            admin: registration.admin.to_string(),
        };
        let client = |(number, Member { registration, .. }): (&usize, &Member)| ClientEntry {
            name: format!("node {number}"),
            key: registration.client.to_bytes(),
            transport_key: registration.client_transport.to_bytes(),
        };
        let parameters =
            Parameters { view_timeout_ms: VIEW_TIMEOUT_MS, ..Parameters::suited_to(self.protocol, &self.membership) };
        let descriptor = Descriptor {
            dev: true,
            governance: None,
            epoch: 0,
            protocol: self.protocol,
            faults: self.membership.tolerated(),
            parameters,
            operators: vec![OperatorEntry { name: "coordinator".to_owned(), key: key.public().to_bytes() }],
            replicas: members.values().map(replica).collect(),
            clients: members.iter().map(client).collect(),
        };
        let signature = descriptor.sign(&key);
        let file = ClusterFile::new(descriptor, None, vec![OperatorSignature { operator: 0, signature }]);
        let checked = file.clone().verify();
        checked.map_err(|error| Failure::new(Cause::Failed, format_args!("these nodes make no cluster: {error}")))?;
        file.render().map_err(|error| Failure::new(Cause::Internal, format_args!("the descriptor is no text: {error}")))
    }
}

/// Greets a node and waits for its registration. `None` if there is none in time.
async fn register(knock: Knock, welcome: Order) -> Option<(Registration, Channel)> {
    let registered = timeout(REGISTRATION_MAX, async {
        let (mut channel, _) = knock.open().await.ok()?;
        channel.sender.send(&welcome).await.ok()?;
        match channel.receiver.receive().await {
            Ok(Some(NodeMessage::Register(registration))) => Some((registration, channel)),
            _ => None,
        }
    });
    registered.await.ok().flatten()
}

/// Gives a node the first free number, or refuses it.
async fn admit(
    members: &mut Members,
    connection: Connection,
    registration: Registration,
    channel: Channel,
    reporting: &mpsc::Sender<Heard>,
) -> News {
    let Channel { mut sender, receiver } = channel;
    let address = registration.address;
    if let Some(why) = objection(members, &registration) {
        // An error means that it is gone already.
        let _ = timeout(ORDER_MAX, sender.send(&Order::Refuse(why.clone()))).await;
        return News::TurnedAway { address, why };
    }
    let number = (0..).find(|number| !members.contains_key(number)).expect("there are fewer nodes than numbers");
    members.insert(number, Member { connection, registration, sender });
    tokio::spawn(listen(connection, receiver, reporting.clone()));
    News::Registered { number, address }
}

/// Why a node cannot be a member, if it cannot.
fn objection(members: &Members, newcomer: &Registration) -> Option<String> {
    let keys = |node: &Registration| BTreeSet::from([node.voting, node.transport, node.client, node.client_transport]);
    let theirs = keys(newcomer);
    if theirs.len() < 4 {
        return Some("it uses one key for two things".to_owned());
    }
    members.iter().find_map(|(number, Member { registration, .. })| {
        if registration.address == newcomer.address {
            Some(format!("node {number} has this address already"))
        } else if !keys(registration).is_disjoint(&theirs) {
            Some(format!("node {number} has one of its keys"))
        } else {
            None
        }
    })
}

/// Removes a node that ends before all are there. Its other reports do not matter yet.
fn remove(members: &mut Members, connection: Connection, report: Option<NodeMessage>) -> Option<News> {
    let why = match report {
        None => None,
        Some(NodeMessage::Failed(why)) => Some(why),
        Some(_) => return None,
    };
    let number = members.iter().find(|(_, member)| member.connection == connection).map(|(number, _)| *number)?;
    members.remove(&number);
    Some(News::Left { number, why })
}

/// Refuses every further node.
async fn refuse_all(listener: Listener, why: String) {
    let mut refusals = JoinSet::new();
    loop {
        if refusals.len() >= CONNECTIONS_MAX {
            refusals.join_next().await;
        }
        while refusals.try_join_next().is_some() {}
        let Ok(knock) = listener.accept().await else {
            // The system has no connection to give until another one is closed.
            sleep(ACCEPT_PAUSE).await;
            continue;
        };
        let refusal = Order::Refuse(why.clone());
        refusals.spawn(timeout(REGISTRATION_MAX, async move {
            // An error means that it is gone already.
            if let Ok((mut channel, _)) = knock.open().await {
                let _ = channel.sender.send(&refusal).await;
            }
        }));
    }
}

impl Nodes {
    async fn start(members: Members, reports: mpsc::Receiver<Heard>, descriptor: &str) -> Self {
        let mut nodes =
            Self { senders: Vec::new(), connections: Vec::new(), reports, orders: 0, refusing: JoinSet::new() };
        for (position, Member { connection, sender, .. }) in (0..).zip(members.into_values()) {
            nodes.senders.push(Some(sender));
            nodes.connections.push(connection);
            nodes.order(position, &Order::Join { position, descriptor: descriptor.to_owned() }).await;
        }
        nodes
    }

    /// How many there are, including those that are gone.
    pub(crate) fn count(&self) -> u16 {
        u16::try_from(self.senders.len()).expect("as many as replicas")
    }

    /// Sends an order to a node. False if it is gone.
    pub(crate) async fn order(&mut self, node: u16, order: &Order) -> bool {
        let Some(slot) = self.senders.get_mut(usize::from(node)) else { return false };
        let Some(sender) = slot else { return false };
        let is_sent = matches!(timeout(ORDER_MAX, sender.send(order)).await, Ok(Ok(())));
        if !is_sent {
            *slot = None;
        }
        is_sent
    }

    /// Has a node propose a value at a position, and returns the number of the order. `None` if the node is gone.
    pub(crate) async fn propagate(&mut self, node: u16, position: u64, value: &str) -> Option<u64> {
        self.orders += 1;
        let order = self.orders;
        let is_sent = self.order(node, &Order::Propagate { order, position, value: value.to_owned() }).await;
        is_sent.then_some(order)
    }

    /// The next report of a node, without one if the node is gone. `None` if all are gone. Can be cancelled.
    pub(crate) async fn next(&mut self) -> Option<(u16, Option<NodeMessage>)> {
        loop {
            let (connection, report) = self.reports.recv().await?;
            // It may be from a node that left before all were there.
            let Some(position) = self.connections.iter().position(|other| *other == connection) else { continue };
            if report.is_none() {
                self.senders[position] = None;
            }
            return Some((u16::try_from(position).expect("as many as replicas"), report));
        }
    }

    /// Tells all nodes to end, and waits for that at most so long. Returns those that still run.
    pub(crate) async fn end(&mut self, limit: Duration) -> Vec<u16> {
        let ended = timeout(limit, async {
            for node in 0..self.count() {
                self.order(node, &Order::Exit).await;
            }
            while self.next().await.is_some() {}
        });
        if ended.await.is_ok() {
            return Vec::new();
        }
        (0..).zip(&self.senders).filter_map(|(node, sender)| sender.is_some().then_some(node)).collect()
    }
}

/// Passes on the reports of a node, and that its connection is closed.
async fn listen(connection: Connection, mut receiver: Receiver, reports: mpsc::Sender<Heard>) {
    while let Ok(Some(report)) = receiver.receive::<NodeMessage>().await {
        if reports.send((connection, Some(report))).await.is_err() {
            return;
        }
    }
    // An error means that the coordinator is ending.
    let _ = reports.send((connection, None)).await;
}

#[cfg(test)]
mod tests;
