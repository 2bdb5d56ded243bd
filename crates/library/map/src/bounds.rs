//! Key ranges, and which subtrees can contain a key of a range.
//!
//! Prover and verifier use the same code for every slot of a branch: a subtree that may contain a key of the range is
//! shown, any other one is pruned. So each range of a content has exactly one proof, apart from whether values or their
//! digests are shown.

use super::{ChunkError, nibbles};
use core::cmp::Ordering;

/// The keys from `from` up to `end` (exclusive), or up to the last key without an end. Never empty.
#[derive(Clone, Copy, Debug)]
pub(super) struct Span<'a> {
    from: &'a [u8],
    end: Option<&'a [u8]>,
}

impl<'a> Span<'a> {
    pub(super) fn new(from: &'a [u8], end: Option<&'a [u8]>) -> Result<Self, ChunkError> {
        if end.is_some_and(|end| end <= from) { Err(ChunkError::EmptyRange) } else { Ok(Self { from, end }) }
    }

    pub(super) fn contains(&self, key: &[u8]) -> bool {
        self.from <= key && self.end.is_none_or(|end| key < end)
    }
}

/// The relation of a path to a bound.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Side {
    /// The path, and every key below it, is less than the bound.
    Below,
    /// The path is a prefix of the bound, or the bound itself.
    On,
    /// The path, and every key below it, is greater than the bound.
    Above,
}

/// The relation of a path to both ends of a span. It starts with the empty path and is updated nibble by nibble.
#[derive(Clone, Copy, Debug)]
pub(super) struct Bounds<'a> {
    span: Span<'a>,
    length: usize,
    low: Side,
    high: Side,
}

impl<'a> Bounds<'a> {
    /// The empty path.
    pub(super) fn new(span: Span<'a>) -> Self {
        Self { span, length: 0, low: Side::On, high: Side::On }
    }

    /// The span to which the path is related.
    pub(super) fn span(&self) -> Span<'a> {
        self.span
    }

    /// The same for the path extended by a nibble.
    pub(super) fn push(self, nibble: u8) -> Self {
        let Self { span, length, low, high } = self;
        let high = span.end.map_or(Side::Below, |end| step(high, end, length, nibble));
        Self { span, length: length + 1, low: step(low, span.from, length, nibble), high }
    }

    /// Whether a key that begins with the path can be in the span. May be true although none can, if the path ends
    /// within a byte.
    pub(super) fn overlaps(&self) -> bool {
        self.low != Side::Below && self.is_before_end()
    }

    /// Whether the path itself, as a key, is in the span.
    pub(super) fn contains(&self) -> bool {
        let reaches_from = match self.low {
            Side::Below => false,
            Side::On => self.length == nibbles::count(self.span.from),
            Side::Above => true,
        };
        reaches_from && self.is_before_end()
    }

    /// Whether every key that begins with the path is behind the span.
    pub(super) fn is_beyond(&self) -> bool {
        !self.is_before_end()
    }

    fn is_before_end(&self) -> bool {
        self.span.end.is_none_or(|end| match self.high {
            Side::Below => true,
            Side::On => self.length < nibbles::count(end),
            Side::Above => false,
        })
    }
}

/// The relation to `bound` of a path with one more nibble, given that of the path with `length` nibbles.
fn step(side: Side, bound: &[u8], length: usize, nibble: u8) -> Side {
    match side {
        Side::Below | Side::Above => side,
        Side::On if length == nibbles::count(bound) => Side::Above,
        Side::On => match nibble.cmp(&nibbles::at(bound, length)) {
            Ordering::Less => Side::Below,
            Ordering::Equal => Side::On,
            Ordering::Greater => Side::Above,
        },
    }
}

#[cfg(test)]
mod tests;
