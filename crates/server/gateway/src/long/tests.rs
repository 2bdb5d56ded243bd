//! Who is cut off when the pool is full.
#![allow(clippy::unwrap_used)]

use super::*;
use futures_util::FutureExt;
use tokio::time::advance;

/// A new connection that has taken one byte, and what tells it to close.
fn connection(pool: &Pool) -> (Share, Arc<Notify>) {
    let eviction = Arc::new(Notify::new());
    let mut share = Share::default();
    pool.for_connection(eviction.clone()).add(&mut share, 1).unwrap();
    (share, eviction)
}

#[tokio::test(start_paused = true)]
async fn only_a_connection_that_still_has_a_share_after_its_time_to_read_is_cut_off() {
    let pool = Pool::new(2);
    let (_unread, stalled) = connection(&pool);
    let (read, finished) = connection(&pool);
    drop(read);
    advance(READING_TIME + PAUSE).await;
    let (_new, reading) = connection(&pool);
    advance(READING_TIME - PAUSE).await;

    assert!(pool.add(&mut Share::default(), 1).is_err());
    let are_cut_off = [stalled, finished, reading].map(|eviction| eviction.notified().now_or_never().is_some());
    assert_eq!(are_cut_off, [true, false, false]);
}
