//! Finds out whether a client may watch keys, and where the present is, with one read for many new watches.
//!
//! etcd's clients begin the watches of a stream one after the other, so it is not enough to share a read among watches
//! that wait at the same time. A read also stands for the watches that its user begins just after it. To that end it
//! asks about a range around the recent watches of that user. Only a permission is shared: a refusal always comes from
//! a read for the very range of a watch.

use super::wanted::{around, includes};
use crate::gateway::Gateway;
use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use synod_etcd::{Caller, KeyRange, Revision};
use tokio::sync::{Mutex as Turn, watch};
use tokio::time::Instant;
use tonic::{Code, Status};

/// For how long after its end a read stands for further watches.
const FRESH_FOR: Duration = Duration::from_millis(100);

/// The latest verdict for one user. Whoever holds the lock may be reading a new one.
type Latest = Arc<Turn<Option<Verdict>>>;

/// What the replicas have just said about the users who begin watches.
#[derive(Default)]
pub(crate) struct Permits {
    users: Mutex<HashMap<Option<Caller>, Latest>>,
}

/// Whether a user may read a range.
struct Verdict {
    range: KeyRange,
    /// The revision of the store if the user may, and otherwise `None`.
    allowed_at: Option<Revision>,
    told_at: Instant,
    /// Tells whether any rights have changed since the read began.
    rights: watch::Receiver<()>,
}

impl Verdict {
    fn is_fresh(&self) -> bool {
        self.told_at.elapsed() < FRESH_FOR && self.rights.has_changed().is_ok_and(|has_changed| !has_changed)
    }
}

impl Permits {
    fn latest_of(&self, caller: &Option<Caller>) -> Latest {
        let mut users = self.users.lock().unwrap_or_else(PoisonError::into_inner);
        // Only a new user makes the table grow, so that is when it is cleaned. An entry in use stays, or two watches of
        // one user would not share their read.
        if !users.contains_key(caller) {
            let is_stale =
                |latest: &Latest| latest.try_lock().is_ok_and(|it| !it.as_ref().is_some_and(Verdict::is_fresh));
            users.retain(|_, latest| Arc::strong_count(latest) > 1 || !is_stale(latest));
        }
        users.entry(caller.clone()).or_default().clone()
    }
}

impl Gateway {
    /// Checks that the caller may read a range. Returns a revision that the store had a moment ago at the earliest.
    pub(super) async fn permit_watch(&self, range: &KeyRange) -> Result<Revision, Status> {
        match self.share_permit(range).await? {
            Some(revision) => Ok(revision),
            None => self.may_read([range.clone()]).await,
        }
    }

    /// The same by a read that watches share. `None` if that read has not shown that the caller may.
    pub(super) async fn share_permit(&self, range: &KeyRange) -> Result<Option<Revision>, Status> {
        // Callers without a login share their verdicts, wherever they have come in.
        self.check_stranger().await?;
        let latest = self.permits.latest_of(&self.caller);
        // The lock is held during the read, so the other new watches of this user wait for its verdict.
        let mut latest = latest.lock().await;
        let wider = match &*latest {
            Some(verdict) if verdict.is_fresh() => match verdict.allowed_at {
                // The watches of this user have no range in common, so each asks for itself, and waits for no other.
                None => return Ok(None),
                Some(revision) if includes(&verdict.range, range) => return Ok(Some(revision)),
                Some(_) => around(&verdict.range, range),
            },
            Some(verdict) if verdict.allowed_at.is_some() && includes(&verdict.range, range) => verdict.range.clone(),
            Some(_) | None => range.clone(),
        };
        // This comes before the read, so a change of rights during the read makes the verdict stale.
        let rights = self.rights.subscribe();
        let allowed_at = match self.try_reading(wider.clone()).await {
            Ok(revision) => Some(revision),
            Err(status) if is_denial(&status) => None,
            Err(status) => return Err(status),
        };
        *latest = Some(Verdict { range: wider, allowed_at, told_at: Instant::now(), rights });
        Ok(allowed_at)
    }
}

/// Whether the replicas have decided that somebody may not do something. Otherwise they may still allow it.
pub(super) fn is_denial(status: &Status) -> bool {
    [Code::PermissionDenied, Code::Unauthenticated, Code::InvalidArgument].contains(&status.code())
}

#[cfg(test)]
mod tests;
