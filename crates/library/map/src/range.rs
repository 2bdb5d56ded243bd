//! Iterates over the leaves of a trie in memory, in key order.

use super::node::{Leaf, Node, NodeRef};
use super::{nibbles, prefetch};
use alloc::vec::Vec;
use bytes::Bytes;
use core::cmp::Ordering;
use core::slice;

/// After this many branches a range counts as long, and loads the leaves of each branch side by side.
const LONG_AFTER: usize = 8;

/// The leaves of a key range.
#[derive(Clone, Debug)]
pub(super) struct Leaves<'a> {
    /// A leaf that comes before all nodes on the stack.
    first: Option<&'a Leaf>,
    /// For each branch on the path, the children that are still to be visited.
    stack: Vec<slice::Iter<'a, Option<Node>>>,
    to: Option<Bytes>,
    /// How many branches were entered after the first descent.
    entered: usize,
}

impl<'a> Leaves<'a> {
    pub(super) fn new(top: Option<&'a Node>, from: &[u8], to: Option<&[u8]>) -> Self {
        let mut range = Self { first: None, stack: Vec::new(), to: to.map(Bytes::copy_from_slice), entered: 0 };
        let mut node = top;
        while let Some(next) = node {
            node = range.seek(next, from);
        }
        range
    }

    /// Skips everything before `from` in `node`, and returns the child in which the search must continue.
    fn seek(&mut self, node: &'a Node, from: &[u8]) -> Option<&'a Node> {
        let branch = match node {
            Node::Leaf(leaf) => {
                self.first = (leaf.key().as_ref() >= from).then_some(&**leaf);
                return None;
            }
            Node::Branch(branch) => &**branch,
        };
        let depth = branch.depth();
        let reached = nibbles::count(from).min(depth);
        match nibbles::compare((branch.sample(), reached), (from, reached)) {
            Ordering::Less => None,
            Ordering::Equal if reached == depth && nibbles::count(from) > depth => {
                let nibble = nibbles::at(from, depth);
                self.stack.push(branch.children_from(nibble + 1));
                branch.child(nibble)
            }
            Ordering::Equal | Ordering::Greater => {
                self.first = branch.entry().map(|leaf| &**leaf);
                self.stack.push(branch.children_from(0));
                None
            }
        }
    }

    fn advance(&mut self) -> Option<&'a Leaf> {
        if let Some(first) = self.first.take() {
            return Some(first);
        }
        while let Some(rest) = self.stack.last_mut() {
            match rest.flatten().next() {
                Some(Node::Leaf(leaf)) => return Some(leaf),
                Some(Node::Branch(child)) => {
                    self.entered += 1;
                    if self.entered > LONG_AFTER {
                        prefetch::leaves_of(child);
                    }
                    self.stack.push(child.children_from(0));
                    if let Some(leaf) = child.entry() {
                        return Some(leaf);
                    }
                }
                None => {
                    self.stack.pop();
                }
            }
        }
        None
    }
}

impl<'a> Iterator for Leaves<'a> {
    type Item = &'a Leaf;

    fn next(&mut self) -> Option<Self::Item> {
        let leaf = self.advance()?;
        if self.to.as_ref().is_some_and(|to| leaf.key() >= to) {
            self.stack.clear();
            return None;
        }
        Some(leaf)
    }
}

/// The last leaf below `top` whose key comes before `to`.
pub(super) fn last_before<'a>(top: &'a Node, to: &[u8]) -> Option<&'a Leaf> {
    // Keys that extend a path come after it, so a node has a key before `to` only if its path comes before `to`.
    let is_before = |node: &NodeRef<'_>| nibbles::compare(node.path(), (to, nibbles::count(to))) == Ordering::Less;
    let mut candidates = Vec::from([top.as_ref()]);
    loop {
        match core::iter::from_fn(|| candidates.pop()).find(is_before)? {
            NodeRef::Leaf(leaf) => return Some(leaf),
            NodeRef::Branch(branch) => candidates.extend(branch.slots()),
        }
    }
}
