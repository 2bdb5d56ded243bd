//! Compaction.
//!
//! A compaction only sets the oldest revision that can be read. What is not needed any more is removed bit by bit, by
//! this operation and the next ones that write: they go through the changes before that revision in order, and remove
//! what each has replaced. So no operation takes long, and what is removed keeps ahead of what is written.
//! Where little is written, gateways have the rest removed by [`Operation::Sweep`](crate::Operation::Sweep).
//!
//! A change is gone through only if no gateway holds an earlier revision, which may need what the change has replaced.

use super::Store;
use crate::USUAL_CHANGES;
use crate::answer::{Answer, EventKind};
use crate::error::Error;
use crate::number::Revision;
use crate::operation::Place;
use crate::tables::{self, Change, DELETED, Replaced, Totals, entry};
use alloc::vec::Vec;

/// Changes that an operation goes through, at least, and so many more for each that it makes.
const SWEPT: usize = 4;
const SWEPT_PER_CHANGE: usize = 2;
/// The same beyond the quota, when nothing else can be written.
const SWEPT_BEYOND_QUOTA: usize = 500;
/// Changes that an operation goes through that does nothing else.
const SWEPT_MUCH: usize = 5000;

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
        self.sweep_changes(least + SWEPT_PER_CHANGE * USUAL_CHANGES.min(self.changed as usize));
    }

    /// Removes much more of it.
    pub(super) fn sweep_much(&mut self) -> Answer {
        self.sweep_changes(SWEPT_MUCH);
        let Totals { revision, compacted, swept, .. } = self.tables.totals;
        Answer::Sweep { revision, compact_revision: compacted, next: swept }
    }

    fn sweep_changes(&mut self, most: usize) {
        let Totals { swept: begin, compacted, .. } = self.tables.totals;
        if begin >= Place::first(compacted) {
            return;
        }
        let end = Place::first(self.held().filter(|held| *held < compacted).map_or(compacted, Revision::next));
        if begin >= end {
            return;
        }
        let due: Vec<(Place, Change)> =
            self.changes_from(begin).take_while(|(place, _)| *place < end).take(most).collect();
        self.tables.totals.swept = match due.last() {
            Some((last, _)) if due.len() == most => Place { index: last.index + 1, ..*last },
            Some(_) | None => end,
        };
        for (place, Change { kind, kv, previous }) in due {
            if let Some(previous) = previous {
                self.tables.remove(&Replaced::of(&kv.key).at(previous));
                self.tables.remove(&tables::change(previous));
            }
            if kind == EventKind::Delete {
                self.tables.remove(&tables::change(place));
                let deleted = entry(DELETED, &[&kv.key]);
                if self.tables.get(&deleted).is_some_and(|latest| tables::read::<Place>(latest) == place) {
                    self.tables.remove(&deleted);
                }
            }
        }
    }
}
