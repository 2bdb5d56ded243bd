//! Reads that are not ordered see everything that was acknowledged before.

use super::{connect, count, end_all, start_all};
use crate::fixture::{Site, soon};
use bytes::Bytes;
use std::time::Duration;
use synod_client::Client;
use synod_kernel::ReplicaId;
use synod_state::local::MAX_LOCAL_BYTES;
use tokio::task::JoinSet;

/// The count, without ordering the question if that is possible.
async fn look(client: &Client) -> Option<u64> {
    let found = soon(client.query(Bytes::from_static(b"look"))).await?;
    Some(u64::from_le_bytes(found.result[..].try_into().unwrap()))
}

/// The same. Answers may fail to come in time, and then nobody is asked for a while.
async fn look_until_told(client: &Client) -> u64 {
    soon(async {
        loop {
            match look(client).await {
                Some(count) => return count,
                None => tokio::task::yield_now().await,
            }
        }
    })
    .await
}

#[tokio::test]
async fn a_query_sees_what_was_acknowledged_and_changes_nothing() {
    let site = Site::new();
    let mut running = start_all(&site);
    let client = connect(&site).await;
    for expected in 1..=20 {
        assert_eq!(count(&client).await, expected);
        assert_eq!(look_until_told(&client).await, expected);
    }
    let executed = soon(client.status(ReplicaId::new(0))).await.unwrap().usage.executed;
    assert!(executed.requests <= 20, "queries are not ordered");
    for operation in ["count", "panic"] {
        assert_eq!(soon(client.query(Bytes::from_static(operation.as_bytes()))).await, None, "it has to be ordered");
    }
    assert_eq!(look_until_told(&client).await, 20, "and is not executed otherwise");

    running.remove(0).end().unwrap();
    assert_eq!(count(&client).await, 21);
    assert_eq!(look_until_told(&client).await, 21, "without the first primary");
    end_all(running);
}

#[tokio::test]
async fn queries_beside_many_writes_are_never_behind_them() {
    let site = Site::new();
    let running = start_all(&site);
    let client = connect(&site).await;
    let mut writers = JoinSet::new();
    for _ in 0..8 {
        let client = client.clone();
        writers.spawn(async move {
            let mut answered = 0;
            for _ in 0..40 {
                let written = count(&client).await;
                if let Some(seen) = look(&client).await {
                    assert!(seen >= written, "{seen} after {written} was acknowledged");
                    answered += 1;
                }
            }
            answered
        });
    }
    let answered: u32 = writers.join_all().await.into_iter().sum();
    assert!(answered > 0, "none of the queries was answered");
    assert_eq!(look_until_told(&client).await, 320);
    end_all(running);
}

#[tokio::test]
async fn each_replica_answers_a_local_question_for_itself_and_without_a_quorum() {
    let site = Site::new();
    let running = vec![site.start(1), site.start(3)];
    let options = synod_client::ClientOptions { connect_timeout: Duration::ZERO, ..Default::default() };
    let client = Client::connect(&synod_folders::ClientFolder::open(&site.made.client).unwrap(), options).await;
    let ask = async |question: Vec<u8>| soon(client.ask_each(question.into(), Duration::from_secs(3600))).await;
    soon(async { while ask(b"a".to_vec()).await.len() < 2 {} }).await;
    // The service does not know the first, panics at the second, and answers too much to the third.
    for question in [Vec::new(), b"panic".to_vec(), vec![0; MAX_LOCAL_BYTES], vec![0; MAX_LOCAL_BYTES + 1]] {
        assert_eq!(ask(question).await, [].into());
    }
    assert_eq!(ask(b"b".to_vec()).await, [1, 3].map(|id| (ReplicaId::new(id), Bytes::from("bb"))).into());
    end_all(running);
}
