//! Follows the changes of keys for the gateway's own purposes.

use super::batch::{Needs, Wanted};
use super::feed::{Feed, Head, NoBatch, Registration};
use crate::responses::{refused, unanswered};
use std::sync::Arc;
use synod_etcd::{Error, Event, KeyRange, Revision};
use tokio::sync::watch;
use tonic::Status;

/// One that has come to a revision.
pub(crate) struct Follower {
    feed: Arc<Feed>,
    wanted: Wanted,
    next: Revision,
    heads: watch::Receiver<Head>,
    _registration: Registration,
}

impl Follower {
    /// One for the changes after this revision.
    pub(crate) fn new(feed: &Arc<Feed>, range: KeyRange, after: Revision) -> Result<Self, Status> {
        let wanted = Wanted::all(range);
        let registration = feed.register(wanted.clone()).ok_or_else(super::too_many)?;
        let (feed, heads) = (feed.clone(), feed.head());
        Ok(Self { feed, wanted, next: after.next(), heads, _registration: registration })
    }

    /// Waits for the next changes. `None` if some are forgotten, so that the keys have to be read again.
    pub(crate) async fn next(&mut self) -> Result<Option<Vec<Event>>, Status> {
        loop {
            let head = *self.heads.borrow_and_update();
            while self.next < head.next {
                let batch = match self.feed.batch(self.next, &self.wanted) {
                    Some(batch) => batch,
                    None => {
                        match self.feed.fetch(self.next, self.wanted.clone(), || Some(Needs::of([&self.wanted]))).await
                        {
                            Ok((batch, ..)) if batch.permits(&self.wanted) => Arc::new(batch),
                            Ok(_) => return Err(refused(Error::PermissionDenied)),
                            Err(NoBatch::Compacted(_) | NoBatch::TooLarge | NoBatch::NoMemory) => return Ok(None),
                            Err(NoBatch::Unanswered(error)) => return Err(unanswered(error)),
                        }
                    }
                };
                let events: Vec<Event> = batch.events_of(&self.wanted.range, self.next).into_iter().cloned().collect();
                self.next = batch.next;
                if !events.is_empty() {
                    return Ok(Some(events));
                }
            }
            if self.heads.changed().await.is_err() {
                return Ok(None);
            }
        }
    }
}
