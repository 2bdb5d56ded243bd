//! Reads events from the store.
//!
//! The range of many watches together may have keys that the gateway's key may not read. The store then passes over
//! these, and says in the same answer which keys the gateway may read. A batch serves only watches within those keys,
//! so a watch whose right is taken away ends before it misses an event.
//!
//! A member of etcd hands each event to its watches as it applies it. A gateway reads events afterwards, so a
//! compaction may come first. The events for watches that are running are therefore read with [`Reach::Retained`].

use super::batch::{Batch, Needs, Omissions, size};
use super::wanted::Wanted;
use crate::backend::{Backend, BackendError};
use crate::long::{Pool, SHORT_BYTES_MAX, Share};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use synod_etcd::{Answer, Error, Event, EventsRequest, EventsResponse, KeyRights, Operation, Position, Revision};
use synod_kernel::Seq;
use tokio::time::timeout;

/// Bytes of events after which a batch takes only those of a revision that watches need in one message.
const UNSIFTED_BYTES_MAX: usize = 16 << 20;
/// How long one read may take.
const TIMEOUT: Duration = Duration::from_secs(7);

/// Reads events with the gateway's own key.
pub(crate) struct Reader {
    pub(super) backend: Backend,
    /// For a revision whose events take several answers. All of them are needed at once.
    long_answers: Pool,
    /// Whether the gateway's key was restricted when the store last told. That decides which read is tried first.
    is_restricted: AtomicBool,
    /// Whether the store was below the level for [`Reach::Retained`] when it last told.
    is_below_level: AtomicBool,
}

/// How far back events may be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reach {
    /// To the latest compaction. As in etcd, no watch may begin before that.
    Uncompacted,
    /// As far as the store still has all events, compacted or not. Below level 4 it shows no compacted events.
    Retained,
}

/// One answer of the store.
pub(super) struct Piece {
    pub(super) response: EventsResponse,
    /// The events of other keys are left out. `None` if no keys are left out.
    pub(super) readable: Option<KeyRights>,
    seq: Seq,
}

/// The events of whole revisions, and the state from which they were read.
pub(super) struct Fetched {
    pub(super) batch: Batch,
    /// The revision of the store.
    pub(super) revision: Revision,
    pub(super) seq: Seq,
}

/// Why there is no batch.
#[derive(Clone, Copy, Debug)]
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

/// The pieces of a batch that were read so far.
#[derive(Default)]
struct Gathered {
    events: Vec<Event>,
    bytes: usize,
    share: Share,
    readable: Option<KeyRights>,
    omissions: Option<Omissions>,
}

impl Reader {
    pub(crate) fn new(backend: Backend, long_answers: Pool) -> Self {
        Self { backend, long_answers, is_restricted: AtomicBool::new(false), is_below_level: AtomicBool::new(false) }
    }

    /// Reads the events of whole revisions from `from` on. `needs` says what to keep of a very long revision; without
    /// any, that is too large.
    pub(super) async fn fetch(
        &self,
        from: Revision,
        wanted: Wanted,
        reach: Reach,
        needs: impl Fn() -> Option<Needs>,
    ) -> Result<Fetched, NoBatch> {
        let mut position = Position::first(from);
        let mut gathered = Gathered::default();
        loop {
            let Piece { mut response, readable, seq } = self.piece(position, &wanted, reach).await?;
            let is_continuation = position.index > 0;
            if is_continuation && readable != gathered.readable {
                // The parts of this revision are about different keys, so it is read anew.
                position = Position::first(from);
                gathered = Gathered::default();
                continue;
            }
            gathered.readable = readable;
            if gathered.omissions.is_none() && gathered.bytes > UNSIFTED_BYTES_MAX {
                gathered.omissions = Some(Omissions::new(needs().ok_or(NoBatch::TooLarge)?));
            }
            if let Some(omissions) = &mut gathered.omissions {
                response.events = response.events.iter().filter_map(|event| omissions.sift(event)).collect();
            }

            let more = response.events.iter().map(size).sum::<usize>();
            gathered.bytes += more;
            // The message for a client needs as much again.
            if is_continuation && !self.long_answers.could_hold(2 * gathered.bytes) {
                return Err(NoBatch::TooLarge);
            }
            if is_continuation && gathered.bytes > SHORT_BYTES_MAX {
                self.long_answers.add(&mut gathered.share, more).map_err(|_| NoBatch::NoMemory)?;
            }
            gathered.events.extend(response.events);

            position = response.next;
            // A batch ends only between two revisions, because a watch knows its place only by a revision.
            if position.index == 0 {
                let mut batch = Batch::new(wanted, from..position.revision, gathered.events, gathered.share);
                batch.readable = gathered.readable;
                batch.omissions = gathered.omissions;
                return Ok(Fetched { batch, revision: response.revision, seq });
            }
        }
    }

    /// Asks the store once for the events from a position on.
    pub(super) async fn piece(&self, from: Position, wanted: &Wanted, reach: Reach) -> Result<Piece, NoBatch> {
        let request = EventsRequest { range: wanted.range.clone(), from, prev_kv: wanted.prev_kv };
        let answered = match reach {
            Reach::Uncompacted => self.ask_for_uncompacted(request).await?,
            Reach::Retained => self.ask_for_retained(request).await?,
        };
        match answered {
            (Answer::Events(response), seq) => Ok(Piece { response, readable: None, seq }),
            (Answer::ReadableEvents { response, prefixes }, seq) => {
                Ok(Piece { response, readable: Some(KeyRights::to_read(&prefixes)), seq })
            }
            (Answer::EventsCompacted { compact_revision, .. }, _) => Err(NoBatch::Compacted(compact_revision)),
            (Answer::Refused(Error::AnswerTooLarge), _) => Err(NoBatch::TooLarge),
            _ => Err(NoBatch::Unanswered(BackendError::NotUnderstood)),
        }
    }

    /// Asks the store for its revision.
    pub(super) async fn revision(&self) -> Result<(Revision, Seq), NoBatch> {
        match self.ask(Operation::Status).await? {
            (Answer::Status { revision, .. }, seq) => Ok((revision, seq)),
            _ => Err(NoBatch::Unanswered(BackendError::NotUnderstood)),
        }
    }

    /// Asks a store that was below the level only when it matters, because its level may have been raised since.
    async fn ask_for_retained(&self, request: EventsRequest) -> Result<(Answer, Seq), NoBatch> {
        if self.is_below_level.load(Ordering::Relaxed) {
            let answered = self.ask_for_uncompacted(request.clone()).await?;
            if !matches!(answered, (Answer::EventsCompacted { .. }, _)) {
                return Ok(answered);
            }
        }
        let answered = self.ask(Operation::RetainedEvents(request.clone())).await?;
        let is_below_level = answered.0 == Answer::Refused(Error::Malformed);
        self.is_below_level.store(is_below_level, Ordering::Relaxed);
        if is_below_level { self.ask_for_uncompacted(request).await } else { Ok(answered) }
    }

    /// Asks in the way that suited the gateway's key last, and in the other way if that is refused.
    async fn ask_for_uncompacted(&self, request: EventsRequest) -> Result<(Answer, Seq), NoBatch> {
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
        let answer = timeout(TIMEOUT, self.backend.store.read(operation)).await.unwrap_or(Err(BackendError::Unknown));
        answer.map_err(NoBatch::Unanswered)
    }
}

#[cfg(test)]
mod tests;
