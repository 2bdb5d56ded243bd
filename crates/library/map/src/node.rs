//! The nodes of the trie.
//!
//! A leaf holds an entry; a branch is where keys diverge. Maps and snapshots share nodes, so nodes change only through
//! [`Branch::edit`], which copies a shared branch and removes its digest. A branch in a map has at least two slots in
//! use. No code here is recursive along a path, not even dropping.

use super::buffer::{Path, joined};
use super::hash::{self, BranchHeader, DigestCell};
use super::{nibbles, prefetch};
use alloc::collections::VecDeque;
use alloc::sync::Arc;
use alloc::vec::Vec;
use bytes::Bytes;
use core::hint::black_box;
use core::slice;
use synod_kernel::Digest;

/// Branches whose children are loaded and hashed together.
const HASHED_TOGETHER: usize = 32;

/// A leaf: an entry of the map, or in a layer the mark that an entry of the base is removed.
#[derive(Clone, Debug)]
#[repr(C)] // The digest lies beside the count of references: a checkpoint needs both of each neighbour of a change.
pub(super) struct Leaf {
    digest: DigestCell,
    is_removal: bool,
    key: Bytes,
    value: Bytes,
}

impl Leaf {
    /// Copies both, so that the map never keeps a larger buffer alive of which they are slices. They share one
    /// buffer: who has compared the key finds the value in the processor's cache.
    pub(super) fn new(key: &[u8], value: &[u8]) -> Self {
        let mut value = joined(key, value);
        let key = value.split_to(key.len());
        Self { key, value, is_removal: false, digest: DigestCell::default() }
    }

    /// Creates a leaf with this key and value, or a removal if there is no value.
    pub(super) fn of(key: &[u8], value: Option<&Bytes>) -> Self {
        Self { is_removal: value.is_none(), ..Self::new(key, value.map_or(&[], |value| value)) }
    }

    /// The value, unless this is a removal.
    pub(super) fn present(&self) -> Option<&Bytes> {
        (!self.is_removal).then_some(&self.value)
    }

    /// The same for an entry whose digest is known.
    pub(super) fn hashed(key: &[u8], value: &[u8], digest: Digest) -> Self {
        let leaf = Self::new(key, value);
        leaf.digest.set(digest);
        leaf
    }

    pub(super) fn key(&self) -> &Bytes {
        &self.key
    }

    pub(super) fn value(&self) -> &Bytes {
        &self.value
    }

    /// The digest, computed on first use.
    pub(super) fn digest(&self) -> Digest {
        self.digest.get().unwrap_or_else(|| {
            let digest = hash::leaf_digest(&self.key, &hash::value_digest(&self.value));
            self.digest.set(digest);
            digest
        })
    }
}

/// The content of a slot.
#[derive(Clone, Debug)]
pub(super) enum Node {
    Leaf(Arc<Leaf>),
    Branch(Arc<Branch>),
}

/// The content of a slot, borrowed; it may also be a branch's own entry.
#[derive(Clone, Copy, Debug)]
pub(super) enum NodeRef<'a> {
    Leaf(&'a Leaf),
    Branch(&'a Branch),
}

impl<'a> NodeRef<'a> {
    /// The path that all keys below the node share: the first nibbles of the returned key, and their number.
    pub(super) fn path(self) -> (&'a [u8], usize) {
        match self {
            Self::Leaf(leaf) => (&leaf.key, nibbles::count(&leaf.key)),
            Self::Branch(branch) => (branch.sample(), branch.depth()),
        }
    }

    /// The node, if it is a leaf.
    pub(super) fn leaf(self) -> Option<&'a Leaf> {
        if let Self::Leaf(leaf) = self { Some(leaf) } else { None }
    }

    /// Whether the digest was computed.
    fn is_hashed(self) -> bool {
        match self {
            Self::Leaf(leaf) => leaf.digest.is_set(),
            Self::Branch(branch) => branch.digest.is_set(),
        }
    }

    /// Reads from the beginning of the node, where its digest is, for [`prefetch`].
    pub(super) fn read_first_line(self) -> usize {
        usize::from(self.is_hashed())
    }

    /// Whether both are the same node in memory. Different nodes may have the same content.
    pub(super) fn is(self, other: Self) -> bool {
        match (self, other) {
            (Self::Leaf(one), Self::Leaf(other)) => core::ptr::eq(one, other),
            (Self::Branch(one), Self::Branch(other)) => core::ptr::eq(one, other),
            (Self::Leaf(_), Self::Branch(_)) | (Self::Branch(_), Self::Leaf(_)) => false,
        }
    }

    /// The digest, computed on first use.
    pub(super) fn digest(self) -> Digest {
        match self {
            Self::Leaf(leaf) => leaf.digest(),
            Self::Branch(branch) => branch.digest(),
        }
    }
}

impl Node {
    pub(super) fn as_ref(&self) -> NodeRef<'_> {
        match self {
            Self::Leaf(leaf) => NodeRef::Leaf(leaf),
            Self::Branch(branch) => NodeRef::Branch(branch),
        }
    }

    /// Updates the node, because its slot now begins at nibble `start`.
    pub(super) fn restart(&mut self, start: usize) {
        match self {
            Self::Leaf(_) => {}
            Self::Branch(branch) => Branch::edit(branch).start = position(start),
        }
    }
}

/// A branch: the point at which keys diverge.
///
/// It is one piece of memory, unless its path is long. In a large map each further piece is another wait for memory.
#[derive(Clone, Debug)]
#[repr(C)] // The digest lies beside the count of references, as in a leaf.
pub(super) struct Branch {
    digest: DigestCell,
    start: u16,
    depth: u16,
    entry: Option<Arc<Leaf>>,
    /// The path of this branch in whole bytes; only its first `depth` nibbles are used.
    sample: Path,
    /// By their nibbles.
    children: [Option<Node>; 16],
}

/// The position of a nibble, as a branch keeps it.
fn position(position: usize) -> u16 {
    u16::try_from(position).expect("keys are bounded, so positions in them are")
}

impl Branch {
    /// Creates the branch where `displaced`, whose slot begins at nibble `start`, and `leaf` diverge. They share
    /// `depth` nibbles.
    pub(super) fn fork(start: usize, depth: usize, mut displaced: Node, leaf: Arc<Leaf>) -> Self {
        let mut fork = Self {
            digest: DigestCell::default(),
            start: position(start),
            depth: position(depth),
            entry: None,
            sample: Path::new(&leaf.key[..depth.div_ceil(2)]),
            children: Default::default(),
        };
        displaced.restart(depth + 1);
        fork.attach(displaced);
        fork.attach(Node::Leaf(leaf));
        fork
    }

    /// Prepares a branch for a change: copies it if it is shared, and removes its digest.
    pub(super) fn edit(shared: &mut Arc<Self>) -> &mut Self {
        if Arc::strong_count(shared) > 1 {
            shared.fetch_children();
        }
        let branch = Arc::make_mut(shared);
        branch.digest.clear();
        branch
    }

    /// Has the processor fetch all children from memory side by side. To count a reference to one of them takes an
    /// atomic instruction, and those would wait for one child after the other.
    fn fetch_children(&self) {
        let counts = self.children().map(|child| match child {
            Node::Leaf(leaf) => Arc::strong_count(leaf),
            Node::Branch(branch) => Arc::strong_count(branch),
        });
        black_box(counts.fold(0, usize::wrapping_add));
    }

    /// Reads from all over this branch, for [`prefetch`].
    pub(super) fn read_lines(&self) -> usize {
        let slots = [0, 4, 8, 12, 15].map(|nibble| usize::from(self.children[nibble].is_some()));
        self.depth() + self.sample().len() + slots.iter().sum::<usize>()
    }

    pub(super) fn depth(&self) -> usize {
        self.depth.into()
    }

    pub(super) fn sample(&self) -> &[u8] {
        self.sample.bytes()
    }

    pub(super) fn entry(&self) -> Option<&Arc<Leaf>> {
        self.entry.as_ref()
    }

    pub(super) fn children(&self) -> impl DoubleEndedIterator<Item = &Node> {
        self.children.iter().flatten()
    }

    /// The slots for the children with `nibble` and all later ones. There may be none.
    pub(super) fn children_from(&self, nibble: u8) -> slice::Iter<'_, Option<Node>> {
        self.children[nibble.into()..].iter()
    }

    /// The slots in use, in key order.
    pub(super) fn slots(&self) -> impl DoubleEndedIterator<Item = NodeRef<'_>> {
        self.entry.iter().map(|leaf| NodeRef::Leaf(leaf)).chain(self.children().map(Node::as_ref))
    }

    /// The same without the children that it shares in memory with `other`, which has the same path. They are not read.
    pub(super) fn slots_not_in<'a>(&'a self, other: &'a Self) -> impl DoubleEndedIterator<Item = NodeRef<'a>> {
        let own = |nibble| {
            let child = self.child(nibble)?.as_ref();
            other.child(nibble).is_none_or(|theirs| !child.is(theirs.as_ref())).then_some(child)
        };
        self.entry.iter().map(|leaf| NodeRef::Leaf(leaf)).chain((0..16).filter_map(own))
    }

    /// The child for `nibble`.
    pub(super) fn child(&self, nibble: u8) -> Option<&Node> {
        self.children[usize::from(nibble)].as_ref()
    }

    /// The child for `nibble`, for changing it.
    pub(super) fn child_mut(&mut self, nibble: u8) -> Option<&mut Node> {
        self.children[usize::from(nibble)].as_mut()
    }

    /// Whether `key` begins with the path of this branch, given that the first `start` nibbles agree.
    pub(super) fn leads_to(&self, key: &[u8]) -> bool {
        nibbles::count(key) >= self.depth()
            && (self.start == self.depth || nibbles::common(self.sample(), key, self.start.into()) >= self.depth())
    }

    /// Inserts a node into its slot; its path must extend that of this branch. Returns the leaf with the same key that
    /// it replaces, if any.
    pub(super) fn attach(&mut self, node: Node) -> Option<Arc<Leaf>> {
        let (key, length) = node.as_ref().path();
        if length == self.depth() {
            return match node {
                Node::Leaf(leaf) => self.entry.replace(leaf),
                Node::Branch(_) => unreachable!("a branch below this one has a longer path"),
            };
        }
        let slot = &mut self.children[usize::from(nibbles::at(key, self.depth()))];
        assert!(slot.replace(node).is_none(), "the caller descends into a slot in use");
        None
    }

    /// Removes and returns the leaf with `key`, if it is in a slot of this branch.
    pub(super) fn detach(&mut self, key: &[u8]) -> Option<Arc<Leaf>> {
        if nibbles::count(key) == self.depth() {
            return self.entry.take();
        }
        let slot = &mut self.children[usize::from(nibbles::at(key, self.depth()))];
        match slot.take_if(|child| matches!(child, Node::Leaf(_)))? {
            Node::Leaf(leaf) => Some(leaf),
            Node::Branch(_) => None,
        }
    }

    /// If only one slot is left in use, returns its content, which has to replace this branch.
    pub(super) fn take_only_slot(&mut self) -> Option<Node> {
        if self.slots().count() != 1 {
            return None;
        }
        let mut only = self.entry.take().map(Node::Leaf).or_else(|| self.children.iter_mut().find_map(Option::take))?;
        only.restart(self.start.into());
        Some(only)
    }

    /// Whether the digest was computed.
    #[cfg(test)]
    pub(super) fn is_hashed(&self) -> bool {
        self.digest.is_set()
    }

    /// The digest, computed on first use.
    ///
    /// The branches without a digest are found level by level, in groups whose children are loaded side by side. A
    /// branch is hashed at once if only leaves are left to hash below it, and otherwise on the way back.
    pub(super) fn digest(&self) -> Digest {
        if let Some(digest) = self.digest.get() {
            return digest;
        }
        let mut segment = Vec::new();
        let mut buffer = Vec::new();
        let mut leaves = Vec::new();
        let mut found = VecDeque::from([self]);
        let mut upper = Vec::new();
        while !found.is_empty() {
            let group: Vec<&Self> = found.drain(..found.len().min(HASHED_TOGETHER)).collect();
            prefetch::children(&group);
            let mut lowest = Vec::new();
            for branch in group {
                let before = found.len();
                for slot in branch.slots().filter(|slot| !slot.is_hashed()) {
                    match slot {
                        NodeRef::Leaf(leaf) => leaves.push(leaf),
                        NodeRef::Branch(child) => found.push_back(child),
                    }
                }
                if found.len() == before { lowest.push(branch) } else { upper.push(branch) }
            }
            prefetch::entries(&leaves);
            for leaf in leaves.drain(..) {
                leaf.digest();
            }
            for branch in lowest {
                branch.combine(&mut segment, &mut buffer);
            }
        }
        // Children were found after their parents, so in reverse order they are hashed before them.
        for group in upper.rchunks(HASHED_TOGETHER) {
            prefetch::children(group);
            for branch in group.iter().rev() {
                branch.combine(&mut segment, &mut buffer);
            }
        }
        self.digest.get().expect("the topmost branch is hashed last")
    }

    /// Computes the digest. Those of the branches below must be known.
    fn combine(&self, segment: &mut Vec<u8>, buffer: &mut Vec<u8>) {
        let entry = self.entry.iter().map(|leaf| leaf.digest());
        let children = self.children().map(|child| match child {
            Node::Leaf(leaf) => leaf.digest(),
            Node::Branch(branch) => branch.digest.get().expect("children are hashed before their parent"),
        });
        self.digest.set(self.header(segment).digest(entry.chain(children), buffer));
    }

    /// The fields of this branch that its digest covers, without those of its slots. The segment is written to
    /// `segment`.
    pub(super) fn header<'a>(&self, segment: &'a mut Vec<u8>) -> BranchHeader<'a> {
        segment.clear();
        let start = self.start.into();
        let depth = self.depth();
        nibbles::write_segment(segment, self.sample(), start, depth);
        let occupied = self.children.iter().rfold(0, |higher, child| higher << 1 | u16::from(child.is_some()));
        BranchHeader { start, depth, segment, has_entry: self.entry.is_some(), occupied }
    }
}

/// Frees a subtree without recursion along its paths, because an attacker can make them thousands of nodes long.
impl Drop for Branch {
    fn drop(&mut self) {
        let mut pending = Vec::new();
        self.release(&mut pending);
        while let Some(shared) = pending.pop() {
            if let Some(mut branch) = Arc::into_inner(shared) {
                branch.release(&mut pending);
            }
        }
    }
}

impl Branch {
    /// Drops the leaves, and moves the branches below to `pending`.
    fn release(&mut self, pending: &mut Vec<Arc<Self>>) {
        self.fetch_children();
        pending.extend(self.children.iter_mut().filter_map(|child| match child.take()? {
            Node::Leaf(_) => None,
            Node::Branch(branch) => Some(branch),
        }));
    }
}
