//! A compaction overtakes a gateway that is held up.

use super::Served;
use super::cluster::soon;
use super::monitoring::Budgeted;
use super::store::Memory;
use super::watches::{Watching, prefix};
use crate::Options;
use crate::api::etcdserverpb as pb;
use crate::gateway::Gateway;
use std::sync::{Arc, Mutex};
use synod_etcd::{Announcement, Answer, GatewayRequest, Level, Operation, PutRequest, Revision};
use synod_kernel::ClientId;
use synod_net::http::Stop;
use tokio::time::Instant;

/// A gateway with a watch of the key `a`, and another way to its store.
async fn watched(store: Memory) -> (Served, Watching, Memory) {
    let other = store.as_client(ClientId::new([2; 32]));
    let gateway = Served::with(Arc::new(store)).await;
    let mut watching = Watching::start(&gateway).await;
    watching.create(pb::WatchCreateRequest { prev_kv: true, ..prefix("a", "") }).await;
    (gateway, watching, other)
}

/// Keeps the store from removing what is compacted, as a retention does.
fn retain(store: &Memory) {
    let announcement = Announcement { hold: Some(Revision::FIRST), ..Announcement::default() };
    store.execute(&Operation::Gateways(GatewayRequest::Announce(announcement)).into()).unwrap();
}

/// Writes a key, and compacts the store at once.
fn write_and_compact(store: &Memory, key: &'static str, value: Vec<u8>) {
    let put = PutRequest { key: key.into(), value: value.into(), ..PutRequest::default() };
    let revision = store.execute(&Operation::Put(put).into()).unwrap().revision().unwrap();
    assert!(matches!(store.execute(&Operation::Compact { revision }.into()), Ok(Answer::Compact { .. })));
}

/// Writes these keys while the gateway reads nothing.
fn overtake(gateway: &Served, other: &Memory, keys: &[&'static str]) {
    gateway.store.hold_event_reads();
    for key in keys {
        write_and_compact(other, key, Vec::new());
    }
    gateway.store.release_event_reads();
}

/// The revisions of the next events, each with that of the value before it.
async fn revisions(watching: &mut Watching, count: usize) -> Vec<(i64, Option<i64>)> {
    let mut seen = Vec::new();
    while seen.len() < count {
        let answer = soon(watching.next()).await;
        assert!(!answer.canceled, "{answer:?}");
        for event in answer.events {
            seen.push((event.kv.unwrap().mod_revision, event.prev_kv.map(|kv| kv.mod_revision)));
        }
    }
    seen
}

#[tokio::test]
async fn a_running_watch_gets_all_events_and_previous_values_that_the_store_retains() {
    for prefixes in [[""], ["a"]] {
        let store = Memory::default();
        store.restrict(&prefixes);
        let (gateway, mut watching, other) = watched(store).await;
        retain(&other);
        overtake(&gateway, &other, &["busy", "a", "busy", "a"]);
        assert_eq!(revisions(&mut watching, 2).await, [(3, None), (5, Some(3))]);
        overtake(&gateway, &other, &["a"]);
        assert_eq!(revisions(&mut watching, 1).await, [(6, Some(5))]);

        // As in etcd, no watch begins before the compaction.
        watching.create(pb::WatchCreateRequest { start_revision: 3, ..prefix("a", "") }).await;
        assert_eq!(soon(watching.next()).await.compact_revision, 6);
    }
}

/// More is written than the gateway keeps, while the client takes nothing.
#[tokio::test]
async fn so_does_a_slow_client() {
    const WRITES: usize = 40;
    let (gateway, mut watching, other) = watched(Memory::default()).await;
    retain(&other);
    for _ in 0..WRITES {
        write_and_compact(&other, "a", vec![7; 1 << 20]);
    }
    // Once another watch has this event, the feed has let go of the first ones.
    let mut witness = Watching::start(&gateway).await;
    witness.create(prefix("z", "")).await;
    gateway.put("z", "").await;
    soon(witness.events()).await;

    let expected = (2..).map(|revision| (revision, (revision > 2).then_some(revision - 1))).take(WRITES);
    assert_eq!(revisions(&mut watching, WRITES).await, expected.collect::<Vec<_>>());
}

#[tokio::test]
async fn a_watch_is_cancelled_if_its_events_are_removed_or_the_store_is_below_level_4() {
    for (level, retains) in [(Level::NEWEST, false), (Level::LONG_HISTORIES, true)] {
        let (gateway, mut watching, other) = watched(Memory::default().at(level)).await;
        gateway.put("a", "").await;
        assert_eq!(revisions(&mut watching, 1).await, [(2, None)]);
        if retains {
            retain(&other);
        }
        overtake(&gateway, &other, &["a", "a", "a"]);
        let cancelled = soon(watching.next()).await;
        assert!(cancelled.canceled && cancelled.compact_revision == 5, "{level}: {cancelled:?}");
    }
}

/// Only a store with a retention tells the usage of budgets.
#[tokio::test(start_paused = true)]
async fn below_level_4_a_compaction_leaves_other_gateways_time_in_spite_of_a_retention() {
    for (level, pauses) in [(Level::NEWEST, false), (Level::LONG_HISTORIES, true)] {
        let store = Memory::default().at(level);
        store.execute(&Operation::Gateways(GatewayRequest::Announce(Announcement::default())).into()).unwrap();
        let backend = Arc::new(Budgeted(store, Mutex::default()));
        let gateway = Gateway::new(backend, &[], Options::default(), Stop::default().signal());
        let begun = Instant::now();
        gateway.compact(Revision::FIRST).await.unwrap();
        assert_eq!(Instant::now() > begun, pauses, "{level}");
    }
}
