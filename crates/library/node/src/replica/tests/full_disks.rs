//! Replicas whose disks are full go on serving what needs no space, and take everything again by themselves.

use super::{connect, count, end_all};
use crate::disk_space::{Measured, measure};
use crate::fixture::{Running, Site, soon};
use bytes::Bytes;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use synod_client::{Client, ClientOptions};
use synod_client_logic::Outcome;
use synod_folders::ClientFolder;
use synod_kernel::ReplicaId;
use synod_net::status::DiskReport;

/// The size of the disks.
const TOTAL: u64 = 64 << 20;

/// Starts the replicas at these positions on disks with as many free bytes as `free` says.
fn start(site: &Site, positions: std::ops::Range<usize>, free: &Arc<AtomicU64>) -> Vec<Running> {
    let gauge = || {
        let free = free.clone();
        let measured = Measured { total: TOTAL, data: 1 << 20, ..Measured::default() };
        Box::new(move |_: &Path| Ok(Measured { free: free.load(Ordering::Relaxed), ..measured }))
    };
    positions.map(|position| site.start_measured(position, gauge())).collect()
}

async fn look(client: &Client) -> Outcome {
    soon(client.read(vec![Bytes::from_static(b"look")])).await.unwrap()
}

/// Waits until a replica reports such a disk.
async fn wait_until(client: &Client, replica: u16, is_so: impl Fn(DiskReport) -> bool) {
    let replica = ReplicaId::new(replica);
    let says_so = async {
        loop {
            let answers = client.status(replica).await.is_ok();
            if answers && client.disk(replica).await.is_some_and(&is_so) {
                return;
            }
        }
    };
    soon(says_so).await;
}

#[tokio::test]
async fn full_replicas_serve_reads_and_take_writes_again_when_there_is_space() {
    let (site, free) = (Site::new(), Arc::new(AtomicU64::new(TOTAL)));
    let mut running = start(&site, 0..4, &free);
    let client = connect(&site).await;
    assert_eq!(count(&client).await, 1);

    free.store(0, Ordering::Relaxed);
    for replica in 0..4 {
        wait_until(&client, replica, |disk| disk.is_full).await;
    }
    let folder = ClientFolder::open(&site.made.client).unwrap();
    let mut hasty = ClientOptions::default();
    hasty.patience.deadline = Duration::from_millis(500);
    let hasty = soon(Client::connect(&folder, hasty)).await;
    let refused = soon(hasty.call(vec![Bytes::from_static(b"count")])).await.unwrap();
    assert_eq!(refused, Outcome::Unknown, "a write on full disks");
    assert!(matches!(look(&client).await, Outcome::Committed { .. }), "a read on full disks");
    site.wait_for_metric(0, "synod_disk_full 1").await;
    site.wait_until_counted(0, "synod_requests_without_room_total").await;

    // They start with full disks, too.
    end_all(running);
    running = start(&site, 0..4, &free);
    let client = connect(&site).await;
    assert!(matches!(look(&client).await, Outcome::Committed { .. }), "a read after a start on full disks");

    free.store(TOTAL, Ordering::Relaxed);
    for replica in 0..4 {
        wait_until(&client, replica, |disk| !disk.is_full).await;
    }
    assert!(count(&client).await >= 2);
    end_all(running);
}

#[tokio::test]
async fn one_full_replica_does_not_keep_the_others_from_writing() {
    let site = Site::new();
    let (full, empty) = (Arc::new(AtomicU64::new(0)), Arc::new(AtomicU64::new(TOTAL)));
    // The first one is the primary.
    let mut running = start(&site, 0..1, &full);
    running.extend(start(&site, 1..4, &empty));
    let client = connect(&site).await;
    wait_until(&client, 0, |disk| disk.is_full).await;
    assert_eq!(count(&client).await, 1);
    assert_eq!(count(&client).await, 2);
    end_all(running);
}

#[tokio::test]
async fn a_write_that_full_replicas_do_not_take_blocks_nothing_once_its_caller_has_left() {
    let (site, free) = (Site::new(), Arc::new(AtomicU64::new(0)));
    let running = start(&site, 0..4, &free);
    let client = connect(&site).await;
    for replica in 0..4 {
        wait_until(&client, replica, |disk| disk.is_full).await;
    }
    tokio::select! {
        biased;
        outcome = client.call(vec![Bytes::from_static(b"count")]) => panic!("a write on full disks: {outcome:?}"),
        _ = look(&client) => {}
    }
    for _ in 0..synod_state::sessions::WINDOW {
        assert!(matches!(look(&client).await, Outcome::Committed { .. }));
    }
    end_all(running);
}

/// The size of the disks that the replicas' own files fill, and of the values that do it.
const SMALL: u64 = 32 << 20;
const VALUE_BYTES: usize = 512 << 10;

/// Starts the replicas on small disks, of which other files take `taken` bytes. No write fails there.
fn start_small(site: &Site, taken: &Arc<AtomicU64>) -> Vec<Running> {
    start_small_beside(site, [taken; 4])
}

/// The same with other files for each replica.
fn start_small_beside(site: &Site, taken: [&Arc<AtomicU64>; 4]) -> Vec<Running> {
    let gauge = |position: usize| {
        let taken = taken[position].clone();
        Box::new(move |path: &Path| {
            let measured = measure(path)?;
            let reserve = path.join("reserve").metadata().map_or(0, |reserve| reserve.len());
            let free = SMALL.saturating_sub(measured.data + reserve + taken.load(Ordering::Relaxed));
            Ok(Measured { total: SMALL, free, ..measured })
        })
    };
    (0..4).map(|position| site.start_measured(position, gauge(position))).collect()
}

async fn disk(client: &Client, replica: u16) -> DiskReport {
    wait_until(client, replica, |_| true).await;
    client.disk(ReplicaId::new(replica)).await.unwrap()
}

/// Stores a large value, and returns whether it did: not if the first replica says that its disk is full.
async fn store(client: &Client, key: u8) -> bool {
    tokio::select! {
        () = wait_until(client, 0, |disk| disk.is_full) => false,
        outcome = soon(client.call(vec![vec![key; VALUE_BYTES].into()])) => {
            matches!(outcome, Ok(Outcome::Committed { .. }))
        }
    }
}

/// Does what the replicas advise, and waits until they take writes again.
async fn delete_everything(client: &Client) {
    for replica in 0..4 {
        wait_until(client, replica, |disk| disk.is_full).await;
        assert!(client.can_deletion_help(ReplicaId::new(replica)).await, "{:?}", disk(client, replica).await);
    }
    assert!(matches!(soon(client.call(vec![Bytes::from_static(b"clear")])).await, Ok(Outcome::Committed { .. })));
    for replica in 0..4 {
        wait_until(client, replica, |disk| !disk.is_full).await;
    }
    count(client).await;
}

#[tokio::test]
async fn writes_stop_before_the_first_checkpoint_outgrows_the_disk_and_go_on_after_a_deletion() {
    // The log of 40 values would fit, and their checkpoint would not.
    let site = Site::with_own_clients(40);
    let running = start_small(&site, &Arc::default());
    let client = connect(&site).await;
    let mut stored = 0;
    while store(&client, stored).await {
        stored += 1;
        assert!(stored < 40, "the checkpoint is due");
    }
    assert!(disk(&client, 0).await.free_bytes > u64::from(stored) * VALUE_BYTES as u64, "{stored}");
    delete_everything(&client).await;
    end_all(running);
}

#[tokio::test]
async fn space_that_only_checkpoints_free_comes_back_although_no_client_sends_anything() {
    let (site, taken) = (Site::with_own_clients(16), Arc::new(AtomicU64::new(0)));
    let running = start_small(&site, &taken);
    let client = connect(&site).await;
    for key in 0..14 {
        assert!(store(&client, key).await, "{key}");
    }
    taken.store(disk(&client, 0).await.free_bytes - (1 << 20), Ordering::Relaxed);
    delete_everything(&client).await;
    end_all(running);
}

#[tokio::test]
async fn a_backup_without_a_client_gets_its_space_back_although_no_other_replica_needs_a_checkpoint() {
    let (site, taken, nothing) = (Site::without_own_clients(16), Arc::new(AtomicU64::new(0)), Arc::default());
    let running = start_small_beside(&site, [&nothing, &nothing, &nothing, &taken]);
    let client = connect(&site).await;
    for key in 0..14 {
        assert!(store(&client, key).await, "{key}");
    }
    taken.store(disk(&client, 0).await.free_bytes - (1 << 20), Ordering::Relaxed);
    wait_until(&client, 3, |disk| disk.is_full).await;
    assert!(matches!(soon(client.call(vec![Bytes::from_static(b"clear")])).await, Ok(Outcome::Committed { .. })));
    wait_until(&client, 3, |disk| !disk.is_full).await;
    end_all(running);
}
