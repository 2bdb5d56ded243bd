//! The difference between two snapshots, found by comparing digests.
//!
//! Both tries are walked in path order at the same time. If the next nodes have equal digests, both are skipped; most
//! are even the same node, whose digest need not be read.
//! Otherwise the node whose path comes first is expanded; if it is a leaf, its key exists only on that side.

use super::node::{Leaf, Node, NodeRef};
use super::{nibbles, prefetch};
use alloc::vec::Vec;
use bytes::Bytes;
use core::cmp::Ordering;

/// The keys in which two snapshots differ: see [`Snapshot::diff`](super::Snapshot::diff).
#[derive(Clone, Debug)]
pub struct Diff<'a> {
    older: Cursor<'a>,
    newer: Cursor<'a>,
    /// The differences below the pending nodes of the newer snapshot are in the cache, from this position on.
    loaded_from: usize,
}

impl<'a> Diff<'a> {
    pub(super) fn new(older: Option<&'a Node>, newer: Option<&'a Node>) -> Self {
        Self { older: Cursor::new(older), newer: Cursor::new(newer), loaded_from: usize::MAX }
    }

    /// If the next nodes are branches with the same path, loads the differences below them, unless that was done.
    fn load_ahead(&mut self) {
        if let (Some(NodeRef::Branch(older)), Some(NodeRef::Branch(newer))) = (self.older.peek(), self.newer.peek()) {
            let position = self.newer.pending.len() - 1;
            if position < self.loaded_from {
                self.loaded_from = if prefetch::differences(older, newer) { position } else { usize::MAX };
            }
        }
    }

    /// How many branches were expanded so far in both snapshots, which is the cost of the comparison.
    pub fn opened(&self) -> usize {
        self.older.opened + self.newer.opened
    }
}

impl Iterator for Diff<'_> {
    /// A key, and its value in the newer snapshot; `None` if it is not in there.
    type Item = (Bytes, Option<Bytes>);

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            let order = match (self.older.peek(), self.newer.peek()) {
                (None, None) => return None,
                (Some(_), None) => Ordering::Less,
                (None, Some(_)) => Ordering::Greater,
                (Some(older), Some(newer)) if older.is(newer) || older.digest() == newer.digest() => {
                    self.older.pending.pop();
                    self.newer.pending.pop();
                    continue;
                }
                (Some(older), Some(newer)) => nibbles::compare(older.path(), newer.path()),
            };
            match order {
                Ordering::Less => {
                    if let Some(gone) = self.older.take_leaf() {
                        return Some((gone.key().clone(), None));
                    }
                }
                Ordering::Greater => {
                    if let Some(new) = self.newer.take_leaf() {
                        return Some((new.key().clone(), Some(new.value().clone())));
                    }
                }
                Ordering::Equal => {
                    self.load_ahead();
                    if let Some(changed) = take_changed(&mut self.older, &mut self.newer) {
                        return Some((changed.key().clone(), Some(changed.value().clone())));
                    }
                }
            }
        }
    }
}

/// For nodes with equal paths: expands branches, or takes two leaves with the same key, whose values then differ.
fn take_changed<'a>(older: &mut Cursor<'a>, newer: &mut Cursor<'a>) -> Option<&'a Leaf> {
    let leaves = matches!((older.peek(), newer.peek()), (Some(NodeRef::Leaf(_)), Some(NodeRef::Leaf(_))));
    if leaves {
        older.take_leaf();
        return newer.take_leaf();
    }
    if let (Some(NodeRef::Branch(old)), Some(NodeRef::Branch(new))) = (older.peek(), newer.peek()) {
        older.open_to(old.slots_not_in(new));
        newer.open_to(new.slots_not_in(old));
        return None;
    }
    older.open();
    newer.open();
    None
}

/// The part of one trie that is still to be compared.
#[derive(Clone, Debug)]
struct Cursor<'a> {
    /// The next node is last in this list. It has at most 17 nodes for each node on a path.
    pending: Vec<NodeRef<'a>>,
    opened: usize,
}

impl<'a> Cursor<'a> {
    fn new(top: Option<&'a Node>) -> Self {
        Self { pending: top.map(Node::as_ref).into_iter().collect(), opened: 0 }
    }

    fn peek(&self) -> Option<NodeRef<'a>> {
        self.pending.last().copied()
    }

    /// Takes the next node if it is a leaf, and expands it if it is a branch.
    fn take_leaf(&mut self) -> Option<&'a Leaf> {
        match self.peek()? {
            NodeRef::Leaf(leaf) => {
                self.pending.pop();
                Some(leaf)
            }
            NodeRef::Branch(_) => {
                self.open();
                None
            }
        }
    }

    /// Replaces the next node, if it is a branch, by its slots.
    fn open(&mut self) {
        if let Some(NodeRef::Branch(branch)) = self.peek() {
            self.open_to(branch.slots());
        }
    }

    /// Replaces the next node by these of its slots.
    fn open_to(&mut self, slots: impl DoubleEndedIterator<Item = NodeRef<'a>>) {
        self.pending.pop();
        self.pending.extend(slots.rev());
        self.opened += 1;
    }
}

#[cfg(test)]
mod tests;
