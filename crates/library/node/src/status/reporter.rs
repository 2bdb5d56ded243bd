//! Assembles the answer to a status query.

use super::{Allowances, differences};
use crate::disk_space::DiskSpace;
use crate::twins::Twins;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};
use synod_kernel::{Address, Membership, ReplicaId, ReplicaState, Status};
use synod_net::metrics::{Metrics, PeerCounters};
use synod_net::status::{Fetched, Messages, NodeStatus, PeerLink, Queues, Syncs, Usage, Work};
use synod_net::status::{cpu_microseconds, resident_bytes};
use synod_net::transport::Connectivity;
use synod_storage::SyncCounter;
use tokio::sync::watch;

/// How old the memory usage in an answer may be. It is read from a file, and clients decide how often we are asked.
const MEMORY_AGE_MAX: Duration = Duration::from_millis(100);

/// Creates the answers. Clones share their data.
#[derive(Clone)]
pub(crate) struct StatusReporter {
    shared: Arc<Shared>,
}

/// Where the data come from.
pub(crate) struct Sources {
    pub(crate) id: ReplicaId,
    pub(crate) membership: Membership,
    pub(crate) status: watch::Receiver<Status>,
    pub(crate) connectivity: Connectivity,
    pub(crate) metrics: Arc<Metrics>,
    pub(crate) disk: Arc<DiskSpace>,
    pub(crate) allowances: Arc<Allowances>,
    /// Counts the syncs of the log.
    pub(crate) log_syncs: SyncCounter,
    /// Counts the syncs of checkpoints.
    pub(crate) checkpoint_syncs: SyncCounter,
}

struct Shared {
    sources: Sources,
    /// The counters of the other replicas.
    replicas: Vec<PeerCounters>,
    /// The counters of all clients together.
    clients: PeerCounters,
    begun: Instant,
    memory: Mutex<Memory>,
    twins: Twins,
}

/// The memory usage when it was last read.
#[derive(Default)]
struct Memory {
    read: Option<Instant>,
    bytes: Option<u64>,
}

impl StatusReporter {
    /// Starts the clock for the uptime.
    pub(crate) fn new(sources: Sources) -> Self {
        let Sources { id, connectivity, metrics, membership, .. } = &sources;
        let twins = Twins::new(membership);
        let others = (0..).map(ReplicaId::new).take(connectivity.links().len()).filter(|other| other != id);
        let replicas = others.map(|other| metrics.peer(Address::Replica(other))).collect();
        let clients = metrics.clients();
        Self {
            shared: Arc::new(Shared {
                sources,
                replicas,
                clients,
                begun: Instant::now(),
                memory: Mutex::default(),
                twins,
            }),
        }
    }

    /// The status of the protocol; if the replica diverges or runs twice, the state says so.
    pub(crate) fn protocol(&self) -> Status {
        let Sources { status, metrics, .. } = &self.shared.sources;
        let mut status = status.borrow().clone();
        // A replica that diverges keeps falling behind, and its lag must not hide the cause.
        if status.is_in_view()
            && let diverging @ ReplicaState::Diverging { .. } =
                differences::taking_part(length(metrics.recent_state_differences.get()))
        {
            status.state = diverging.to_string();
        }
        if self.twins().is_known(Instant::now()) {
            status.state = ReplicaState::RunsTwice.to_string();
        }
        status
    }

    /// The complete answer.
    pub(crate) fn report(&self) -> NodeStatus {
        NodeStatus { protocol: self.protocol(), usage: self.usage() }
    }

    /// The replica that this is the status of.
    pub(crate) fn id(&self) -> ReplicaId {
        self.shared.sources.id
    }

    /// The disk of the data folder.
    pub(crate) fn disk(&self) -> &DiskSpace {
        &self.shared.sources.disk
    }

    /// The allowances of the peers.
    pub(crate) fn allowances(&self) -> &Allowances {
        &self.shared.sources.allowances
    }

    /// How far the state is fetched.
    pub(crate) fn fetched(&self) -> Fetched {
        let metrics = &self.shared.sources.metrics;
        Fetched {
            entries: length(metrics.transfer_entries_fetched.get()),
            total: length(metrics.transfer_entries.get()),
        }
    }

    /// The processes that run with one key.
    pub(crate) fn twins(&self) -> &Twins {
        &self.shared.twins
    }

    /// The resources and counters of the process.
    pub(crate) fn usage(&self) -> Usage {
        let Shared { sources, replicas, clients, begun, memory: _, twins: _ } = &*self.shared;
        let Sources { id, connectivity, metrics, log_syncs, checkpoint_syncs, .. } = sources;
        let links = (0..).map(ReplicaId::new).zip(connectivity.links());
        let others = links.filter(|(peer, _)| peer != id);
        let log = metrics.log_syncs.get();
        Usage {
            cpu_microseconds: cpu_microseconds(),
            resident_bytes: self.resident_bytes(),
            uptime_microseconds: u64::try_from(begun.elapsed().as_micros()).unwrap_or(u64::MAX),
            syncs: Syncs { log, log_upkeep: log_syncs.get().saturating_sub(log), checkpoints: checkpoint_syncs.get() },
            executed: Work {
                batches: metrics.batches_executed.get(),
                requests: metrics.requests_executed.get(),
                operations: metrics.operations_executed.get(),
            },
            queues: Queues {
                held_effects: length(metrics.held_effects.get()),
                log: length(metrics.log_queue.get()),
                tasks: length(metrics.task_queue.get()),
                inputs: length(metrics.input_queue.get()),
            },
            rejected_frames: metrics.frames_rejected.get(),
            client_connections: length(clients.connections.get()),
            messages: Messages {
                to_replicas: replicas.iter().map(|replica| replica.frames_sent.get()).sum(),
                to_clients: clients.frames_sent.get(),
                from_clients: clients.frames_received.get(),
            },
            signatures: metrics.signatures(),
            peers: others
                .map(|(replica, link)| PeerLink { replica, inbound: link.inbound > 0, outbound: link.outbound })
                .collect(),
        }
    }

    fn resident_bytes(&self) -> Option<u64> {
        let mut memory = self.shared.memory.lock().unwrap_or_else(PoisonError::into_inner);
        if memory.read.is_none_or(|read| read.elapsed() > MEMORY_AGE_MAX) {
            *memory = Memory { read: Some(Instant::now()), bytes: resident_bytes() };
        }
        memory.bytes
    }
}

/// Converts a gauge that is never negative.
fn length(gauge: i64) -> u64 {
    u64::try_from(gauge).unwrap_or(0)
}
