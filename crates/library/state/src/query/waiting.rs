//! The replica's side of reads that are not ordered: which state answers a read, and how long a read may wait for it.
//!
//! A read for a current state waits until everything is executed that the replica had prepared when the read came.
//! Under load the replicas then answer from different states, so clients go on to ask for one particular state. To have
//! it when they do, the last few are kept for as long as anybody asks.
//!
//! A faulty primary decides how long a prepared batch takes, and a faulty client how many reads there are. So reads
//! have a [`QueryBudget`] of their own, and each is refused after [`TIMEOUT`]. A client has a refused read ordered.
//!
//! Here is no clock and no I/O: the node and the simulator both run this code, and hand in the time.

use super::NEWEST;
use alloc::collections::{BTreeMap, VecDeque};
use alloc::vec::Vec;
use core::time::Duration;
use synod_kernel::{ClientId, Seq};

/// How long a read may wait at a replica.
pub const TIMEOUT: Duration = Duration::from_secs(1);
/// States that are kept.
const STATES_MAX: usize = 32;
/// After so many batches without a read no states are kept.
const QUIET_MAX: u32 = 256;

/// How many reads a replica holds, and their bytes. Requests have another budget, so reads never keep them out.
#[derive(Clone, Debug, Default)]
pub struct QueryBudget {
    /// The reads and the bytes of each client that has any.
    clients: BTreeMap<ClientId, (usize, usize)>,
    bytes: usize,
}

impl QueryBudget {
    /// Bytes of the reads of all clients, at most.
    pub const BYTES: usize = 32 << 20;
    /// Bytes of the reads of one client, at most.
    pub const BYTES_EACH: usize = 4 << 20;
    /// Reads of one client, at most: two for each connection that it may have.
    pub const READS_EACH: usize = 128;

    /// Charges a read of so many bytes to the budget. Returns whether it fits.
    pub fn take(&mut self, client: ClientId, bytes: usize) -> bool {
        let (reads, held) = self.clients.get(&client).copied().unwrap_or_default();
        let fits = reads < Self::READS_EACH && held + bytes <= Self::BYTES_EACH && self.bytes + bytes <= Self::BYTES;
        if fits {
            self.clients.insert(client, (reads + 1, held + bytes));
            self.bytes += bytes;
        }
        fits
    }

    /// Gives back what was charged for a read.
    pub fn give_back(&mut self, client: ClientId, bytes: usize) {
        let Some((reads, held)) = self.clients.remove(&client) else { return };
        self.bytes -= bytes;
        if reads > 1 {
            self.clients.insert(client, (reads - 1, held - bytes));
        }
    }
}

/// Which states a replica may show: those whose batches it executed because of votes that are durable.
///
/// A replica counts its own votes before they are durable. If it showed a state then, and lost power, the others could
/// decide something else there.
#[derive(Clone, Debug, Default)]
pub struct Visible {
    /// The batches that were handed to the service, each with the log commands that must be durable before it counts.
    executing: VecDeque<(Seq, u64)>,
    last: Seq,
}

impl Visible {
    /// A replica whose state is a durable checkpoint, after this batch.
    pub fn up_to(last: Seq) -> Self {
        Self { executing: VecDeque::new(), last }
    }

    /// A batch is handed to the service, after so many log commands.
    pub fn executes(&mut self, seq: Seq, position: u64) {
        self.executing.push_back((seq, position));
    }

    /// So many log commands are durable. Returns the last state that may be shown.
    pub fn durable(&mut self, durable: u64) -> Seq {
        while let Some((seq, _)) = self.executing.front().filter(|(_, position)| *position <= durable) {
            self.last = *seq;
            self.executing.pop_front();
        }
        self.last
    }
}

/// Which state a read needs, and until when.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Need {
    /// The one state that is asked for, unless any from `frontier` on will do.
    exact: Option<Seq>,
    frontier: Seq,
    /// When the read is refused.
    pub deadline: Duration,
}

impl Need {
    /// A read for the state `at` has come at `now`, to a replica with this
    /// [`frontier`](synod_kernel::Process::frontier). None if the replica cannot answer reads.
    pub fn new(at: Option<Seq>, frontier: Option<Seq>, now: Duration) -> Option<Self> {
        let frontier = frontier.map(|frontier| if at == Some(NEWEST) { Seq::default() } else { frontier })?;
        Some(Self { exact: at.filter(|at| *at != NEWEST), frontier, deadline: now.saturating_add(TIMEOUT) })
    }
}

/// The reads `R` that wait for a state `S`, and the states that may be asked for. A [`QueryBudget`] bounds the reads.
#[derive(Clone, Debug)]
pub struct Waiting<R, S> {
    reads: VecDeque<(Need, R)>,
    /// The newest is last.
    states: VecDeque<(Seq, S)>,
    executed: Seq,
    /// Batches since the last read.
    quiet: u32,
}

impl<R, S: Clone> Waiting<R, S> {
    /// No reads, at a service that has executed everything up to `executed`.
    pub fn new(executed: Seq) -> Self {
        Self { reads: VecDeque::new(), states: VecDeque::new(), executed, quiet: 0 }
    }

    /// A read has come. `state` is that of the service now.
    pub fn add(&mut self, read: R, need: Need, state: &S) {
        self.quiet = 0;
        if self.states.is_empty() {
            // No states are kept while nobody reads, so the first read has to bring one.
            self.states.push_back((self.executed, state.clone()));
        }
        self.reads.push_back((need, read));
    }

    /// The service has executed everything up to `executed`, and nothing further.
    pub fn advance(&mut self, executed: Seq, state: &S) {
        self.executed = executed;
        if self.states.is_empty() {
            return;
        }
        self.quiet += 1;
        if self.quiet > QUIET_MAX && self.reads.is_empty() {
            return self.states.clear();
        }
        if self.states.len() >= STATES_MAX {
            self.states.pop_front();
        }
        self.states.push_back((executed, state.clone()));
    }

    /// Keeps only the newest state. Reads that ask for an earlier state are refused, and ordered by their clients.
    pub fn forget_earlier(&mut self) {
        self.states.drain(..self.states.len().saturating_sub(1));
    }

    /// The state of the service was replaced by another one.
    pub fn replace(&mut self, executed: Seq, state: &S) {
        self.executed = executed;
        self.states.clear();
        if !self.reads.is_empty() {
            self.states.push_back((executed, state.clone()));
        }
    }

    /// Takes out the reads that wait no longer at `now`, when the states up to `visible` may be shown: each with the
    /// state that answers it, or with none if it is refused.
    pub fn take_ready(&mut self, visible: Seq, now: Duration) -> Vec<(R, Option<(Seq, S)>)> {
        let newest = self.states.iter().rev().find(|(seq, _)| *seq <= visible);
        let mut ready = Vec::new();
        for _ in 0..self.reads.len() {
            let Some((need, read)) = self.reads.pop_front() else { break };
            let wanted = need.exact.unwrap_or(need.frontier);
            let state = need.exact.map_or(newest, |at| self.states.iter().find(|(seq, _)| *seq == at));
            // Enough others have prepared a state that a client has reason to ask for. Perhaps a liar has named this.
            let is_far = wanted > need.frontier.max(self.executed);
            // It was executed before anybody asked, and is not kept.
            let is_gone = newest.is_some_and(|(seq, _)| *seq > wanted);
            match state.filter(|(seq, _)| (wanted..=visible).contains(seq)) {
                Some(state) => ready.push((read, Some(state.clone()))),
                None if is_far || is_gone || need.deadline <= now => ready.push((read, None)),
                None => self.reads.push_back((need, read)),
            }
        }
        ready
    }

    /// When [`Waiting::take_ready`] has to be called at the latest. None if no read waits.
    pub fn deadline(&self) -> Option<Duration> {
        self.reads.front().map(|(need, _)| need.deadline)
    }
}

#[cfg(test)]
mod tests;
