//! Finds the values of a key that the history retains, as an operator can who may not read them.

use crate::audit::auditor::Auditor;
use crate::ceremony::connection::unexpected_answer;
use crate::failure::{Cause, Failure};
use bytes::Bytes;
use synod_etcd::Revision;
use synod_etcd::history::{Deed, Effect, HistoryAnswer, HistoryError, HistoryRequest, Place, Revised, Undo};
use synod_governance::{MAX_PREFIX_BYTES, MAX_VOTED_OPERATIONS};

/// The values that a key got up to a revision, and those after it. Erased values do not count.
#[derive(Default)]
pub(super) struct Values {
    /// The last revision whose value is to be erased.
    last: Revision,
    /// How many values the key got up to that revision.
    pub(super) count: u64,
    /// The revisions of the newest of them, as many as fit into a proposal.
    pub(super) newest: Vec<Revision>,
    /// How many values the key got afterwards and has no longer, and the revision of the newest of them.
    pub(super) later: u64,
    pub(super) newest_later: Option<Revision>,
    /// The oldest change of the key, if it has replaced a value that is retained and not listed. Such a value was
    /// written before a restore, an import or the beginning of the retention.
    pub(super) unlisted_before: Option<Revision>,
    /// The revisions of the newest and the oldest change that the history lists.
    newest_change: Option<Revision>,
    oldest_change: Option<Revision>,
    /// Whether the key got a value at the last revision, even if that is erased.
    has_last: bool,
}

impl Values {
    /// Reads the whole history of a key.
    pub(super) async fn read(auditor: &Auditor, key: &Bytes, last: Revision) -> Result<Self, Failure> {
        let mut values = Self { last, ..Self::default() };
        let mut from = None;
        loop {
            let answer = auditor.ask_store(&HistoryRequest::Key { key: key.clone(), from, with_values: false }).await?;
            let HistoryAnswer::Key { changes, next } = answer else { return Err(unexpected_answer()) };
            for change in &changes {
                values.add(change);
            }
            from = next;
            if from.is_none() {
                break;
            }
        }
        if let Some(oldest) = values.oldest_change.filter(|oldest| *oldest <= last)
            && has_value_before(auditor, key, oldest).await?
        {
            values.unlisted_before = Some(oldest);
        }
        Ok(values)
    }

    /// The revisions for the first proposal. Refuses an erasure that cannot succeed.
    pub(super) async fn to_erase(&self, auditor: &Auditor) -> Result<Vec<Revision>, Failure> {
        let refuse = |why: HistoryError| Err(Failure::new(Cause::Failed, why));
        if self.has_last && self.newest_change == Some(self.last) {
            return refuse(HistoryError::CurrentValue);
        }
        if self.has_last && self.count > 0 {
            return Ok(self.newest.clone());
        }
        if self.oldest_change.is_some_and(|oldest| oldest <= self.last) {
            return refuse(HistoryError::NoSuchValue);
        }
        // The history does not list a value that is older than the audit log, so only the store can tell.
        let floor = auditor.status(0).await?.floor;
        let is_older = floor.is_none_or(|floor| self.last.get().unsigned_abs() <= floor);
        if is_older { Ok(vec![self.last]) } else { refuse(HistoryError::NoSuchValue) }
    }

    /// Takes note of the changes of the key, from the newest to the oldest.
    fn add(&mut self, Revised { revision, deed, .. }: &Revised) {
        let is_current = self.newest_change.is_none();
        self.newest_change.get_or_insert(*revision);
        self.oldest_change = Some(*revision);
        match deed {
            Deed::Put { .. } if *revision <= self.last => {
                self.has_last |= *revision == self.last;
                self.count += 1;
                if self.newest.len() < MAX_VOTED_OPERATIONS {
                    self.newest.push(*revision);
                }
            }
            Deed::Put { .. } if !is_current => {
                self.later += 1;
                self.newest_later.get_or_insert(*revision);
            }
            Deed::Erased => self.has_last |= *revision == self.last,
            Deed::Put { .. } | Deed::Delete | Deed::Expire | Deed::LeaseEnd(_) => {}
        }
    }
}

/// Whether an undo could give the key a value back that it had before this change.
async fn has_value_before(auditor: &Auditor, key: &Bytes, change: Revision) -> Result<bool, Failure> {
    // The history lists only changes under the retention, but a preview also tells whether there is a value before
    // them. Neither a conflict nor an ended lease may hide that value.
    let undo = Undo {
        to: Revision::new(change.get() - 1),
        until: None,
        prefix: key.slice(..key.len().min(MAX_PREFIX_BYTES)),
        client: None,
        overwrites: true,
        drops_leases: true,
    };
    let mut from = Place::Keys { key: key.clone(), change: None, has_undone: false };
    loop {
        let request = HistoryRequest::Preview { undo: undo.clone(), from: Some(from) };
        let (planned, next) = match auditor.try_store(&request).await? {
            HistoryAnswer::Preview { planned, next, .. } => (planned, next),
            // The change has expired, and so has what it has replaced.
            HistoryAnswer::Refused(HistoryError::NotRetained { .. }) => return Ok(false),
            HistoryAnswer::Refused(why) => return Err(Failure::new(Cause::Failed, why)),
            _ => return Err(unexpected_answer()),
        };
        // The key serves as a prefix, so the preview may list other keys, too.
        if let Some(line) = planned.iter().find(|line| line.subject == key) {
            return Ok(line.effect == Effect::Restore);
        }
        match next {
            Some(place) if is_at(&place, key) => from = place,
            Some(_) | None => return Ok(false),
        }
    }
}

/// Whether a preview goes on with this key.
fn is_at(place: &Place, wanted: &Bytes) -> bool {
    match place {
        Place::Keys { key, .. } | Place::Changes { key, .. } | Place::EarlierChanges { key, .. } => key == wanted,
        Place::Settings { .. } | Place::Leases { .. } => false,
    }
}

#[cfg(test)]
mod tests;
