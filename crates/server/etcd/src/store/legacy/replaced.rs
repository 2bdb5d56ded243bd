//! A change from before any edition has no link. Instead a table has an entry for each put that such a change replaced.

use crate::number::Revision;
use crate::operation::Position;
use crate::store::Store;
use crate::store::versions::Superseded;
use crate::tables::{self, Change, REPLACED, entry};
use synod_kernel::{Digest, Encode};
use synod_state::Key;

/// The entries of what was written to a key and replaced, the latest first.
pub(in crate::store) struct Replaced(Digest);

impl Replaced {
    fn of(key: &[u8]) -> Self {
        Self(Digest::of("synod etcd key v1", key))
    }

    fn at(&self, position: Position) -> Key {
        let revision = (!position.revision.get()).to_be_bytes();
        let index = (!position.index).to_be_bytes();
        entry(REPLACED, &[self.0.as_bytes(), &revision, &index])
    }

    /// Behind all of them.
    fn end(&self) -> Key {
        entry(REPLACED, &[self.0.as_bytes(), &[0xff; 13]])
    }

    /// The position that an entry of these stands for.
    pub(in crate::store) fn position(entry: &[u8]) -> Position {
        let (revision, index) = entry[1 + 32..].split_at(8);
        let revision = !i64::from_be_bytes(revision.try_into().expect("split there"));
        let index = !u32::from_be_bytes(index.try_into().expect("written so"));
        Position { revision: Revision::new(revision), index }
    }
}

impl Store<'_, '_> {
    /// Lists the put that the change at this position replaces, if there is one.
    pub(in crate::store) fn list_replaced(&mut self, position: Position, change: &Change) {
        if let Some(previous) = change.previous {
            let entry = Replaced::of(&change.kv.key).at(previous);
            self.as_history(|store| store.tables.set(&entry, &position.revision.to_bytes()));
        }
    }

    /// Removes that entry again.
    pub(in crate::store) fn unlist_replaced(&mut self, change: &Change) {
        if let Some(previous) = change.previous {
            self.tables.remove(&Replaced::of(&change.kv.key).at(previous));
        }
    }

    /// The value that a key had after the position `at`, if the table lists it.
    pub(in crate::store) fn find_replaced(&self, key: &[u8], at: Position) -> Option<Superseded> {
        let entries = Replaced::of(key);
        let (entry, replaced_at) = self.tables.range(&entries.at(at), &entries.end()).next()?;
        let replaced_at = tables::read(replaced_at);
        // The last put before `at` may have been deleted before `at`, too.
        if (Position { revision: replaced_at, index: u32::MAX }) <= at {
            return None;
        }
        Some(Superseded { written: Replaced::position(&entry), replaced_at, by: None })
    }
}
