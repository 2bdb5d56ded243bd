//! What the keys of a range are sorted by.
//!
//! A list of keys can be sorted by values that are far larger than the memory. It keeps only the beginning of each, and
//! reads a value again if another one begins alike and is not equal. The order is always that of the whole values.

use crate::answer::KeyValue;
use crate::operation::{Position, RangeRequest, SortOrder, SortTarget};
use alloc::boxed::Box;
use alloc::collections::VecDeque;
use bytes::Bytes;
use core::cmp::{Ordering, Reverse};
use synod_kernel::Digest;

/// Bytes that are kept of a value which can be read again.
const HEAD_BYTES: usize = 128;

/// What a key is sorted by. All keys of one page have the same variant.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Rank {
    Number(i64),
    Least(Bytes),
    Greatest(Reverse<Bytes>),
}

/// Where a value is, and how any value can be read again.
#[derive(Clone, Copy)]
pub(crate) struct Source<'s> {
    pub(crate) position: Position,
    pub(crate) read: &'s dyn Fn(Position) -> Bytes,
}

/// What is kept of a value that can be read again.
pub(super) struct Excerpt {
    head: Box<[u8]>,
    /// None if the head is the whole value.
    digest: Option<Digest>,
    position: Position,
}

/// Keys in the order of their values, without these values. The boxes make an insertion in the middle cheap.
pub(super) type Excerpts = VecDeque<Box<(Excerpt, KeyValue)>>;

impl Rank {
    /// What comes first. Keys with equal ranks are in key order.
    pub(super) fn of(request: &RangeRequest, kv: &KeyValue) -> Self {
        let descends = request.sort_order == SortOrder::Descend;
        let by_bytes = |bytes| if descends { Self::Greatest(Reverse(bytes)) } else { Self::Least(bytes) };
        let by_number = |number: i64| Self::Number(if descends { !number } else { number });
        match request.sort_target {
            SortTarget::Key => by_bytes(kv.key.clone()),
            SortTarget::Value => by_bytes(kv.value.clone()),
            SortTarget::Version => by_number(kv.version.get()),
            SortTarget::Create => by_number(kv.create_revision.get()),
            SortTarget::Mod => by_number(kv.mod_revision.get()),
        }
    }
}

impl SortOrder {
    /// Applies this sort order to the result of a comparison.
    pub(super) fn applied_to(self, ordering: Ordering) -> Ordering {
        if self == Self::Descend { ordering.reverse() } else { ordering }
    }
}

impl Excerpt {
    /// The excerpt of a value, and its index in a list: behind all values that are equal.
    ///
    /// The store charges for each value that is read again, so all replicas have to make the same comparisons. The
    /// searches of the standard library do not promise that from one compiler to the next.
    pub(super) fn place(list: &Excerpts, order: SortOrder, value: &[u8], source: Source<'_>) -> (Self, usize) {
        let head = value[..value.len().min(HEAD_BYTES)].into();
        let new = Self { head, digest: (value.len() > HEAD_BYTES).then(|| digest(value)), position: source.position };
        // Most keys of a long range come behind a full page, so the search begins at the end.
        let mut low = 0;
        let mut high = list.len();
        let mut middle = list.len().saturating_sub(1);
        while low < high {
            let other = &list[middle].0;
            let ordering = new.head.cmp(&other.head).then_with(|| match (new.digest, other.digest) {
                (Some(own), Some(others)) if own != others => value.cmp(&(source.read)(other.position)),
                (own, others) => own.is_some().cmp(&others.is_some()),
            });
            if order.applied_to(ordering).is_lt() {
                high = middle;
            } else {
                low = middle + 1;
            }
            middle = low.midpoint(high);
        }
        (new, low)
    }
}

/// The digest by which values that are no longer in memory are compared for equality.
pub(super) fn digest(value: &[u8]) -> Digest {
    Digest::of("synod etcd sorted value v1", value)
}
