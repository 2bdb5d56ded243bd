//! The answer to a status query: the status of the protocol, and the resources and counters of its process.
//!
//! Counters start with the process and only grow, so two answers give a rate. The answer is what one replica says about
//! itself and proves nothing; only its size is guaranteed.

mod process;

pub use process::{cpu_microseconds, resident_bytes};

pub use synod_driver::disk::DiskReport;

use synod_kernel::membership::MAX_REPLICAS;
use synod_kernel::{Malformed, ReplicaId, Status, wire};

/// The complete answer of one replica.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct NodeStatus {
    /// The status of the protocol.
    pub protocol: Status,
    /// The resources and counters of its process.
    pub usage: Usage,
}

/// The resources that a process uses, and what it has done since it started.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Usage {
    /// The processor time of the process, user and system, in microseconds; `None` if the system does not report it.
    pub cpu_microseconds: Option<u64>,
    /// The resident memory of the process, in bytes; `None` if the system does not report it.
    pub resident_bytes: Option<u64>,
    /// How long the replica has been running, in microseconds.
    pub uptime_microseconds: u64,
    /// How many syncs there were.
    pub syncs: Syncs,
    /// How much was executed.
    pub executed: Work,
    /// How much work is pending.
    pub queues: Queues,
    /// Frames that did not decode or had a bad signature.
    pub rejected_frames: u64,
    /// Connections of clients that are up.
    pub client_connections: u64,
    /// How many frames were sent and received.
    pub messages: Messages,
    /// How many signatures were made and checked.
    pub signatures: Signatures,
    /// The connections with every other replica, in ascending order: at most n-1.
    pub peers: Vec<PeerLink>,
}

/// Calls of `fdatasync` and `fsync` on the data folder, each counted once. Those with which a first start creates its
/// folder and its marker are not included, because they are over before the replica runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Syncs {
    /// Syncs that made a group of records durable.
    pub log: u64,
    /// Syncs for the maintenance of the log: new segments, compaction, and recovery at the start.
    pub log_upkeep: u64,
    /// Syncs for checkpoints.
    pub checkpoints: u64,
}

impl Syncs {
    /// The sum of all three.
    pub fn total(&self) -> u64 {
        self.log.saturating_add(self.log_upkeep).saturating_add(self.checkpoints)
    }
}

/// How much was executed. Requests that a batch merely repeats are not counted again.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Work {
    /// Batches.
    pub batches: u64,
    /// Requests in these batches.
    pub requests: u64,
    /// Operations in these requests.
    pub operations: u64,
}

/// The pending work of a process, stage by stage.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Queues {
    /// Effects that wait until the log is durable.
    pub held_effects: u64,
    /// Log commands that are not yet durable.
    pub log: u64,
    /// Tasks of the service that are not yet done.
    pub tasks: u64,
    /// Verified inputs that wait for the protocol.
    pub inputs: u64,
}

/// How many frames were sent and received. A frame that is sent to three replicas counts as three.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Messages {
    /// Sent to other replicas.
    pub to_replicas: u64,
    /// Sent to clients.
    pub to_clients: u64,
    /// Received from clients.
    pub from_clients: u64,
}

/// Signatures of votes, requests and replies. Those of TLS are not included.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Signatures {
    /// Made.
    pub made: u64,
    /// Signatures that were checked. Signatures that are already known to be good are not included.
    pub checked: u64,
}

/// The two connections between this replica and another one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct PeerLink {
    /// The other replica.
    pub replica: ReplicaId,
    /// Whether its connection to us is up.
    pub inbound: bool,
    /// Whether our connection to it is up.
    pub outbound: bool,
}

wire!(struct NodeStatus { protocol, usage });
wire!(struct Syncs { log, log_upkeep, checkpoints });
wire!(struct Work { batches, requests, operations });
wire!(struct Queues { held_effects, log, tasks, inputs });
wire!(struct Messages { to_replicas, to_clients, from_clients });
wire!(struct Signatures { made, checked });
wire!(struct PeerLink { replica, inbound, outbound });
wire!(struct Usage {
    cpu_microseconds,
    resident_bytes,
    uptime_microseconds,
    syncs,
    executed,
    queues,
    rejected_frames,
    client_connections,
    messages,
    signatures,
    peers: list("peers", usize::from(MAX_REPLICAS)) => check_peers(&peers),
});

fn check_peers(peers: &[PeerLink]) -> Result<(), Malformed> {
    let ascend = peers.is_sorted_by(|one, next| one.replica < next.replica);
    if ascend { Ok(()) } else { Err(Malformed::OutOfOrder { what: "peers" }) }
}

/// What a replica says of the state that it fetches. Both numbers are 0 before the first piece, and if it fetches none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize)]
pub struct Fetched {
    /// The entries that it has.
    pub entries: u64,
    /// The entries of the whole state.
    pub total: u64,
}

wire!(struct Fetched { entries, total });

#[cfg(test)]
mod tests;
