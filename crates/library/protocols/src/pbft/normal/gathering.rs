//! A small batch waits a moment for clients that are about to ask again (decision 0006).
//!
//! Clients that ask again as soon as they have an answer fall into groups that take turns, and each group pays for the
//! votes and syncs of a batch. If the primary waits for them once, they share one batch from then on.
//!
//! * It waits only for *regular* clients of its last batch: twice in a row they have missed at most one batch.
//! * It waits until seven eighths of them have asked again, or enough waits to be worth the votes, or a backup forwards
//!   a request, or the timer fires.
//! * The timer starts when the primary has answered all of them, or sooner if it holds a request back. After
//!   speculative answers it runs twice as long, because these clients still wait for the slowest replica.
//! * If the timer fires, it pauses: it waits for nobody during the next batches. Each wait in vain doubles the next
//!   pause, and each other one halves it. So distant clients and slow services hardly ever pay.
//! * Who is waited for misses no batch, however slow. So now and then some batches wait for nobody, and a client that
//!   takes more than twice as long as the others ceases to be regular.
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
/// Of so many batches the first few wait for nobody: one more than a prompt client needs.
const TRIAL_EVERY: u64 = 64;
/// Batches without waiting: at the start and after a wait in vain, and after many such waits.
const PAUSE_MIN: u32 = 8;
const PAUSE_MAX: u32 = 512;

/// Whom the primary waits for.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Gathering {
    /// The clients of the latest batches, each with the last one that it was in, and whether it was prompt then.
    recent: BTreeMap<Client, (Seq, bool)>,
    /// The last batch that this replica proposed.
    last: Seq,
    /// Its regular clients that have not asked again.
    awaited: BTreeSet<Client>,
    /// So many of them may stay away.
    spare: usize,
    /// Whether the timer runs.
    is_timed: bool,
    /// Batches until it waits again.
    paused: u32,
    /// The pause after the next wait in vain.
    pause: u32,
}

impl Default for Gathering {
    fn default() -> Self {
        let (recent, last, awaited) = Default::default();
        Self { recent, last, awaited, spare: 0, is_timed: false, paused: PAUSE_MIN, pause: PAUSE_MIN }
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
        if core::mem::take(&mut gathering.is_timed) {
            out.disarm(Timer::Gather);
            gathering.pause = PAUSE_MIN.max(gathering.pause / 2);
        }
        gathering.recent.retain(|_, (last, _)| last.plus(PROMPT_WITHIN) >= seq);
        // If anything is left in the queue, the batch was full.
        let may_wait =
            gathering.paused == 0 && seq.get() % TRIAL_EVERY > PROMPT_WITHIN && self.requests.queued().0 == 0;
        gathering.awaited = batch.requests().iter().map(Request::key).map(|key| (key.client, key.session)).collect();
        gathering.awaited.retain(|&client| {
            let before = gathering.recent.insert(client, (seq, gathering.recent.contains_key(&client)));
            may_wait && before.is_some_and(|(_, was_prompt)| was_prompt)
        });
        (gathering.last, gathering.spare) = (seq, gathering.awaited.len() / 8);
        gathering.paused = gathering.paused.saturating_sub(1);
    }

    /// The clients of this batch get their answers: the wait for them begins now at the latest.
    pub(crate) fn gather_answered(&mut self, seq: Seq, out: &mut Out) {
        if seq != self.gathering.last || self.gathering.is_timed {
            return;
        }
        if self.gathering.awaited.len() == 1 && self.requests.queued().0 == 0 {
            // A client that is alone needs no timer, and whoever comes next does not wait for it.
            self.gathering.awaited.clear();
        }
        self.time_gathering(out);
    }

    fn time_gathering(&mut self, out: &mut Out) {
        if self.gathering.is_waiting() && !core::mem::replace(&mut self.gathering.is_timed, true) {
            let wait = if self.gathering.last <= self.speculation.answered() { SPECULATIVE_WAIT_MAX } else { WAIT_MAX };
            out.arm(Timer::Gather, wait.min(self.config.view_timeout(0) / TIMEOUT_PARTS));
        }
    }

    /// The time for waiting is over.
    pub(crate) fn on_gather_timeout(&mut self, out: &mut Out) {
        let gathering = &mut self.gathering;
        if !core::mem::take(&mut gathering.is_timed) || !gathering.is_waiting() {
            return out.applied(Rule::IgnoreStaleTimer);
        }
        gathering.awaited.clear();
        (gathering.paused, gathering.pause) = (gathering.pause, PAUSE_MAX.min(2 * gathering.pause));
        self.propose(out);
    }
}
