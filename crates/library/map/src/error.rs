//! The errors of the map, by who is at fault.
//!
//! [`MapError`] is the caller's fault, [`ChunkError`] and [`AssembleError`] are a peer's. None of them changes a map.

use core::fmt;

/// Invalid arguments of a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MapError {
    /// The key is longer than [`MAX_KEY_BYTES`](super::MAX_KEY_BYTES).
    KeyTooLong {
        /// Its length in bytes.
        bytes: usize,
    },
    /// The value is longer than [`MAX_VALUE_BYTES`](super::MAX_VALUE_BYTES).
    ValueTooLong {
        /// Its length in bytes.
        bytes: usize,
    },
    /// The range is empty: it ends at or before its start.
    EmptyRange,
}

impl fmt::Display for MapError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::KeyTooLong { bytes } => {
                write!(f, "a key of {bytes} bytes is beyond the limit of {}", super::MAX_KEY_BYTES)
            }
            Self::ValueTooLong { bytes } => {
                write!(f, "a value of {bytes} bytes is beyond the limit of {}", super::MAX_VALUE_BYTES)
            }
            Self::EmptyRange => write!(f, "the range ends at or before its start"),
        }
    }
}

impl core::error::Error for MapError {}

/// Why bytes are not a valid chunk, or why a chunk does not prove what it claims.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChunkError {
    /// The encoding is longer than [`MAX_CHUNK_BYTES`](super::MAX_CHUNK_BYTES).
    TooLong {
        /// Its length in bytes.
        bytes: usize,
    },
    /// The encoding ends too early.
    Truncated,
    /// There are more bytes after the end of the encoding.
    Trailing {
        /// How many.
        bytes: usize,
    },
    /// An unknown tag of a node or an option, or an unknown format.
    UnknownTag {
        /// The tag.
        tag: u8,
    },
    /// A key, path or value that no map can have, or that is not in canonical form.
    Malformed(&'static str),
    /// The range `[from, next)` is empty.
    EmptyRange,
    /// A pruned subtree may contain a key of the range.
    Incomplete,
    /// The chunk shows a part outside its range that the proof does not need.
    Needless,
    /// The chunk is not part of the map with the expected root.
    WrongRoot,
    /// The requested key is outside the range of the proof.
    NotCovered,
}

impl fmt::Display for ChunkError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::TooLong { bytes } => {
                write!(f, "a chunk of {bytes} bytes is beyond the limit of {}", super::MAX_CHUNK_BYTES)
            }
            Self::Truncated => write!(f, "the chunk ends early"),
            Self::Trailing { bytes } => write!(f, "{bytes} bytes follow the end of the chunk"),
            Self::UnknownTag { tag } => write!(f, "{tag} is no known tag"),
            Self::Malformed(what) => write!(f, "malformed chunk: {what}"),
            Self::EmptyRange => write!(f, "the chunk covers no key"),
            Self::Incomplete => write!(f, "a pruned subtree could hold a key of the range"),
            Self::Needless => write!(f, "the chunk shows more than its range needs"),
            Self::WrongRoot => write!(f, "the chunk does not belong to the expected root"),
            Self::NotCovered => write!(f, "the key lies outside the range that was proved"),
        }
    }
}

impl core::error::Error for ChunkError {}

/// Why a verified chunk was not added, or why the content is not complete.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AssembleError {
    /// The chunk belongs to another root.
    WrongRoot,
    /// The chunk has nothing that is missing.
    Superfluous,
    /// The chunk has digests instead of values.
    ValueMissing,
    /// The chunk adds no entry and completes no missing range. A peer that sends such chunks could go on forever.
    NoProgress,
    /// Something is still missing.
    Unfinished,
}

impl fmt::Display for AssembleError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::WrongRoot => write!(f, "the chunk belongs to another root"),
            Self::Superfluous => write!(f, "the chunk holds nothing that is missing"),
            Self::ValueMissing => write!(f, "the chunk carries digests in place of values"),
            Self::NoProgress => write!(f, "the chunk holds no entry and finishes no range"),
            Self::Unfinished => write!(f, "some chunk is still to come"),
        }
    }
}

impl core::error::Error for AssembleError {}
