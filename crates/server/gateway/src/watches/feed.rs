//! Asks the store for the events of all watches.
//!
//! The range of all watches together may have keys that the gateway's key may not read. The store then passes over
//! these, and says in the same answer which keys the gateway may read. A batch serves only watches within those keys,
//! so a watch whose right is taken away ends before it misses an event.

use super::batch::{Batch, Needs, Omissions, Wanted, hull, size};
use crate::backend::{Answered, Backend, BackendError, LONGEST_PAUSE};
use crate::long::{Pool, SHORT_BYTES_MAX, Share};
use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use synod_etcd::{Answer, Error, EventsRequest, EventsResponse, KeyRights, Operation, Position, Revision};
use synod_kernel::Seq;
use tokio::sync::{Notify, watch};
use tokio::time::{sleep, timeout};

/// Answers that the feed keeps, at most.
const BATCHES_MAX: usize = 1024;
/// Bytes of events that it keeps, at most, besides the last answer.
const KEPT_BYTES_MAX: usize = 16 << 20;
/// Bytes of events after which a batch takes only those of a revision that watches need in one message.
const UNSIFTED_BYTES_MAX: usize = 16 << 20;
/// How long one question may take.
const TIMEOUT: Duration = Duration::from_secs(7);
/// Watches of one gateway, at most.
pub(super) const WATCHES_MAX: usize = 100_000;

/// The latest events of all watched keys.
pub(crate) struct Feed {
    backend: Arc<dyn Backend>,
    /// For a revision whose events take several answers. All of them are needed at once.
    long_answers: Pool,
    state: Mutex<State>,
    head: watch::Sender<Head>,
    /// The number of the latest question that was answered.
    answered: watch::Sender<u64>,
    hurry: Notify,
    /// Whether the gateway's key was restricted when the store last told. That decides which question is tried first.
    is_restricted: AtomicBool,
    /// Tells watches to check their rights.
    rights: Arc<watch::Sender<()>>,
}

/// How far the feed has come.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Head {
    /// The number of the latest question that was answered.
    pub(super) question: u64,
    /// The revision of the store at that time.
    pub(super) revision: Revision,
    /// The feed has all events before this revision.
    pub(super) next: Revision,
}

/// One answer of the store.
pub(super) struct Piece {
    pub(super) response: EventsResponse,
    /// The events of other keys are left out. `None` if no keys are left out.
    pub(super) readable: Option<KeyRights>,
    seq: Seq,
}

/// Why there is no batch.
#[derive(Debug)]
pub(super) enum NoBatch {
    /// Events before this revision are forgotten.
    Compacted(Revision),
    /// The events of one revision are larger than what the gateway takes.
    TooLarge,
    /// Other long answers leave no memory for them now.
    NoMemory,
    /// The store did not answer.
    Unanswered(BackendError),
}

#[derive(Default)]
struct State {
    watches: BTreeMap<u64, Wanted>,
    /// What all of them want together; `None` if that is to be found out again.
    hull: Option<Option<Wanted>>,
    /// The number of the next watch.
    next_watch: u64,
    /// The number of the latest question.
    question: u64,
    batches: VecDeque<Arc<Batch>>,
    bytes: usize,
    /// What the latest answer has said about the keys that may be read.
    readable: Option<KeyRights>,
}

/// A watch that the feed knows of, until it is dropped.
pub(super) struct Registration {
    feed: Arc<Feed>,
    watch: u64,
    /// The number of the first question that takes the watch into account.
    pub(super) question: u64,
}

impl Drop for Registration {
    fn drop(&mut self) {
        let mut state = self.feed.state();
        state.watches.remove(&self.watch);
        state.hull = None;
    }
}

impl Feed {
    pub(crate) fn new(backend: Arc<dyn Backend>, long_answers: Pool, rights: Arc<watch::Sender<()>>) -> Self {
        let (head, answered) = (watch::Sender::default(), watch::Sender::default());
        let (state, hurry, is_restricted) = (Mutex::default(), Notify::new(), AtomicBool::new(false));
        Self { backend, long_answers, state, head, answered, hurry, is_restricted, rights }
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

    /// Has these events fetched from the next question on; `None` if there are too many watches.
    pub(super) fn register(self: &Arc<Self>, wanted: Wanted) -> Option<Registration> {
        let mut state = self.state();
        if state.watches.len() >= WATCHES_MAX {
            return None;
        }
        let watch = state.next_watch;
        state.next_watch += 1;
        state.watches.insert(watch, wanted);
        state.hull = None;
        drop(state);
        Some(Registration { feed: self.clone(), watch, question: self.next_question() })
    }

    /// The number of a question that is asked after this call.
    pub(super) fn next_question(&self) -> u64 {
        let question = self.state().question + 1;
        self.hurry();
        question
    }

    /// How far the feed has come. Who waits for a change hears of revisions, but not of every question.
    pub(super) fn head(&self) -> watch::Receiver<Head> {
        self.head.subscribe()
    }

    /// Waits until a question is answered. Cancel-safe.
    pub(super) async fn answered(&self, question: u64) {
        // Fails only if the sender is gone, and `self` holds it.
        let _ = self.answered.subscribe().wait_for(|answered| *answered >= question).await;
    }

    /// The batch in which a watch continues that has come to `next`. `None` if the feed does not have it.
    pub(super) fn batch(&self, next: Revision, wanted: &Wanted) -> Option<Arc<Batch>> {
        let state = self.state();
        let index = state.batches.partition_point(|batch| batch.next <= next);
        state.batches.get(index).filter(|batch| batch.serves(next, wanted)).cloned()
    }

    /// Asks for events as long as the gateway lives, while there are watches.
    pub(crate) async fn run(&self) {
        let (mut next, mut quiet) = (None, 0);
        loop {
            let wanted = {
                let mut state = self.state();
                state.question += 1;
                let State { watches, hull: known, .. } = &mut *state;
                known.get_or_insert_with(|| hull(watches.values())).clone()
            };
            let Some(wanted) = wanted else {
                // Nobody watches. Who comes later is not interested in what happens until then.
                (next, quiet) = (None, 0);
                self.hurry.notified().await;
                continue;
            };
            let news: Answered<'_, ()> = match self.advance(next, wanted).await {
                Ok((head, seq)) => {
                    quiet = if next == Some(head.next) { quiet + 1 } else { 0 };
                    next = Some(head.next);
                    if head.next <= head.revision {
                        // There are more events than fitted into the answer.
                        continue;
                    }
                    self.backend.news(seq, quiet)
                }
                Err(NoBatch::Compacted(_) | NoBatch::TooLarge | NoBatch::NoMemory) => {
                    // The watches notice by themselves what they have missed.
                    next = None;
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

    /// Fetches what follows, or begins at the present. Returns the batch of the answer, too.
    async fn advance(&self, next: Option<Revision>, wanted: Wanted) -> Result<(Head, Seq), NoBatch> {
        let question = self.state().question;
        let (head, seq) = match next {
            None => {
                let (Answer::Status { revision, .. }, seq) = self.ask(Operation::Status).await? else {
                    return Err(odd());
                };
                (Head { question, revision, next: revision.next() }, seq)
            }
            Some(next) => {
                let needs = || Some(Needs::of(self.state().watches.values()));
                let (batch, revision, seq) = self.fetch(next, wanted, needs).await?;
                let head = Head { question, revision, next: batch.next };
                if std::mem::replace(&mut self.state().readable, batch.readable.clone()) != batch.readable {
                    self.rights.send_replace(());
                }
                if batch.next > next {
                    self.state().keep(batch);
                }
                (head, seq)
            }
        };
        // Thousands of idle watches need not know that others have begun.
        self.head.send_if_modified(|known| {
            let is_news = (known.revision, known.next) != (head.revision, head.next);
            *known = head;
            is_news
        });
        self.answered.send_replace(question);
        Ok((head, seq))
    }

    /// Asks the store for the events of whole revisions from `from` on. Returns the revision of the store, too, and the
    /// batch of the answer. `needs` says what to keep of a very long revision; without any, that is too large.
    pub(super) async fn fetch(
        &self,
        from: Revision,
        wanted: Wanted,
        needs: impl Fn() -> Option<Needs>,
    ) -> Result<(Batch, Revision, Seq), NoBatch> {
        let (mut events, mut position, mut bytes) = (Vec::new(), Position::first(from), 0);
        let (mut share, mut readable_before, mut omissions) = (Share::default(), None, None);
        loop {
            let Piece { mut response, readable, seq } = self.piece(position, &wanted).await?;
            if std::mem::replace(&mut readable_before, readable.clone()) != readable && position.index > 0 {
                // The parts of this revision are about different keys.
                (events, position, bytes) = (Vec::new(), Position::first(from), 0);
                (share, omissions) = (Share::default(), None);
                continue;
            }
            if omissions.is_none() && bytes > UNSIFTED_BYTES_MAX {
                omissions = Some(Omissions::new(needs().ok_or(NoBatch::TooLarge)?));
            }
            if let Some(omissions) = &mut omissions {
                response.events = response.events.iter().filter_map(|event| omissions.sift(event)).collect();
            }
            let more = response.events.iter().map(size).sum::<usize>();
            bytes += more;
            // The message for a client needs as much again.
            if !self.long_answers.could_hold(2 * bytes) && position.index > 0 {
                return Err(NoBatch::TooLarge);
            }
            if position.index > 0 && bytes > SHORT_BYTES_MAX {
                self.long_answers.add(&mut share, more).map_err(|_| NoBatch::NoMemory)?;
            }
            events.extend(response.events);
            position = response.next;
            if position.index == 0 {
                let mut batch = Batch::new(wanted, from..position.revision, events, share);
                (batch.readable, batch.omissions) = (readable, omissions);
                return Ok((batch, response.revision, seq));
            }
        }
    }

    /// Asks the store once for the events from a position on.
    pub(super) async fn piece(&self, from: Position, wanted: &Wanted) -> Result<Piece, NoBatch> {
        let request = EventsRequest { range: wanted.range.clone(), from, prev_kv: wanted.prev_kv };
        match self.ask_for_events(request).await? {
            (Answer::Events(response), seq) => Ok(Piece { response, readable: None, seq }),
            (Answer::ReadableEvents { response, prefixes }, seq) => {
                Ok(Piece { response, readable: Some(KeyRights::to_read(&prefixes)), seq })
            }
            (Answer::EventsCompacted { compact_revision, .. }, _) => Err(NoBatch::Compacted(compact_revision)),
            (Answer::Refused(Error::AnswerTooLarge), _) => Err(NoBatch::TooLarge),
            _ => Err(odd()),
        }
    }

    /// Asks in the way that suited the gateway's key last, and in the other way if that is refused.
    async fn ask_for_events(&self, request: EventsRequest) -> Result<(Answer, Seq), NoBatch> {
        let was_restricted = self.is_restricted.load(Ordering::Relaxed);
        let [first, second] = match was_restricted {
            true => [Operation::ReadableEvents, Operation::Events],
            false => [Operation::Events, Operation::ReadableEvents],
        };
        match self.ask(first(request.clone())).await? {
            (Answer::Refused(Error::PermissionDenied | Error::Malformed), _) => {
                self.is_restricted.store(!was_restricted, Ordering::Relaxed);
                self.ask(second(request)).await
            }
            answered => Ok(answered),
        }
    }

    async fn ask(&self, operation: Operation) -> Result<(Answer, Seq), NoBatch> {
        let answer = timeout(TIMEOUT, self.backend.read(operation)).await.unwrap_or(Err(BackendError::Unknown));
        answer.map_err(NoBatch::Unanswered)
    }
}

fn odd() -> NoBatch {
    NoBatch::Unanswered(BackendError::NotUnderstood)
}

impl State {
    fn keep(&mut self, batch: Batch) {
        self.bytes += batch.size();
        self.batches.push_back(Arc::new(batch));
        while self.batches.len() > BATCHES_MAX || (self.bytes > KEPT_BYTES_MAX && self.batches.len() > 1) {
            let oldest = self.batches.pop_front().expect("there are some");
            self.bytes -= oldest.size();
        }
    }
}
