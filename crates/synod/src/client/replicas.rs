//! What the replicas of a service say about the implementations that they run.

use super::Client;
use crate::Service;
use std::time::Duration;
use synod_kernel::process::ReplicaState;
use tokio::task::JoinSet;

/// How long the replicas have to name their implementations.
const ANSWER_MAX: Duration = Duration::from_secs(2);

/// What a replica says about itself. It proves nothing, because a faulty replica can say anything.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ReplicaReport {
    /// Its number.
    pub replica: u16,
    /// The name of its [implementation](Service::implementation); empty if it gives none.
    pub implementation: String,
    /// Whether its state differed from the others' at two or more of its last eight checkpoints.
    pub diverges: bool,
}

impl<S: Service> Client<S> {
    /// Asks each replica which implementation it runs, and whether that computes what the others do. Replicas that do
    /// not answer are left out. `synod status` shows this and much more.
    pub async fn replicas(&self) -> Vec<ReplicaReport> {
        let mut asked = JoinSet::new();
        for id in self.client.cluster().scope().membership.replicas() {
            let client = self.client.clone();
            asked.spawn(async move { Some((id, client.status(id).await.ok()?)) });
        }
        let (answers, mut names) = tokio::join!(asked.join_all(), self.client.implementations(ANSWER_MAX));
        let reports = answers.into_iter().flatten().map(|(id, status)| ReplicaReport {
            replica: id.get(),
            implementation: names.remove(&id).unwrap_or_default(),
            diverges: matches!(ReplicaState::from_word(&status.protocol.state), Some(ReplicaState::Diverging { .. })),
        });
        let mut reports: Vec<ReplicaReport> = reports.collect();
        reports.sort_by_key(|report| report.replica);
        reports
    }
}
