//! A watch sleeps only while the feed can tell that it misses nothing.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::long::{Pool, Share};
use crate::tests::store::Memory;
use crate::watches::batch::Omissions;
use crate::watches::sleepers::Inbox;
use bytes::Bytes;
use synod_etcd::{Event, EventKind, KeyRange, KeyValue};
use tokio::time::advance;

/// The revision of the first write.
const NEXT: Revision = Revision::new(2);

/// A feed that has found the present of an empty store, with one watch of the key `w`.
struct Watched {
    store: Arc<Memory>,
    feed: Arc<Feed>,
    watch: Registration,
    inbox: Arc<Inbox>,
}

impl Watched {
    async fn new() -> Self {
        let store = Arc::<Memory>::default();
        let reader = Reader::new(store.clone().into(), Pool::new(0));
        let feed = Arc::new(Feed::new(Arc::new(reader), Arc::default()));
        let watch = feed.register(wanted()).unwrap();
        let watched = Self { store, feed, watch, inbox: Arc::default() };
        watched.read().await;
        watched
    }

    async fn read(&self) {
        let (read, hull) = self.feed.state().begin_read();
        let next = self.feed.state().next;
        self.feed.advance(read, next, hull.unwrap()).await.unwrap();
    }

    fn sleeps_at(&self, next: Revision) -> bool {
        self.watch.sleep(next, Sleeper { inbox: self.inbox.clone(), watch_id: 0 })
    }

    /// The revision at which the watch has to go on, if it was woken.
    fn woken_at(&self) -> Option<Revision> {
        self.inbox.take().first().map(|woken| woken.next)
    }
}

fn wanted() -> Wanted {
    Wanted::all(KeyRange::one("w"))
}

/// The first write, which gives each of these keys a mebibyte.
fn batch(keys: &[&'static str]) -> Batch {
    let value = Bytes::from(vec![7; 1 << 20]);
    let event = |key: &&'static str| {
        let kv = KeyValue { key: Bytes::from(*key), value: value.clone(), mod_revision: NEXT, ..KeyValue::default() };
        Event { kind: EventKind::Put, kv, prev_kv: None }
    };
    Batch::new(wanted(), NEXT..NEXT.next(), keys.iter().map(event).collect(), Share::default())
}

#[tokio::test]
async fn a_watch_that_is_behind_the_feed_does_not_sleep() {
    let watched = Watched::new().await;
    assert!(!watched.sleeps_at(Revision::FIRST));
    assert!(watched.sleeps_at(NEXT));
}

/// The right may be back before the stream checks it, and the events in between would be lost.
#[tokio::test]
async fn a_watch_is_woken_and_stays_awake_while_the_feed_may_not_read_its_keys() {
    let watched = Watched::new().await;
    assert!(watched.sleeps_at(NEXT));
    watched.store.restrict(&["other"]);
    watched.read().await;
    assert_eq!(watched.woken_at(), Some(NEXT));
    assert!(!watched.sleeps_at(NEXT));
}

#[tokio::test]
async fn a_batch_that_leaves_events_out_wakes_the_watches_of_all_keys() {
    let watched = Watched::new().await;
    assert!(watched.sleeps_at(NEXT));
    let mut batch = batch(&["other"]);
    watched.feed.state().wake_for(&batch, NEXT);
    assert_eq!(watched.woken_at(), None);

    batch.omissions = Some(Omissions::new(Needs::default()));
    watched.feed.state().wake_for(&batch, NEXT);
    assert_eq!(watched.woken_at(), Some(NEXT));
}

#[tokio::test]
async fn the_last_key_of_a_batch_with_far_more_keys_than_there_are_watches_wakes_its_watch() {
    let watched = Watched::new().await;
    assert!(watched.sleeps_at(NEXT));
    watched.feed.state().wake_for(&batch(&["a", "b", "c", "d", "w"]), NEXT);
    assert_eq!(watched.woken_at(), Some(NEXT));
}

#[tokio::test(start_paused = true)]
async fn a_long_batch_is_given_up_after_a_while_although_no_later_one_comes() {
    let watched = Watched::new().await;
    watched.feed.state().keep(batch(&["w"; (KEPT_BYTES_MAX >> 20) + 1]));
    watched.read().await;
    assert!(watched.feed.batch(NEXT, &wanted()).is_some());
    advance(READING_TIME).await;
    watched.read().await;
    assert!(watched.feed.batch(NEXT, &wanted()).is_none());
}
