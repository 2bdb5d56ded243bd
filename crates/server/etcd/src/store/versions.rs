//! Finds what a key had at an earlier revision.
//!
//! Each change of a key names the change before it, and a [link](SkipLink) to a much earlier one. A search follows them
//! back from the latest change. Among a million changes of one key it reads about a hundred.

use super::{Store, legacy};
use crate::number::Revision;
use crate::operation::Position;
use crate::tables::{self, Change, DELETED, KEYS, Layout, SkipLink, entry};
use synod_kernel::rulebook::{self, ReplacedValues};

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
    /// The change that has replaced the value, unless that has no link.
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
        match self.rules.layout {
            rulebook::Layout::Linked => self.follow_links(key, later, at),
            rulebook::Layout::Legacy => self.find_replaced(key, at),
        }
    }

    /// Walks back from the change at `position` to the first change after `at`, and returns what that has replaced.
    fn follow_links(&self, key: &[u8], mut position: Position, at: Position) -> Option<Superseded> {
        loop {
            let Some(Stored { change, .. }) = self.find(position) else {
                // The lookup has cost work although the change is gone.
                self.note_searched(&[]);
                return None;
            };
            self.note_searched(change.kv.value.stored());
            let Some(link) = change.link() else { return self.find_replaced(key, at) };
            // The longest step that does not go too far.
            let steps = [link.skip, change.predecessor()];
            match steps.into_iter().flatten().find(|earlier| *earlier > at) {
                Some(earlier) => position = earlier,
                None => {
                    // If this change has created the key, the key had no value.
                    let written = change.previous?;
                    return Some(Superseded { written, replaced_at: position.revision, by: Some(change) });
                }
            }
        }
    }

    /// The layout of a new change that comes after `predecessor`.
    pub(super) fn layout_after(&self, predecessor: Option<&Stored>) -> Layout {
        let link = || predecessor.map(|predecessor| self.link_to(predecessor)).unwrap_or_default();
        match self.rules.replaced_values {
            ReplacedValues::Deltas => Layout::Compact(link()),
            ReplacedValues::Legacy => legacy::layout(self.rules.layout, link),
        }
    }

    /// The link that the successor of this change has. A change without a link counts as the first of its key.
    pub(super) fn link_to(&self, predecessor: &Stored) -> SkipLink {
        let depth = predecessor.change.link().unwrap_or_default().depth + 1;
        SkipLink { depth, skip: self.ancestor(predecessor, SkipLink::target(depth)) }
    }

    /// The position of the change at a depth to which the links from a change lead.
    fn ancestor(&self, from: &Stored, depth: u64) -> Option<Position> {
        let mut position = from.position;
        let mut link = from.change.link().unwrap_or_default();
        while link.depth > depth {
            position = link.skip?;
            // The last step needs only the position, which saves reading that change.
            if SkipLink::target(link.depth) == depth {
                break;
            }
            link = self.find(position)?.change.link().unwrap_or_default();
        }
        Some(position)
    }
}
