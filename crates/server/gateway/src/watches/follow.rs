//! Follows the changes of keys for the gateway's own purposes.

use super::feed::{Feed, Head, Registration};
use super::past::{Hindrance, Past};
use super::reader::{NoBatch, Reach};
use super::wanted::Wanted;
use crate::gateway::Gateway;
use crate::responses::{refused, unanswered};
use std::sync::Arc;
use synod_etcd::{Error, Event, KeyRange, Revision};
use tokio::sync::watch;
use tonic::Status;

/// One that has come to a revision.
pub(crate) struct Follower {
    feed: Arc<Feed>,
    past: Arc<Past>,
    wanted: Wanted,
    next: Revision,
    heads: watch::Receiver<Head>,
    _registration: Registration,
}

impl Follower {
    /// One for the changes after this revision.
    pub(crate) fn new(gateway: &Gateway, range: KeyRange, after: Revision) -> Result<Self, Status> {
        let wanted = Wanted::all(range);
        let registration = gateway.feed.register(wanted.clone()).ok_or_else(super::too_many)?;
        Ok(Self {
            feed: gateway.feed.clone(),
            past: gateway.past.clone(),
            wanted,
            next: after.next(),
            heads: gateway.feed.head(),
            _registration: registration,
        })
    }

    /// Waits for the next changes. `None` if some are forgotten, so that the keys have to be read again.
    pub(crate) async fn next(&mut self) -> Result<Option<Vec<Event>>, Status> {
        loop {
            let head = *self.heads.borrow_and_update();
            while self.next < head.next {
                let batch = self.feed.batch(self.next, &self.wanted);
                let Some(batch) = batch.or_else(|| self.past.batch(self.next, &self.wanted, Reach::Retained)) else {
                    match self.past.wait(self.next, self.wanted.clone(), Reach::Retained).await {
                        Ok(()) => continue,
                        Err(Hindrance::Denied) => return Err(refused(Error::PermissionDenied)),
                        Err(Hindrance::NoBatch(NoBatch::Unanswered(error))) => return Err(unanswered(error)),
                        Err(Hindrance::NoBatch(_)) => return Ok(None),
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
