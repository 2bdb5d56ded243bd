//! What many idle watches cost. The clients run in a process of their own.

use super::watches::{Watching, prefix};
use super::{Served, connect};
use std::fs;
use std::process::Stdio;
use std::time::Instant;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::Command;
use tokio::task::JoinSet;
use tonic::Request;
use tonic::client::Grpc;

const CONNECTIONS: usize = 100;
const WATCHES_OF_EACH: usize = 100;
const MIB: usize = 1 << 20;
/// The variable that tells the clients where the gateway is.
const GATEWAY: &str = "SYNOD_TEST_GATEWAY";
/// What they say once all watches have begun.
const READY: &str = "all watch";

/// The memory of this process, in bytes.
fn resident() -> usize {
    let status = fs::read_to_string("/proc/self/status").unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).unwrap();
    line.trim().trim_end_matches(" kB").parse::<usize>().unwrap() << 10
}

#[tokio::test]
#[ignore = "measures the memory of its process: run it alone"]
async fn ten_thousand_idle_watches_take_less_than_500_mib() {
    let gateway = Served::start().await;
    let mut clients = Command::new(std::env::current_exe().unwrap());
    clients.args(["--ignored", "--nocapture", "--exact", "tests::crowd::clients_that_watch"]);
    clients.env(GATEWAY, gateway.address.to_string()).stdout(Stdio::piped()).kill_on_drop(true);
    let mut clients = clients.spawn().unwrap();
    let mut lines = BufReader::new(clients.stdout.take().unwrap()).lines();
    while lines.next_line().await.unwrap().unwrap() != READY {}
    let taken = resident();
    println!("{} idle watches: {} MiB", CONNECTIONS * WATCHES_OF_EACH, taken / MIB);
    assert!(taken < 500 * MIB, "{} MiB", taken / MIB);
    let begun = Instant::now();
    gateway.put("a", "1").await;
    assert!(clients.wait().await.unwrap().success());
    println!("all have seen an event after {:?}", begun.elapsed());
}

/// Each watch has a stream of its own, which takes most of the memory.
#[tokio::test]
#[ignore = "runs as the child process of another test"]
async fn clients_that_watch() {
    let address = std::env::var(GATEWAY).unwrap().parse().unwrap();
    let mut starting = JoinSet::new();
    for _ in 0..CONNECTIONS {
        let client = Grpc::new(connect(address).await);
        starting.spawn(async move {
            let mut watches = Vec::new();
            for _ in 0..WATCHES_OF_EACH {
                let mut watching = Watching::start_on(client.clone(), Request::new).await;
                watching.create(prefix("a", "b")).await;
                watches.push(watching);
            }
            watches
        });
    }
    let mut watches: Vec<Watching> = starting.join_all().await.into_iter().flatten().collect();
    println!("\n{READY}");
    for watching in &mut watches {
        assert_eq!(watching.events().await.1.len(), 1);
    }
}
