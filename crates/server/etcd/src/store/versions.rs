//! Finds what a key had at an earlier revision.
//!
//! Under an edition, each change of a key names the change before it, and a [link](SkipLink) to a much earlier one. A
//! search follows them back from the latest change. Among a million changes of one key it reads about a hundred. A
//! change of the old layout has an entry in the table of replaced values instead, where a search goes on.

use super::Store;
use crate::number::Revision;
use crate::operation::Position;
use crate::tables::{self, Change, DELETED, KEYS, Replaced, SkipLink, entry};

/// A change, where it is, and the bytes with which its entry counts for the quota.
pub(super) struct Stored {
    pub(super) position: Position,
    pub(super) change: Change,
    pub(super) bytes: u64,
}

/// A value that a key had, until a later change replaced it.
pub(super) struct Superseded {
    /// Where the value was written.
    pub(super) written: Position,
    pub(super) replaced_at: Revision,
    /// The change that has replaced the value, if that has the new layout.
    pub(super) by: Option<Change>,
}

impl Store<'_, '_> {
    /// The change at a position, unless it was removed.
    pub(super) fn find(&self, position: Position) -> Option<Stored> {
        let entry = tables::change(position);
        let value = self.tables.get(&entry)?;
        Some(Stored { position, bytes: tables::size(&entry, &value), change: tables::read(value) })
    }

    /// The change that has given a key its current value.
    pub(super) fn current(&self, key: &[u8]) -> Option<Stored> {
        let position = tables::read(self.tables.get(&entry(KEYS, &[key]))?);
        Some(self.find(position).expect("a key has its latest change"))
    }

    /// The position of the latest change of a key, which may have deleted it.
    pub(super) fn latest_change(&self, key: &[u8]) -> Option<Position> {
        [KEYS, DELETED].into_iter().find_map(|table| self.tables.get(&entry(table, &[key]))).map(tables::read)
    }

    /// Where the value was written that a key had at a revision. `later` is a change of the key after that revision.
    pub(super) fn written_at(&self, key: &[u8], later: Position, revision: Revision) -> Option<Position> {
        self.superseded(key, later, Position { revision, index: u32::MAX }).map(|it| it.written)
    }

    /// The value that a key had after the position `at`, if it had one. `later` is a change of the key after that
    /// position. The changes that the search reads are counted in `self.searched`.
    pub(super) fn superseded(&self, key: &[u8], later: Position, at: Position) -> Option<Superseded> {
        let mut next = self.edition().map(|_| later);
        while let Some(position) = next {
            let change = self.find(position).map(|stored| stored.change);
            self.note_searched(change.as_ref().map_or(&[], |change| &change.kv.value));
            let change = change?;
            let Some(link) = change.link else { break };
            next = [link.skip, change.predecessor()].into_iter().flatten().find(|earlier| *earlier > at);
            if next.is_none() {
                return Some(Superseded {
                    written: change.previous?,
                    replaced_at: position.revision,
                    by: Some(change),
                });
            }
        }
        let entries = Replaced::of(key);
        let (entry, replaced_at) = self.tables.range(&entries.at(at), &entries.end()).next()?;
        let (written, replaced_at) = (Replaced::position(&entry), tables::read(replaced_at));
        (Position { revision: replaced_at, index: u32::MAX } > at).then_some(Superseded {
            written,
            replaced_at,
            by: None,
        })
    }

    /// The link of a new change that comes after `predecessor`. None without an edition.
    pub(super) fn link_after(&self, predecessor: Option<&Stored>) -> Option<SkipLink> {
        self.edition()?;
        Some(predecessor.map_or_else(SkipLink::default, |predecessor| self.link_to(predecessor)))
    }

    /// The link that the successor of this change has under an edition.
    pub(super) fn link_to(&self, predecessor: &Stored) -> SkipLink {
        let depth = predecessor.change.link.unwrap_or_default().depth + 1;
        SkipLink { depth, skip: self.ancestor(predecessor, SkipLink::target(depth)) }
    }

    /// The position of the change at a depth to which the links from a change lead.
    fn ancestor(&self, from: &Stored, depth: u64) -> Option<Position> {
        let (mut position, mut link) = (from.position, from.change.link.unwrap_or_default());
        while link.depth > depth {
            position = link.skip?;
            if SkipLink::target(link.depth) == depth {
                break;
            }
            link = self.find(position)?.change.link.unwrap_or_default();
        }
        Some(position)
    }
}
