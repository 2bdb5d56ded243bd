//! What the keys of a range are sorted by.
//!
//! A list of keys can be sorted by values that are far larger than the memory. It keeps only the beginning of each, and
//! reads two values again if they begin alike and are not equal. The order is always that of the whole values.

use crate::answer::KeyValue;
use crate::operation::{Position, RangeRequest, SortOrder, SortTarget};
use alloc::boxed::Box;
use bytes::Bytes;
use core::cmp::{Ordering, Reverse};
use synod_kernel::Digest;

/// Bytes that are kept of a value which can be read again.
const HEAD_BYTES: usize = 128;

/// What a key is sorted by. All keys of one page have the same variant.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Rank<'r> {
    Number(i64),
    Least(Text<'r>),
    Greatest(Reverse<Text<'r>>),
}

/// Where a value can be read again.
#[derive(Clone, Copy)]
pub(crate) struct Source<'r> {
    pub(crate) position: Position,
    pub(crate) read: &'r (dyn Fn(Position) -> Bytes + Sync),
}

/// A key or a value.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Text<'r> {
    /// All of it, unless there is a `whole`.
    head: Bytes,
    whole: Option<Box<Whole<'r>>>,
}

/// A value that is not in memory.
struct Whole<'r> {
    digest: Digest,
    source: Source<'r>,
}

impl<'r> Rank<'r> {
    /// What comes first. Keys with equal ranks are in key order. All keys of one page have a source, or none has.
    pub(super) fn of(request: &RangeRequest, kv: &KeyValue, source: Option<Source<'r>>) -> Self {
        let descends = request.sort_order == SortOrder::Descend;
        let by_text = |text| if descends { Self::Greatest(Reverse(text)) } else { Self::Least(text) };
        let by_number = |number: i64| Self::Number(if descends { !number } else { number });
        match request.sort_target {
            SortTarget::Key => by_text(Text::of(&kv.key, None)),
            SortTarget::Value => by_text(Text::of(&kv.value, source)),
            SortTarget::Version => by_number(kv.version.get()),
            SortTarget::Create => by_number(kv.create_revision.get()),
            SortTarget::Mod => by_number(kv.mod_revision.get()),
        }
    }
}

impl<'r> Text<'r> {
    fn of(bytes: &Bytes, source: Option<Source<'r>>) -> Self {
        let Some(source) = source else { return Self { head: bytes.clone(), whole: None } };
        let whole = || Box::new(Whole { digest: Digest::of("synod etcd sorted value v1", bytes), source });
        let head = Bytes::copy_from_slice(&bytes[..bytes.len().min(HEAD_BYTES)]);
        Self { head, whole: (bytes.len() > HEAD_BYTES).then(whole) }
    }
}

impl Ord for Whole<'_> {
    fn cmp(&self, other: &Self) -> Ordering {
        let read = |Source { position, read }| read(position);
        if self == other { Ordering::Equal } else { read(self.source).cmp(&read(other.source)) }
    }
}

impl PartialOrd for Whole<'_> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Whole<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.digest == other.digest
    }
}

impl Eq for Whole<'_> {}
