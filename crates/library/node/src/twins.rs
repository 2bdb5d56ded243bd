//! Notices when two processes run with the key of one replica, because a copy of its folder was started.
//!
//! Together they contradict themselves like a Byzantine replica, so their operator has to know soon. Each process draws
//! a number at its start, and tells it to every replica that it connects to. A replica keeps only the newest connection
//! of each other one, so two processes with one key connect in turn, and a number comes back that another one had
//! replaced. A process that was started anew never brings back an old number.
//!
//! Whoever notices it tells the process that has just connected. Nobody believes a single replica: f+1 have to say so.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use synod_kernel::{Membership, ReplicaId};

/// Processes of each replica that are remembered, at most.
const PROCESSES_MAX: usize = 8;
/// How long it counts that somebody has noticed it. Two processes take turns more often than that.
const REMEMBERED: Duration = Duration::from_secs(20);

/// The processes of the other replicas, and what they say of this one.
#[derive(Debug)]
pub(crate) struct Twins {
    /// The number of this process.
    own: u64,
    /// How many others have to say that this replica runs twice.
    weak_quorum: usize,
    state: Mutex<State>,
}

/// At most one entry for each other replica.
#[derive(Debug, Default)]
struct State {
    /// The numbers of its processes, with the one last that has connected last.
    processes: BTreeMap<ReplicaId, VecDeque<u64>>,
    /// When it was last seen to run twice.
    seen: BTreeMap<ReplicaId, Instant>,
    /// When it has last said that this replica runs twice.
    told: BTreeMap<ReplicaId, Instant>,
}

impl Twins {
    /// Draws the number of this process.
    pub(crate) fn new(membership: &Membership) -> Self {
        // Without randomness, processes on different machines hardly have the same id.
        let own = getrandom::u64().unwrap_or_else(|_| u64::from(std::process::id()));
        Self { own, weak_quorum: membership.weak(), state: Mutex::default() }
    }

    /// The number that this process tells the others.
    pub(crate) fn own(&self) -> u64 {
        self.own
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A process of another replica has connected. Returns whether it has to be told that it is not the only one.
    pub(crate) fn meet(&self, replica: ReplicaId, process: u64, now: Instant) -> bool {
        let mut state = self.state();
        let processes = state.processes.entry(replica).or_default();
        if processes.back() == Some(&process) {
            return false;
        }
        let known = processes.len();
        processes.retain(|other| *other != process);
        let is_back = processes.len() < known;
        processes.push_back(process);
        if processes.len() > PROCESSES_MAX {
            processes.pop_front();
        }
        if is_back && !is_recent(state.seen.insert(replica, now), now) {
            tracing::warn!(
                "replica {replica} runs twice: two processes with its key connect in turn; together they contradict \
                 themselves as a Byzantine replica does, so one of them has to end"
            );
        }
        is_back
    }

    /// Another replica says that this one runs twice.
    pub(crate) fn hear(&self, from: ReplicaId, now: Instant) {
        let was_known = self.is_known(now);
        self.state().told.insert(from, now);
        if !was_known && self.is_known(now) {
            tracing::error!(
                "another process runs with the key of this replica, as {} others say; end one of the two, and start \
                 the other one again",
                self.weak_quorum
            );
        }
    }

    /// Whether this replica runs twice, as far as a correct one has noticed lately.
    pub(crate) fn is_known(&self, now: Instant) -> bool {
        self.state().told.values().filter(|at| is_recent(Some(**at), now)).count() >= self.weak_quorum
    }
}

fn is_recent(at: Option<Instant>, now: Instant) -> bool {
    at.is_some_and(|at| now.saturating_duration_since(at) < REMEMBERED)
}

#[cfg(test)]
mod tests;
