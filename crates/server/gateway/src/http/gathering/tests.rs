//! What leaves a connection that gathers its writes, and when.
#![allow(clippy::unwrap_used)]

use super::*;
use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};
use tokio::sync::oneshot;

#[tokio::test]
async fn what_is_flushed_in_one_turn_leaves_at_its_end() {
    let (near, mut far) = duplex(1 << 20);
    let gathering = Gathering::new(Box::new(near));
    let mut writer = gathering.clone();
    let observer = gathering.clone();
    let (go_on, may_go_on) = oneshot::channel::<()>();
    let conversation = async move {
        for answer in ["one", "two"] {
            writer.write_all(answer.as_bytes()).await.unwrap();
            writer.flush().await.unwrap();
        }
        let waiting = observer.buffered().gathered.len();
        may_go_on.await.unwrap();
        (waiting, observer.buffered().gathered.capacity())
    };
    let driven = tokio::spawn(gathering.drive(conversation));

    let mut received = [0; 6];
    far.read_exact(&mut received).await.unwrap();
    assert_eq!(&received, b"onetwo");
    go_on.send(()).unwrap();
    assert_eq!(driven.await.unwrap().unwrap(), (6, 0));
}

#[tokio::test]
async fn a_slow_reader_gets_everything_in_order_from_a_bounded_buffer() {
    let (near, mut far) = duplex(1000);
    let gathering = Gathering::new(Box::new(near));
    let mut writer = gathering.clone();
    let sent: Vec<u8> = (0..=250).cycle().take(5 * GATHERED_BYTES_MAX + 7).collect();
    let to_send = sent.clone();
    let conversation = async move {
        for piece in to_send.chunks(7000) {
            writer.write_all(piece).await.unwrap();
            assert!(writer.buffered().gathered.capacity() <= GATHERED_BYTES_MAX);
        }
        writer.shutdown().await.unwrap();
    };
    let driven = tokio::spawn(gathering.drive(conversation));

    let mut received = Vec::new();
    far.read_to_end(&mut received).await.unwrap();
    assert!(received == sent);
    driven.await.unwrap().unwrap();
}

#[tokio::test]
async fn a_write_that_fails_ends_the_conversation() {
    let (near, far) = duplex(1000);
    drop(far);
    let gathering = Gathering::new(Box::new(near));
    let mut writer = gathering.clone();
    let conversation = async move {
        writer.write_all(b"answer").await.unwrap();
        std::future::pending::<()>().await;
    };
    assert_eq!(gathering.drive(conversation).await.unwrap_err().kind(), io::ErrorKind::BrokenPipe);
}

#[tokio::test]
async fn a_turn_reads_only_a_part_of_what_has_arrived() {
    let (mut client, server) = duplex(4 * TURN_BYTES);
    client.write_all(&vec![0; 4 * TURN_BYTES]).await.unwrap();
    let mut gathering = Gathering::new(Box::new(server));
    let driver = gathering.clone();
    let mut turns = Vec::new();
    let conversation = std::future::poll_fn(|context| {
        let mut bytes = 0;
        while let Poll::Ready(read) = pin!(gathering.read(&mut [0; 4096])).poll(context) {
            bytes += read.unwrap();
        }
        turns.push(bytes);
        if turns.iter().sum::<usize>() == 4 * TURN_BYTES { Poll::Ready(()) } else { Poll::Pending }
    });
    driver.drive(conversation).await.unwrap();
    assert_eq!(turns, [TURN_BYTES; 4]);
}
