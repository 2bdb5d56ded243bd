//! A cluster as the parts of a [`Backend`].

use super::{Cluster, Replicas, standing};
use crate::backend::{Administration, Answered, Backend, BackendError, Health, Measured, News, Store, pause};
use bytes::Bytes;
use prometheus_client::registry::Registry;
use std::sync::Arc;
use std::time::Duration;
use synod_client::snapshot::{Download, SaveError};
use synod_etcd::{Answer, LeaseStatus, Operation, Question, Request, Revision};
use synod_governance::Registration;
use synod_governance::audit::Usage;
use synod_kernel::{Encode, Membership, Seq, plain};
use synod_net::http::SeenReplicas;
use tokio::time::timeout;

/// How long replicas have to tell the time that a lease has left.
const CLOCKS: Duration = Duration::from_secs(1);
/// How long a backup waits for a request, and for the replicas to save a checkpoint.
const BACKUP_PATIENCE: Duration = Duration::from_secs(30);

impl From<Arc<Cluster>> for Backend {
    fn from(cluster: Arc<Cluster>) -> Self {
        Self {
            identity: cluster.identity.clone(),
            store: cluster.clone(),
            health: cluster.clone(),
            news: cluster.clone(),
            administration: cluster.clone(),
            metrics: vec![cluster],
        }
    }
}

impl Store for Cluster {
    fn call(&self, request: Request) -> Answered<'_, Result<Answer, BackendError>> {
        self.cache.call(request)
    }

    fn call_stale(&self, request: Request) -> Answered<'_, Option<Answer>> {
        Box::pin(async move {
            self.replicas.check_admission().ok()?;
            let result = self.replicas.client.query_stale(request.to_bytes().into()).await?;
            let answer = Answer::parse(&result).ok()?;
            // A stale answer is not compared with the mark, because it may be old. But a cluster that has lost writes
            // is not believed at all.
            if self.is_behind() { None } else { Some(answer) }
        })
    }

    fn read(&self, operation: Operation) -> Answered<'_, Result<(Answer, Seq), BackendError>> {
        Box::pin(self.replicas.read(operation))
    }
}

impl Health for Cluster {
    fn has_quorum(&self) -> bool {
        self.replicas.has_quorum() && !self.is_behind() && !self.is_shut_out()
    }

    fn are_disks_full(&self) -> bool {
        self.replicas.presence.are_disks_full()
    }

    fn is_behind(&self) -> bool {
        self.replicas.history.begin().is_err()
    }

    fn falls_behind(&self) -> Answered<'_, ()> {
        Box::pin(self.replicas.history.falls_behind())
    }

    fn is_shut_out(&self) -> bool {
        self.replicas.client.is_shut_out()
    }

    fn gets_shut_out(&self) -> Answered<'_, ()> {
        Box::pin(self.replicas.standing.gets_shut_out())
    }
}

impl News for Cluster {
    fn tells(&self) -> bool {
        self.replicas.client.hears_of_changes()
    }

    fn wait(&self, since: Seq, quiet: u32) -> Answered<'_, ()> {
        let wait = if self.tells() { self.round } else { pause(quiet) };
        Box::pin(async move {
            // It is time to ask in either case.
            let _ = timeout(wait, self.replicas.client.changed(since)).await;
        })
    }
}

impl Administration for Cluster {
    fn is_suspended(&self) -> Answered<'_, bool> {
        Box::pin(self.replicas.standing.is_suspended(&self.replicas.client))
    }

    fn usage(&self) -> Answered<'_, Option<Usage>> {
        Box::pin(standing::usage(&self.replicas.client))
    }

    fn registration(&self) -> Answered<'_, Option<Registration>> {
        Box::pin(standing::registration(&self.replicas.client))
    }

    fn time_left(&self, lease: &LeaseStatus) -> Answered<'_, Option<Duration>> {
        let question = Bytes::from(Question::TimeLeft { id: lease.id, renewal: lease.renewal }.to_bytes());
        Box::pin(async move {
            let client = &self.replicas.client;
            let cluster = client.cluster();
            let answers = client.ask_quorum(question, CLOCKS).await.into_values();
            // After a switch the answers may be those of other replicas, of which more may lie.
            if client.cluster().epoch() != cluster.epoch() {
                return None;
            }
            vouched_time_left(answers, &cluster.scope().membership)
        })
    }

    fn has_cleaned_disks(&self) -> Answered<'_, ()> {
        Box::pin(crate::sweeper::wait_for_cleaning(&self.replicas.client))
    }

    fn back_up(&self) -> Answered<'_, Option<Result<Download, SaveError>>> {
        Box::pin(async { Some(Download::begin(&self.folder, &self.replicas.client, BACKUP_PATIENCE).await) })
    }

    fn restored_at(&self) -> Option<Revision> {
        // A restore takes its first revision and its first sequence number from the same reading of the clock.
        let origin = self.replicas.client.chain().origin()?;
        i64::try_from(origin.seq.get()).ok().map(Revision::new)
    }
}

impl Measured for Cluster {
    fn register_metrics(&self, registry: &mut Registry) {
        self.cache.register_metrics(registry);
        let Replicas { client, presence, .. } = &*self.replicas;
        presence.probes.register(registry);
        let seen = SeenReplicas {
            cluster: &client.cluster(),
            has_quorum: self.replicas.has_quorum(),
            answering: &presence.answering(),
            wrong_answers: &client.wrong_answers(),
        };
        seen.register(registry);
    }
}

/// When f+1 of these clocks have run out, as it takes to end a lease. With 2f+1 answers that lies between the times of
/// two correct replicas, and with fewer it is not below all of those. None if there are not even f+1.
fn vouched_time_left(answers: impl Iterator<Item = Bytes>, members: &Membership) -> Option<Duration> {
    let mut times: Vec<u64> = answers.filter_map(|answer| plain::decode(answer).ok()).collect();
    times.sort_unstable();
    times.get(members.weak() - 1).copied().map(Duration::from_millis)
}

#[cfg(test)]
mod tests;
