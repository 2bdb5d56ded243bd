//! Walks a stored trie in key order, and reads only the records that its user opens.
//!
//! A walker keeps the unvisited parts beside one path, so its memory does not grow with the length of the walk.

use super::{Base, Content, Part, Path, Pointer, Store};
use alloc::vec::Vec;
use bytes::Bytes;
use core::cmp::Ordering;

/// The parts of a key range.
#[derive(Clone, Debug)]
pub(crate) struct Walker<'a> {
    store: &'a dyn Store,
    /// The parts that are still to be visited, with the next part last.
    pending: Vec<Part>,
    /// The first key of the range, until the walk has passed it.
    from: Option<Bytes>,
    to: Option<Bytes>,
    /// The bytes of the records that were opened.
    pub(crate) opened_bytes: u64,
}

impl Base {
    /// Walks the keys with `from <= key`, and `key < to` if there is an end.
    pub(crate) fn walk(&self, from: &[u8], to: Option<&[u8]>) -> Walker<'_> {
        Walker {
            store: &*self.store,
            pending: self.manifest.top.map(Part::top).into_iter().collect(),
            from: (!from.is_empty()).then(|| Bytes::copy_from_slice(from)),
            to: to.map(Bytes::copy_from_slice),
            opened_bytes: 0,
        }
    }

    /// The last entry whose key comes before `to`.
    pub(crate) fn last_before(&self, to: &[u8]) -> Option<(Bytes, Bytes)> {
        let mut candidates = Vec::from([Part::top(self.manifest.top?)]);
        loop {
            match candidates.pop()? {
                part if part.compare(to) != Ordering::Less && !part.straddles(to) => {}
                Part { path, content: Content::Value(value), .. } => return Some((path.bytes, value)),
                part => part.open(&*self.store, &mut candidates),
            }
        }
    }

    /// The record of the subtree whose slot begins at the end of `path`, if that subtree has a record of its own.
    pub(crate) fn slot(&self, path: &Path) -> Option<Pointer> {
        let mut part = Part::top(self.manifest.top?);
        while part.path != *path {
            let mut parts = Vec::new();
            part.open(&*self.store, &mut parts);
            part = parts.into_iter().find(|part| !part.is_key && part.path.shared(path) == part.path.nibbles)?;
        }
        part.pointer().copied()
    }
}

impl Walker<'_> {
    /// The next part. All its keys are in the range.
    pub(crate) fn peek(&mut self) -> Option<&Part> {
        loop {
            let part = self.pending.last()?;
            if self.from.iter().chain(&self.to).any(|bound| part.straddles(bound)) {
                self.open();
            } else if self.from.as_ref().is_some_and(|from| part.compare(from) == Ordering::Less) {
                self.pending.pop();
            } else if self.to.as_ref().is_some_and(|to| part.compare(to) != Ordering::Less) {
                self.pending.clear();
            } else {
                self.from = None;
                return self.pending.last();
            }
        }
    }

    /// Takes the part that [`Walker::peek`] has shown.
    pub(crate) fn take(&mut self) -> Option<Part> {
        self.pending.pop()
    }

    /// Replaces the part that [`Walker::peek`] has shown by the parts in its record, and returns these.
    pub(crate) fn open(&mut self) -> &mut [Part] {
        let Some(part) = self.pending.pop() else { return &mut [] };
        let first = self.pending.len();
        self.opened_bytes += part.pointer().map_or(0, |pointer| u64::from(pointer.length));
        part.open(self.store, &mut self.pending);
        self.pending[first..].reverse();
        &mut self.pending[first..]
    }

    /// The key of the next entry.
    pub(crate) fn next_key(&mut self) -> Option<&Bytes> {
        while self.peek()?.pointer().is_some() {
            self.open();
        }
        self.pending.last().map(|part| &part.path.bytes)
    }

    /// Takes the next entry.
    pub(crate) fn next_entry(&mut self) -> Option<(Bytes, Bytes)> {
        self.next_key()?;
        let Part { path, content: Content::Value(value), .. } = self.pending.pop()? else { return None };
        Some((path.bytes, value))
    }
}

/// The keys in which two stored tries differ, each with its newer value. Subtrees with equal digests are not read.
#[derive(Clone, Debug)]
pub(crate) struct Changes<'a> {
    pub(crate) older: Walker<'a>,
    pub(crate) newer: Walker<'a>,
}

impl Iterator for Changes<'_> {
    type Item = (Bytes, Option<Bytes>);

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            let older = self.older.peek();
            let newer = self.newer.peek();
            let digests = [older, newer].map(|part| Some(part?.pointer()?.digest));
            let order = match (older, newer) {
                (None, None) => return None,
                (Some(older), Some(newer)) => older.path.compare(&newer.path),
                (Some(_), None) => Ordering::Less,
                (None, Some(_)) => Ordering::Greater,
            };
            match (order, digests) {
                // Subtrees with the same digest have the same entries, so neither is read.
                (_, [Some(older), Some(newer)]) if older == newer => {
                    self.older.take();
                    self.newer.take();
                }
                (Ordering::Less | Ordering::Equal, [Some(_), _]) => drop(self.older.open()),
                (Ordering::Greater | Ordering::Equal, [_, Some(_)]) => drop(self.newer.open()),
                (Ordering::Less, _) => return self.older.next_entry().map(|(key, _)| (key, None)),
                (Ordering::Greater, _) => return self.newer.next_entry().map(|(key, value)| (key, Some(value))),
                (Ordering::Equal, _) => {
                    let (_, before) = self.older.next_entry()?;
                    let (key, value) = self.newer.next_entry()?;
                    if before != value {
                        return Some((key, Some(value)));
                    }
                }
            }
        }
    }
}
