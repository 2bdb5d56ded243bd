//! A small batch waits a moment for clients that are about to ask again (decision 0006).
//!
//! Clients that ask again as soon as they have an answer fall into groups that take turns, and each group pays for the
//! votes and syncs of a batch. If the primary waits for them once, they share one batch from then on.
//!
//! * The primary waits only for *regular* clients of its last batch. A client is *prompt* if it has missed at most one
//!   batch since its last request, and regular if it has been prompt twice in a row. It never waits for the client of
//!   a replica.
//! * The primary waits until seven eighths of these clients have asked again, or the waiting requests are worth the
//!   votes, or a backup forwards a request, or the timer fires.
//! * The timer starts when the primary has answered these clients, or sooner if it holds a request back. After
//!   speculative answers the timer runs twice as long, because the clients still wait for the slowest replica.
//! * If the timer fires, the primary pauses: it waits for nobody during the next batches. Each wait in vain doubles the
//!   next pause, and each other wait halves it. So distant clients and slow services hardly ever pay.
//! * A client that is waited for misses no batch, however slow it is. So now and then some batches wait for nobody, and
//!   a client that takes more than twice as long as the others ceases to be regular.
//!
//! This decides only when a proposal leaves, so safety does not depend on it. No proposal is held for longer than the
//! timer, which is a small part of what backups grant. A faulty client can make others wait for that long.

use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::{Rule, Timer};
use alloc::collections::{BTreeMap, BTreeSet};
use core::time::Duration;
use synod_kernel::{Batch, ClientId, Request, RequestKey, Seq, SessionId};

/// Processes that share a key are clients of their own here.
type Client = (ClientId, SessionId);

/// The longest wait, and the part of the view timeout that it takes at most.
const WAIT_MAX: Duration = Duration::from_millis(8);
const TIMEOUT_PARTS: u32 = 32;
/// The longest wait after a batch that was answered speculatively.
const SPECULATIVE_WAIT_MAX: Duration = Duration::from_millis(16);
/// So many requests, or bytes, cost more than the votes of their batch. Beyond that, batches had better overlap.
const ENOUGH_REQUESTS: usize = 32;
const ENOUGH_BYTES: usize = 64 << 10;
/// A client is prompt if its last batch is at most so many before this one.
const PROMPT_WITHIN: u64 = 2;
/// Out of every so many batches, the first few wait for nobody: one batch more than a prompt client needs.
const TRIAL_EVERY: u64 = 64;
/// Batches without waiting: at the start and after a wait in vain, and after many such waits.
const PAUSE_MIN: u32 = 8;
const PAUSE_MAX: u32 = 512;

/// The last batch in which a client had a request.
#[derive(Clone, Copy, Debug, Hash)]
struct LastBatch {
    seq: Seq,
    /// Whether the client came to that batch promptly.
    was_prompt: bool,
}

/// Whom the primary waits for.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Gathering {
    /// The clients of the latest batches.
    recent: BTreeMap<Client, LastBatch>,
    /// The last batch that this replica proposed.
    last: Seq,
    /// The regular clients of that batch that have not asked again.
    awaited: BTreeSet<Client>,
    /// So many of the awaited clients may stay away.
    spare: usize,
    /// Whether the timer runs.
    is_timed: bool,
    /// The batches that are left of the pause, in which the primary waits for nobody.
    pause_left: u32,
    /// The length of the pause after the next wait in vain.
    next_pause: u32,
}

impl Default for Gathering {
    fn default() -> Self {
        Self {
            recent: BTreeMap::new(),
            last: Seq::default(),
            awaited: BTreeSet::new(),
            spare: 0,
            is_timed: false,
            pause_left: PAUSE_MIN,
            next_pause: PAUSE_MIN,
        }
    }
}

impl Gathering {
    /// This request is in the queue.
    pub(crate) fn note_queued(&mut self, key: RequestKey) {
        self.awaited.remove(&(key.client, key.session));
    }

    /// The next batch waits for nobody.
    pub(crate) fn stop_waiting(&mut self) {
        self.awaited.clear();
    }

    fn is_waiting(&self) -> bool {
        self.awaited.len() > self.spare
    }

    /// Notes the clients of a batch that was proposed at `seq`, and returns those of them that are regular.
    fn note_clients(&mut self, seq: Seq, batch: &Batch) -> BTreeSet<Client> {
        // The clients that remain are prompt if they are in this batch.
        self.recent.retain(|_, last| last.seq.plus(PROMPT_WITHIN) >= seq);
        let keys = batch.requests().iter().map(Request::key);
        let clients: BTreeSet<Client> = keys.map(|key| (key.client, key.session)).collect();
        let mut twice_prompt = BTreeSet::new();
        for client in clients {
            let is_prompt = self.recent.contains_key(&client);
            let before = self.recent.insert(client, LastBatch { seq, was_prompt: is_prompt });
            if before.is_some_and(|before| before.was_prompt) {
                twice_prompt.insert(client);
            }
        }
        twice_prompt
    }
}

impl Replica {
    /// Whether what is in the queue has to wait for more. If so, the timer runs.
    pub(super) fn waits_for_clients(&mut self, out: &mut Out) -> bool {
        let (count, bytes) = self.requests.queued();
        let is_enough = count >= ENOUGH_REQUESTS || bytes >= ENOUGH_BYTES;
        if count == 0 || is_enough || self.requests.has_large_batch(self.config.batch_bytes()) {
            return false;
        }
        self.time_gathering(out);
        self.gathering.is_waiting()
    }

    /// This replica has proposed a batch.
    pub(super) fn gather_after(&mut self, seq: Seq, batch: &Batch, out: &mut Out) {
        let gathering = &mut self.gathering;
        if gathering.is_timed {
            // The wait has ended before its timer, so it was not in vain.
            gathering.is_timed = false;
            out.disarm(Timer::Gather);
            gathering.next_pause = PAUSE_MIN.max(gathering.next_pause / 2);
        }
        gathering.last = seq;
        gathering.awaited = gathering.note_clients(seq, batch);
        // Otherwise a faulty backup could add the whole wait to every small batch.
        gathering.awaited.retain(|(client, _)| !self.config.replica_clients().contains(client));

        let is_paused = gathering.pause_left > 0;
        let is_trial = seq.get() % TRIAL_EVERY <= PROMPT_WITHIN;
        // If anything is left in the queue, the batch was full.
        let (left_in_queue, _) = self.requests.queued();
        if is_paused || is_trial || left_in_queue > 0 {
            gathering.stop_waiting();
        }
        gathering.spare = gathering.awaited.len() / 8;
        gathering.pause_left = gathering.pause_left.saturating_sub(1);
    }

    /// The clients of this batch get their answers: the wait for them begins now at the latest.
    pub(crate) fn gather_answered(&mut self, seq: Seq, out: &mut Out) {
        if seq != self.gathering.last || self.gathering.is_timed {
            return;
        }
        let (queued, _) = self.requests.queued();
        if self.gathering.awaited.len() == 1 && queued == 0 {
            // A client that is alone needs no timer, and whoever comes next does not wait for it.
            self.gathering.awaited.clear();
        }
        self.time_gathering(out);
    }

    /// Starts the timer if the primary waits for clients, unless the timer runs already.
    fn time_gathering(&mut self, out: &mut Out) {
        if !self.gathering.is_waiting() || self.gathering.is_timed {
            return;
        }
        self.gathering.is_timed = true;
        let was_answered_speculatively = self.gathering.last <= self.speculation.answered();
        let wait = if was_answered_speculatively { SPECULATIVE_WAIT_MAX } else { WAIT_MAX };
        out.arm(Timer::Gather, wait.min(self.config.view_timeout(0) / TIMEOUT_PARTS));
    }

    /// The time for waiting is over.
    pub(crate) fn on_gather_timeout(&mut self, out: &mut Out) {
        let gathering = &mut self.gathering;
        let was_timed = gathering.is_timed;
        gathering.is_timed = false;
        if !was_timed || !gathering.is_waiting() {
            out.applied(Rule::IgnoreStaleTimer);
            return;
        }
        gathering.stop_waiting();
        gathering.pause_left = gathering.next_pause;
        gathering.next_pause = PAUSE_MAX.min(2 * gathering.next_pause);
        self.propose(out);
    }
}
