//! Divides the memory that a replica may use among its parts, and adds up what they can take at worst.
//!
//! The state gets its budget. Queues and caches get their full sizes if enough is left, and shrink in proportion if
//! not. What the terms of the cluster demand, such as the batches of a window, is the same at every replica.
//!
//! docs/auditing/bounds.md explains each part. The sums leave out the state, whose budget also holds its earlier
//! checkpoints and the sessions of registered clients, and the memory that the system needs for sockets and files.

use crate::replica::RESULT_BYTES_MAX;
use crate::resources::{group_memory, machine_memory};
use std::fmt;
use synod_folders::ReplicaFolder;
use synod_kernel::Membership;
use synod_kernel::descriptor::Parameters;
use synod_kernel::signature::KnownGood;
use synod_net::transport::{self, Limits};
use synod_net::verify;
use synod_state::sessions::MAX_CLIENT_BYTES;

/// States kept in addition to those of two windows, which are sealed, being saved, or saved: the current one, one that
/// is being fetched, and two that are being served. One more may be kept for each peer.
const STATES_BESIDES: u64 = 4;
/// The state gets `1 / STATE_SHARE` of the limit, unless the operator gives it a budget.
const STATE_SHARE: u64 = 4;
/// The budget of the state where the system tells of no limit.
const STATE_BYTES_UNLIMITED: u64 = 1 << 30;
/// With this many bytes besides the state, queues and caches have their full sizes.
const AMPLE_BYTES: u64 = 3 << 30;
/// Queues and caches never shrink below their full size divided by this number.
const SHRINKING_MAX: u64 = 8;
/// Replaces `SHRINKING_MAX` for the queues and caches whose lack can cost a correct client a connection or a result.
const CLIENTS_SHRINKING_MAX: usize = 4;
/// The full size of the commands that wait for the log, and of the results that wait until these are durable.
const LOG_QUEUE_BYTES: usize = 64 << 20;
const HELD_RESULT_BYTES: usize = 64 << 20;
/// A recommended memory limit is a multiple of this size.
const STEP_BYTES: u64 = 64 << 20;

/// How one replica divides its memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MemoryPlan {
    /// The bytes that the whole process may use, and who says so.
    limit: Option<(u64, Source)>,
    /// The operator's budget for the state.
    budget: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Source {
    Setting,
    Group,
    Machine,
}

impl MemoryPlan {
    /// The plan without a limit, in which everything has its full size.
    pub const UNLIMITED: Self = Self { limit: None, budget: None };

    /// The plan for the replica of a folder, which runs in this process.
    pub fn of(folder: &ReplicaFolder) -> Self {
        Self::within(folder.memory_limit(), group_memory(), machine_memory(), folder.memory_budget())
    }

    /// The plan for the least of these limits, with the operator's budget for the state if there is one.
    pub fn within(setting: Option<u64>, group: Option<u64>, machine: Option<u64>, budget: Option<u64>) -> Self {
        let limits = [(setting, Source::Setting), (group, Source::Group), (machine, Source::Machine)];
        Self { limit: limits.into_iter().filter_map(|(bytes, source)| Some((bytes?, source))).min(), budget }
    }

    /// The bytes that the whole process may use, if anything limits them.
    pub fn limit_bytes(&self) -> Option<u64> {
        self.limit.map(|(bytes, _)| bytes)
    }

    /// The budget of the state.
    pub fn state_bytes(&self) -> u64 {
        self.budget.or(self.limit_bytes().map(|limit| limit / STATE_SHARE)).unwrap_or(STATE_BYTES_UNLIMITED)
    }

    /// The size of a queue or a cache that has this size where memory is ample.
    pub fn share(&self, full: usize) -> usize {
        let left = self.limit_bytes().map_or(AMPLE_BYTES, |limit| limit.saturating_sub(self.state_bytes()));
        let left = left.clamp(AMPLE_BYTES / SHRINKING_MAX, AMPLE_BYTES);
        usize::try_from((full as u128 * u128::from(left)).div_ceil(AMPLE_BYTES.into())).unwrap_or(full)
    }

    /// The size of a queue or a cache for the connections and results of clients, given its `full` size.
    pub fn share_for_clients(&self, full: usize) -> usize {
        self.share(full).max(full / CLIENTS_SHRINKING_MAX)
    }

    /// The limits of the connections. Those with replicas keep their sizes, which a full pipeline needs.
    pub(crate) fn confine(&self, limits: &Limits) -> Limits {
        Limits {
            handshakes_max: self.share_for_clients(limits.handshakes_max),
            client_connections_max: self.share_for_clients(limits.client_connections_max),
            clients_queue_bytes: self.share_for_clients(limits.clients_queue_bytes),
            clients_budget_bytes: self.share(limits.clients_budget_bytes),
            clients_small_budget_bytes: self.share(limits.clients_small_budget_bytes),
            ..limits.clone()
        }
    }

    /// The replica takes no more inputs once this many bytes of commands wait for the log.
    pub(crate) fn log_queue_bytes(&self) -> u64 {
        self.share(LOG_QUEUE_BYTES) as u64
    }

    /// The replica takes no more results from its service once this many bytes of results wait for the log.
    pub(crate) fn held_result_bytes(&self) -> usize {
        self.share(HELD_RESULT_BYTES)
    }

    /// As [`memory_max`], for a replica with this plan.
    pub fn memory_max(
        &self,
        parameters: &Parameters,
        limits: &Limits,
        members: &Membership,
        clients: usize,
        protocol: u64,
    ) -> MemoryMax {
        let limits = self.confine(limits);
        let fetched = u64::from(members.size() - 1);
        let states = 2 * parameters.window / parameters.checkpoint_interval.max(1) + STATES_BESIDES + fetched;
        MemoryMax {
            replica_channels: transport::replicas_memory(&limits, members, parameters.frame_max(members)),
            client_channels: transport::clients_memory(&limits),
            signatures: verify::REMEMBERED as u64 * KnownGood::BYTES_EACH as u64 + verify::PARSED_KEYS_BYTES as u64,
            protocol,
            // The commands, and the buffer in which the log arranges them.
            log: 2 * self.log_queue_bytes(),
            results: (RESULT_BYTES_MAX + self.held_result_bytes()) as u64,
            sessions: clients as u64 * MAX_CLIENT_BYTES as u64 * states,
        }
    }

    /// The least limit that holds the state and the worst case besides it, which `worst` gives for each plan.
    pub fn least_limit_bytes(&self, worst: impl Fn(&Self) -> u64) -> u64 {
        // A larger limit makes the shares larger, but by less than itself, so this ends.
        let mut limit = 0;
        loop {
            let plan = Self { limit: Some((limit, Source::Setting)), ..*self };
            let needed = worst(&plan).saturating_add(plan.state_bytes());
            if needed <= limit {
                return limit;
            }
            limit = needed.checked_next_multiple_of(STEP_BYTES).unwrap_or(u64::MAX);
        }
    }
}

/// Says what the limit is, and where it comes from.
impl fmt::Display for MemoryPlan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.limit.map(|(bytes, source)| (bytes >> 20, source)) {
            Some((mebibytes, Source::Setting)) => write!(f, "`memory_limit` is {mebibytes} MiB"),
            Some((mebibytes, Source::Group)) => write!(f, "this container or service is allowed {mebibytes} MiB"),
            Some((mebibytes, Source::Machine)) => write!(f, "this machine has {mebibytes} MiB"),
            None => write!(f, "the system tells of no limit"),
        }
    }
}

/// Bytes, at most, for each part.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MemoryMax {
    /// Frames from and to other replicas.
    pub replica_channels: u64,
    /// Frames from and to clients, and connections whose handshake is not finished.
    pub client_channels: u64,
    /// Remembered signatures that need not be verified again, and parsed keys.
    pub signatures: u64,
    /// The state of the protocol.
    pub protocol: u64,
    /// Records that wait for the log.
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
        let parts = [replica_channels, client_channels, signatures, protocol, log, results, sessions];
        parts.into_iter().fold(0, u64::saturating_add)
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
    MemoryPlan::UNLIMITED.memory_max(parameters, limits, members, clients, protocol)
}

#[cfg(test)]
mod tests;
