//! Lists the latest deletions, so that a range at a recent revision need not pass every key that was ever deleted.
//!
//! A range at an earlier revision needs the keys that exist now, and those that were deleted since. The table of
//! deleted keys is in the order of the keys, and under a retention it has those of a whole week. This list is in the
//! order of the deletions. Every page of a long range names the revision of the first page, so few deletions come after
//! it.
//!
//! The list counts for no quota and no budget, so it is bounded. A range before its beginning uses the table.

use super::Store;
use crate::RECENT_DELETIONS;
use crate::number::Revision;
use crate::operation::Position;
use crate::range::KeyRange;
use crate::tables::{self, DELETED, RECENT};
use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::rulebook::Deletions;
use synod_kernel::{Encode, wire};
use synod_state::map::Entries;

/// Which deletions are listed.
#[derive(Clone, Copy)]
struct Listed {
    /// All deletions from this position on are listed, unless they were swept.
    first: Position,
    count: u32,
}

wire!(struct Listed { first, count });

/// The keys of a range that were deleted after a revision. Some of them may exist again.
pub(super) struct DeletedSince {
    pub(super) keys: BTreeSet<Bytes>,
    /// How many deletions were looked at to find them.
    pub(super) looked_at: usize,
}

impl Store<'_, '_> {
    /// `None` under the legacy rules, and until the first write under today's.
    fn listed(&self) -> Option<Listed> {
        match self.rules.deletions {
            Deletions::Listed => self.tables.get(&[RECENT]).map(tables::read),
            Deletions::Legacy => None,
        }
    }

    fn listed_from(&self, position: Position) -> Entries<'_> {
        self.tables.range(&tables::at(RECENT, position), &[RECENT + 1])
    }

    /// Begins the list at the first write under today's rules. So a store needs no migration, however old it is.
    pub(super) fn begin_listing_deletions(&mut self, first: Position) {
        let is_listing = self.tables.setting(|settings| &mut settings.lists_deletions, || self.listed().is_some());
        match self.rules.deletions {
            Deletions::Listed if !is_listing => {
                self.tables.set(&[RECENT], &Listed { first, count: 0 }.to_bytes());
            }
            Deletions::Listed | Deletions::Legacy => {}
        }
    }

    /// Adds a deletion to the list, and drops the oldest one if the list is full.
    pub(super) fn list_deletion(&mut self, position: Position, key: &[u8]) {
        let Some(mut listed) = self.listed().filter(|listed| listed.first <= position) else { return };
        self.tables.set(&tables::at(RECENT, position), key);
        listed.count += 1;
        if listed.count as usize > RECENT_DELETIONS {
            let (oldest, _) = self.listed_from(listed.first).next().expect("one was just listed");
            let oldest = tables::changed_at(&oldest);
            if oldest.revision == position.revision {
                // This operation alone deletes more keys than the list holds, so its further keys need not be listed.
                let all: Vec<Vec<u8>> = self.listed_from(oldest).map(|(entry, _)| entry.into_owned()).collect();
                for entry in &all {
                    self.tables.remove(entry);
                }
                listed = Listed { first: Position::first(position.revision.next()), count: 0 };
            } else {
                self.tables.remove(&tables::at(RECENT, oldest));
                listed = Listed { first: Position { index: oldest.index + 1, ..oldest }, count: listed.count - 1 };
            }
        }
        self.tables.set(&[RECENT], &listed.to_bytes());
    }

    /// Takes a deletion that is swept out of the list, because the name of its key must not outlast the history.
    pub(super) fn unlist_deletion(&mut self, position: Position) {
        let Some(listed) = self.listed().filter(|listed| listed.first <= position) else { return };
        if self.tables.take(&tables::at(RECENT, position)).is_some() {
            // Deletions are swept in order, so none before this one is listed any more.
            let first = Position { index: position.index + 1, ..position };
            self.tables.set(&[RECENT], &Listed { first, count: listed.count - 1 }.to_bytes());
        }
    }

    /// The keys of a range that were deleted after a revision. `None` if the list does not reach back so far, or if the
    /// table of deleted keys is the shorter way.
    pub(super) fn deleted_since(&self, range: &KeyRange, revision: Revision) -> Option<DeletedSince> {
        let first_listed = match self.rules.deletions {
            Deletions::Listed => match self.listed() {
                Some(listed) => listed.first,
                None => Position::first(self.revision().next()),
            },
            Deletions::Legacy => return None,
        };
        let after = Position::first(revision.next());
        if range.is_one() || after < first_listed {
            return None;
        }
        let mut deleted_in_range = self.list(DELETED, &range.key, range.end());
        let mut since = DeletedSince { keys: BTreeSet::new(), looked_at: 0 };
        for (_, key) in self.listed_from(after) {
            // Both ways are gone step by step, so that this costs no more than the shorter one.
            deleted_in_range.next()?;
            since.looked_at += 1;
            if range.contains(&key) {
                since.keys.insert(Bytes::copy_from_slice(&key));
            }
        }
        Some(since)
    }
}
