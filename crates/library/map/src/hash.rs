//! How values, nodes and roots are hashed.
//!
//! Values, leaves, branches and roots are hashed with different contexts, so none can be mistaken for another. In each
//! of them, all fields except the last have a fixed length or are preceded by their length, so different fields always
//! give different inputs to the hash.

use super::nibbles;
use alloc::vec::Vec;
use core::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use synod_kernel::digest::Digest;

/// The digest of a value, which can replace a large value in a proof.
pub(super) fn value_digest(value: &[u8]) -> Digest {
    Digest::of("synod map value v1", value)
}

/// The digest of an entry. It does not depend on the position of the leaf in the trie.
pub(super) fn leaf_digest(key: &[u8], value: &Digest) -> Digest {
    Digest::of_parts("synod map leaf v1", &[value.as_bytes(), key])
}

/// The digest of a map with `entries` entries whose topmost node has the digest `top`.
pub(super) fn root_digest(entries: u64, top: Option<&Digest>) -> Digest {
    Digest::of_parts("synod map root v1", &[&entries.to_le_bytes(), top.map_or(&[][..], |top| top.as_bytes())])
}

/// The fields of a branch that its digest covers, without the digests of its slots.
#[derive(Clone, Copy)]
pub(super) struct BranchHeader<'a> {
    /// The position of its segment's first nibble in the key.
    pub(super) start: usize,
    /// The position where its segment ends, which is the length of the path that all keys below share.
    pub(super) depth: usize,
    /// The segment, as [`nibbles::write_segment`] writes it.
    pub(super) segment: &'a [u8],
    /// Whether a key ends exactly at this branch.
    pub(super) has_entry: bool,
    /// For which nibbles the branch has a child: bit `i` for nibble `i`.
    pub(super) occupied: u16,
}

impl BranchHeader<'_> {
    /// The number of slots in use, including its own entry.
    pub(super) fn slots(&self) -> usize {
        usize::from(self.has_entry) + self.occupied.count_ones() as usize
    }

    /// The digest of the branch, given the digests of its slots in key order: first its own entry, then the children.
    pub(super) fn digest(&self, slots: impl Iterator<Item = Digest>, buffer: &mut Vec<u8>) -> Digest {
        buffer.clear();
        put_position(buffer, self.start);
        put_position(buffer, self.depth);
        buffer.extend_from_slice(self.segment);
        buffer.push(u8::from(self.has_entry));
        buffer.extend_from_slice(&self.occupied.to_le_bytes());
        for digest in slots {
            buffer.extend_from_slice(digest.as_bytes());
        }
        Digest::of("synod map branch v1", buffer)
    }
}

/// Appends the position of a nibble, in two bytes.
pub(super) fn put_position(out: &mut Vec<u8>, position: usize) {
    assert!(position <= nibbles::MAX_NIBBLES, "keys are bounded, so positions in them are");
    let position = u16::try_from(position).expect("the bound on positions is below u16::MAX");
    out.extend_from_slice(&position.to_le_bytes());
}

/// A digest that is computed on first use and stored through a shared reference.
///
/// Threads share nodes through snapshots. Two threads may store the digest at the same time, but it depends only on the
/// node, so both store the same words, and a reader that sees `ready` reads exactly these.
#[derive(Debug, Default)]
pub(super) struct DigestCell {
    ready: AtomicBool,
    words: [AtomicU32; 8],
}

impl DigestCell {
    /// The digest, if it was computed.
    pub(super) fn get(&self) -> Option<Digest> {
        if !self.ready.load(Ordering::Acquire) {
            return None;
        }
        let mut bytes = [0; 32];
        for (chunk, word) in bytes.as_chunks_mut().0.iter_mut().zip(&self.words) {
            *chunk = word.load(Ordering::Relaxed).to_le_bytes();
        }
        Some(Digest(bytes))
    }

    /// Whether the digest was computed.
    pub(super) fn is_set(&self) -> bool {
        self.ready.load(Ordering::Acquire)
    }

    /// Stores the digest of the node that contains this cell.
    pub(super) fn set(&self, digest: Digest) {
        let (chunks, _) = digest.as_bytes().as_chunks::<4>();
        for (word, chunk) in self.words.iter().zip(chunks) {
            word.store(u32::from_le_bytes(*chunk), Ordering::Relaxed);
        }
        self.ready.store(true, Ordering::Release);
    }

    /// Removes the digest, because the node is about to change. The caller has exclusive access, so no snapshot uses
    /// the node.
    pub(super) fn clear(&mut self) {
        *self.ready.get_mut() = false;
    }
}

impl Clone for DigestCell {
    fn clone(&self) -> Self {
        let copy = Self::default();
        if let Some(digest) = self.get() {
            copy.set(digest);
        }
        copy
    }
}
