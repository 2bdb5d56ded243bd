//! Gets the events that the feed does not have for a watch.

use super::{Watches, denied, hopeless};
use crate::api::etcdserverpb as pb;
use crate::backend::{BackendError, LONGEST_PAUSE};
use crate::encryption::is_unreadable;
use crate::long::Share;
use crate::responses::{refused, unanswered};
use crate::watches::delivery::Delivery;
use crate::watches::past::Hindrance;
use crate::watches::reader::{NoBatch, Piece, Reach};
use crate::watches::wanted::Wanted;
use std::time::Duration;
use synod_etcd::{Error, Event, Position, Revision};
use synod_kernel::request::MAX_RESULT_BYTES;
use tokio::task;
use tokio::time::{Instant, sleep};
use tonic::Status;

/// How long the store is asked again for one part of a revision, while the other watches of the stream wait.
const PART_TIMEOUT: Duration = Duration::from_secs(30);

impl Watches {
    /// Lets a watch wait for its next batch, while the other watches of the stream go on.
    pub(super) fn begin_catch_up(&mut self, watch_id: i64) {
        let Some(watch) = self.watches.get_mut(&watch_id) else { return };
        let past = self.gateway.past.clone();
        let next = watch.next;
        let wanted = watch.wanted.clone();
        let reach = watch.reach;
        watch.catch_up = Some(self.catch_ups.spawn(async move { (watch_id, past.wait(next, wanted, reach).await) }));
    }

    /// Goes on with a watch whose wait has ended, or cancels it.
    pub(super) async fn on_catch_up(
        &mut self,
        watch_id: i64,
        task: task::Id,
        outcome: Result<(), Hindrance>,
    ) -> Result<(), Status> {
        let Some(watch) = self.watches.get_mut(&watch_id) else { return Ok(()) };
        if watch.catch_up.take_if(|own| own.id() == task).is_none() {
            // The task has waited for an earlier watch with this id.
            return Ok(());
        }
        match outcome {
            Ok(()) => {}
            Err(Hindrance::Denied) => {
                let ending = denied(&watch.wanted, &refused(Error::PermissionDenied));
                self.tell_positions().await;
                return Err(ending);
            }
            Err(Hindrance::NoBatch(NoBatch::Compacted(oldest))) => {
                let why = pb::WatchResponse { compact_revision: oldest.get(), ..pb::WatchResponse::default() };
                self.cancel(watch_id, Revision::default(), why).await;
            }
            Err(Hindrance::NoBatch(NoBatch::TooLarge | NoBatch::NoMemory)) if watch.wanted.reads_in_parts() => {
                let revision = watch.next;
                let wanted = watch.wanted.clone();
                // Boxed, or every stream would need the memory for this future.
                Box::pin(self.send_in_parts(watch_id, revision, &wanted)).await?;
            }
            Err(Hindrance::NoBatch(NoBatch::TooLarge)) => {
                return Err(hopeless(&watch.wanted, &self.gateway.long_answers.is_full()));
            }
            // The watch waits again.
            Err(Hindrance::NoBatch(NoBatch::Unanswered(_) | NoBatch::NoMemory)) => {}
        }
        self.advance(watch_id).await
    }

    /// Sends the events of one revision as fragments, while it reads them. Nothing else is sent in between, because
    /// etcd's clients join only fragments that follow each other.
    async fn send_in_parts(&mut self, watch_id: i64, revision: Revision, wanted: &Wanted) -> Result<(), Status> {
        let header = Some(self.gateway.header(revision));
        let mut position = Position::first(revision);
        let answer = pb::WatchResponse { header, watch_id, ..pb::WatchResponse::default() };
        // A fragment waits until it is known whether it is the last one.
        let mut waiting: Option<pb::WatchResponse> = None;
        let mut deadline = Instant::now() + PART_TIMEOUT;
        let mut share = Share::default();
        while position.revision == revision {
            // The share holds this piece, and the one before it, from which a fragment waits. It is taken anew for each
            // piece, so that only a client which stops reading can be cut off for it.
            drop(share);
            let taken = self.gateway.long_answers.wait_for(2 * MAX_RESULT_BYTES).await;
            share = taken.map_err(|why| Status::unavailable(why.message()))?;
            let is_permitted = |piece: &Piece| piece.readable.as_ref().is_none_or(|it| it.may_read(&wanted.range));
            let response = match self.gateway.past.piece(position, wanted).await {
                Ok(piece) if is_permitted(&piece) => piece.response,
                Err(NoBatch::Unanswered(error))
                    if !matches!(error, BackendError::Behind | BackendError::ShutOut) && Instant::now() < deadline =>
                {
                    sleep(LONGEST_PAUSE).await;
                    continue;
                }
                Ok(_) => return Err(denied(wanted, &refused(Error::PermissionDenied))),
                Err(NoBatch::TooLarge) => return Err(hopeless(wanted, &self.gateway.long_answers.is_full())),
                // Clients would take any further answer for the last fragment. They watch again, and then learn why.
                _ if waiting.is_some() => {
                    return Err(Status::unavailable(
                        "synod: the rest of a revision can no longer be read; watch again",
                    ));
                }
                // The next turn of this watch finds the same.
                Err(NoBatch::Compacted(_) | NoBatch::NoMemory | NoBatch::Unanswered(_)) => return Ok(()),
            };
            // The last piece may go on into later revisions, which the watch gets from batches again.
            let is_wanted = |event: &&Event| event.kv.mod_revision == revision && !wanted.without.contains(&event.kind);
            let delivery =
                Delivery { events: response.events.iter().filter(is_wanted).collect(), prev_kv: wanted.prev_kv };
            if delivery.events.iter().copied().any(is_unreadable) {
                return Err(hopeless(wanted, &unanswered(BackendError::Unreadable)));
            }
            for fragment in delivery.fragments(answer.clone(), self.gateway.options.request_bytes_max) {
                if let Some(earlier) = waiting.replace(fragment) {
                    self.answers.send(pb::WatchResponse { fragment: true, ..earlier }).await;
                }
            }
            position = response.next;
            deadline = Instant::now() + PART_TIMEOUT;
        }
        if let Some(watch) = self.watches.get_mut(&watch_id) {
            watch.next = revision.next();
            watch.reach = Reach::Retained;
            watch.is_quiet &= waiting.is_none();
        }
        if let Some(last) = waiting {
            self.answers.send(last).await;
        }
        Ok(())
    }
}
