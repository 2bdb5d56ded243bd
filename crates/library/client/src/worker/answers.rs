//! The worker's part for answers: it compares each with those of the other replicas, and passes it to its call.

use super::Worker;
use crate::queries::QueryAnswer;
use synod_client_logic::{ClientEffect, ClientInput};
use synod_governance::MARK;
use synod_kernel::{ReplicaId, Reply};
use synod_state::query::{NEWEST, Query, Told};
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
        self.logic.step(ClientInput::Reply { from, reply }, out);
    }

    /// Has the answers to this query compared.
    pub(super) fn expect_results(&mut self, query: &Query) {
        // Without an edition, a correct replica may be of a release that does not know every read of governance.
        let may_have_old_replicas = self.connections.current.cluster.contents().edition().is_none();
        if may_have_old_replicas && query.operations.iter().any(|operation| operation.starts_with(MARK)) {
            return;
        }
        self.comparison.expect_results(query.number, query.at);
    }

    pub(super) fn on_told(&mut self, from: ReplicaId, told: Told) {
        if told.at == Some(NEWEST) {
            self.compare_results(from, &told.clone().into());
            self.stale.hear(from, told);
            return;
        }
        let answer = QueryAnswer::from(told);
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
