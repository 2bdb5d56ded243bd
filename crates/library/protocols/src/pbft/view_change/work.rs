//! The time that a primary earns by work which rightly comes before the requests that a backup waits for.
//!
//! A backup knows what a batch costs, because it does the same work. A batch earns what the backup's service takes for
//! it and half as much again, and the time to verify and to send its requests. Requests that were executed before, or
//! are refused, earn nothing. A checkpoint earns its time while it keeps the window full.
//!
//! A faulty primary could keep every service busy with the requests of an accomplice. But a correct primary takes all
//! waiting requests into its next batch, and if they do not fit, one request of each client in turn. So a batch earns
//! nothing if it gives a client another turn while a client that the backup waits for has had none (decision 0005).
//! Neither does the checkpoint that such a batch has waited for, because the primary can fill the window at will.

use crate::clients::{Load, is_large};
use crate::pbft::replica::Replica;
use alloc::collections::BTreeSet;
use core::time::Duration;
use synod_kernel::process::Time;
use synod_kernel::{Batch, ClientId, Executed, ExecutionOutcome, Request, Seq};

/// The time to verify a request and to answer it.
const OF_REQUEST: Duration = Duration::from_micros(50);
/// The time to send a byte to one backup, on a link of a gigabit a second.
const OF_BYTE: Duration = Duration::from_nanos(10);
/// Small batches that a correct primary may propose after a backup has forwarded a request, and without it.
const UNDER_WAY: u64 = 2;

/// The time that primaries have earned.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct EarnedTime {
    earned: Duration,
    /// The part of the earned time that is taken back if the next executed batch earns nothing.
    unconfirmed: Duration,
    turns: Turns,
}

/// One round of turns.
#[derive(Clone, Debug, Default, Hash)]
struct Turns {
    /// The clients that have had their turn.
    served: BTreeSet<ClientId>,
    /// The clients that were waiting when the round began, and have not had their turn.
    owed: BTreeSet<ClientId>,
}

impl Turns {
    /// A client has a turn, while the clients in `waiting` are waiting. Returns whether that is fair.
    fn take(&mut self, client: ClientId, is_new: bool, waiting: &BTreeSet<ClientId>) -> bool {
        if self.served.is_empty() || self.served.contains(&client) && self.owed.is_empty() {
            *self = Self { served: BTreeSet::new(), owed: waiting.clone() };
        }
        // A faulty primary can repeat the old requests of the client that it passes over.
        if is_new {
            self.owed.remove(&client);
        }
        self.served.insert(client)
    }
}

/// Whether a request was neither executed before nor refused for good.
fn is_new(outcome: &Executed) -> bool {
    matches!(outcome.fate, ExecutionOutcome::Executed | ExecutionOutcome::Deferred)
}

impl EarnedTime {
    /// The time that was earned since this replica has started.
    pub(crate) fn earned(&self) -> Duration {
        self.earned
    }

    /// Another primary takes over, which owes nobody a turn yet.
    pub(crate) fn forget_turns(&mut self) {
        self.turns = Turns::default();
    }
}

impl Replica {
    /// The clock has moved.
    pub(crate) fn pass_time(&mut self, time: Time) {
        let passed = time.now.saturating_sub(core::mem::replace(&mut self.time, time).now);
        let is_executing = self.execution.executed() < self.execution.ordered() || self.speculation.is_executing();
        if is_executing {
            self.throttle.note_busy(passed);
        }
        if is_executing || self.waits_for_checkpoint() {
            self.work.unconfirmed += passed + passed / 2;
            self.work.earned += passed + passed / 2;
        }
    }

    /// Whether a checkpoint is being saved that keeps a primary which is also saving it from proposing.
    fn waits_for_checkpoint(&self) -> bool {
        let checkpoint = self.slots.low().plus(self.config.checkpoint_interval());
        self.execution.ordered() >= self.slots.high() && self.checkpoints.durable(checkpoint).is_none()
    }

    /// The service has executed a batch for the first time, be it speculatively.
    pub(crate) fn note_work(&mut self, seq: Seq, batch: &Batch, outcomes: &[Executed]) {
        self.throttle.note_executed(outcomes.len(), self.config.status_interval());
        let unconfirmed = core::mem::take(&mut self.work.unconfirmed);
        if !self.is_in_turn(seq, batch, outcomes) || !outcomes.iter().any(is_new) {
            self.work.earned -= unconfirmed;
            return;
        }
        let backups = u32::from(self.config.membership().size() - 1);
        for (request, outcome) in batch.requests().iter().zip(outcomes) {
            if is_new(outcome) && !self.config.is_replicas(request.key().client) {
                self.work.earned += OF_REQUEST + OF_BYTE * backups * u32::try_from(request.size()).unwrap_or(u32::MAX);
            }
        }
    }

    /// Whether a correct primary could have proposed this batch while the backup's requests wait.
    fn is_in_turn(&mut self, seq: Seq, batch: &Batch, outcomes: &[Executed]) -> bool {
        let bytes = batch.requests().iter().map(Request::size).sum();
        let is_large = is_large(outcomes.len(), bytes, self.config.batch_bytes());
        let under_way = if is_large { self.config.pipeline().max(UNDER_WAY) } else { UNDER_WAY };
        let (waiting, overtaken) = self.pace.pass_over(batch, |known| known.plus(under_way) < seq);
        if waiting.is_empty() {
            self.work.forget_turns();
            return true;
        }
        let turns = &mut self.work.turns;
        turns.owed.retain(|client| waiting.contains(client));
        let unfair = outcomes.iter().filter(|it| !turns.take(it.request.client, is_new(it), &waiting)).count();
        unfair == 0 && overtaken <= Load::requests_of_client(self.config.membership().size().into())
    }
}
