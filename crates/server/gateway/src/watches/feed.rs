//! Reads the newest events for all watches, and keeps the last batches for a while.
//!
//! The feed makes one read at a time, and numbers its reads. So whoever needs to know the present waits for the next
//! number, and any number of such waits cost one read.

use super::batch::{Batch, Needs};
use super::reader::{Fetched, NoBatch, Reach, Reader};
use super::sleepers::{Sleeper, Sleepers};
use super::wanted::{Wanted, hull};
use crate::backend::{Answered, BackendError, LONGEST_PAUSE};
use crate::long::READING_TIME;
use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use synod_etcd::{KeyRights, Revision};
use synod_kernel::Seq;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep};

/// Batches that the feed keeps, at most.
const BATCHES_MAX: usize = 1024;
/// Bytes of events that it keeps, at most, besides the last batch.
const KEPT_BYTES_MAX: usize = 16 << 20;
/// After so many reads at the latest, the feed stops reading what only watches wanted that have ended.
const REFIT_READS: u64 = 64;
/// Watches of one gateway, at most.
pub(super) const WATCHES_MAX: usize = 100_000;

/// The latest events of all watched keys.
pub(crate) struct Feed {
    reader: Arc<Reader>,
    state: Mutex<State>,
    head: watch::Sender<Head>,
    /// The number of the latest read that has ended.
    ended: watch::Sender<u64>,
    hurry: Notify,
    /// The latest revision that the gateway has told any client.
    told: AtomicI64,
    /// Tells watches to check their rights.
    rights: Arc<watch::Sender<()>>,
}

/// How far the feed has come.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Head {
    /// The number of the latest read that has ended.
    pub(super) read: u64,
    /// The revision of the store at that time.
    pub(super) revision: Revision,
    /// The feed has all events before this revision.
    pub(super) next: Revision,
}

#[derive(Default)]
struct State {
    watches: BTreeMap<u64, Wanted>,
    /// What is read. It covers all watches, and maybe some that have ended.
    hull: Option<Wanted>,
    /// The number of the first read that has covered all of the hull.
    hull_since: u64,
    /// How many watches have ended since the hull was made to fit.
    ended_watches: usize,
    /// The number of the next watch.
    next_watch: u64,
    /// The number of the latest read that has begun.
    read: u64,
    batches: VecDeque<Arc<Batch>>,
    bytes: usize,
    /// When the last batch has come.
    kept_at: Option<Instant>,
    /// What the latest answer has said about the keys that may be read.
    readable: Option<KeyRights>,
    /// The revision at which the next batch begins. `None` while the feed looks for the present.
    next: Option<Revision>,
    /// The watches that have had all events before that revision, and wait for more.
    sleepers: Sleepers,
}

/// A watch that the feed knows of, until it is dropped.
pub(super) struct Registration {
    feed: Arc<Feed>,
    /// No other watch of the gateway ever has this number.
    pub(super) number: u64,
    /// The number of the first read that covers the watch. It may have ended long ago.
    pub(super) read: u64,
}

impl Registration {
    /// Lets a watch sleep that has had all events before `next`, and that the feed's reads cover by now. Returns false
    /// if it has to go on by itself, because it is behind the feed or because the feed may not read its keys.
    pub(super) fn sleep(&self, next: Revision, sleeper: Sleeper) -> bool {
        let state = &mut *self.feed.state();
        let range = &state.watches[&self.number].range;
        let is_permitted = state.readable.as_ref().is_none_or(|readable| readable.may_read(range));
        let may_sleep = is_permitted && state.next.is_some_and(|of_feed| of_feed <= next);
        if may_sleep {
            state.sleepers.add(range, self.number, sleeper);
        }
        may_sleep
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        let mut state = self.feed.state();
        if let Some(wanted) = state.watches.remove(&self.number) {
            state.sleepers.remove(&wanted.range, self.number);
        }
        state.ended_watches += 1;
    }
}

impl Head {
    /// Whether the feed has all events that the store had at its latest read.
    pub(super) fn is_current(self) -> bool {
        self.next > self.revision
    }
}

impl Feed {
    pub(crate) fn new(reader: Arc<Reader>, rights: Arc<watch::Sender<()>>) -> Self {
        Self {
            reader,
            state: Mutex::default(),
            head: watch::Sender::default(),
            ended: watch::Sender::default(),
            hurry: Notify::new(),
            told: AtomicI64::new(0),
            rights,
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Says that there may be events.
    pub(crate) fn hurry(&self) {
        self.hurry.notify_one();
    }

    /// How many watches there are.
    pub(crate) fn watches(&self) -> usize {
        self.state().watches.len()
    }

    /// Notes that a client is told this revision. No watch that begins at the present shows it afterwards.
    pub(crate) fn note_told(&self, revision: Revision) {
        self.told.fetch_max(revision.get(), Ordering::Relaxed);
    }

    /// The latest revision of which the gateway knows.
    pub(super) fn latest_revision(&self) -> Revision {
        let told = Revision::new(self.told.load(Ordering::Relaxed));
        told.max(self.head.borrow().revision)
    }

    /// Has these events read from now on; `None` if there are too many watches.
    pub(super) fn register(self: &Arc<Self>, wanted: Wanted) -> Option<Registration> {
        let mut state = self.state();
        if state.watches.len() >= WATCHES_MAX {
            return None;
        }
        if !state.hull.as_ref().is_some_and(|hull| hull.covers(&wanted)) {
            state.hull = hull(state.hull.iter().chain([&wanted]));
            // A read that is under way has the old hull, so only the next one covers this watch.
            state.hull_since = state.read + 1;
            self.hurry();
        }
        let number = state.next_watch;
        state.next_watch += 1;
        state.watches.insert(number, wanted);
        Some(Registration { feed: self.clone(), number, read: state.hull_since })
    }

    /// The number of a read that begins after this call.
    pub(super) fn next_read(&self) -> u64 {
        let read = self.state().read + 1;
        self.hurry();
        read
    }

    /// How far the feed has come. Who waits for a change hears of revisions, but not of every read.
    pub(super) fn head(&self) -> watch::Receiver<Head> {
        self.head.subscribe()
    }

    /// Waits until a read has ended. Cancel-safe.
    pub(super) async fn has_ended(&self, read: u64) {
        // Fails only if the sender is gone, and `self` holds it.
        let _ = self.ended.subscribe().wait_for(|ended| *ended >= read).await;
    }

    /// Waits until the feed has the events of a revision and all before it, as far as they exist and somebody watches.
    pub(crate) async fn has_passed(&self, revision: Revision) {
        while self.watches() > 0 && self.head.borrow().next <= revision {
            self.has_ended(self.next_read()).await;
            // The store may not have that revision at all, and the wait would then never end.
            if self.head.borrow().is_current() {
                return;
            }
        }
    }

    /// The batch in which a watch continues that has come to `next`. `None` if the feed does not have it.
    pub(super) fn batch(&self, next: Revision, wanted: &Wanted) -> Option<Arc<Batch>> {
        let state = self.state();
        let index = state.batches.partition_point(|batch| batch.next <= next);
        state.batches.get(index).filter(|batch| batch.serves(next, wanted)).cloned()
    }

    /// Reads events as long as the gateway lives, while there are watches.
    pub(crate) async fn run(&self) {
        // How many reads in a row have found nothing new.
        let mut quiet = 0;
        loop {
            let (read, wanted) = self.state().begin_read();
            let Some(wanted) = wanted else {
                // Nobody watches. Who comes later is not interested in what happens until then.
                quiet = 0;
                let head = *self.head.borrow();
                self.publish(Head { read, ..head });
                self.hurry.notified().await;
                continue;
            };
            let next = self.state().next;
            let news: Answered<'_, ()> = match self.advance(read, next, wanted).await {
                Ok((head, seq)) => {
                    self.publish(head);
                    quiet = if next == Some(head.next) { quiet + 1 } else { 0 };
                    if !head.is_current() {
                        // There are more events than fitted into the answer.
                        continue;
                    }
                    self.reader.backend.news.wait(seq, quiet)
                }
                Err(NoBatch::Compacted(_) | NoBatch::TooLarge | NoBatch::NoMemory) => {
                    // The watches notice by themselves what they have missed.
                    self.state().lose_track();
                    continue;
                }
                // All watches end, and none begins again.
                Err(NoBatch::Unanswered(BackendError::Behind)) => return,
                Err(NoBatch::Unanswered(error)) => {
                    tracing::debug!("no events: {error}");
                    Box::pin(sleep(LONGEST_PAUSE))
                }
            };
            tokio::select! {
                () = news => {}
                () = self.hurry.notified() => {}
            }
        }
    }

    /// Reads what follows, or begins at the present. Returns in which batch of requests the store has answered, too.
    async fn advance(&self, read: u64, next: Option<Revision>, wanted: Wanted) -> Result<(Head, Seq), NoBatch> {
        let Some(next) = next else {
            let (revision, seq) = self.reader.revision().await?;
            self.state().next = Some(revision.next());
            return Ok((Head { read, revision, next: revision.next() }, seq));
        };
        let needs = || Some(Needs::of(self.state().watches.values()));
        let Fetched { batch, revision, seq } = self.reader.fetch(next, wanted, Reach::Retained, needs).await?;
        let head = Head { read, revision, next: batch.next };
        let mut state = self.state();
        // The rights of the gateway's key have changed, and watches have to check theirs even if no event comes.
        if state.readable != batch.readable {
            state.readable = batch.readable.clone();
            self.rights.send_replace(());
            state.sleepers.wake_all(next);
        }
        // This comes before the head is published. So a watch that still sleeps then has no events before the head.
        state.wake_for(&batch, next);
        state.next = Some(batch.next);
        // A batch without revisions serves no watch, and would push out one that does.
        if batch.next > next {
            state.keep(batch);
        }
        Ok((head, seq))
    }

    /// Tells those who wait that a read has ended.
    fn publish(&self, head: Head) {
        // Thousands of idle watches need not hear of a read that has found nothing.
        self.head.send_if_modified(|known| {
            let is_news = known.revision != head.revision || known.next != head.next;
            *known = head;
            is_news
        });
        // This comes after the head, so whoever has waited for this read finds its revision there.
        self.ended.send_replace(head.read);
    }
}

impl State {
    /// Returns the number of a new read, and what it has to cover. That is `None` if nobody watches.
    fn begin_read(&mut self) -> (u64, Option<Wanted>) {
        self.read += 1;
        // To go through all watches whenever one has ended would take quadratic time.
        let is_due = self.ended_watches > 0 && self.read.is_multiple_of(REFIT_READS);
        if is_due || self.ended_watches >= self.watches.len() {
            self.ended_watches = 0;
            let fitted = hull(self.watches.values());
            if fitted != self.hull {
                self.hull = fitted;
                self.hull_since = self.read;
            }
        }
        if self.hull.is_none() {
            self.lose_track();
        }
        self.release_batches();
        (self.read, self.hull.clone())
    }

    /// Wakes the watches that a batch concerns, which begins at `from`.
    fn wake_for(&mut self, batch: &Batch, from: Revision) {
        if batch.omissions.is_some() {
            return self.sleepers.wake_all(from);
        }
        let mut work = 0;
        for key in batch.keys() {
            work += 1 + self.sleepers.wake_for(key, from);
            // From here on it costs less to let each watch look for its own events.
            if work > 2 * self.watches.len() {
                return self.sleepers.wake_all(from);
            }
        }
    }

    /// Has the feed begin anew at the present. Each watch then has to get what lies in between by itself.
    fn lose_track(&mut self) {
        if let Some(next) = self.next.take() {
            self.sleepers.wake_all(next);
        }
    }

    /// On a quiet store no later batch pushes a long one out, and other long answers may need its memory.
    fn release_batches(&mut self) {
        let is_old = self.kept_at.is_some_and(|at| at.elapsed() >= READING_TIME);
        if self.hull.is_none() || (is_old && self.bytes > KEPT_BYTES_MAX) {
            self.batches.clear();
            self.bytes = 0;
        }
    }

    fn keep(&mut self, batch: Batch) {
        self.kept_at = Some(Instant::now());
        self.bytes += batch.size();
        self.batches.push_back(Arc::new(batch));
        while self.batches.len() > BATCHES_MAX || (self.bytes > KEPT_BYTES_MAX && self.batches.len() > 1) {
            let oldest = self.batches.pop_front().expect("there are some");
            self.bytes -= oldest.size();
        }
    }
}

#[cfg(test)]
mod tests;
