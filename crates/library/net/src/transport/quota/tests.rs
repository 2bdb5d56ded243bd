//! The connection with the most unread bytes is closed, and all bytes are returned in the end.
#![allow(clippy::unwrap_used)]

use super::super::queue::Weight;
use super::*;
use bytes::Bytes;

fn frame(bytes: usize) -> Bytes {
    Bytes::from(vec![0; bytes])
}

#[test]
fn the_largest_queue_is_closed() {
    let quota = SendQuota::new(100);
    let [greedy, modest, late] = [(); 3].map(|()| quota.queue(1000, 1000));
    for _ in 0..8 {
        greedy.push(frame(10), Weight::Essential);
    }
    modest.push(frame(10), Weight::Essential);
    assert_eq!(quota.bytes(), 90);
    assert_eq!(late.push(frame(30), Weight::Essential), 0);
    assert_eq!(greedy.closing(), Some(Closing::TooSlow));
    assert_eq!((modest.closing(), late.closing(), quota.bytes()), (None, None, 40));
}

#[tokio::test]
async fn what_is_being_written_counts_until_it_is() {
    let quota = SendQuota::new(100);
    let queue = quota.queue(1000, 1000);
    queue.push(frame(60), Weight::Essential);
    let mut batch = Vec::new();
    queue.next_batch(1000, &mut batch).await.unwrap();
    assert_eq!((quota.bytes(), queue.held()), (60, 60));
    queue.push(frame(10), Weight::Essential);
    queue.next_batch(1000, &mut batch).await.unwrap();
    assert_eq!((quota.bytes(), queue.held()), (10, 10));
    drop(queue);
    assert_eq!(quota.bytes(), 0);
}

#[tokio::test]
async fn what_is_closed_gives_everything_back_once() {
    let quota = SendQuota::new(100);
    let (queue, other) = (quota.queue(1000, 1000), quota.queue(1000, 1000));
    other.push(frame(5), Weight::Essential);
    queue.push(frame(20), Weight::Essential);
    queue.next_batch(10, &mut Vec::new()).await.unwrap();
    queue.push(frame(30), Weight::Essential);
    queue.close(Closing::Replaced);
    queue.close(Closing::Replaced);
    assert_eq!(quota.bytes(), 5);
    drop(queue);
    assert_eq!(quota.bytes(), 5);
}

/// A queue is dropped by its owner just while the quota compares it with the others, so the quota holds the last
/// reference.
#[test]
fn queues_may_be_dropped_while_the_largest_is_sought() {
    let (done, is_done) = std::sync::mpsc::channel();
    std::thread::spawn(move || {
        for round in 0..600 {
            let quota = SendQuota::new(500);
            let leaving = quota.queue(1000, 1000);
            leaving.push(frame(10), Weight::Essential);
            let others: Vec<_> = (0..200).map(|_| quota.queue(1000, 1000)).collect();
            for queue in &others {
                queue.push(frame(1), Weight::Essential);
            }
            let largest = quota.queue(1000, 1000);
            largest.push(frame(250), Weight::Essential);
            let start = Arc::new(std::sync::Barrier::new(2));
            let ready = start.clone();
            let leaver = std::thread::spawn(move || {
                ready.wait();
                // At different moments, so that both happen at once in some rounds.
                (0..round % 200 * 20).for_each(|_| std::hint::spin_loop());
                drop(leaving);
            });
            start.wait();
            others[0].push(frame(50), Weight::Essential);
            leaver.join().unwrap();
            assert_eq!(largest.closing(), (quota.bytes() == 250).then_some(Closing::TooSlow));
        }
        done.send(())
    });
    assert_eq!(is_done.recv_timeout(std::time::Duration::from_secs(30)), Ok(()));
}

#[test]
fn one_frame_larger_than_the_quota_gets_in() {
    let quota = SendQuota::new(10);
    let queue = quota.queue(1000, 10);
    assert_eq!(queue.push(frame(50), Weight::Essential), 0);
    assert_eq!((queue.closing(), quota.bytes()), (None, 50));
    assert_eq!(quota.queue(1000, 10).push(frame(1), Weight::Essential), 0);
    assert_eq!(queue.closing(), Some(Closing::TooSlow));
}

#[tokio::test(start_paused = true)]
async fn a_client_that_has_asked_for_much_keeps_its_answers_and_waits_until_it_has_read_them() {
    let queue = SendQuota::new(1000).queue(100, 10);
    let has_caught_up = || tokio::time::timeout(std::time::Duration::from_secs(1), queue.caught_up());
    assert_eq!((0..5).map(|_| queue.push(frame(60), Weight::Essential)).sum::<usize>(), 0);
    assert!(has_caught_up().await.is_err() && !queue.has_capacity(1));
    let read = async { queue.next_batch(240, &mut Vec::new()).await };
    assert_eq!(tokio::join!(has_caught_up(), read), (Ok(()), Ok(())));
    (0..10).for_each(|_| _ = queue.push(frame(1), Weight::Essential));
    assert_eq!(queue.closing(), Some(Closing::TooSlow), "the number of frames is bounded");
}
