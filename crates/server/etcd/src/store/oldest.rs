//! Keeps the events of the oldest revision when a sweep goes through its changes.
//!
//! In a store that nobody writes to, the oldest revision is the current one, and etcd's clients begin watches there.
//! Its puts stay in any case, because they hold what the keys had at that revision. Of each deletion the key is kept
//! here. That counts for no quota and no budget, so it is bounded: only the keys of one revision are kept, and very
//! many only until the next write.

use super::Store;
use crate::USUAL_CHANGES;
use crate::answer::{EventKind, KeyValue};
use crate::number::Revision;
use crate::operation::Position;
use crate::tables::{self, Change, OLDEST_DELETIONS, entry};
use alloc::vec::Vec;
use synod_kernel::rulebook::OldestEvents;
use synod_kernel::{Encode, wire};
use synod_state::Key;

/// The revision whose deleted keys are kept.
#[derive(Clone, Copy)]
struct Kept {
    revision: Revision,
    /// How many keys were kept.
    deletions: u32,
    /// Whether no event of the revision is lost. Otherwise the keys only wait for their removal.
    is_whole: bool,
}

wire!(struct Kept { revision, deletions, is_whole });

fn deletion_entry(index: u32) -> Key {
    entry(OLDEST_DELETIONS, &[&index.to_be_bytes()])
}

impl Store<'_, '_> {
    fn kept(&self) -> Option<Kept> {
        match self.rules.oldest_events {
            OldestEvents::Kept => self.tables.get(&[OLDEST_DELETIONS]).map(tables::read),
            OldestEvents::Legacy => None,
        }
    }

    /// Whether a sweep has gone into this revision, and all its events can still be read.
    pub(super) fn has_kept_events(&self, revision: Revision) -> bool {
        self.kept().is_some_and(|kept| kept.revision == revision && kept.is_whole)
    }

    /// Prepares for a sweep of a change. Returns false if the sweep has to wait for the removal of earlier keys.
    pub(super) fn keep_event(&mut self, position: Position, change: &Change) -> bool {
        match self.rules.oldest_events {
            OldestEvents::Kept if position.revision == self.tables.totals.compacted => {}
            OldestEvents::Kept | OldestEvents::Legacy => return true,
        }
        let is_first = self.tables.totals.swept <= Position::first(position.revision);
        let mut kept = match self.kept() {
            Some(_) if is_first => return false,
            None if is_first => Kept { revision: position.revision, deletions: 0, is_whole: true },
            Some(kept) if kept.is_whole => kept,
            // Some events of this revision are lost already.
            Some(_) | None => return true,
        };
        if change.previous.is_some_and(|previous| previous.revision == position.revision) {
            // The key was written twice at this revision, and the sweep is about to remove the first value.
            kept.is_whole = false;
        } else if change.kind == EventKind::Delete {
            self.tables.set(&deletion_entry(position.index), &change.kv.key);
            kept.deletions += 1;
        }
        self.tables.set(&[OLDEST_DELETIONS], &kept.to_bytes());
        true
    }

    /// Removes at most `most` of the keys that need not be kept any more.
    pub(super) fn forget_kept_events(&mut self, most: usize) {
        if !self.tables.setting(|settings| &mut settings.keeps_events, || self.kept().is_some()) {
            return;
        }
        let Some(kept) = self.kept() else { return };
        let is_oldest = kept.revision == self.tables.totals.compacted;
        // Each write removes more than it adds, so a store that fills up again never has all of both.
        let is_in_the_way = kept.deletions as usize > USUAL_CHANGES && kept.revision < self.revision();
        if kept.is_whole && is_oldest && !is_in_the_way {
            return;
        }
        let keys = self.tables.range(&deletion_entry(0), &[OLDEST_DELETIONS + 1]);
        let entries: Vec<Vec<u8>> = keys.take(most).map(|(entry, _)| entry.into_owned()).collect();
        for entry in &entries {
            self.tables.remove(entry);
        }
        if entries.len() < most {
            self.tables.remove(&[OLDEST_DELETIONS]);
        } else {
            self.tables.set(&[OLDEST_DELETIONS], &Kept { is_whole: false, ..kept }.to_bytes());
        }
    }

    /// All changes from a position on, in order, with the deletions of which only the keys are kept.
    pub(super) fn events_from(&self, from: Position) -> impl Iterator<Item = (Position, Change)> + '_ {
        let mut deletions = self.kept_deletions(from).into_iter().flatten().peekable();
        let mut changes = self.changes_from(from).peekable();
        core::iter::from_fn(move || {
            let next_change = changes.peek().map(|(position, _)| *position);
            let deletion = deletions.next_if(|(position, _)| next_change.is_none_or(|next| *position < next));
            deletion.or_else(|| changes.next())
        })
    }

    /// The kept deletions from a position on. `None` if that is not in their revision.
    fn kept_deletions(&self, from: Position) -> Option<impl Iterator<Item = (Position, Change)> + '_> {
        let revision = from.revision;
        if revision != self.tables.totals.compacted || !self.has_kept_events(revision) {
            return None;
        }
        let keys = self.tables.range(&deletion_entry(from.index), &[OLDEST_DELETIONS + 1]);
        Some(keys.map(move |(entry, key)| {
            let index = u32::from_be_bytes(*entry.last_chunk().expect("it was written so"));
            let kv = KeyValue { key: key.into_owned(), mod_revision: revision, ..KeyValue::default() };
            (Position { revision, index }, Change { kind: EventKind::Delete, ..Change::first(kv) })
        }))
    }
}
