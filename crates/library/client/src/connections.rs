//! The connections of a client to the replicas of one epoch, and the task that notices when that epoch has ended.

use super::announcement::Announcement;
use super::changes::Changes;
use super::options::ClientOptions;
use super::replies::{Evidence, Heard, Replies};
use super::suspension::Suspension;
use super::wrong_answers::WrongAnswers;
use std::sync::Arc;
use std::time::Duration;
use synod_folders::ClientFolder;
use synod_kernel::change::Chain;
use synod_kernel::descriptor::Cluster;
use synod_kernel::frame::Header;
use synod_kernel::{Address, Epoch, Membership, ReplicaId, SessionId};
use synod_net::metrics::Metrics;
use synod_net::transport::{
    Connectivity, Dialer, MAX_CLIENT_REPLY, Origin, SendQueue, TlsIdentity, dial_until_finished,
};
use synod_net::verify::{BatchVerifier, CountedVerifier, Remembering};
use tokio::sync::{Notify, Semaphore, mpsc};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

/// Replies that wait for the worker, at most; beyond that the connections are not read.
const HEARD_MAX: usize = 256;
/// How many verified signatures are remembered. A client has few batches in flight, each with one signature per
/// replica.
const SIGNATURES_REMEMBERED: usize = 512;
/// How long connecting may take before a client asks whether the cluster has changed.
const CONNECTING: Duration = Duration::from_millis(200);
/// The pause before it asks again, the first time and at most.
const PAUSE: (Duration, Duration) = (Duration::from_millis(25), Duration::from_secs(2));
/// How long replicas have to answer that.
const ANSWER_MAX: Duration = Duration::from_secs(3);

/// Whether a client checks the signatures of replies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Proofs {
    Checked,
    Unchecked,
}

/// What the handles of a client see of its epoch.
#[derive(Clone, Debug)]
pub(super) struct Current {
    pub(super) cluster: Arc<Cluster>,
    /// The descriptors up to that of `cluster`.
    pub(super) chain: Arc<Chain>,
    pub(super) connectivity: Connectivity,
    pub(super) changes: Changes,
    pub(super) suspension: Suspension,
    pub(super) wrong_answers: WrongAnswers,
}

impl Current {
    /// Whether a strong quorum refuses the client's transport key.
    pub(super) fn is_shut_out(&self) -> bool {
        self.connectivity.refusals() >= self.cluster.scope().membership.strong()
    }
}

/// How many connections a client has made to each replica of its epoch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Dials {
    /// The epoch. The counts of each begin at zero.
    pub epoch: Epoch,
    /// Its replicas.
    pub members: Membership,
    /// A count for each of them, in their order.
    pub counts: Vec<u64>,
}

/// The connections to the replicas of one epoch. They are kept up until this is dropped.
pub(super) struct Connections {
    pub(super) current: Current,
    pub(super) header: Header,
    pub(super) announcement: Announcement,
    pub(super) origins: Vec<Arc<Origin>>,
    pub(super) heard: mpsc::Receiver<Heard>,
    _tasks: JoinSet<()>,
}

impl Connections {
    /// Connects to the replicas of the newest epoch in the folder.
    pub(super) fn open(
        folder: &ClientFolder,
        options: &ClientOptions,
        proofs: Proofs,
        session: SessionId,
        metrics: &Arc<Metrics>,
    ) -> Self {
        let cluster = folder.cluster().clone();
        let scope = *cluster.scope();
        let limits = &options.limits;
        let protocol = cluster.contents().protocol.number();
        let (sender, heard) = mpsc::channel(HEARD_MAX);
        let later_epoch = Arc::new(Notify::new());
        let header = Header { domain: scope.domain, protocol };
        let changes = Changes::new(header, scope.membership);
        let connectivity = Connectivity::new(&scope.membership);
        let evidence = match proofs {
            Proofs::Checked => {
                let verifier = CountedVerifier::new(BatchVerifier::new(&cluster), metrics);
                Evidence::Signature(Arc::new(Remembering::new(verifier, SIGNATURES_REMEMBERED)))
            }
            Proofs::Unchecked => Evidence::Connection,
        };
        let mut tasks = JoinSet::new();
        tasks.spawn(watch_epoch(folder.clone(), connectivity.clone(), later_epoch.clone(), sender.clone()));
        let suspension = Suspension::new(&scope.membership);
        let replies = Replies {
            scope,
            protocol,
            evidence,
            heard: sender,
            changes: changes.clone(),
            suspension: suspension.clone(),
            later_epoch,
        };
        let mut origins = Vec::new();
        let announcement = Announcement::new(header, session);
        let identity = TlsIdentity::new(folder.transport());
        for (id, entry) in (0..).map(ReplicaId::new).zip(&cluster.contents().replicas) {
            let origin = Arc::new(Origin::new(
                Address::Replica(id),
                Arc::new(SendQueue::dropping(limits.client_queue_bytes, limits.client_queue_frames)),
                Arc::new(Semaphore::new(0)),
                metrics.peer(Address::Replica(id)),
            ));
            origins.push(origin.clone());
            let announcement = announcement.clone();
            let changes = changes.clone();
            let queue = origin.queue.clone();
            let suspension = suspension.clone();
            tasks.spawn(dial_until_finished(Dialer {
                id,
                address: entry.address.clone(),
                source: None,
                tls: identity.client(entry.transport_key),
                limits: limits.clone(),
                origin,
                backlog_max: usize::MAX,
                frame_max: MAX_CLIENT_REPLY,
                sink: replies.clone(),
                connectivity: connectivity.clone(),
                on_up: move || {
                    announcement.say(&queue);
                    changes.on_up(id, &queue);
                    // On a new connection a replica speaks up only if the client is suspended, so its old word must not
                    // stay.
                    suspension.hear(id, false);
                },
            }));
        }
        let chain = Arc::new(folder.chain().clone());
        let markers = options.remembers_wrong_answers.then(|| folder.path());
        let wrong_answers = WrongAnswers::new(cluster.clone(), markers);
        let current = Current { cluster, chain, connectivity, changes, suspension, wrong_answers };
        Self { current, header, announcement, origins, heard, _tasks: tasks }
    }
}

/// Asks for the proof of a later epoch when a replica has named one, and while too few replicas are connected.
async fn watch_epoch(
    folder: ClientFolder,
    connectivity: Connectivity,
    later_epoch: Arc<Notify>,
    heard: mpsc::Sender<Heard>,
) {
    let quorum = folder.cluster().scope().membership.strong();
    let mut links = connectivity.subscribe();
    let _ = timeout(CONNECTING, connectivity.wait_for_outbound(quorum)).await;
    let mut pause = PAUSE.0;
    loop {
        let cause = async {
            tokio::select! {
                () = later_epoch.notified() => {}
                _ = links.wait_for(|links| links.iter().filter(|link| link.outbound).count() < quorum) => {}
            }
        };
        let begun = tokio::time::Instant::now();
        cause.await;
        // After a quiet time this is a new cause, which should not inherit the long pause of the last one.
        if begun.elapsed() > PAUSE.1 {
            pause = PAUSE.0;
        }
        // A frame that names an epoch proves nothing, so the client moves on only with a chain that it has verified.
        let followed = folder.clone().catch_up(ANSWER_MAX).await;
        if followed.chain().epoch() > folder.chain().epoch() {
            // Sending fails only when the client has ended.
            return drop(heard.send(Heard::Epoch(Box::new(followed))).await);
        }
        sleep(pause).await;
        pause = (2 * pause).min(PAUSE.1);
    }
}
