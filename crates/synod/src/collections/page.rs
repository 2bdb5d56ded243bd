//! A map in bounded parts: for answers, and for migrations of a large state.

use super::{Map, OwnedKey};
use crate::Space;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// Entries that [`Map::for_each`] reads from one copy of the state. Earlier migrations have to replay with this number.
const AT_ONCE: usize = 100;

/// Some entries of a map, in order, for an answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "gateway", derive(schemars::JsonSchema), schemars(rename = "Page_of_{K}_and_{V}"))]
pub struct Page<K, V> {
    /// The entries.
    pub entries: Vec<(K, V)>,
    /// The key at which the next page begins; none after the last page.
    pub next: Option<K>,
}

impl<K, V> Page<K, V> {
    /// A page with at most `limit` of these entries, and at least one if there is any.
    pub fn of(mut entries: impl Iterator<Item = (K, V)>, limit: usize) -> Self {
        Self { entries: entries.by_ref().take(limit.max(1)).collect(), next: entries.next().map(|(key, _)| key) }
    }
}

impl<K: OwnedKey, V: Serialize + DeserializeOwned> Map<K, V> {
    /// The page that begins at a cursor, which is the `next` of the page before; without one, the first page.
    #[track_caller]
    pub fn page(&self, space: &Space<'_>, cursor: Option<&K>, limit: usize) -> Page<K, V> {
        let from = cursor.map_or_else(|| self.name.prefix(), |key| self.name.of(key));
        Page::of(self.between(space, from, self.name.end()), limit)
    }

    /// Calls `visit` with each entry in order, and lets it write. So a migration needs little memory for a large map.
    ///
    /// One entry is in memory at a time, but each hundred are read as they were before the first of them was visited.
    /// `visit` may therefore change or remove the entry that it is given, and write to other collections, but should
    /// leave the other entries of this map alone.
    #[track_caller]
    pub fn for_each(&self, space: &mut Space<'_>, mut visit: impl FnMut(&mut Space<'_>, K, V)) {
        let mut next = Some(self.name.prefix());
        while let Some(from) = next {
            let mut before = space.0.to_map();
            let mut before = Space::in_map(&mut before);
            before.0.set_past(space.0.past());
            let mut entries = self.between(&before, from, self.name.end());
            for (key, value) in entries.by_ref().take(AT_ONCE) {
                visit(space, key, value);
            }
            next = entries.next().map(|(key, _)| self.name.of(&key));
        }
    }
}
