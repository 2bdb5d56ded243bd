//! Which nodes become members. Those of these tests have no replicas.
#![allow(clippy::unwrap_used)]

use super::*;
use std::net::Ipv4Addr;

use tokio::sync::mpsc::UnboundedReceiver;
use tokio::task::JoinHandle;

/// A coordinator that waits for three nodes.
struct Coordinator {
    address: SocketAddr,
    news: UnboundedReceiver<News>,
    gathered: JoinHandle<Result<Nodes, Failure>>,
}

impl Coordinator {
    async fn new() -> Self {
        let protocol = Protocol::Paxos;
        let membership = protocol.membership(3, 1).unwrap();
        let gathering = Gathering::open((Ipv4Addr::LOCALHOST, 0).into(), protocol, membership).await.unwrap();
        let (address, (telling, news)) = (gathering.address().unwrap(), mpsc::unbounded_channel());
        let gathered = tokio::spawn(gathering.gather(move |news| {
            telling.send(news).unwrap();
            Ok(())
        }));
        Self { address, news, gathered }
    }

    /// Registers a node with a replica at this port.
    async fn register(&mut self, port: u16) -> (Channel, News) {
        let key = || PeerKey::of(&new_seed().unwrap());
        let registration = Registration {
            address: (Ipv4Addr::LOCALHOST, port).into(),
            admin: (Ipv4Addr::LOCALHOST, port + 1).into(),
            voting: key(),
            transport: key(),
            client: key(),
            client_transport: key(),
        };
        let (mut node, _) =
            crate::classroom::channel::dial(self.address, &Identity::new().unwrap(), None).await.unwrap();
        assert_eq!(
            node.receiver.receive().await.unwrap(),
            Some(Order::Welcome { protocol: "paxos".to_owned(), tolerated: 1 })
        );
        node.sender.send(&NodeMessage::Register(registration)).await.unwrap();
        (node, self.news.recv().await.unwrap())
    }
}

fn registered(number: usize, port: u16) -> News {
    News::Registered { number, address: (Ipv4Addr::LOCALHOST, port).into() }
}

#[tokio::test]
async fn the_number_of_a_node_that_has_ended_is_free() {
    let mut coordinator = Coordinator::new().await;
    let (first, news) = coordinator.register(10).await;
    assert_eq!(news, registered(0, 10));
    let (mut second, news) = coordinator.register(20).await;
    assert_eq!(news, registered(1, 20));
    drop(first);
    assert_eq!(coordinator.news.recv().await, Some(News::Left { number: 0, why: None }));
    let (mut again, news) = coordinator.register(10).await;
    assert_eq!(news, registered(0, 10));
    let (mut third, news) = coordinator.register(30).await;
    assert_eq!(news, registered(2, 30));
    for (number, node) in (0..).zip([&mut again, &mut second, &mut third]) {
        let Some(Order::Join { position, .. }) = node.receiver.receive().await.unwrap() else { panic!("no cluster") };
        assert_eq!(position, number);
    }
    assert!(coordinator.gathered.await.unwrap().is_ok());
}

#[tokio::test]
async fn a_node_that_is_refused_is_told_why() {
    let mut coordinator = Coordinator::new().await;
    let (_first, _) = coordinator.register(10).await;
    let (mut second, news) = coordinator.register(10).await;
    let why = "node 0 has this address already".to_owned();
    assert_eq!(second.receiver.receive().await.unwrap(), Some(Order::Refuse(why.clone())));
    assert_eq!(news, News::TurnedAway { address: (Ipv4Addr::LOCALHOST, 10).into(), why });
    assert_eq!(coordinator.register(20).await.1, registered(1, 20));
}

#[tokio::test]
async fn nodes_that_ignore_that_they_are_to_end_are_not_waited_for() {
    let mut coordinator = Coordinator::new().await;
    let mut channels = Vec::new();
    for port in [10, 20, 30] {
        channels.push(coordinator.register(port).await.0);
    }
    let mut nodes = coordinator.gathered.await.unwrap().unwrap();
    drop(channels.remove(1));
    assert_eq!(nodes.next().await, Some((1, None)));
    assert_eq!(nodes.end(Duration::from_millis(10)).await, [0, 2]);
    channels.clear();
    assert!(nodes.end(Duration::MAX).await.is_empty());
}
