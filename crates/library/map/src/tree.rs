//! The map for reading and writing.
//!
//! A write descends the trie once, and copies only branches that are shared with a snapshot or another clone. After
//! every write, each branch on the path has at least two slots in use and is where its keys diverge, so the structure
//! depends only on the content.

use super::hash;
use super::nibbles;
use super::node::{Branch, Leaf, Node};
use super::{MAX_KEY_BYTES, MAX_VALUE_BYTES, MapError, Range, Snapshot};
use alloc::sync::Arc;
use alloc::vec::Vec;
use bytes::Bytes;
use core::fmt;
use core::hash::{Hash, Hasher};
use synod_kernel::Digest;

/// A persistent, ordered, authenticated map from byte strings to byte strings.
///
/// `clone` costs O(1) and shares all nodes; writes to one clone do not affect the others. Equality and `Hash` use the
/// root, and so the content.
#[derive(Clone, Default)]
pub struct MerkleMap {
    top: Option<Node>,
    len: usize,
    bytes: usize,
}

impl MerkleMap {
    /// An empty map.
    pub fn new() -> Self {
        Self::default()
    }

    /// The number of entries.
    pub fn len(&self) -> usize {
        self.len
    }

    /// The bytes of all keys and values.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Whether there are no entries.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The value of `key`.
    pub fn get(&self, key: &[u8]) -> Option<&Bytes> {
        self.leaf(key).map(|leaf| leaf.value())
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

    /// Whether `key` is present.
    pub fn contains_key(&self, key: &[u8]) -> bool {
        self.get(key).is_some()
    }

    /// Sets the value of `key`, and returns the previous one. Both key and value are copied, so the map never keeps a
    /// larger buffer alive of which they are slices.
    ///
    /// Fails for a key longer than [`MAX_KEY_BYTES`] or a value longer than [`MAX_VALUE_BYTES`], and then changes
    /// nothing.
    pub fn insert(&mut self, key: &[u8], value: &[u8]) -> Result<Option<Bytes>, MapError> {
        check_key(key)?;
        if value.len() > MAX_VALUE_BYTES {
            return Err(MapError::ValueTooLong { bytes: value.len() });
        }
        Ok(self.insert_leaf(key, Arc::new(Leaf::new(key, value))).map(|leaf| leaf.value().clone()))
    }

    /// Inserts a leaf, which has this key, and returns the one that it replaces.
    pub(super) fn insert_leaf(&mut self, key: &[u8], leaf: Arc<Leaf>) -> Option<Arc<Leaf>> {
        self.bytes += key.len() + leaf.value().len();
        let replaced = match &mut self.top {
            Some(top) => insert_leaf(top, key, leaf),
            None => {
                self.top = Some(Node::Leaf(leaf));
                None
            }
        };
        self.bytes -= replaced.as_ref().map_or(0, |leaf| key.len() + leaf.value().len());
        self.len += usize::from(replaced.is_none());
        replaced
    }

    /// Removes `key`, and returns its value. Copies and changes nothing if the key is absent.
    pub fn remove(&mut self, key: &[u8]) -> Option<Bytes> {
        let value = self.get(key)?.clone();
        match &mut self.top {
            Some(top @ Node::Branch(_)) => detach(top, key),
            Some(Node::Leaf(_)) | None => self.top = None,
        }
        self.len -= 1;
        self.bytes -= key.len() + value.len();
        Some(value)
    }

    /// The entries with `from <= key`, and `key < to` if there is an end, in key order. Use `take` to limit their
    /// number.
    pub fn range(&self, from: &[u8], to: Option<&[u8]>) -> Range<'_> {
        Range::new(self.top.as_ref(), from, to)
    }

    /// The last entry whose key comes before `to`.
    #[doc(hidden)]
    pub fn last_before(&self, to: &[u8]) -> Option<(&Bytes, &Bytes)> {
        super::range::last_before(self.top()?, to).map(|leaf| (leaf.key(), leaf.value()))
    }

    /// The entries whose keys begin with `prefix`, in key order.
    pub fn prefix(&self, prefix: &[u8]) -> Range<'_> {
        self.range(prefix, prefix_end(prefix).as_deref())
    }

    /// All entries, in key order.
    pub fn iter(&self) -> Range<'_> {
        self.range(&[], None)
    }

    /// The digest of the content. Hashes only nodes that have no digest yet, in this map or in one that shares them.
    pub fn root(&self) -> Digest {
        hash::root_digest(self.entries(), self.top.as_ref().map(|top| top.as_ref().digest()).as_ref())
    }

    /// The current content, in O(1): it shares all nodes, and is hashed only when somebody needs a digest. The map can
    /// still be written to.
    pub fn seal(&self) -> Snapshot {
        Snapshot::new(self.clone())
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

    /// The topmost node.
    pub(super) fn top(&self) -> Option<&Node> {
        self.top.as_ref()
    }

    /// The number of entries, with the type in which it is hashed and encoded.
    pub(super) fn entries(&self) -> u64 {
        self.len as u64
    }
}

/// Refuses a key that is too long.
pub(super) fn check_key(key: &[u8]) -> Result<(), MapError> {
    if key.len() > MAX_KEY_BYTES { Err(MapError::KeyTooLong { bytes: key.len() }) } else { Ok(()) }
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

/// The smallest key greater than all keys that begin with `prefix`; `None` if there is none.
fn prefix_end(prefix: &[u8]) -> Option<Vec<u8>> {
    let kept = prefix.iter().rposition(|byte| *byte != u8::MAX)?;
    let mut end = prefix[..=kept].to_vec();
    end[kept] += 1;
    Some(end)
}

impl PartialEq for MerkleMap {
    fn eq(&self, other: &Self) -> bool {
        self.root() == other.root()
    }
}

impl Eq for MerkleMap {}

impl Hash for MerkleMap {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.root().hash(state);
    }
}

impl fmt::Debug for MerkleMap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "MerkleMap {{ {} entries, root {} }}", self.len, self.root())
    }
}

#[cfg(test)]
mod tests;
