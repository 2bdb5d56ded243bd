//! Asks the store for the events that the feed does not have for a watch.

use super::{Watch, Watches};
use crate::api::etcdserverpb as pb;
use crate::backend::{BackendError, LONGEST_PAUSE};
use crate::responses::refused;
use crate::watches::batch::{Needs, Wanted, hull};
use crate::watches::delivery::Delivery;
use crate::watches::feed::{NoBatch, Piece};
use std::time::Duration;
use synod_etcd::{Error, Event, Position, Revision};
use tokio::time::{Instant, sleep};
use tonic::Status;

/// How long the store is asked again for one part of a revision, while the other watches of the stream wait.
const PART_TIMEOUT: Duration = Duration::from_secs(30);

impl Watches {
    /// Fetches older events for one watch, and for those that can use them as well. Each has its turn.
    pub(super) async fn catch_up(&mut self, behind: &[i64]) -> Result<(), Status> {
        let turn = behind.iter().find(|id| **id > self.turn).or(behind.first());
        let Some((id, from)) = turn.and_then(|id| Some((*id, self.watches.get(id)?.next))) else { return Ok(()) };
        self.turn = id;
        let together = behind.iter().filter_map(|id| self.watches.get(id)).filter(|watch| watch.next >= from);
        let (together, own) = (together.map(|watch| &watch.wanted), self.watches[&id].wanted.clone());
        let Some(wanted) = hull(together.clone()) else { return Ok(()) };
        let needs = || (!own.reads_in_parts()).then(|| Needs::of(together.clone()));
        match self.gateway.feed.fetch(from, wanted, needs).await {
            Ok((batch, ..)) => {
                for id in behind {
                    let Some(Watch { next, wanted, .. }) = self.watches.get(id) else { continue };
                    if batch.serves(*next, wanted) {
                        self.deliver(*id, &batch).await?;
                    } else if !batch.permits(wanted) {
                        self.deny(*id, Revision::default(), &refused(Error::PermissionDenied)).await?;
                    }
                }
            }
            Err(NoBatch::Compacted(oldest)) => {
                for late in behind {
                    if *late == id || self.watches.get(late).is_some_and(|watch| watch.next < oldest) {
                        let why = pb::WatchResponse { compact_revision: oldest.get(), ..pb::WatchResponse::default() };
                        self.cancel(*late, Revision::default(), why).await?;
                    }
                }
            }
            Err(NoBatch::TooLarge | NoBatch::NoMemory) if own.reads_in_parts() => {
                // Boxed, or every stream would need the memory for this future.
                Box::pin(self.send_in_parts(id, from, &own)).await?;
            }
            Err(NoBatch::TooLarge) => self.give_up(id, &self.gateway.long_answers.is_full()).await?,
            // The next attempt is soon enough.
            Err(NoBatch::Unanswered(_) | NoBatch::NoMemory) => sleep(LONGEST_PAUSE).await,
        }
        Ok(())
    }

    /// Sends the events of one revision as fragments, while it reads them. Nothing else is sent in between, because
    /// etcd's clients join only fragments that follow each other.
    async fn send_in_parts(&mut self, watch_id: i64, revision: Revision, wanted: &Wanted) -> Result<(), Status> {
        let (header, mut position) = (Some(self.gateway.header(revision)), Position::first(revision));
        let answer = pb::WatchResponse { header, watch_id, ..pb::WatchResponse::default() };
        // A fragment waits until it is known whether it is the last one.
        let mut waiting: Option<pb::WatchResponse> = None;
        let mut deadline = Instant::now() + PART_TIMEOUT;
        while position.revision == revision {
            let is_permitted = |piece: &Piece| piece.readable.as_ref().is_none_or(|it| it.may_read(&wanted.range));
            let response = match self.gateway.feed.piece(position, wanted).await {
                Ok(piece) if is_permitted(&piece) => piece.response,
                Err(NoBatch::Unanswered(error))
                    if !matches!(error, BackendError::Behind | BackendError::ShutOut) && Instant::now() < deadline =>
                {
                    sleep(LONGEST_PAUSE).await;
                    continue;
                }
                // Clients would take any further answer for the last fragment. They watch again, and then learn why.
                _ if waiting.is_some() => {
                    return Err(Status::unavailable(
                        "synod: the rest of a revision can no longer be read; watch again",
                    ));
                }
                Ok(_) => return self.deny(watch_id, Revision::default(), &refused(Error::PermissionDenied)).await,
                Err(NoBatch::TooLarge) => return self.give_up(watch_id, &self.gateway.long_answers.is_full()).await,
                // The next turn of this watch finds the same.
                Err(NoBatch::Compacted(_) | NoBatch::NoMemory | NoBatch::Unanswered(_)) => return Ok(()),
            };
            let is_wanted = |event: &&Event| event.kv.mod_revision == revision && !wanted.without.contains(&event.kind);
            let delivery =
                Delivery { events: response.events.iter().filter(is_wanted).collect(), prev_kv: wanted.prev_kv };
            for fragment in delivery.fragments(answer.clone(), self.gateway.options.request_bytes_max) {
                if let Some(earlier) = waiting.replace(fragment) {
                    self.send_encoded(pb::WatchResponse { fragment: true, ..earlier }.into()).await?;
                }
            }
            (position, deadline) = (response.next, Instant::now() + PART_TIMEOUT);
        }
        if let Some(watch) = self.watches.get_mut(&watch_id) {
            (watch.next, watch.needs_store) = (revision.next(), false);
            watch.is_quiet &= waiting.is_none();
        }
        match waiting {
            Some(last) => self.send_encoded(last.into()).await,
            None => Ok(()),
        }
    }
}
