//! The difference between two snapshots, found by comparing digests.
//!
//! Both tries are walked in path order at the same time. If the next nodes have equal digests, both are skipped; most
//! are even the same node, whose digest need not be read.
//! Otherwise the node whose path comes first is expanded; if it is a leaf, its key exists only on that side.

use super::node::{Leaf, Node, NodeRef};
use super::stored::walker::Changes;
use super::{Entries, Entry, MerkleMap, nibbles, prefetch};
use crate::stored::InStore;
use alloc::boxed::Box;
use alloc::vec::Vec;
use bytes::Bytes;
use core::cmp::Ordering;
use core::iter::Peekable;

/// The keys in which two snapshots differ: see [`Snapshot::diff`](super::Snapshot::diff).
#[derive(Clone, Debug)]
pub struct Diff<'a>(Comparison<'a>);

#[derive(Clone, Debug)]
enum Comparison<'a> {
    InMemory(ChangedLeaves<'a>),
    Stored(Box<Changes<'a>>),
    /// Maps that are laid out differently are compared entry by entry.
    Scans(Box<[Peekable<Entries<'a>>; 2]>),
}

impl<'a> Diff<'a> {
    pub(super) fn new(older: &'a MerkleMap, newer: &'a MerkleMap) -> Self {
        Self(match (older.whole_base(), newer.whole_base()) {
            (Some(older), Some(newer)) => {
                Comparison::Stored(Box::new(Changes { older: older.walk(&[], None), newer: newer.walk(&[], None) }))
            }
            _ if older.is_stored() || newer.is_stored() => {
                Comparison::Scans(Box::new([older, newer].map(|map| map.scan(&[], None).peekable())))
            }
            _ => Comparison::InMemory(ChangedLeaves::new(Likeness::Digest, older.top(), newer.top())),
        })
    }

    /// How many branches in memory were expanded so far in both snapshots, which is the cost of the comparison.
    pub fn opened(&self) -> usize {
        match &self.0 {
            Comparison::InMemory(leaves) => leaves.older.opened + leaves.newer.opened,
            Comparison::Stored(_) | Comparison::Scans(_) => 0,
        }
    }
}

impl Iterator for Diff<'_> {
    /// A key, and its value in the newer snapshot; `None` if it is not in there.
    type Item = (Bytes, Option<Bytes>);

    fn next(&mut self) -> Option<Self::Item> {
        match &mut self.0 {
            Comparison::InMemory(leaves) => {
                let (older, newer) = leaves.next()?;
                Some((newer.or(older)?.key().clone(), newer.map(|leaf| leaf.value().clone())))
            }
            Comparison::Stored(changes) => changes.next(),
            Comparison::Scans(scans) => next_difference(scans),
        }
    }
}

fn next_difference([older, newer]: &mut [Peekable<Entries<'_>>; 2]) -> Option<(Bytes, Option<Bytes>)> {
    loop {
        let is_gone = |(key, _): &Entry<'_>| newer.peek().is_none_or(|(next, _)| key < next);
        if let Some((key, _)) = older.next_if(is_gone) {
            return Some((key.into_owned().into(), None));
        }
        let (key, value) = newer.next()?;
        if older.next_if(|(old, _)| *old == key).is_none_or(|(_, before)| before != value) {
            return Some((key.into_owned().into(), Some(value.into_owned())));
        }
    }
}

/// The leaves in which two tries in memory differ: the older and the newer leaf of each such key.
#[derive(Clone, Debug)]
pub(super) struct ChangedLeaves<'a> {
    older: Cursor<'a>,
    newer: Cursor<'a>,
    likeness: Likeness,
    /// The differences below the pending nodes of the newer trie are in the cache, from this position on.
    loaded_from: usize,
}

/// Which nodes count as equal.
#[derive(Clone, Copy, Debug)]
pub(super) enum Likeness {
    Digest,
    /// Nodes with the same content count as equal. This is for layers, which are never hashed.
    Content,
    /// Only nodes that share their memory count as equal.
    Identity,
}

impl<'a> ChangedLeaves<'a> {
    pub(super) fn new(likeness: Likeness, older: Option<&'a Node>, newer: Option<&'a Node>) -> Self {
        Self { older: Cursor::new(older), newer: Cursor::new(newer), likeness, loaded_from: usize::MAX }
    }

    fn are_equal(&self, older: NodeRef<'_>, newer: NodeRef<'_>) -> bool {
        let are_alike =
            |(older, newer): (&Leaf, &Leaf)| older.key() == newer.key() && older.present() == newer.present();
        match self.likeness {
            _ if older.is(newer) => true,
            Likeness::Digest => older.digest() == newer.digest(),
            Likeness::Content => older.leaf().zip(newer.leaf()).is_some_and(are_alike),
            Likeness::Identity => false,
        }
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
}

impl<'a> Iterator for ChangedLeaves<'a> {
    type Item = (Option<&'a Leaf>, Option<&'a Leaf>);

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            let order = match (self.older.peek(), self.newer.peek()) {
                (None, None) => return None,
                (Some(_), None) => Ordering::Less,
                (None, Some(_)) => Ordering::Greater,
                (Some(older), Some(newer)) if self.are_equal(older, newer) => {
                    self.older.pending.pop();
                    self.newer.pending.pop();
                    continue;
                }
                (Some(older), Some(newer)) => nibbles::compare(older.path(), newer.path()),
            };
            match order {
                Ordering::Less => {
                    if let Some(gone) = self.older.take_leaf() {
                        return Some((Some(gone), None));
                    }
                }
                Ordering::Greater => {
                    if let Some(new) = self.newer.take_leaf() {
                        return Some((None, Some(new)));
                    }
                }
                Ordering::Equal => {
                    self.load_ahead();
                    if let Some((old, new)) = take_changed(&mut self.older, &mut self.newer) {
                        return Some((Some(old), Some(new)));
                    }
                }
            }
        }
    }
}

/// For nodes with equal paths: expands branches, or takes two leaves with the same key, whose values then differ.
fn take_changed<'a>(older: &mut Cursor<'a>, newer: &mut Cursor<'a>) -> Option<(&'a Leaf, &'a Leaf)> {
    let leaves = matches!((older.peek(), newer.peek()), (Some(NodeRef::Leaf(_)), Some(NodeRef::Leaf(_))));
    if leaves {
        return older.take_leaf().zip(newer.take_leaf());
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
