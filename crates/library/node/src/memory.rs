//! An upper bound on the memory of a replica, as a sum of parts.
//!
//! docs/reference/limits.md explains each part. Not included are the service's own data, of which there is a second
//! copy during a state transfer, and the memory that the system needs for sockets and files.

use synod_kernel::Membership;
use synod_kernel::descriptor::Parameters;
use synod_kernel::signature::KnownGood;
use synod_net::transport::{self, Limits};
use synod_net::verify;
use synod_state::MAX_BATCH_RESULTS;
use synod_state::sessions::MAX_CLIENT_BYTES;
use synod_storage::log::MAX_PENDING;

/// Batches of results between the executor and the clients' queues, at most: those that wait, and one at either end.
const RESULTS: u64 = super::replica::RESULTS_MAX as u64 + 2;
/// States kept in addition to those of two windows, which are sealed, being saved, or saved: the current one, one that
/// is being fetched, and two that are being served. One more may be kept for each peer.
const STATES_BESIDES: u64 = 4;

/// Bytes, at most, for each part.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MemoryMax {
    /// Frames from and to other replicas.
    pub replica_channels: u64,
    /// Frames from and to clients, and connections whose handshake is not finished.
    pub client_channels: u64,
    /// Remembered signatures that need not be verified again, and tables that make verifying faster.
    pub signatures: u64,
    /// The state of the protocol.
    pub protocol: u64,
    /// Records that wait for the log: new ones, and those that a compaction writes again.
    pub log: u64,
    /// Results on their way to clients.
    pub results: u64,
    /// The client sessions in all states that are kept.
    pub sessions: u64,
}

impl MemoryMax {
    /// The sum of all parts.
    pub fn total(&self) -> u64 {
        let Self { replica_channels, client_channels, signatures, protocol, log, results, sessions } = *self;
        [replica_channels, client_channels, signatures, protocol, log, results, sessions].iter().sum()
    }
}

/// The memory that a replica needs at most, in a cluster with these members and so many registered clients. The driver
/// knows no protocol, so the caller passes the bytes that the protocol needs: `pbft::memory_max` of `synod-protocols`.
pub fn memory_max(
    parameters: &Parameters,
    limits: &Limits,
    members: &Membership,
    clients: usize,
    protocol: u64,
) -> MemoryMax {
    let fetched = u64::from(members.size() - 1);
    let states = 2 * parameters.window / parameters.checkpoint_interval.max(1) + STATES_BESIDES + fetched;
    MemoryMax {
        replica_channels: transport::replicas_memory(limits, members, parameters.frame_max(members)),
        client_channels: transport::clients_memory(limits),
        signatures: verify::REMEMBERED as u64 * KnownGood::BYTES_EACH as u64 + verify::TABLES_BYTES as u64,
        protocol,
        log: protocol + MAX_PENDING as u64,
        results: RESULTS * MAX_BATCH_RESULTS as u64,
        sessions: clients as u64 * MAX_CLIENT_BYTES as u64 * states,
    }
}

#[cfg(test)]
mod tests;
