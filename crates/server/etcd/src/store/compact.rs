//! Compaction.
//!
//! A compaction only sets the oldest revision that can be read. What is not needed any more is removed bit by bit, by
//! this operation and the next ones that write: they go through the changes before that revision in order, and remove
//! what each has replaced. So no operation takes long, and what is removed keeps ahead of what is written.
//! Where little is written, gateways have the rest removed by [`Operation::Sweep`](crate::Operation::Sweep).
//!
//! A change is gone through only if no gateway holds an earlier revision, which may need what the change has replaced.
//!
//! The changes of the oldest revision itself stay, for watches that begin there. But if that revision has deleted or
//! overwritten much, or has expired, a sweep goes through it, too. Otherwise a full store whose keys were all deleted
//! would stay full, and no write could bring the later revision that a further compaction needs. The module `oldest`
//! then keeps what watches need.
//!
//! Under a retention, a change is gone through only when its time has passed, too. Holds do not count then, or one
//! client could keep the history of all others from being refunded. The store is also compacted up to the history
//! that has expired, and the replicas' reports of the time have that history removed.

use super::Store;
use super::allowance::Allowance;
use crate::answer::{Answer, EventKind};
use crate::error::Error;
use crate::number::Revision;
use crate::operation::Position;
use crate::tables::{self, Change, DELETED, Totals, entry};
use crate::{MAX_VISITED, USUAL_CHANGES};

/// Changes that an operation goes through, at least, and so many more for each that it makes.
const SWEPT: usize = 4;
const SWEPT_PER_CHANGE: usize = 2;
/// The same beyond the quota, when nothing else can be written.
const SWEPT_BEYOND_QUOTA: usize = 500;
/// Changes that an operation goes through that does nothing else.
const SWEPT_MUCH: usize = 5000;
/// How often a step that removes expired history sweeps the changes of users and roles, at most.
const EXPIRED_SETTINGS_SWEEPS: usize = 16;
/// Bytes that the oldest revision has to have replaced, so that a sweep goes through its own changes.
const REPLACED_MUCH: usize = 64 << 10;

impl Store<'_, '_> {
    pub(super) fn compact(&mut self, revision: Revision) -> Result<Answer, Error> {
        let totals = &mut self.tables.totals;
        if revision <= totals.compacted {
            Err(Error::Compacted)
        } else if revision > totals.revision {
            Err(Error::FutureRevision)
        } else {
            totals.compacted = revision;
            Ok(Answer::Compact { revision: totals.revision })
        }
    }

    /// Removes some of what only revisions before the oldest one had.
    pub(super) fn sweep(&mut self) {
        let least = if self.check_quota().is_ok() { SWEPT } else { SWEPT_BEYOND_QUOTA };
        let most = least + SWEPT_PER_CHANGE * USUAL_CHANGES.min(self.changed as usize);
        self.sweep_changes(self.before_retained(self.tables.totals.compacted), most, u64::MAX);
        self.sweep_settings();
    }

    /// Removes much more of it.
    pub(super) fn sweep_much(&mut self) -> Answer {
        let end = self.sweep_end();
        self.sweep_changes(end, SWEPT_MUCH, u64::MAX);
        Answer::Sweep { revision: self.revision(), end, next: self.tables.totals.swept }
    }

    /// Compacts the store up to the history that has expired, and removes a part of that history.
    pub(super) fn remove_expired(&mut self) {
        let floor = self.floor().unwrap_or_default();
        self.tables.totals.compacted = self.tables.totals.compacted.max(floor);
        let size = self.step_size();
        self.sweep_changes(floor.next(), size.swept, size.bytes as u64);
        let mut has_settings = true;
        for _ in 0..EXPIRED_SETTINGS_SWEEPS {
            has_settings = self.sweep_settings();
            if !has_settings {
                break;
            }
        }
        // The replicas go on asking for further steps until they learn this.
        let is_all_removed = !has_settings && self.tables.totals.swept >= Position::first(floor.next());
        if is_all_removed && let Some(recorder) = self.tables.recorder() {
            recorder.note_expired_removed();
        }
    }

    /// The revision before which [`Store::sweep_much`] goes through all changes.
    pub(super) fn sweep_end(&self) -> Revision {
        let compacted = self.tables.totals.compacted;
        // The changes of the oldest revision itself stay for watches, unless they have replaced much.
        let includes_oldest =
            self.allowance != Allowance::Small && compacted.get() > 0 && self.has_replaced_much(compacted);
        let end = if includes_oldest || self.has_entered_oldest() { compacted.next() } else { compacted };
        self.before_retained(end)
    }

    /// Whether a sweep has gone through some changes of the oldest revision itself.
    fn has_entered_oldest(&self) -> bool {
        let Totals { compacted, swept, .. } = self.tables.totals;
        compacted.get() > 0 && swept > Position::first(compacted)
    }

    /// The oldest revision whose events are all there.
    pub(super) fn oldest_events(&self) -> Revision {
        let compacted = self.tables.totals.compacted;
        if self.has_entered_oldest() && !self.has_kept_events(compacted) { compacted.next() } else { compacted }
    }

    /// Whether the oldest revision has replaced much that is still there.
    fn has_replaced_much(&self, oldest: Revision) -> bool {
        let changes =
            self.changes_from(Position::first(oldest)).take_while(|(position, _)| position.revision == oldest);
        let replaced =
            changes.take(MAX_VISITED).filter_map(|(_, change)| self.tables.get(&tables::change(change.previous?)));
        replaced.map(|change| change.len()).sum::<usize>() >= REPLACED_MUCH
    }

    /// Goes through at most `most` changes before a revision, but stops once it has read or removed `most_bytes` bytes.
    fn sweep_changes(&mut self, before: Revision, most: usize, most_bytes: u64) {
        self.forget_kept_events(most);
        let begin = self.tables.totals.swept;
        if begin >= Position::first(before) {
            return;
        }
        let end = match self.held() {
            // Under a retention, holds do not count.
            Some(held) if held < before && self.floor().is_none() => Position::first(held.next()),
            Some(_) | None => Position::first(before),
        };
        if begin >= end {
            return;
        }
        let stored_bytes = self.tables.totals.bytes;
        let mut read_bytes = 0;
        for _ in 0..most {
            let next = self.changes_from(self.tables.totals.swept).next().filter(|(position, _)| *position < end);
            let Some((position, change)) = next else {
                self.tables.totals.swept = end;
                return;
            };
            if !self.keep_event(position, &change) {
                return;
            }
            self.tables.totals.swept = Position { index: position.index + 1, ..position };
            // What a change has replaced before the retention began still counts for the quota.
            if change.is_recorded() {
                self.as_history(|store| store.sweep_change(position, &change));
            } else {
                self.sweep_change(position, &change);
            }
            self.tables.relieve_recorder();
            read_bytes += change.kv.value.stored().len() as u64;
            let removed_bytes = stored_bytes - self.tables.totals.bytes;
            if read_bytes + removed_bytes >= most_bytes {
                return;
            }
        }
    }

    /// Removes what a change has replaced, and a deletion itself.
    fn sweep_change(&mut self, position: Position, change: &Change) {
        let Change { kind, kv, previous, .. } = change;
        if change.link().is_none() {
            self.unlist_replaced(change);
        }
        let replaced = match previous {
            Some(previous) => self.tables.take(&tables::change(*previous)),
            None => None,
        };
        self.refund_change(change, || replaced.map(tables::read));
        if *kind == EventKind::Delete {
            self.tables.remove(&tables::change(position));
            self.unlist_deletion(position);
            // The key may have been created and deleted again since.
            let deleted = entry(DELETED, &[&kv.key]);
            if self.tables.get(&deleted).is_some_and(|latest| tables::read::<Position>(latest) == position) {
                self.tables.remove(&deleted);
            }
        }
    }
}
