//! Creates chunks: chooses a range that fits, and prunes everything outside it. A proof of values prunes
//! everything besides some listed keys in the same way.

use super::bounds::{Bounds, Span};
use super::chunk::{self, BRANCH, DIGESTED, ENTRY, PRUNED};
use super::hash::BranchHeader;
use super::node::{Branch, Leaf, Node, NodeRef};
use super::selection::{ListedKeys, Selection};
use super::stored::record::BranchRecord;
use super::stored::{self, Base, Content, Part};
use super::tree::check_key;
use super::trie::Trie;
use super::{Chunk, MAX_PROVED_VALUES, MapError, Snapshot, hash, nibbles};
use crate::stored::InStore;
use alloc::sync::Arc;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::Digest;

/// The maximum size of the entries in a chunk, in bytes; larger requests are reduced to this.
const MAX_BUDGET_BYTES: usize = 4 * 1024 * 1024;

/// Bytes that one nibble of a key adds to its proof, at most: a branch whose 17 slots are pruned.
const NIBBLE_PROOF_BYTES: usize = 8 + 17 * 33;
/// Bytes of the entries in a proof of values, at most, unless it has only one.
const MAX_VALUES_BYTES: usize = 2 * 1024 * 1024;

/// How the values in the range are shown.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Values {
    Full,
    Digested,
}

impl Snapshot {
    /// The entries from the key `from` (inclusive) on, with their proof: as many as fit into `max_bytes`, and at least
    /// one if there is any. The encoding is longer by the proof of the range, which has some kilobytes unless the keys
    /// were chosen to form long paths. It never exceeds [`MAX_CHUNK_BYTES`](super::MAX_CHUNK_BYTES).
    pub fn chunk(&self, from: &[u8], max_bytes: usize) -> Chunk {
        self.fill(from, None, max_bytes)
    }

    /// As [`Snapshot::chunk`], but only up to `to` (exclusive). If all entries of the range fit, the chunk's `next` is
    /// `to`; otherwise it is the first key that does not fit.
    pub fn prove_range(&self, from: &[u8], to: Option<&[u8]>, max_bytes: usize) -> Result<Chunk, MapError> {
        if let Some(to) = to {
            check_key(to)?;
        }
        if to.is_some_and(|to| to <= from) {
            return Err(MapError::EmptyRange);
        }
        Ok(self.fill(from, to, max_bytes))
    }

    /// Proves that `key` has its current value, which the proof contains, or that it is absent.
    pub fn prove(&self, key: &[u8]) -> Result<Chunk, MapError> {
        self.prove_key(key, Values::Full)
    }

    /// As [`Snapshot::prove`], with the digest instead of the value.
    pub fn prove_digest(&self, key: &[u8]) -> Result<Chunk, MapError> {
        self.prove_key(key, Values::Digested)
    }

    /// Proves the values of the first of these keys: of as many as fit into `max_bytes`, and at least of one. The proof
    /// also ends before a key that is absent or does not ascend. [`Chunk::verify_values`] verifies it.
    pub fn prove_values(&self, keys: &[Bytes], max_bytes: usize) -> Chunk {
        let mut count = 0;
        let mut entry_bytes = 0;
        let mut proof_bytes = 0;
        for key in keys.iter().take(MAX_PROVED_VALUES) {
            let Some(value) = self.map().value(key) else { break };
            entry_bytes += chunk::weight(key, &value);
            proof_bytes += (nibbles::count(key) + 1) * NIBBLE_PROOF_BYTES;
            let fits = entry_bytes <= max_bytes.min(MAX_VALUES_BYTES) && proof_bytes <= MAX_BUDGET_BYTES;
            if count > 0 && !(fits && keys[count - 1] < *key) {
                break;
            }
            count += 1;
        }
        self.encode(ListedKeys::new(&keys[..count]), None, Values::Full)
    }

    fn prove_key(&self, key: &[u8], values: Values) -> Result<Chunk, MapError> {
        check_key(key)?;
        let successor: Vec<u8> = key.iter().copied().chain([0]).collect();
        Ok(self.prune(key, Some(&successor), values))
    }

    /// Takes entries from `from` on, until `to` or the maximum size is reached.
    fn fill(&self, from: &[u8], to: Option<&[u8]>, max_bytes: usize) -> Chunk {
        let budget = max_bytes.min(MAX_BUDGET_BYTES);
        let mut used = 0;
        let beyond = self.map().scan(from, to).enumerate().find_map(|(position, (key, value))| {
            used += chunk::weight(&key, &value);
            (position > 0 && used > budget).then(|| Bytes::from(key.into_owned()))
        });
        let next = beyond.or_else(|| to.map(Bytes::copy_from_slice));
        self.prune(from, next.as_deref(), Values::Full)
    }

    /// Encodes the trie without the subtrees that cannot contain a key of the range.
    fn prune(&self, from: &[u8], next: Option<&[u8]>, values: Values) -> Chunk {
        let span = Span::new(from, next).expect("the next key is beyond the first");
        self.encode(Bounds::new(span), next, values)
    }

    /// Encodes the trie without the subtrees that cannot contain a selected key.
    fn encode(&self, bounds: impl Selection, next: Option<&[u8]>, values: Values) -> Chunk {
        let mut pruner = Pruner { values, out: Vec::new(), segment: Vec::new() };
        match (self.map().whole_base(), self.map().top()) {
            (Some(base), _) => pruner.records(base, bounds),
            (None, _) if self.map().is_stored() => {
                // Replicas prove only checkpoints, which have no layer.
                let mut merged = self.to_map();
                merged.merge().expect("a map with a layer is proved only while its store takes records");
                return merged.seal().encode(bounds, next, values);
            }
            (None, Some(top)) => {
                pruner.nodes(Pending { node: top.as_ref(), start: 0, bounds, shown: bounds.overlaps() })
            }
            (None, None) => {}
        }
        Chunk::assemble(next, self.map().entries(), &pruner.out)
    }
}

/// A node that is still to be encoded.
struct Pending<'a, S> {
    node: NodeRef<'a>,
    /// The position of the nibble where its slot begins.
    start: usize,
    /// The relation to the selected keys of the path up to there.
    bounds: S,
    /// Whether the node is shown, rather than pruned.
    shown: bool,
}

/// Encodes a pruned trie in preorder.
struct Pruner {
    values: Values,
    out: Vec<u8>,
    segment: Vec<u8>,
}

impl Pruner {
    /// Encodes a subtree in memory.
    fn nodes<S: Selection>(&mut self, top: Pending<'_, S>) {
        // The next node is last in this list. It has at most 17 nodes for each node on a path.
        let mut pending = Vec::from([top]);
        while let Some(next) = pending.pop() {
            match next.node {
                node if !next.shown => self.pruned(&node.digest()),
                NodeRef::Leaf(leaf) => self.leaf(leaf, next.start, next.bounds.has_key(leaf.key())),
                NodeRef::Branch(branch) => self.branch(branch, next.bounds, &mut pending),
            }
        }
    }

    /// Encodes a trie in a store.
    fn records<S: Selection>(&mut self, base: &Base, bounds: S) {
        let store = &*base.store;
        let mut parts = Vec::new();
        let mut pending = Vec::from_iter(base.manifest.top.map(|top| (Part::top(top), bounds)));
        while let Some((part, bounds)) = pending.pop() {
            let pointer = part.pointer().expect("branches have records below them");
            let start = part.path.nibbles;
            let is_shown = if part.is_key { bounds.contains() } else { bounds.overlaps() };
            if !is_shown {
                self.pruned(&pointer.digest);
                continue;
            }
            part.open(store, &mut parts);
            if pointer.is_branch {
                let record = stored::read(store, pointer);
                let branch = BranchRecord::decode(&record, start).unwrap_or_else(|| store.fail(pointer));
                put_header(&mut self.out, &branch.header);
                pending.extend(parts.drain(..).rev().map(|child| {
                    let nibbles = (start..child.path.nibbles).map(|at| nibbles::at(&child.path.bytes, at));
                    let bounds = nibbles.fold(bounds, S::push);
                    (child, bounds)
                }));
            } else {
                let top = bucket_trie(parts.drain(..), start);
                self.nodes(Pending { node: top.as_ref(), start, bounds, shown: true });
            }
        }
    }

    fn pruned(&mut self, digest: &Digest) {
        self.out.push(PRUNED);
        self.out.extend_from_slice(digest.as_bytes());
    }

    fn leaf(&mut self, leaf: &Leaf, start: usize, is_selected: bool) {
        let full = self.values == Values::Full && is_selected;
        self.out.push(if full { ENTRY } else { DIGESTED });
        let end = nibbles::count(leaf.key());
        hash::put_position(&mut self.out, end);
        nibbles::write_segment(&mut self.out, leaf.key(), start, end);
        if full {
            let length = u32::try_from(leaf.value().len()).expect("values are bounded far below u32::MAX");
            self.out.extend_from_slice(&length.to_le_bytes());
            self.out.extend_from_slice(leaf.value());
        } else {
            self.out.extend_from_slice(hash::value_digest(leaf.value()).as_bytes());
        }
    }

    fn branch<'n, S: Selection>(&mut self, branch: &'n Branch, bounds: S, pending: &mut Vec<Pending<'n, S>>) {
        let header = branch.header(&mut self.segment);
        put_header(&mut self.out, &header);
        let BranchHeader { start, depth, .. } = header;
        let bounds = (start..depth).fold(bounds, |bounds, at| bounds.push(nibbles::at(branch.sample(), at)));
        pending.extend(branch.slots().rev().map(|node| match node.path() {
            (_, length) if length == depth => Pending { node, start: depth, bounds, shown: bounds.contains() },
            (key, _) => {
                let bounds = bounds.push(nibbles::at(key, depth));
                Pending { node, start: depth + 1, bounds, shown: bounds.overlaps() }
            }
        }));
    }
}

fn put_header(out: &mut Vec<u8>, header: &BranchHeader<'_>) {
    out.push(BRANCH);
    hash::put_position(out, header.depth);
    out.extend_from_slice(header.segment);
    out.push(u8::from(header.has_entry));
    out.extend_from_slice(&header.occupied.to_le_bytes());
}

/// The subtree with the entries of a bucket, whose slot begins at the nibble `start`.
fn bucket_trie(entries: impl Iterator<Item = Part>, start: usize) -> Node {
    let mut trie = Trie::default();
    for entry in entries {
        if let Content::Value(value) = &entry.content {
            trie.insert_at(&entry.path.bytes, Arc::new(Leaf::new(&entry.path.bytes, value)));
        }
    }
    let mut top = trie.top().expect("a bucket has an entry").clone();
    drop(trie);
    top.restart(start);
    top
}
