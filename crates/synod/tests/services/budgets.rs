//! What a client of a service is told when its budget is full.

use super::*;
use std::collections::BTreeSet;
use tokio::task::JoinSet;

/// Calls that are in flight together, and so share requests.
const AT_ONCE: usize = 200;
/// Far more rounds of such calls than fill the budget.
const ROUNDS_MAX: usize = 100;

#[tokio::test]
async fn a_write_beyond_the_budget_is_told_so_and_the_calls_beside_it_keep_their_answers() {
    let cluster = Cluster::of(ClusterBuilder::edition_2028(), notes);
    for operator in ["alice", "bob"] {
        let folder = home(cluster.client_folder()).join(operator);
        synod(&["client", "budget", "client", "--history-budget", "1MiB", "--dir", text(&folder)]).expect(0, &[]);
    }
    let client = cluster.client().await;
    let bundled = client.bundled();
    let mut acknowledged = BTreeSet::new();
    let mut errors = Vec::new();
    for round in 0..ROUNDS_MAX {
        let mut calls = JoinSet::new();
        for position in 0..AT_ONCE {
            let client = bundled.clone();
            let note = format!("{:0300}", round * AT_ONCE + position);
            calls.spawn(async move { client.call(Order::Write(note.clone())).await.map(|_| note) });
        }
        for called in calls.join_all().await {
            match called {
                Ok(note) => assert!(acknowledged.insert(note)),
                Err(error) => errors.push(error),
            }
        }
        if !errors.is_empty() {
            break;
        }
    }
    errors.push(client.call(Order::Write("last".to_owned())).await.unwrap_err());

    let Ok(Answer::Notes(stored)) = client.read(Order::List).await else { panic!("a read needs no budget") };
    let stored = BTreeSet::from_iter(stored);
    assert!(stored == acknowledged);
    for error in errors {
        assert_eq!(error, CallError::Failed(synod::Failure::BudgetSpent));
    }
}
