//! The worker's part for answers: it compares each with those of the other replicas, and passes it to its call.

use super::Worker;
use crate::queries::QueryAnswer;
use synod_client_logic::{ClientEffect, ClientInput};
use synod_kernel::{ReplicaId, Reply};
use synod_state::query::{NEWEST, Told};
use tokio::time::Instant;

impl Worker {
    pub(super) fn on_reply(&mut self, from: ReplicaId, reply: Reply, out: &mut Vec<ClientEffect>) {
        let outvoted = self.comparison.hear_reply(from, &reply);
        self.connections.current.wrong_answers.add(&outvoted);
        if self.receipts.would_be_spoiled_by(&reply) {
            return;
        }
        if let Some(listener) = &self.listener {
            // A listener that has left or lags misses answers.
            let _ = listener.try_send((from, *reply.answer()));
        }
        self.logic.set_time(self.began.elapsed());
        self.logic.step(ClientInput::Reply { from, reply }, out);
    }

    pub(super) fn on_told(&mut self, from: ReplicaId, told: Told) {
        if told.at == Some(NEWEST) {
            let answer = self.reads.hash(told.clone());
            self.compare_results(from, &answer);
            self.stale.hear(from, told);
            return;
        }
        let answer = self.reads.hash(told);
        self.compare_results(from, &answer);
        if let Some(query) = self.reads.hear(from, answer, Instant::now()) {
            self.query(&query);
        }
    }

    fn compare_results(&mut self, from: ReplicaId, answer: &QueryAnswer) {
        if let Some(results) = &answer.results {
            let outvoted = self.comparison.hear_results(from, answer.number, answer.at, results);
            self.connections.current.wrong_answers.add(&outvoted);
        }
    }
}
