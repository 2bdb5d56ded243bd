//! Has the processor load many nodes into its cache side by side.
//!
//! In a large map nearly every node that a checkpoint visits is a wait for memory, and a walk learns the address of the
//! next node only from the one before it. So the functions here go ahead of a walk, level by level, in short loops
//! whose reads do not depend on each other. They compute nothing, and no result depends on them.

use super::node::{Branch, Leaf, Node, NodeRef};
use alloc::vec::Vec;
use core::hint::black_box;

/// Bytes of a line of the processor's cache.
const LINE_BYTES: usize = 64;
/// The maximum number of bytes of a value that are prefetched. Of a longer value, the processor loads the rest by
/// itself once it is being read.
const VALUE_BYTES_MAX: usize = 512;
/// Pairs of nodes that [`differences`] loads, at most, so that they are still in the cache when they are compared.
const PAIRS_MAX: usize = 256;
/// The maximum number of levels that `differences` descends. So a node is visited only that many times before the walk
/// comes to it, in any trie.
const LEVELS_MAX: usize = 5;

fn read_all(reads: impl Iterator<Item = usize>) {
    black_box(reads.fold(0, usize::wrapping_add));
}

/// Loads the branches, and then the beginning of each of their children.
pub(super) fn children(branches: &[&Branch]) {
    read_all(branches.iter().map(|branch| branch.read_lines()));
    read_all(branches.iter().flat_map(|branch| branch.children()).map(|child| child.as_ref().read_first_line()));
}

/// Loads the leaves, and then their keys and values.
pub(super) fn entries(leaves: &[&Leaf]) {
    read_all(leaves.iter().map(|leaf| leaf.key().len() + leaf.value().len()));
    read_all(leaves.iter().map(|leaf| {
        let lines = leaf.value().iter().take(VALUE_BYTES_MAX).step_by(LINE_BYTES);
        lines.chain(leaf.key().first()).map(|byte| usize::from(*byte)).sum()
    }));
}

/// Loads the leaves that are children of a branch, with their keys and values.
pub(super) fn leaves_of(branch: &Branch) {
    children(&[branch]);
    entries(&branch.children().filter_map(|child| child.as_ref().leaf()).collect::<Vec<_>>());
}

/// Loads the nodes in which two branches with the same path differ. Returns false if they are too many or too deep,
/// and then has loaded only the upper levels.
pub(super) fn differences(older: &Branch, newer: &Branch) -> bool {
    let mut level = Vec::from([(older, newer)]);
    let mut pairs = 0;
    let mut levels = 0;
    let mut old_leaves = Vec::new();
    let mut new_leaves = Vec::new();
    while !level.is_empty() {
        levels += 1;
        if levels > LEVELS_MAX {
            return false;
        }
        read_all(level.iter().map(|(older, newer)| older.read_lines() + newer.read_lines()));
        for (older, newer) in core::mem::take(&mut level) {
            for nibble in 0..16 {
                match (older.child(nibble).map(Node::as_ref), newer.child(nibble).map(Node::as_ref)) {
                    (Some(older), Some(newer)) if older.is(newer) => continue,
                    (Some(NodeRef::Branch(older)), Some(NodeRef::Branch(newer))) => level.push((older, newer)),
                    (None, None) => continue,
                    (older, newer) => {
                        old_leaves.extend(older.and_then(NodeRef::leaf));
                        new_leaves.extend(newer.and_then(NodeRef::leaf));
                    }
                }
                pairs += 1;
            }
            if pairs > PAIRS_MAX {
                return false;
            }
        }
    }
    let leaves = || old_leaves.iter().chain(&new_leaves);
    read_all(leaves().map(|leaf| NodeRef::Leaf(leaf).read_first_line() + leaf.key().len()));
    read_all(old_leaves.iter().filter_map(|leaf| leaf.key().first()).map(|byte| usize::from(*byte)));
    entries(&new_leaves);
    true
}
