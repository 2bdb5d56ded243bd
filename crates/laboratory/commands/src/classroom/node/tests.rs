//! When a node ends because of its coordinator.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::classroom::channel::{Channel, Listener};

/// A channel to a coordinator, and its end of it.
async fn channel() -> (Channel, Channel) {
    let listener = Listener::bind("127.0.0.1:0", &Identity::new().unwrap()).await.unwrap();
    let (address, here) = (listener.address().unwrap(), Identity::new().unwrap());
    let open = async { listener.accept().await.unwrap().open().await.unwrap().0 };
    let (dialled, theirs) = tokio::join!(crate::classroom::channel::dial(address, &here, None), open);
    (dialled.unwrap().0, theirs)
}

#[tokio::test]
async fn a_coordinator_that_stands_still_does_not_hold_the_node_for_ever() {
    let (mut ours, _theirs) = channel().await;
    let (reports, waiting) = mpsc::channel(1);
    let talk =
        tokio::spawn(async move { while reports.send(NodeMessage::Event("x".repeat(1 << 19))).await.is_ok() {} });
    let failure = report(&mut ours.sender, waiting, Duration::from_millis(50)).await.unwrap_err();
    assert!(failure.message().unwrap().contains("has accepted no report"), "{failure:?}");
    talk.await.unwrap();
}

#[tokio::test]
async fn the_last_that_a_coordinator_hears_is_why_the_node_ends() {
    let (mut ours, mut theirs) = channel().await;
    let (reports, waiting) = mpsc::channel(2);
    let last = NodeMessage::Failed("because".to_owned());
    reports.send(last.clone()).await.unwrap();
    reports.send(NodeMessage::Ready).await.unwrap();
    assert_eq!(report(&mut ours.sender, waiting, STANDSTILL_MAX).await, Ok(()));
    drop(ours);
    assert_eq!(theirs.receiver.receive().await.unwrap(), Some(last));
    assert!(!matches!(theirs.receiver.receive::<NodeMessage>().await, Ok(Some(_))));
}
