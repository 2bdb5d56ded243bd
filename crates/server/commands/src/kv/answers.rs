//! `synod kv --answers`: says which replicas have given the accepted answer, and which answers were dropped.

use crate::stderr::tell;
use std::collections::BTreeMap;
use std::time::Duration;
use synod_kernel::reply::Answer;
use synod_kernel::{Membership, ReplicaId};
use tokio::sync::mpsc::Receiver;
use tokio::time::{Instant, timeout_at};

/// How long the other replicas have to answer after a result was accepted.
const STRAGGLERS: Duration = Duration::from_secs(2);

/// Waits for the answers of all replicas to the request whose answer was accepted, and prints a line for each replica.
pub(super) async fn tell_of(accepted: &Answer, mut heard: Receiver<(ReplicaId, Answer)>, members: &Membership) {
    let mut answers = BTreeMap::new();
    let deadline = Instant::now() + STRAGGLERS;
    while answers.len() < usize::from(members.size())
        && let Ok(Some((from, answer))) = timeout_at(deadline, heard.recv()).await
    {
        if answer.request == accepted.request {
            answers.insert(from, answer);
        }
    }
    for replica in members.replicas() {
        match answers.get(&replica) {
            Some(answer) if answer == accepted => tell!("replica {replica} has given the accepted answer"),
            Some(_) => tell!("replica {replica} has given ANOTHER ANSWER, which was dropped"),
            None => tell!("replica {replica} has not answered"),
        }
    }
}
