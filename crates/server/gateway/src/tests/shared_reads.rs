//! Watches that begin or catch up at about the same time share their reads of the store.

use super::Served;
use super::watches::{Watching, prefix};
use crate::api::etcdserverpb as pb;
use std::sync::atomic::Ordering;
use synod_etcd::{MAX_VISITED, Operation, PutRequest};

/// The number of reads in which the history that [`with_history`] makes can be gone through.
const READS_OF_HISTORY: usize = 5;

/// A gateway to a store with many changes of the key `busy`. The last change is one of each of these keys.
async fn with_history(quiet_keys: &[String]) -> Served {
    let gateway = Served::start().await;
    let busy = std::iter::repeat_n("busy".to_owned(), READS_OF_HISTORY * MAX_VISITED - quiet_keys.len());
    for key in busy.chain(quiet_keys.iter().cloned()) {
        let put = PutRequest { key: key.into(), ..PutRequest::default() };
        gateway.store.execute(&Operation::Put(put).into()).unwrap();
    }
    gateway
}

fn key_from(key: &str, start_revision: i64) -> pb::WatchCreateRequest {
    pb::WatchCreateRequest { key: key.to_owned().into(), start_revision, ..pb::WatchCreateRequest::default() }
}

/// How many reads of events have begun before the last revision of the history.
fn reads_of_history(gateway: &Served) -> usize {
    let last = i64::try_from(READS_OF_HISTORY * MAX_VISITED).unwrap() + 1;
    gateway.store.event_reads.borrow().iter().filter(|from| **from <= last).count()
}

#[tokio::test]
async fn watches_that_resume_from_different_revisions_go_through_the_history_together() {
    let keys: Vec<String> = (0..100).map(|client| format!("quiet/{client}")).collect();
    let gateway = with_history(&keys).await;
    gateway.store.hold_event_reads();
    // With this watch the feed covers all keys, so that the others need not wait for it to read.
    let mut present = Watching::start(&gateway).await;
    present.create(prefix("quiet/", "quiet0")).await;
    let mut streams = Vec::new();
    for (client, key) in (0..).zip(&keys) {
        let mut watching = Watching::start(&gateway).await;
        watching.create(key_from(key, 2 + client * 90)).await;
        streams.push(watching);
    }
    gateway.store.release_event_reads();

    for (watching, key) in streams.iter_mut().zip(&keys) {
        let (_, events) = watching.events().await;
        assert_eq!(events.iter().map(|(_, key, _)| key).collect::<Vec<_>>(), [key]);
    }
    // Each by itself would need three reads on average.
    assert!(reads_of_history(&gateway) <= 4 * READS_OF_HISTORY, "{} reads", reads_of_history(&gateway));
}

#[tokio::test]
async fn a_watch_that_needs_little_passes_one_that_needs_all_history() {
    let gateway = with_history(&["quiet".to_owned()]).await;
    let last = i64::try_from(READS_OF_HISTORY * MAX_VISITED).unwrap() + 1;
    gateway.store.hold_event_reads();
    let mut watching = Watching::start(&gateway).await;
    let far_behind = watching.create(key_from("quiet", 2)).await.watch_id;
    let close_behind = watching.create(key_from("quiet", last)).await.watch_id;
    gateway.store.release_event_reads();
    assert_eq!(watching.events().await.0, close_behind);
    assert_eq!(watching.events().await.0, far_behind);
}

#[tokio::test]
async fn other_watches_of_a_stream_go_on_while_one_catches_up() {
    let gateway = with_history(&[]).await;
    let mut watching = Watching::start(&gateway).await;
    watching.create(prefix("a", "")).await;
    gateway.store.hold_event_reads();
    let behind = watching.create(key_from("a", 2)).await.watch_id;
    let cancel = pb::WatchCancelRequest { watch_id: behind };
    assert!(watching.ask(pb::watch_request::RequestUnion::CancelRequest(cancel)).await.canceled);
}

#[tokio::test]
async fn watches_that_begin_one_after_the_other_share_their_reads_and_see_no_earlier_write() {
    const WATCHES: u64 = 500;
    let gateway = Served::start().await;
    let mut watching = Watching::start(&gateway).await;
    for number in 0..WATCHES {
        watching.create(key_from(&format!("w/{number}"), 0)).await;
    }
    let checks = gateway.store.transactions.load(Ordering::Relaxed);
    assert!(checks < WATCHES / 4, "{checks} checks of rights");

    // The feed cannot know of this write, and the last check of rights is older.
    gateway.store.hold_event_reads();
    let before = gateway.put("w/new", "before").await;
    let created = watching.create(key_from("w/new", 0)).await;
    assert_eq!(created.header.unwrap().revision, before);
    let after = gateway.put("w/new", "after").await;
    gateway.store.release_event_reads();
    assert_eq!(watching.events().await.1.iter().map(|(.., revision)| *revision).collect::<Vec<_>>(), [after]);
}

#[tokio::test]
async fn a_shared_check_allows_no_watch_between_two_allowed_ranges() {
    let gateway = Served::start().await;
    gateway.store.restrict(&["app/a/", "app/c/"]);
    let mut watching = Watching::start(&gateway).await;
    for _ in 0..3 {
        for (key, is_allowed) in [("app/a/1", true), ("app/a/2", true), ("app/c/1", true), ("app/b/1", false)] {
            assert_eq!(watching.create(key_from(key, 0)).await.canceled, !is_allowed, "{key}");
        }
    }
}

#[tokio::test]
async fn what_was_just_read_for_one_watch_is_not_shown_to_another_after_a_compaction() {
    let gateway = Served::start().await;
    for value in ["1", "2", "3"] {
        gateway.put("a", value).await;
    }
    let mut watching = Watching::start(&gateway).await;
    watching.create(key_from("a", 2)).await;
    assert_eq!(watching.events().await.1.len(), 3);
    let compact = pb::CompactionRequest { revision: 4, physical: false };
    gateway.call::<pb::CompactionResponse>("KV/Compact", compact).await.unwrap();

    watching.create(key_from("a", 2)).await;
    assert_eq!(watching.next().await.compact_revision, 4);
}
