//! A service's own numbers on the admin page of a replica.

use super::*;
use std::io::{Read, Write};
use synod::Counter;

const TOTAL: Counter = Counter::new("total");

struct Measured;

impl Service for Measured {
    const NAME: &'static str = "measured/1";
    const QUOTA_BYTES: u64 = 1000;
    type Operation = u64;
    type Answer = u64;

    fn apply(&self, space: &mut Space<'_>, _: &Context, number: u64) -> u64 {
        TOTAL.add(space, number)
    }

    fn metrics(&self, space: &Space<'_>) -> Vec<(&'static str, f64)> {
        assert_ne!(TOTAL.get(space), 13, "a defect");
        vec![("total", TOTAL.get(space) as f64), ("needs \"escapes\"", 1.0)]
    }
}

#[tokio::test]
async fn the_numbers_of_a_service_are_shown_and_a_panic_among_them_stops_nothing() {
    let cluster = Cluster::of(ClusterBuilder::edition_2028().replicas(1), || Measured);
    let client = cluster.client().await;
    // The replica has measured a batch before it executes the next.
    for (number, total) in [(7, 7), (6, 13), (1, 14)] {
        assert_eq!(client.call(number).await, Ok(total));
    }
    let mut socket =
        std::net::TcpStream::connect(&ClientFolder::open(cluster.client_folder()).unwrap().cluster().replicas[0].admin)
            .unwrap();
    let mut page = String::new();
    socket.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").and_then(|()| socket.read_to_string(&mut page)).unwrap();
    let mut own: Vec<_> = page.lines().filter_map(|line| line.strip_prefix("synod_service_gauge")).collect();
    own.sort_unstable();
    // The counter and its shape take so many of the thousand bytes.
    assert_eq!(own, ["{name=\"synod_quota_used\"} 0.165", "{name=\"total\"} 7.0"]);
}
