//! Builds a trie from its parts, which come in key order: computes its digests, and writes its new records.
//!
//! Two neighbours diverge at a branch whose depth is the length of their common path. So a part's place is known as
//! soon as the next part comes, and only the branches on one path are open at a time.

use super::record::{self, BranchRecord};
use super::{Content, Part, Path, Pointer, Store, WriteError, Writer, read};
use crate::hash::{self, BranchHeader};
use crate::nibbles;
use alloc::vec::Vec;
use synod_kernel::Digest;

/// Why a trie was not built.
#[derive(Debug)]
pub(super) enum BuildError {
    Write(WriteError),
    /// The parts are out of order, or a pruned subtree is not in the slot that it names. Only a peer can cause this.
    Misfit,
}

/// Builds one trie.
pub(super) struct Builder<'a> {
    store: &'a dyn Store,
    /// Without a writer, only digests are computed.
    writer: Option<&'a mut dyn Writer>,
    bucket_bytes: usize,
    open: Vec<OpenBranch>,
    /// The most recent part, whose place depends on the next part.
    last: Option<Part>,
    /// The bytes of the records that were written.
    pub(super) written_bytes: u64,
    /// The bytes of the records that were given as parts, and are replaced.
    pub(super) replaced_bytes: u64,
    buffer: Vec<u8>,
}

struct OpenBranch {
    depth: usize,
    has_entry: bool,
    occupied: u16,
    slots: Vec<Subtree>,
}

/// A complete subtree.
pub(super) struct Subtree {
    pub(super) digest: Digest,
    pub(super) entries: u64,
    body: Body,
}

enum Body {
    /// Encoded entries. They become a bucket, unless their parent is small enough to be one.
    Unwritten(Vec<u8>),
    Written(Pointer),
}

impl Body {
    /// The bytes that this would add to a bucket.
    fn bucket_bytes(&self) -> usize {
        match self {
            Self::Unwritten(entries) => entries.len(),
            Self::Written(pointer) if pointer.is_branch => usize::MAX,
            Self::Written(pointer) => pointer.length as usize,
        }
    }
}

impl<'a> Builder<'a> {
    pub(super) fn new(store: &'a dyn Store, writer: Option<&'a mut dyn Writer>) -> Self {
        Self {
            store,
            writer,
            bucket_bytes: store.layout().bucket_bytes,
            open: Vec::new(),
            last: None,
            written_bytes: 0,
            replaced_bytes: 0,
            buffer: Vec::new(),
        }
    }

    pub(super) fn push(&mut self, part: Part) -> Result<(), BuildError> {
        self.place_last(Some(&part))?;
        self.last = Some(part);
        Ok(())
    }

    /// The whole trie, whose topmost record is not written yet. None if it is empty.
    pub(super) fn close(&mut self) -> Result<Option<Subtree>, BuildError> {
        self.place_last(None)
    }

    /// The record of the whole trie.
    pub(super) fn finish(&mut self) -> Result<Option<Pointer>, BuildError> {
        self.close()?.map(|mut top| self.write(&mut top)).transpose()
    }

    /// The depth of the branch in which the next complete subtree hangs, if it shares `shared` nibbles with what
    /// follows.
    fn parent_depth(&self, shared: Option<usize>) -> Option<usize> {
        self.open.last().map(|branch| branch.depth).max(shared)
    }

    /// Attaches the last part, and closes the branches to which `next` does not belong. Returns the top at the end.
    fn place_last(&mut self, next: Option<&Part>) -> Result<Option<Subtree>, BuildError> {
        let Some(last) = self.last.take() else { return Ok(None) };
        if next.is_some_and(|next| !last.precedes(next)) {
            return Err(BuildError::Misfit);
        }
        let shared = next.map(|next| last.path.shared(&next.path));
        let depth = self.parent_depth(shared);
        let is_own = depth == Some(last.path.nibbles);
        let keeps_slot = depth.map_or(0, |depth| depth + usize::from(!is_own)) == last.path.nibbles;
        if !keeps_slot && let Some(pointer) = last.pointer() {
            // Its neighbours are gone, and the digest of a branch covers where its slot begins.
            let mut parts = Vec::new();
            last.open(self.store, &mut parts);
            self.replaced_bytes += u64::from(pointer.length);
            for part in parts {
                self.push(part)?;
            }
            return self.place_last(next);
        }
        if matches!(last.content, Content::Pruned(_)) && !(keeps_slot && is_own == last.is_key) {
            return Err(BuildError::Misfit);
        }
        let mut subtree = self.subtree_of(&last);
        while let Some(depth) = self.parent_depth(shared) {
            let empty = || OpenBranch { depth, has_entry: false, occupied: 0, slots: Vec::new() };
            let mut branch = self.open.pop_if(|branch| branch.depth == depth).unwrap_or_else(empty);
            self.attach(&mut branch, &last.path, subtree)?;
            if Some(depth) == shared {
                self.open.push(branch);
                return Ok(None);
            }
            subtree = self.combine(branch, self.parent_depth(shared).map_or(0, |depth| depth + 1), &last.path)?;
        }
        Ok(Some(subtree))
    }

    fn subtree_of(&mut self, part: &Part) -> Subtree {
        let key = &part.path.bytes;
        let mut bytes = Vec::new();
        let (digest, entries) = match &part.content {
            Content::Value(value) => (hash::leaf_digest(key, &hash::value_digest(value)), 1),
            Content::ValueDigest(value) => (hash::leaf_digest(key, value), 0),
            Content::Record(pointer) | Content::Moving(pointer) => (pointer.digest, pointer.entries),
            Content::Pruned(digest) => (*digest, 0),
        };
        match &part.content {
            _ if self.writer.is_none() => {}
            Content::Value(value) => record::put_entry(&mut bytes, key, value),
            Content::Record(pointer) => return Subtree { digest, entries, body: Body::Written(*pointer) },
            Content::Moving(pointer) => self.copy(pointer, &mut bytes),
            Content::ValueDigest(_) | Content::Pruned(_) => unreachable!("what a peer has pruned is only verified"),
        }
        Subtree { digest, entries, body: Body::Unwritten(bytes) }
    }

    /// Appends the entries of a bucket that is replaced.
    fn copy(&mut self, bucket: &Pointer, out: &mut Vec<u8>) {
        out.extend_from_slice(&read(self.store, bucket));
        self.replaced_bytes += u64::from(bucket.length);
    }

    fn is_small(&self, branch: &OpenBranch) -> bool {
        branch.slots.iter().map(|slot| slot.body.bucket_bytes()).fold(0, usize::saturating_add) <= self.bucket_bytes
    }

    /// Puts a subtree into the slot that `path` leads to.
    fn attach(&mut self, branch: &mut OpenBranch, path: &Path, subtree: Subtree) -> Result<(), BuildError> {
        if path.nibbles == branch.depth {
            branch.has_entry = true;
        } else {
            branch.occupied |= 1 << nibbles::at(&path.bytes, branch.depth);
        }
        branch.slots.push(subtree);
        if !self.is_small(branch) {
            for slot in &mut branch.slots {
                self.write(slot)?;
            }
        }
        Ok(())
    }

    /// Completes a branch whose slot begins at the nibble `start`, and through which `path` leads.
    fn combine(&mut self, mut branch: OpenBranch, start: usize, path: &Path) -> Result<Subtree, BuildError> {
        let OpenBranch { depth, has_entry, occupied, .. } = branch;
        let mut segment = Vec::new();
        nibbles::write_segment(&mut segment, &path.bytes, start, depth);
        let header = BranchHeader { start, depth, segment: &segment, has_entry, occupied };
        let digest = header.digest(branch.slots.iter().map(|slot| slot.digest), &mut self.buffer);
        let entries = branch.slots.iter().map(|slot| slot.entries).fold(0, u64::saturating_add);
        if self.is_small(&branch) {
            let mut bytes = Vec::with_capacity(branch.slots.iter().map(|slot| slot.body.bucket_bytes()).sum());
            for slot in &branch.slots {
                match &slot.body {
                    Body::Unwritten(entries) => bytes.extend_from_slice(entries),
                    Body::Written(bucket) => self.copy(bucket, &mut bytes),
                }
            }
            return Ok(Subtree { digest, entries, body: Body::Unwritten(bytes) });
        }
        let slots = branch.slots.iter_mut().map(|slot| self.write(slot)).collect::<Result<Vec<_>, _>>()?;
        let mut record = core::mem::take(&mut self.buffer);
        BranchRecord::encode(&header, &slots, &mut record);
        let pointer = self.append(digest, entries, &record)?;
        self.buffer = record;
        let oldest = slots.iter().map(|slot| slot.oldest).fold(pointer.oldest, u64::min);
        Ok(Subtree { digest, entries, body: Body::Written(Pointer { oldest, is_branch: true, ..pointer }) })
    }

    /// Gives a subtree a record, unless it has one.
    fn write(&mut self, subtree: &mut Subtree) -> Result<Pointer, BuildError> {
        let pointer = match &subtree.body {
            Body::Unwritten(entries) => self.append(subtree.digest, subtree.entries, entries)?,
            Body::Written(pointer) => return Ok(*pointer),
        };
        subtree.body = Body::Written(pointer);
        Ok(pointer)
    }

    fn append(&mut self, digest: Digest, entries: u64, record: &[u8]) -> Result<Pointer, BuildError> {
        let writer = self.writer.as_mut().expect("without a writer no subtree has bytes, so all are small");
        let (position, length) = writer.append(&digest, record).map_err(BuildError::Write)?;
        self.written_bytes += u64::from(length);
        Ok(Pointer { digest, position, length, oldest: position, entries, is_branch: false })
    }
}
