//! One replica runs a service that computes another state.

use super::*;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;

/// Gives the answers of [`Notes`], and also writes a key of its own.
struct Skewed;

impl Service for Skewed {
    const NAME: &'static str = Notes::NAME;
    type Operation = Order;
    type Answer = Answer;

    fn apply(&self, space: &mut Space<'_>, context: &Context, order: Order) -> Answer {
        Map::<u8, u8>::new("skew").insert(space, &0, &0);
        notes().apply(space, context, order)
    }
}

fn is_ready(replica: &Path) -> bool {
    let mut socket = TcpStream::connect(ReplicaFolder::open(replica).unwrap().admin_address()).unwrap();
    write!(socket, "GET /readyz HTTP/1.0\r\nHost: admin\r\n\r\n").unwrap();
    BufReader::new(socket).lines().next().unwrap().unwrap().contains(" 200 ")
}

#[tokio::test]
async fn a_replica_that_diverges_is_not_ready_and_fails_the_status() {
    let mut cluster = Cluster::of(ClusterBuilder::edition_2028(), notes);
    cluster.replace(3, || Skewed);
    let (client, begun) = (cluster.client().await, Instant::now());
    let status = ["status", "--dir", text(cluster.client_folder())];
    write(&client, &["a"]).await;
    let mut ended = synod(&status).expect(0, &[]);
    while !ended.output.contains("DIVERGING") {
        assert!(begun.elapsed() < Duration::from_secs(120), "{ended:?}");
        write(&client, &["a"; 32]).await;
        ended = synod(&status);
    }
    assert_eq!(ended.code, 1, "{ended:?}");
    let replica = |name| home(cluster.client_folder()).join(name);
    assert!(is_ready(&replica("replica-0")));
    // The replica may be fetching the others' state at this moment, and says then that it transfers.
    while is_ready(&replica("replica-3")) {
        assert!(begun.elapsed() < Duration::from_secs(120), "the replica stays ready");
    }
}
