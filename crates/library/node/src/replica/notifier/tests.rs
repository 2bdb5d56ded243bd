//! Which clients are notified of which changes, and that notifications take almost no memory.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::fixture::soon;
use synod_kernel::frame::HEADER_BYTES;
use synod_kernel::{Address, ClientId, Digest, Domain, Epoch};
use synod_net::metrics::Metrics;
use synod_net::transport::SendQueue;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;

fn notifier() -> Arc<Notifier> {
    let domain = Domain { cluster: Digest::ZERO, epoch: Epoch::new(0) };
    Arc::new(Notifier::new(Header { domain, protocol: 1 }))
}

fn connection() -> Arc<Origin> {
    let peer = Address::Client(ClientId::new([1; 32]));
    let counters = Metrics::default().peer(peer);
    Arc::new(Origin::new(peer, Arc::new(SendQueue::dropping(0, 0)), Arc::new(Semaphore::new(0)), counters))
}

/// The only frame that waits to be sent.
async fn told(origin: &Origin) -> u64 {
    let mut batch = Vec::new();
    soon(origin.queue.next_batch(usize::MAX, &mut batch)).await.unwrap();
    assert_eq!((batch.len(), batch[0][3 + HEADER_BYTES]), (1, synod_kernel::frame::Frame::Changed as u8));
    u64::from_le_bytes(batch[0][4 + HEADER_BYTES..].try_into().unwrap())
}

#[tokio::test]
async fn who_follows_is_told_the_newest_change_once() {
    let (notifier, connection) = (notifier(), connection());
    notifier.changed(Seq::new(3));
    (0..1000).for_each(|_| notifier.follow(&connection));
    assert_eq!((told(&connection).await, notifier.followers().len()), (3, 1));
    notifier.follow(&connection);
    [7, 9, 8].into_iter().for_each(|seq| notifier.changed(Seq::new(seq)));
    assert_eq!(notifier.tell(), 1);
    assert_eq!(told(&connection).await, 9);
}

#[tokio::test]
async fn changes_are_told_as_they_happen() {
    let (notifier, connection) = (notifier(), connection());
    notifier.follow(&connection);
    assert_eq!(told(&connection).await, 0);
    let (mut running, runs) = (JoinSet::new(), notifier.clone());
    running.spawn(async move { runs.run().await });
    for seq in 1..=20 {
        notifier.changed(Seq::new(seq));
        while told(&connection).await < seq {}
    }
}

#[test]
fn connections_that_are_gone_take_no_memory() {
    let notifier = notifier();
    (0..10).for_each(|_| notifier.follow(&connection()));
    assert_eq!(notifier.followers().len(), 1);
}
