//! A persistent trie in memory: a whole map, or the layer of a map that is in a store.
//!
//! A write descends the trie once, and copies only branches that are shared with a snapshot or another clone. After
//! every write, each branch on the path has at least two slots in use and is where its keys diverge, so the structure
//! depends only on the content.

use super::diff::{ChangedLeaves, Likeness};
use super::nibbles;
use super::node::{Branch, Leaf, Node};
use super::range::{self, Leaves};
use alloc::sync::Arc;
use bytes::Bytes;
use synod_kernel::Digest;

/// The approximate number of bytes of memory that a leaf and its share of the branches take besides its key and value.
const LEAF_BYTES: usize = 256;

/// A trie in memory. Cloning costs O(1).
#[derive(Clone, Debug, Default)]
pub(super) struct Trie {
    top: Option<Node>,
    memory_bytes: usize,
    leaves: usize,
}

fn memory_bytes(leaf: &Leaf) -> usize {
    LEAF_BYTES + leaf.key().len() + leaf.value().len()
}

impl Trie {
    /// The topmost node.
    pub(super) fn top(&self) -> Option<&Node> {
        self.top.as_ref()
    }

    /// The approximate memory that the trie takes.
    pub(super) fn memory_bytes(&self) -> usize {
        self.memory_bytes
    }

    /// How many leaves the trie has.
    pub(super) fn len(&self) -> usize {
        self.leaves
    }

    /// The leaf of `key`.
    pub(super) fn leaf(&self, key: &[u8]) -> Option<&Arc<Leaf>> {
        let mut node = self.top.as_ref()?;
        loop {
            match node {
                Node::Leaf(leaf) => return (leaf.key() == key).then_some(leaf),
                Node::Branch(branch) if nibbles::count(key) > branch.depth() => {
                    node = branch.child(nibbles::at(key, branch.depth()))?;
                }
                Node::Branch(branch) => return branch.entry().filter(|leaf| leaf.key() == key),
            }
        }
    }

    /// Inserts a leaf, and returns the leaf that it replaces.
    pub(super) fn insert(&mut self, leaf: Arc<Leaf>) -> Option<Arc<Leaf>> {
        self.insert_at(&leaf.key().clone(), leaf)
    }

    /// Inserts a leaf like `insert`, for a caller that has the key at hand.
    pub(super) fn insert_at(&mut self, key: &[u8], leaf: Arc<Leaf>) -> Option<Arc<Leaf>> {
        self.memory_bytes += memory_bytes(&leaf);
        let replaced = match &mut self.top {
            Some(top) => insert_leaf(top, key, leaf),
            None => {
                self.top = Some(Node::Leaf(leaf));
                None
            }
        };
        self.memory_bytes -= replaced.as_deref().map_or(0, memory_bytes);
        self.leaves += usize::from(replaced.is_none());
        replaced
    }

    /// Removes and returns the leaf of `key`. Copies and changes nothing if there is none.
    pub(super) fn remove(&mut self, key: &[u8]) -> Option<Arc<Leaf>> {
        let leaf = self.leaf(key)?.clone();
        match &mut self.top {
            Some(top @ Node::Branch(_)) => detach(top, key),
            Some(Node::Leaf(_)) | None => self.top = None,
        }
        self.memory_bytes -= memory_bytes(&leaf);
        self.leaves -= 1;
        Some(leaf)
    }

    /// The leaves with `from <= key`, and `key < to` if there is an end.
    pub(super) fn leaves(&self, from: &[u8], to: Option<&[u8]>) -> Leaves<'_> {
        Leaves::new(self.top(), from, to)
    }

    /// All leaves, as changes of a base.
    pub(super) fn changes(&self) -> impl Iterator<Item = (Bytes, Option<Bytes>)> {
        self.leaves(&[], None).map(|leaf| (leaf.key().clone(), leaf.present().cloned()))
    }

    /// The last leaf whose key comes before `to`.
    pub(super) fn last_before(&self, to: &[u8]) -> Option<&Leaf> {
        range::last_before(self.top()?, to)
    }

    /// The leaves in which `newer` differs. Nothing is hashed.
    pub(super) fn changed_leaves<'a>(&'a self, newer: &'a Self) -> ChangedLeaves<'a> {
        ChangedLeaves::new(Likeness::Content, self.top(), newer.top())
    }

    /// The memory of the leaves that this trie does not share with `other`, about.
    pub(super) fn bytes_not_in(&self, other: &Self) -> usize {
        let leaves = ChangedLeaves::new(Likeness::Identity, self.top(), other.top());
        leaves.filter_map(|(own, _)| own).map(memory_bytes).sum()
    }

    /// The digest of the node in the slot that begins at the end of `path`, which has one nibble per element; `None` if
    /// no slot in use begins there.
    pub(super) fn slot_digest(&self, path: &[u8]) -> Option<Digest> {
        let mut node = self.top.as_ref()?;
        let mut start = 0;
        while start < path.len() {
            let Node::Branch(branch) = node else { return None };
            node = branch.child(*path.get(branch.depth())?)?;
            start = branch.depth() + 1;
        }
        let (key, length) = node.as_ref().path();
        let is_there = start == path.len()
            && length >= start
            && path.iter().enumerate().all(|(position, nibble)| nibbles::at(key, position) == *nibble);
        is_there.then(|| node.as_ref().digest())
    }
}

/// Inserts `leaf`, which has this key, into the trie below `slot`, and returns the leaf that it replaces.
fn insert_leaf(mut slot: &mut Node, key: &[u8], leaf: Arc<Leaf>) -> Option<Arc<Leaf>> {
    let mut start = 0;
    while let Some((depth, nibble)) = next_step(slot, key) {
        start = depth + 1;
        slot = step_down(slot, nibble);
    }
    match slot {
        Node::Leaf(old) if *old.key() == key => return Some(core::mem::replace(old, leaf)),
        Node::Branch(branch) if branch.leads_to(key) => return Branch::edit(branch).attach(Node::Leaf(leaf)),
        Node::Leaf(_) | Node::Branch(_) => {}
    }
    let (sample, length) = slot.as_ref().path();
    let depth = nibbles::common(sample, key, start).min(length);
    let displaced = core::mem::replace(slot, Node::Leaf(Arc::clone(&leaf)));
    *slot = Node::Branch(Arc::new(Branch::fork(start, depth, displaced, leaf)));
    None
}

/// Removes the leaf with `key`, which must be below the branch `slot`.
fn detach(mut slot: &mut Node, key: &[u8]) {
    while let Some((_, nibble)) = next_step(slot, key) {
        if is_leaf_at(slot, nibble) {
            break;
        }
        slot = step_down(slot, nibble);
    }
    let Node::Branch(branch) = slot else { unreachable!("a leaf is never stepped onto") };
    let branch = Branch::edit(branch);
    branch.detach(key).expect("the key was found before anything was copied");
    if let Some(only) = branch.take_only_slot() {
        *slot = only;
    }
}

/// If `slot` is a branch with a child on the path to `key`: the depth of the branch, and the nibble of the child.
fn next_step(slot: &Node, key: &[u8]) -> Option<(usize, u8)> {
    let Node::Branch(branch) = slot else { return None };
    if !branch.leads_to(key) || nibbles::count(key) == branch.depth() {
        return None;
    }
    let nibble = nibbles::at(key, branch.depth());
    branch.child(nibble).map(|_| (branch.depth(), nibble))
}

fn is_leaf_at(slot: &Node, nibble: u8) -> bool {
    matches!(slot, Node::Branch(branch) if matches!(branch.child(nibble), Some(Node::Leaf(_))))
}

/// The child that [`next_step`] found, for changing it.
fn step_down(slot: &mut Node, nibble: u8) -> &mut Node {
    let Node::Branch(branch) = slot else { unreachable!("only a branch has children") };
    Branch::edit(branch).child_mut(nibble).expect("`next_step` has found this child")
}
