//! An authenticated ordered map: byte-string keys to byte-string values, under one root digest.
//!
//! * [`MerkleMap`] is persistent: a clone costs O(1) and shares all nodes, and a write copies only the path to the
//!   changed entry. [`MerkleMap::seal`] returns the current content as a [`Snapshot`], in O(1).
//! * [`Snapshot`] is immutable. It can be hashed, read, compared ([`Snapshot::diff`]) and proved on any thread.
//! * [`Chunk`] is the format of all proofs: the trie, with a digest in place of everything outside a key range. The
//!   same encoding proves that a key is present or absent, or that a range is complete, and transfers state between
//!   replicas; [`Assembler`] rebuilds a map from chunks. [`Chunk::encode_against`] leaves out what the receiver has.
//! * An [`Excerpt`] is a part of a map whose entries refer to scattered other ones, and is proved chunk by chunk.
//!
//! The map is a 16-way radix trie over the nibbles of the keys, with compressed paths: every branch has at least two
//! slots in use. Three invariants follow.
//!
//! * *History independence*: structure and root depend only on the content, not on the order of the writes.
//! * *Bounded depth*: a path has at most `2 * MAX_KEY_BYTES + 1` nodes, whatever keys an attacker chooses. No code is
//!   recursive along a path, so hashing, dropping and decoding cannot exhaust the stack.
//! * *Binding*: two different contents with the same root would be a BLAKE3 collision. Values, leaves, branches and
//!   roots are hashed with different contexts, and every field in the hash of a node has a fixed or stated length.
//!
//! A map that is too large for memory keeps its trie as records in a [store](stored). The map knows nothing about
//! files, sessions or access rights, and does not limit the number of entries; that is left to the code that uses it.
#![cfg_attr(not(test), no_std)]

extern crate alloc;

mod assemble;
mod bounds;
mod buffer;
mod chunk;
mod delta;
mod diff;
mod entries;
mod error;
mod excerpt;
pub mod fetch;
#[cfg(test)]
mod fixture;
mod hash;
mod nibbles;
mod node;
mod pins;
mod prefetch;
mod prove;
mod range;
mod selection;
mod snapshot;
pub mod stored;
mod tree;
mod trie;
mod verify;
mod walk;

pub use assemble::Assembler;
pub use chunk::{Chunk, MAX_CHUNK_BYTES};
pub use diff::Diff;
pub use entries::{Entries, Entry, Range};
pub use error::{AssembleError, ChunkError, MapError};
pub use excerpt::{Excerpt, Proved, Reference, Remainder, Wanted};
pub use snapshot::Snapshot;
pub use tree::MerkleMap;
pub use verify::{Content, VerifiedChunk};

/// Bytes of a key, at most. This limits the depth of the trie, and so the size of every proof.
pub const MAX_KEY_BYTES: usize = 1024;

/// Bytes of a value, at most.
pub const MAX_VALUE_BYTES: usize = 2 * 1024 * 1024;

/// Keys whose values one [proof](Snapshot::prove_values) has, at most.
pub const MAX_PROVED_VALUES: usize = 256;
