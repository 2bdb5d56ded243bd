//! Queries all replicas at once, so that one that does not answer does not delay the others.

use std::io;
use std::time::Duration;
use synod_client::{Client, StatusError};
use synod_kernel::ReplicaId;
use synod_kernel::descriptor::Cluster;
use synod_net::status::{DiskReport, Fetched, NodeStatus};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

/// How often to check whether a missing connection is up.
const LOOK: Duration = Duration::from_millis(20);
/// How long to try to find out why a replica cannot be reached.
const PROBE: Duration = Duration::from_millis(500);

/// What a replica reported.
#[derive(Clone, Debug)]
pub(super) struct Said {
    /// Its status.
    pub(super) status: NodeStatus,
    /// The space on its disk; `None` if it has not said.
    pub(super) disk: Option<DiskReport>,
    /// Whether deleting keys can relieve that disk.
    pub(super) can_deletion_help: bool,
    /// Whether it is freeing space with checkpoints.
    pub(super) is_cleaning: bool,
    /// Whether it may still have a value that was erased.
    pub(super) is_erasing: bool,
    /// How far it has fetched a state.
    pub(super) fetched: Option<Fetched>,
    /// How long its answer took, by our clock.
    pub(super) took: Duration,
}

/// What a replica reported, or why it did not answer.
pub(super) type Answer = Result<Said, String>;

/// Queries every replica, and waits for `timeout` at most. The answers are in the order of the replicas.
pub(super) async fn sample(client: &Client, cluster: &Cluster, timeout: Duration) -> Vec<Answer> {
    let until = Instant::now() + timeout;
    let mut asked = JoinSet::new();
    for (id, entry) in cluster.scope().membership.replicas().zip(&cluster.contents().replicas) {
        let client = client.clone();
        let address = entry.address.clone();
        asked.spawn(async move { (id, ask(&client, id, &address, until).await) });
    }
    let mut answers: Vec<(ReplicaId, Answer)> = asked.join_all().await;
    answers.sort_unstable_by_key(|(id, _)| *id);
    answers.into_iter().map(|(_, answer)| answer).collect()
}

/// Queries one replica. Does not wait if nothing listens at its address.
async fn ask(client: &Client, id: ReplicaId, address: &str, until: Instant) -> Answer {
    let begun = Instant::now();
    let mut probed = None;
    while Instant::now() < until {
        let asked = Instant::now();
        match tokio::time::timeout_at(until, client.status(id)).await {
            Ok(Ok(status)) => {
                let took = asked.elapsed();
                let disk = client.disk(id).await;
                let can_deletion_help = client.can_deletion_help(id).await;
                let is_erasing = client.is_erasing(id).await;
                let fetched = client.fetched(id).await;
                let is_cleaning = client.is_cleaning(id).await;
                return Ok(Said { disk, can_deletion_help, is_cleaning, is_erasing, fetched, status, took });
            }
            Ok(Err(StatusError::NotConnected(_))) => {}
            Ok(Err(error @ (StatusError::NotAMember(_) | StatusError::Ended))) => return Err(error.to_string()),
            Ok(Err(StatusError::Silent { .. })) | Err(_) => {
                let waited = begun.elapsed().as_millis();
                return Err(format!("connected, but gave no answer for {waited} ms"));
            }
        }
        match &probed {
            None => probed = Some(timeout(PROBE, TcpStream::connect(address)).await.unwrap_or_else(slow).map(drop)),
            Some(Err(error)) => return Err(error.to_string()),
            Some(Ok(())) => sleep(LOOK).await,
        }
    }
    match probed {
        Some(Err(error)) => Err(error.to_string()),
        _ => Err("a process listens at this address, but it is overloaded, or of another cluster".to_owned()),
    }
}

fn slow(_: tokio::time::error::Elapsed) -> io::Result<TcpStream> {
    Err(io::Error::from(io::ErrorKind::TimedOut))
}
