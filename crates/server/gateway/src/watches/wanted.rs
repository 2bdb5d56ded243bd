//! Which events a watch wants, and one range that serves many watches.

use bytes::Bytes;
use synod_etcd::{EventKind, KeyRange};

/// As the first key of a range this is the least key, and as its end it says that there is none.
const UNBOUNDED: Bytes = Bytes::from_static(b"\0");

/// Which events somebody wants.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Wanted {
    pub(super) range: KeyRange,
    pub(super) prev_kv: bool,
    pub(super) without: Vec<EventKind>,
    /// Whether the events of one revision may come in several messages.
    pub(super) fragment: bool,
}

impl Wanted {
    /// The events of all kinds, with each revision in one message.
    pub(super) fn all(range: KeyRange) -> Self {
        Self { range, prev_kv: false, without: Vec::new(), fragment: false }
    }

    /// Whether the watch reads a very long revision by itself. One key has few events in a revision.
    pub(super) fn reads_in_parts(&self) -> bool {
        self.fragment && !self.range.is_one()
    }

    /// Whether the events that are read for this include those that `other` wants.
    pub(super) fn covers(&self, other: &Self) -> bool {
        includes(&self.range, &other.range) && (self.prev_kv || !other.prev_kv)
    }
}

/// What has to be read to serve all these. `None` if there are none.
pub(super) fn hull<'a>(all: impl IntoIterator<Item = &'a Wanted>) -> Option<Wanted> {
    let mut all = all.into_iter();
    let first = all.next()?;
    let mut hull = Wanted { prev_kv: first.prev_kv, ..Wanted::all(first.range.clone()) };
    for other in all {
        if !includes(&hull.range, &other.range) {
            hull.range = around(&hull.range, &other.range);
        }
        hull.prev_kv |= other.prev_kv;
    }
    Some(hull)
}

/// Whether all keys of `inner` are in `outer`.
pub(super) fn includes(outer: &KeyRange, inner: &KeyRange) -> bool {
    if inner.is_one() {
        return outer.contains(&inner.key);
    }
    if outer.is_one() || inner.key < outer.key {
        return false;
    }
    outer.range_end == UNBOUNDED || (inner.range_end != UNBOUNDED && inner.range_end <= outer.range_end)
}

/// A range that includes both: one of them, or else the keys with the longest prefix that all their keys have.
///
/// The smallest such range would grow with nearly every new watch of a client that goes through its keys in order, and
/// what was read for the earlier watches would not serve the new one.
pub(super) fn around(one: &KeyRange, other: &KeyRange) -> KeyRange {
    if includes(one, other) {
        return one.clone();
    }
    if includes(other, one) {
        return other.clone();
    }
    let common = one.key.iter().zip(&other.key).take_while(|(one, other)| one == other).count();
    let mut candidates = (1..=common).rev().map(|length| with_prefix(one.key.slice(..length)));
    let found = candidates.find(|range| includes(range, one) && includes(range, other));
    found.unwrap_or(KeyRange { key: UNBOUNDED, range_end: UNBOUNDED })
}

/// The keys that begin with a prefix.
fn with_prefix(prefix: Bytes) -> KeyRange {
    let range_end = match prefix.iter().rposition(|byte| *byte < u8::MAX) {
        Some(last) => [&prefix[..last], &[prefix[last] + 1]].concat().into(),
        None => UNBOUNDED,
    };
    KeyRange { key: prefix, range_end }
}

#[cfg(test)]
mod tests;
