//! Iterates over the entries of a map in key order: those of its layer, and those of its base that the layer does not
//! replace.

use crate::node::Leaf;
use crate::pins::Pins;
use crate::range::Leaves;
use crate::stored::walker::Walker;
use alloc::borrow::Cow;
use alloc::boxed::Box;
use bytes::Bytes;
use core::cmp::Ordering;
use core::iter::Peekable;

/// An entry that is borrowed from memory, or was read from a store.
pub type Entry<'a> = (Cow<'a, [u8]>, Cow<'a, Bytes>);

/// The entries of a key range, in key order. Its memory does not grow with the entries that it has yielded.
#[derive(Clone, Debug)]
pub struct Entries<'a> {
    layer: Peekable<Leaves<'a>>,
    base: Option<Box<Walker<'a>>>,
    /// Bytes that are left out at the beginning of each key.
    skipped: usize,
}

enum Found<'a> {
    InMemory(&'a Leaf),
    Stored(Bytes, Bytes),
}

impl<'a> Entries<'a> {
    pub(super) fn new(layer: Leaves<'a>, base: Option<Walker<'a>>) -> Self {
        Self { layer: layer.peekable(), base: base.map(Box::new), skipped: 0 }
    }

    /// Omits a further `bytes` bytes at the beginning of each key. All keys of the range have to be that long.
    #[must_use]
    pub fn without_prefix(self, bytes: usize) -> Self {
        Self { skipped: self.skipped + bytes, ..self }
    }

    #[inline]
    fn advance(&mut self) -> Option<Found<'a>> {
        let Some(base) = &mut self.base else { return self.layer.next().map(Found::InMemory) };
        loop {
            let order = match (self.layer.peek(), base.next_key()) {
                (Some(leaf), Some(key)) => leaf.key().cmp(key),
                (Some(_), None) => Ordering::Less,
                (None, _) => Ordering::Greater,
            };
            let stored = if order == Ordering::Less { None } else { base.next_entry() };
            if order == Ordering::Greater {
                return stored.map(|(key, value)| Found::Stored(key, value));
            }
            if let Some(leaf) = self.layer.next().filter(|leaf| leaf.present().is_some()) {
                return Some(Found::InMemory(leaf));
            }
        }
    }
}

impl<'a> Iterator for Entries<'a> {
    type Item = Entry<'a>;

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        Some(match self.advance()? {
            Found::InMemory(leaf) => (Cow::Borrowed(&leaf.key()[self.skipped..]), Cow::Borrowed(leaf.value())),
            Found::Stored(key, value) => (Cow::Owned(key[self.skipped..].to_vec()), Cow::Owned(value)),
        })
    }
}

/// The entries of a key range, in key order. The first one costs one descent of the trie, each further one O(1)
/// amortised.
#[derive(Clone, Debug)]
pub struct Range<'a> {
    pub(super) entries: Entries<'a>,
    pub(super) pins: &'a Pins,
}

impl<'a> Iterator for Range<'a> {
    type Item = (&'a Bytes, &'a Bytes);

    fn next(&mut self) -> Option<Self::Item> {
        let leaf = match self.entries.advance()? {
            Found::InMemory(leaf) => leaf,
            Found::Stored(key, value) => self.pins.pin(&key, &value),
        };
        Some((leaf.key(), leaf.value()))
    }
}
