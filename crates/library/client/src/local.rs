//! The local questions of a client: the worker passes each replica's answer on, and the caller decides when it has
//! enough.

use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use synod_kernel::ReplicaId;
use synod_state::local::{LocalAnswer, LocalQuestion};
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout_at};

/// How long the other replicas have once enough have answered. A silent one delays nobody for longer.
const STRAGGLERS: Duration = Duration::from_millis(100);

/// Learns the answers, one of each replica at most. It is dropped when all that were asked have answered.
pub(super) type Caller = mpsc::UnboundedSender<(ReplicaId, Bytes)>;

/// The questions in flight. The handles bound how many callers wait.
#[derive(Default)]
pub(super) struct LocalQuestions {
    /// By their numbers, each with the replicas that have not answered.
    in_flight: BTreeMap<u64, (BTreeSet<ReplicaId>, Caller)>,
    asked: u64,
}

impl LocalQuestions {
    /// What to ask these replicas.
    pub(super) fn add(&mut self, question: Bytes, replicas: &[ReplicaId], caller: Caller) -> LocalQuestion {
        self.in_flight.retain(|_, (_, caller)| !caller.is_closed());
        self.asked += 1;
        // If nobody is asked, the caller is dropped here, so that it does not wait for its deadline.
        if !replicas.is_empty() {
            self.in_flight.insert(self.asked, (replicas.iter().copied().collect(), caller));
        }
        LocalQuestion { number: self.asked, question }
    }

    pub(super) fn hear(&mut self, from: ReplicaId, LocalAnswer { number, answer }: LocalAnswer) {
        let Some((silent, caller)) = self.in_flight.get_mut(&number) else { return };
        if silent.remove(&from)
            && let Some(answer) = answer
        {
            // The caller may have stopped waiting.
            let _ = caller.send((from, answer));
        }
        if silent.is_empty() {
            self.in_flight.remove(&number);
        }
    }
}

/// The answers that come until the deadline, or until shortly after `enough` of them have come.
pub(super) async fn gather(
    mut heard: mpsc::UnboundedReceiver<(ReplicaId, Bytes)>,
    enough: usize,
    mut deadline: Instant,
) -> BTreeMap<ReplicaId, Bytes> {
    let mut answers = BTreeMap::new();
    while let Ok(Some((from, answer))) = timeout_at(deadline, heard.recv()).await {
        answers.insert(from, answer);
        if answers.len() == enough {
            deadline = deadline.min(Instant::now() + STRAGGLERS);
        }
    }
    answers
}

#[cfg(test)]
mod tests;
