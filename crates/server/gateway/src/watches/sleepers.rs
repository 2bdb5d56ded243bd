//! The watches that have had all their events, found by the keys that would wake them.
//!
//! A sleeping watch moves on with the feed, and nobody looks at it. The feed wakes it before it publishes a batch that
//! has one of its events, or of which it cannot tell. So a batch costs nothing for the watches of other keys and
//! prefixes. Other ranges are looked at if their bounds begin as a changed key does.

use bytes::Bytes;
use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use synod_etcd::{KeyRange, Revision};
use tokio::sync::Notify;

/// Where a stream finds the watches that were woken.
#[derive(Default)]
pub(super) struct Inbox {
    woken: Mutex<Vec<Woken>>,
    bell: Notify,
}

/// A watch that has to look at the batches again.
pub(super) struct Woken {
    /// The watch's id in its stream. A later watch may have the same.
    pub(super) watch_id: i64,
    /// The number of its registration.
    pub(super) number: u64,
    /// It has had no events before this revision.
    pub(super) next: Revision,
}

/// How a watch is woken.
pub(super) struct Sleeper {
    pub(super) inbox: Arc<Inbox>,
    pub(super) watch_id: i64,
}

/// The watches of one range, by the numbers of their registrations.
type Group = BTreeMap<u64, Sleeper>;

#[derive(Default)]
pub(super) struct Sleepers {
    /// The ranges by the length of their [stems](stem), and by these. Only a prefix of a key can be the stem of a range
    /// that has the key.
    by_stem: BTreeMap<usize, HashMap<Bytes, HashMap<KeyRange, Group>>>,
}

impl Inbox {
    /// Returns when a watch has been woken since this returned last. Cancel-safe.
    pub(super) async fn rings(&self) {
        self.bell.notified().await;
    }

    pub(super) fn take(&self) -> Vec<Woken> {
        std::mem::take(&mut *self.woken())
    }

    fn woken(&self) -> MutexGuard<'_, Vec<Woken>> {
        self.woken.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Sleepers {
    pub(super) fn add(&mut self, range: &KeyRange, number: u64, sleeper: Sleeper) {
        let stem = stem(range);
        let ranges = self.by_stem.entry(stem.len()).or_default().entry(stem).or_default();
        ranges.entry(range.clone()).or_default().insert(number, sleeper);
    }

    /// Forgets a watch that has ended, if it sleeps.
    pub(super) fn remove(&mut self, range: &KeyRange, number: u64) {
        let stem = stem(range);
        let Some(stems) = self.by_stem.get_mut(&stem.len()) else { return };
        let Some(ranges) = stems.get_mut(&stem) else { return };
        let Some(group) = ranges.get_mut(range) else { return };
        group.remove(&number);
        if group.is_empty() {
            ranges.remove(range);
        }
        if ranges.is_empty() {
            stems.remove(&stem);
        }
        if stems.is_empty() {
            self.by_stem.remove(&stem.len());
        }
    }

    /// Wakes the watches of a key, which has changed at `next` or later. Returns at how many ranges it has looked.
    pub(super) fn wake_for(&mut self, key: &[u8], next: Revision) -> usize {
        let mut looked_at = 0;
        self.by_stem.retain(|length, stems| {
            if let Some(stem) = key.get(..*length)
                && let Some(ranges) = stems.get_mut(stem)
            {
                looked_at += ranges.len();
                for (_, group) in ranges.extract_if(|range, _| range.contains(key)) {
                    wake(group, next);
                }
                if ranges.is_empty() {
                    stems.remove(stem);
                }
            }
            !stems.is_empty()
        });
        looked_at
    }

    /// Wakes all watches, because the feed cannot tell what has happened from `next` on.
    pub(super) fn wake_all(&mut self, next: Revision) {
        let stems = std::mem::take(&mut self.by_stem).into_values();
        for group in stems.flat_map(HashMap::into_values).flat_map(HashMap::into_values) {
            wake(group, next);
        }
    }
}

fn wake(group: Group, next: Revision) {
    for (number, Sleeper { inbox, watch_id }) in group {
        inbox.woken().push(Woken { watch_id, number, next });
        inbox.bell.notify_one();
    }
}

/// A prefix that all keys of a range have.
fn stem(range: &KeyRange) -> Bytes {
    if range.is_one() || *range == KeyRange::with_prefix(&range.key) {
        return range.key.clone();
    }
    if range.range_end == b"\0"[..] {
        return Bytes::new();
    }
    let common = range.key.iter().zip(&range.range_end).take_while(|(first, end)| first == end).count();
    range.key.slice(..common)
}

#[cfg(test)]
mod tests;
