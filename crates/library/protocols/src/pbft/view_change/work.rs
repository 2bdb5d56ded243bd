//! The time that a primary earns by work which rightly comes before the requests that a backup waits for.
//!
//! A backup knows what a batch costs, because it does the same work. A batch earns what the backup's service takes for
//! it and half as much again, and the time to verify and to send its requests. Requests that were executed before earn
//! only the time to send them. A checkpoint earns its time while it keeps the window full.
//!
//! A faulty primary could keep every service busy with the requests of an accomplice. But a correct primary takes all
//! waiting requests into its next batch, and if they do not fit, one request of each client in turn. So a batch earns
//! nothing if it passes over the oldest request that the backup waits for (decision 0005).

use crate::clients::{Load, is_large};
use crate::pbft::replica::Replica;
use alloc::collections::BTreeSet;
use core::time::Duration;
use synod_kernel::process::Time;
use synod_kernel::{Batch, ClientId, Executed, ExecutionOutcome, Request, RequestKey, Seq};

/// The time to verify a request and to answer it.
const OF_REQUEST: Duration = Duration::from_micros(50);
/// The time to send a byte to one backup, on a link of a gigabit a second.
const OF_BYTE: Duration = Duration::from_nanos(10);
/// Small batches that a correct primary may propose after a backup has forwarded a request, and without it.
const UNDER_WAY: u64 = 2;

/// What primaries have earned.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Work {
    earned: Duration,
    /// The part of that for the task which the service has not reported yet.
    unconfirmed: Duration,
    turns: Option<Turns>,
}

/// Who has had a turn before the oldest request.
#[derive(Clone, Debug, Hash)]
struct Turns {
    before: RequestKey,
    /// How many other requests of its own client have come first.
    own: usize,
    /// The clients since the last of these.
    others: BTreeSet<ClientId>,
}

impl Work {
    /// The time that was earned since this replica has started.
    pub(crate) fn earned(&self) -> Duration {
        self.earned
    }
}

impl Replica {
    /// The clock has moved.
    pub(crate) fn pass_time(&mut self, time: Time) {
        let passed = time.now.saturating_sub(core::mem::replace(&mut self.time, time).now);
        if self.execution.executed() < self.execution.ordered() || self.speculation.is_executing() {
            self.work.unconfirmed += passed + passed / 2;
            self.work.earned += passed + passed / 2;
        } else if self.waits_for_checkpoint() {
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
        let unconfirmed = core::mem::take(&mut self.work.unconfirmed);
        let is_in_turn = self.is_in_turn(seq, batch);
        if !is_in_turn || outcomes.iter().all(|outcome| outcome.fate == ExecutionOutcome::Repeated) {
            self.work.earned -= unconfirmed;
        }
        let backups = u32::from(self.config.membership().size() - 1);
        let requests = batch.requests().iter().zip(outcomes).filter(|_| is_in_turn);
        for (request, outcome) in requests.filter(|(request, _)| !self.config.is_replicas(request.key().client)) {
            let sending = OF_BYTE * backups * u32::try_from(request.size()).unwrap_or(u32::MAX);
            self.work.earned += sending + OF_REQUEST * u32::from(outcome.fate != ExecutionOutcome::Repeated);
        }
    }

    /// Whether a correct primary could have proposed this batch while the oldest request waits.
    fn is_in_turn(&mut self, seq: Seq, batch: &Batch) -> bool {
        let Some((before, known)) = self.pace.oldest() else { return true };
        let (requests, bytes) = (batch.requests(), batch.requests().iter().map(Request::size).sum());
        let is_large = is_large(requests.len(), bytes, self.config.batch_bytes());
        let under_way = if is_large { self.config.pipeline().max(UNDER_WAY) } else { UNDER_WAY };
        if seq <= known.plus(under_way) || requests.iter().any(|request| request.key() == before) {
            return true;
        }
        let turns = self.work.turns.take().filter(|turns| turns.before == before);
        let turns = self.work.turns.insert(turns.unwrap_or(Turns { before, own: 0, others: BTreeSet::new() }));
        let mut is_fair = true;
        for client in requests.iter().map(|request| request.key().client) {
            if client == before.client {
                (turns.own, turns.others) = (turns.own + 1, BTreeSet::new());
            } else {
                is_fair &= turns.others.insert(client);
            }
        }
        is_fair && turns.own <= Load::requests_of_client(self.config.membership().size().into())
    }
}
