//! The events of some revisions, which many watches share.
//!
//! A batch is fetched for one range that contains those of all these watches. Of a very long revision it keeps only
//! what watches [need](Needs) in one message. A watch that takes fragments reads such a revision by itself.

use super::wanted::Wanted;
use crate::long::Share;
use bytes::Bytes;
use std::ops::Range;
use synod_etcd::{Event, EventKind, KeyRange, KeyRights, KeyValue, Ranges, Revision};

/// A batch with more events has an index of them.
const UNINDEXED_MAX: usize = 64;

/// The events of a range between two revisions.
#[derive(Debug)]
pub(crate) struct Batch {
    wanted: Wanted,
    /// The events of other keys are left out. `None` if no keys are left out.
    pub(super) readable: Option<KeyRights>,
    /// What is left out of the batch; `None` unless the batch begins with a very long revision.
    pub(super) omissions: Option<Omissions>,
    from: Revision,
    /// The first revision after them.
    pub(super) next: Revision,
    events: Vec<Event>,
    /// The positions of the events in the order of their keys; empty if there are few.
    by_key: Vec<usize>,
    _share: Share,
}

/// The events that watches without fragments want.
#[derive(Debug, Default)]
pub(super) struct Needs([Needed; KINDS.len()]);

const KINDS: [EventKind; 2] = [EventKind::Put, EventKind::Delete];

/// The keys whose events of one kind are needed, and those whose earlier values are needed, too.
#[derive(Debug, Default)]
struct Needed {
    events: Ranges,
    prev_kvs: Ranges,
}

/// Leaves out of a batch what nobody needs.
#[derive(Debug)]
pub(super) struct Omissions {
    needs: Needs,
    /// The least and the greatest key of which something was left out.
    keys: Option<(Bytes, Bytes)>,
}

impl Batch {
    pub(super) fn new(wanted: Wanted, revisions: Range<Revision>, events: Vec<Event>, share: Share) -> Self {
        let mut by_key: Vec<usize> = Vec::new();
        if events.len() > UNINDEXED_MAX {
            by_key.extend(0..events.len());
            by_key.sort_by(|one, other| events[*one].kv.key.cmp(&events[*other].kv.key));
        }
        let Range { start: from, end: next } = revisions;
        Self { wanted, readable: None, omissions: None, from, next, events, by_key, _share: share }
    }

    /// The events of a range from a revision on, in order. Thousands of watches ask for theirs, and most have none.
    pub(super) fn events_of(&self, range: &KeyRange, from: Revision) -> Vec<&Event> {
        let is_new = |event: &&Event| event.kv.mod_revision >= from;
        if self.by_key.is_empty() {
            return self.events.iter().filter(|event| range.contains(&event.kv.key)).filter(is_new).collect();
        }
        let first = self.by_key.partition_point(|position| self.events[*position].kv.key < range.key);
        let within = self.by_key[first..].iter().take_while(|position| range.contains(&self.events[**position].kv.key));
        let mut positions: Vec<usize> = within.copied().collect();
        // The index is in the order of the keys, and a watch needs the order of the changes.
        positions.sort();
        positions.into_iter().map(|position| &self.events[position]).filter(is_new).collect()
    }

    /// The key of each event.
    pub(super) fn keys(&self) -> impl Iterator<Item = &Bytes> {
        self.events.iter().map(|event| &event.kv.key)
    }

    /// Whether a watch that has come to `next` can continue in this batch.
    pub(super) fn serves(&self, next: Revision, wanted: &Wanted) -> bool {
        if next < self.from || self.next <= next {
            return false;
        }
        let is_complete = self.wanted.covers(wanted) && !self.omissions.as_ref().is_some_and(|it| it.concern(wanted));
        is_complete && self.permits(wanted)
    }

    /// Whether the gateway's key could read all these keys when the batch was fetched.
    pub(super) fn permits(&self, wanted: &Wanted) -> bool {
        self.readable.as_ref().is_none_or(|readable| readable.may_read(&wanted.range))
    }

    pub(super) fn size(&self) -> usize {
        self.events.iter().map(size).sum()
    }
}

/// Bytes that an event takes in memory, roughly.
pub(super) fn size(event: &Event) -> usize {
    let kvs = [Some(&event.kv), event.prev_kv.as_ref()];
    size_of::<Event>() + kvs.into_iter().flatten().map(|kv| kv.key.len() + kv.value.len()).sum::<usize>()
}

impl Needs {
    pub(super) fn of<'a>(wanted: impl IntoIterator<Item = &'a Wanted>) -> Self {
        let mut needs = Self::default();
        for wanted in wanted.into_iter().filter(|it| !it.reads_in_parts() && !it.range.is_inverted()) {
            for (_, needed) in KINDS.iter().zip(&mut needs.0).filter(|(kind, _)| !wanted.without.contains(kind)) {
                needed.events.add(&wanted.range);
                if wanted.prev_kv {
                    needed.prev_kvs.add(&wanted.range);
                }
            }
        }
        needs
    }

    fn of_kind(&self, kind: EventKind) -> &Needed {
        &self.0[usize::from(kind == KINDS[1])]
    }

    fn cover(&self, wanted: &Wanted) -> bool {
        let needed = KINDS.into_iter().filter(|kind| !wanted.without.contains(kind)).map(|kind| self.of_kind(kind));
        needed.map(|it| if wanted.prev_kv { &it.prev_kvs } else { &it.events }).all(|it| it.contain(&wanted.range))
    }
}

impl Omissions {
    pub(super) fn new(needs: Needs) -> Self {
        Self { needs, keys: None }
    }

    /// What is needed of an event, as a copy that does not keep the answer of the store in memory.
    pub(super) fn sift(&mut self, Event { kind, kv, prev_kv }: &Event) -> Option<Event> {
        let needed = self.needs.of_kind(*kind);
        let key = KeyRange::one(kv.key.clone());
        let has_event = needed.events.contain(&key);
        let has_prev_kv = needed.prev_kvs.contain(&key);
        if !has_event || prev_kv.is_some() && !has_prev_kv {
            let key = Bytes::copy_from_slice(&kv.key);
            // Only the bounds are noted, because a list of the keys would take the memory that the sifting is to save.
            let (least, greatest) = self.keys.take().unwrap_or_else(|| (key.clone(), key.clone()));
            self.keys = Some((least.min(key.clone()), greatest.max(key)));
        }
        let prev_kv = if has_prev_kv { prev_kv.as_ref().map(KeyValue::detached) } else { None };
        has_event.then(|| Event { kind: *kind, kv: kv.detached(), prev_kv })
    }

    /// Whether something may have been left out that a watch wants.
    fn concern(&self, wanted: &Wanted) -> bool {
        let Some((least, greatest)) = &self.keys else { return false };
        let range = &wanted.range;
        let overlaps = range.contains(least) || (least..=greatest).contains(&&range.key);
        overlaps && !self.needs.cover(wanted)
    }
}

#[cfg(test)]
mod tests;
