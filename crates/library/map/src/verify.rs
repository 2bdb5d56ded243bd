//! Verifies chunks.
//!
//! A single pass over the nodes recomputes the digests from the leaves upwards, and compares every slot with the range.
//! If the resulting root is right, every node shown is the one in the map, unless there is a hash collision. And
//! because no slot that may contain a key of the range is pruned, the entries shown are complete.

use super::bounds::{Bounds, Span};
use super::hash::{self, BranchHeader};
use super::nibbles;
use super::walk::{Shown, Slot, Step};
use super::{Chunk, ChunkError};
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::Digest;

/// Pruned subtrees behind the range that are remembered, at most: those nearest to the top, which are the largest.
const BEYOND_MAX: usize = 64;

/// What is proved about the value of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Content {
    /// The value itself.
    Value(Bytes),
    /// The digest of the value, as [`Content::digest`] computes it.
    Digest(Digest),
}

impl Content {
    /// The digest of the value.
    pub fn digest(&self) -> Digest {
        match self {
            Self::Value(value) => hash::value_digest(value),
            Self::Digest(digest) => *digest,
        }
    }
}

/// A pruned subtree: only its digest is proved.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Pruned {
    /// The path to its slot, one nibble per element. All its keys begin with it.
    pub(super) path: Vec<u8>,
    pub(super) digest: Digest,
}

impl Pruned {
    /// The smallest key that begins with the path.
    pub(super) fn first_key(&self) -> Bytes {
        nibbles::pack_padded(&self.path).into()
    }

    /// The smallest key greater than all that begin with the path; `None` if there is none.
    pub(super) fn end(&self) -> Option<Bytes> {
        let kept = self.path.iter().rposition(|nibble| *nibble != 0x0f)?;
        let mut end = self.path[..=kept].to_vec();
        end[kept] += 1;
        Some(nibbles::pack_padded(&end).into())
    }
}

/// All entries of a key range of the content with a certain root. Only [`Chunk::verify`] creates it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VerifiedChunk {
    root: Digest,
    from: Bytes,
    next: Option<Bytes>,
    map_len: u64,
    entries: Vec<(Bytes, Content)>,
    /// The digest of each entry.
    leaves: Vec<Digest>,
    beyond: VecDeque<Pruned>,
}

impl VerifiedChunk {
    /// The root of the content.
    pub fn root(&self) -> Digest {
        self.root
    }

    /// The first key of the range, which may be absent.
    pub fn from(&self) -> &Bytes {
        &self.from
    }

    /// The end of the range (exclusive); `None` if it includes the last key.
    pub fn next(&self) -> Option<&Bytes> {
        self.next.as_ref()
    }

    /// The number of entries in the whole map.
    pub fn map_len(&self) -> u64 {
        self.map_len
    }

    /// All entries of the range, in key order.
    pub fn entries(&self) -> &[(Bytes, Content)] {
        &self.entries
    }

    /// The digest of each entry.
    pub(super) fn leaves(&self) -> &[Digest] {
        &self.leaves
    }

    /// Pruned subtrees behind the range, in key order: only the largest ones.
    pub(super) fn beyond(&self) -> impl DoubleEndedIterator<Item = &Pruned> {
        self.beyond.iter()
    }

    /// What is proved about `key`: its value or digest, or `None` if it is absent. Fails if the range does not include
    /// the key.
    pub fn find(&self, key: &[u8]) -> Result<Option<&Content>, ChunkError> {
        if !Span::new(&self.from, self.next.as_deref())?.contains(key) {
            return Err(ChunkError::NotCovered);
        }
        let found = self.entries.binary_search_by(|(entry, _)| entry.as_ref().cmp(key)).ok();
        Ok(found.map(|position| &self.entries[position].1))
    }
}

/// Verifies `chunk` against `root`. `span` is the range from `from` to the end that the chunk claims.
pub(super) fn verify(chunk: &Chunk, root: &Digest, from: &[u8], span: Span<'_>) -> Result<VerifiedChunk, ChunkError> {
    let mut check = Check {
        chunk,
        span,
        open: Vec::new(),
        digests: Vec::new(),
        buffer: Vec::new(),
        entries: Vec::new(),
        leaves: Vec::new(),
        beyond: VecDeque::new(),
    };
    let mut walk = chunk.walk();
    while let Some(step) = walk.step()? {
        match step {
            Step::Pruned(slot, digest) => check.pruned(slot, walk.path(), digest)?,
            Step::Leaf(slot, key, shown) => check.leaf(slot, key, shown)?,
            Step::Open(slot, header) => check.branch(slot, header)?,
            Step::Close => check.close(),
        }
    }
    if hash::root_digest(chunk.map_len(), check.digests.last()) != *root {
        return Err(ChunkError::WrongRoot);
    }
    Ok(VerifiedChunk {
        root: *root,
        from: Bytes::copy_from_slice(from),
        next: chunk.next().cloned(),
        map_len: chunk.map_len(),
        entries: check.entries,
        leaves: check.leaves,
        beyond: check.beyond,
    })
}

/// Verifies a proof of the values of the first of some keys. The same keys have only one proof, because every branch
/// has to lead to one of them. So nobody can inflate a proof.
pub(super) fn verify_values(chunk: &Chunk, root: &Digest, keys: &[Bytes]) -> Result<Vec<(Bytes, Bytes)>, ChunkError> {
    if chunk.next().is_some() {
        return Err(ChunkError::Malformed("a proof of values that has an end"));
    }
    let mut entries = Vec::new();
    let mut digests = Vec::new();
    let mut buffer = Vec::new();
    // The branches on the path, each with the numbers of digests and of entries that came before it.
    let mut open = Vec::new();
    let mut walk = chunk.walk();
    while let Some(step) = walk.step()? {
        match step {
            Step::Pruned(_, digest) => digests.push(digest),
            Step::Leaf(_, _, Shown::Digest(_)) => return Err(ChunkError::Needless),
            Step::Leaf(_, key, Shown::Value(value)) => {
                let wanted = keys.get(entries.len()).filter(|wanted| **wanted == key).ok_or(ChunkError::Needless)?;
                digests.push(hash::leaf_digest(&key, &hash::value_digest(value)));
                entries.push((wanted.clone(), chunk.share(value)));
            }
            Step::Open(_, header) => open.push((header, digests.len(), entries.len())),
            Step::Close => {
                let (header, first_digest, entries_before) = open.pop().expect("the walk closes what it opened");
                if entries.len() == entries_before {
                    return Err(ChunkError::Needless);
                }
                let digest = header.digest(digests.drain(first_digest..), &mut buffer);
                digests.push(digest);
            }
        }
    }
    if hash::root_digest(chunk.map_len(), digests.last()) != *root {
        return Err(ChunkError::WrongRoot);
    }
    if entries.is_empty() { Err(ChunkError::Incomplete) } else { Ok(entries) }
}

/// The state of a verification.
struct Check<'a> {
    chunk: &'a Chunk,
    span: Span<'a>,
    /// The branches on the path.
    open: Vec<Open<'a>>,
    /// The digests of completed nodes whose parents are not complete.
    digests: Vec<Digest>,
    buffer: Vec<u8>,
    entries: Vec<(Bytes, Content)>,
    leaves: Vec<Digest>,
    /// The last subtrees that were pruned behind the range. The walk moves upwards there, so later ones are larger.
    beyond: VecDeque<Pruned>,
}

/// A branch whose slots are being verified.
struct Open<'a> {
    header: BranchHeader<'a>,
    bounds: Bounds<'a>,
    /// The index of the first digest of its slots.
    first: usize,
}

impl<'a> Check<'a> {
    /// The relation to the range of the path to `slot`, and whether the slot may contain a key of the range.
    fn enter(&self, slot: Slot) -> (Bounds<'a>, bool) {
        let parent = self.open.last().map_or(Bounds::new(self.span), |open| open.bounds);
        match slot {
            Slot::Top => (parent, parent.overlaps()),
            Slot::Own => (parent, parent.contains()),
            Slot::Child(nibble) => {
                let bounds = parent.push(nibble);
                (bounds, bounds.overlaps())
            }
        }
    }

    fn pruned(&mut self, slot: Slot, path: &[u8], digest: Digest) -> Result<(), ChunkError> {
        let (bounds, relevant) = self.enter(slot);
        if relevant {
            return Err(ChunkError::Incomplete);
        }
        self.digests.push(digest);
        if matches!(slot, Slot::Child(_)) && bounds.is_beyond() {
            if self.beyond.len() == BEYOND_MAX {
                self.beyond.pop_front();
            }
            self.beyond.push_back(Pruned { path: path.to_vec(), digest });
        }
        Ok(())
    }

    fn leaf(&mut self, slot: Slot, key: Vec<u8>, shown: Shown<'a>) -> Result<(), ChunkError> {
        let inside = self.span.contains(&key);
        let (_, relevant) = self.enter(slot);
        if !relevant || !inside && matches!(shown, Shown::Value(_)) {
            return Err(ChunkError::Needless);
        }
        let (value, content) = match shown {
            Shown::Value(value) => (hash::value_digest(value), Content::Value(self.chunk.share(value))),
            Shown::Digest(digest) => (digest, Content::Digest(digest)),
        };
        let digest = hash::leaf_digest(&key, &value);
        self.digests.push(digest);
        if inside {
            self.leaves.push(digest);
            self.entries.push((key.into(), content));
        }
        Ok(())
    }

    fn branch(&mut self, slot: Slot, header: BranchHeader<'a>) -> Result<(), ChunkError> {
        let (bounds, relevant) = self.enter(slot);
        if !relevant {
            return Err(ChunkError::Needless);
        }
        let segment = nibbles::segment_nibbles(header.segment, header.start, header.depth);
        let bounds = segment.fold(bounds, Bounds::push);
        self.open.push(Open { header, bounds, first: self.digests.len() });
        Ok(())
    }

    fn close(&mut self) {
        let open = self.open.pop().expect("the walk closes what it opened");
        let digest = open.header.digest(self.digests.drain(open.first..), &mut self.buffer);
        self.digests.push(digest);
    }
}
