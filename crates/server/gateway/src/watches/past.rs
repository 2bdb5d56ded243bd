//! Reads older events for all watches that the feed cannot serve, such as those that resume after a restart.
//!
//! One batch is read at a time, so catching up leaves the replicas to other calls, however many watches need it. Each
//! batch covers all watches that wait, and is kept for a moment for those that come a little later.
//!
//! Half of the reads are for the watch that is furthest behind. It thereby reaches the others, and they go on together.
//! The other half lets a watch pass that needs little, and sees to it that none waits for ever.
//!
//! A read stops at the latest compaction, so that new watches can share it and learn whether they may begin. Only a
//! running watch that a compaction has overtaken gets a read of what the store retains.

use super::batch::{Batch, Needs};
use super::reader::{NoBatch, Piece, Reach, Reader};
use super::wanted::{Wanted, hull};
use crate::backend::{BackendError, LONGEST_PAUSE};
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use synod_etcd::{Position, Revision};
use tokio::sync::{Notify, Semaphore, oneshot};
use tokio::time::{Instant, sleep, timeout};

/// How long a batch is kept. A compaction through another gateway goes unnoticed for so long.
const KEPT_FOR: Duration = Duration::from_secs(2);
/// Batches that are kept, at most.
const BATCHES_MAX: usize = 256;
/// Bytes of events that are kept, at most, besides the last batch.
const KEPT_BYTES_MAX: usize = 32 << 20;

/// For which of the waiting watches a batch is read.
#[derive(Clone, Copy)]
enum Turn {
    FurthestBehind,
    LeastBehind,
    LongestWaiting,
}

const TURNS: [Turn; 4] = [Turn::FurthestBehind, Turn::LeastBehind, Turn::FurthestBehind, Turn::LongestWaiting];

/// The older events that watches need now.
pub(crate) struct Past {
    reader: Arc<Reader>,
    state: Mutex<State>,
    arrivals: Notify,
    /// Lets one piece of a very long revision be read at a time, for watches that read it by themselves.
    piece_turn: Semaphore,
}

/// Why a watch cannot continue.
#[derive(Clone, Copy, Debug)]
pub(super) enum Hindrance {
    /// The gateway's key may not read its keys.
    Denied,
    NoBatch(NoBatch),
}

#[derive(Default)]
struct State {
    /// In the order of their arrival. A watch waits for one batch at a time, so the limit of watches bounds them.
    waiting: Vec<Waiting>,
    /// What the watches want that the latest batch has served. They are about to wait again.
    served: Option<Wanted>,
    /// The latest batches, each with the time when it was read.
    batches: VecDeque<(Instant, Arc<Batch>)>,
    bytes: usize,
    /// The latest compaction of which the gateway knows.
    compacted: Revision,
}

/// A watch that waits for a batch.
struct Waiting {
    next: Revision,
    wanted: Wanted,
    reach: Reach,
    /// Whether its next revision was too large when it was read for other watches as well.
    is_alone: bool,
    outcome: oneshot::Sender<Result<(), Hindrance>>,
}

/// A read, and the watch whose turn it is.
struct Plan {
    from: Revision,
    own: Wanted,
    reach: Reach,
    /// What is read if other watches share the read.
    shared: Option<Wanted>,
}

impl Past {
    pub(crate) fn new(reader: Arc<Reader>) -> Self {
        Self { reader, state: Mutex::default(), arrivals: Notify::new(), piece_turn: Semaphore::new(1) }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes that the store was compacted. No batch serves a new watch that needs earlier events from now on.
    pub(crate) fn note_compaction(&self, revision: Revision) {
        self.state().note_compaction(revision);
    }

    /// The batch in which a watch continues that has come to `next`, if one was read just now.
    pub(super) fn batch(&self, next: Revision, wanted: &Wanted, reach: Reach) -> Option<Arc<Batch>> {
        self.state().batch(next, wanted, reach)
    }

    /// Waits until [`Past::batch`] has a batch for a watch. It is not handed over, because a watch whose client reads
    /// slowly would keep it in memory. So the batch may be gone again when the watch looks for it.
    pub(super) async fn wait(&self, next: Revision, wanted: Wanted, reach: Reach) -> Result<(), Hindrance> {
        let (outcome, told) = oneshot::channel();
        {
            let mut state = self.state();
            // A batch may have come since the watch has looked, and would then be read a second time.
            if state.batch(next, &wanted, reach).is_some() {
                return Ok(());
            }
            // Watches that begin and end while a read takes long must not pile up.
            if state.waiting.len() == state.waiting.capacity() {
                state.forget_ended();
            }
            state.waiting.push(Waiting { next, wanted, reach, is_alone: false, outcome });
        }
        self.arrivals.notify_one();
        told.await.unwrap_or(Err(Hindrance::NoBatch(NoBatch::Unanswered(BackendError::Unknown))))
    }

    /// Reads one piece of a very long revision for one watch, which the store has let begin.
    pub(super) async fn piece(&self, from: Position, wanted: &Wanted) -> Result<Piece, NoBatch> {
        let _turn = self.piece_turn.acquire().await;
        self.reader.piece(from, wanted, Reach::Retained).await
    }

    /// Reads batches as long as the gateway lives, while watches wait.
    pub(crate) async fn run(&self) {
        for turn in TURNS.into_iter().cycle() {
            let plan = self.next_plan(turn).await;
            let wanted = plan.shared.as_ref().unwrap_or(&plan.own).clone();
            match self.reader.fetch(plan.from, wanted, plan.reach, || self.state().needs(&plan)).await {
                Ok(fetched) => self.state().serve(&plan, fetched.batch),
                Err(why) => {
                    if let NoBatch::Unanswered(_) | NoBatch::NoMemory = why {
                        // The watch will ask again at once.
                        sleep(LONGEST_PAUSE).await;
                    }
                    self.state().fail(&plan, why);
                }
            }
        }
    }

    /// Waits until a watch needs a batch.
    async fn next_plan(&self, turn: Turn) -> Plan {
        loop {
            let has_batches = {
                let mut state = self.state();
                state.forget_old_batches();
                if let Some(plan) = state.plan(turn) {
                    return plan;
                }
                !state.batches.is_empty()
            };
            if has_batches {
                // Their memory is given back although nobody comes.
                let _ = timeout(KEPT_FOR, self.arrivals.notified()).await;
            } else {
                self.arrivals.notified().await;
            }
        }
    }
}

impl Plan {
    fn is_for(&self, watch: &Waiting) -> bool {
        watch.next == self.from && watch.wanted == self.own
    }
}

impl State {
    fn note_compaction(&mut self, revision: Revision) {
        self.compacted = self.compacted.max(revision);
    }

    fn batch(&self, next: Revision, wanted: &Wanted, reach: Reach) -> Option<Arc<Batch>> {
        if reach == Reach::Uncompacted && next < self.compacted {
            return None;
        }
        let mut recent = self.batches.iter().rev().take_while(|(read_at, _)| read_at.elapsed() < KEPT_FOR);
        recent.find(|(_, batch)| batch.serves(next, wanted)).map(|(_, batch)| batch.clone())
    }

    fn plan(&mut self, turn: Turn) -> Option<Plan> {
        self.forget_ended();
        let chosen = match turn {
            Turn::FurthestBehind => self.waiting.iter().min_by_key(|watch| watch.next),
            Turn::LeastBehind => self.waiting.iter().max_by_key(|watch| watch.next),
            Turn::LongestWaiting => self.waiting.first(),
        }?;
        let mut shared = None;
        if !chosen.is_alone {
            // A watch that is further behind cannot use this batch, so its keys would only make the read larger.
            let ahead = self.waiting.iter().filter(|watch| watch.next >= chosen.next);
            shared = hull(ahead.map(|watch| &watch.wanted).chain(&self.served));
        }
        // At the compacted revision itself, the watch would miss what its keys had before.
        let reach = if chosen.next <= self.compacted { chosen.reach } else { Reach::Uncompacted };
        Some(Plan { from: chosen.next, own: chosen.wanted.clone(), reach, shared })
    }

    /// What to keep if the first revision of a read is very long.
    fn needs(&self, plan: &Plan) -> Option<Needs> {
        if plan.own.reads_in_parts() {
            return None;
        }
        let mut needing = vec![&plan.own];
        if plan.shared.is_some() {
            let others = self.waiting.iter().filter(|watch| watch.next == plan.from);
            needing.extend(others.map(|watch| &watch.wanted));
        }
        Some(Needs::of(needing))
    }

    /// Keeps a batch, and tells the watches that can continue in it.
    fn serve(&mut self, plan: &Plan, batch: Batch) {
        let mut served = Vec::new();
        for watch in std::mem::take(&mut self.waiting) {
            if !batch.permits(&watch.wanted) {
                watch.tell(Err(Hindrance::Denied));
            } else if plan.is_for(&watch) || batch.serves(watch.next, &watch.wanted) {
                served.push(watch.wanted.clone());
                watch.tell(Ok(()));
            } else {
                self.waiting.push(watch);
            }
        }
        self.served = hull(&served);
        self.bytes += batch.size();
        self.batches.push_back((Instant::now(), Arc::new(batch)));
        self.forget_old_batches();
    }

    /// Tells the watches that a failed read concerns.
    fn fail(&mut self, plan: &Plan, why: NoBatch) {
        let is_too_much = matches!(why, NoBatch::TooLarge | NoBatch::NoMemory);
        if is_too_much && plan.shared.is_some() && !plan.own.reads_in_parts() {
            // No watch may be cancelled for the events that another one wants.
            for watch in self.waiting.iter_mut().filter(|watch| watch.next == plan.from) {
                watch.is_alone = true;
            }
            return;
        }
        if let NoBatch::Compacted(oldest) = why {
            self.note_compaction(oldest);
        }
        let is_concerned = |watch: &mut Waiting| match (why, watch.reach) {
            (NoBatch::Compacted(oldest), Reach::Uncompacted) => watch.next < oldest,
            // A running watch may read beyond a compaction, so it gives up only if a read with that reach has failed.
            (NoBatch::Compacted(_), Reach::Retained) => plan.reach == Reach::Retained && watch.next <= plan.from,
            (NoBatch::TooLarge | NoBatch::NoMemory | NoBatch::Unanswered(_), _) => plan.is_for(watch),
        };
        for watch in self.waiting.extract_if(.., is_concerned) {
            watch.tell(Err(Hindrance::NoBatch(why)));
        }
    }

    fn forget_ended(&mut self) {
        self.waiting.retain(|watch| !watch.outcome.is_closed());
    }

    fn forget_old_batches(&mut self) {
        while let Some((read_at, oldest)) = self.batches.front() {
            let is_too_much =
                self.batches.len() > BATCHES_MAX || (self.bytes > KEPT_BYTES_MAX && self.batches.len() > 1);
            if !is_too_much && read_at.elapsed() < KEPT_FOR {
                return;
            }
            self.bytes -= oldest.size();
            self.batches.pop_front();
        }
        self.served = None;
    }
}

impl Waiting {
    fn tell(self, outcome: Result<(), Hindrance>) {
        // The watch may have ended meanwhile.
        let _ = self.outcome.send(outcome);
    }
}

#[cfg(test)]
mod tests;
