//! The answers of the store.

use crate::revision::Revision;
use crate::{MAX_KEY_BYTES, MAX_RANGE_ENTRIES, MAX_VALUE_BYTES};
use alloc::vec::Vec;
use bytes::Bytes;
use core::fmt;
use synod_kernel::plain;
use synod_kernel::{Malformed, wire};

/// The answer to one operation. `revision` is that of the store after the operation.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Answer {
    /// The key was written.
    Put {
        /// The new revision, which is also that of the key.
        revision: Revision,
    },
    /// The result of reading a key.
    Value {
        /// The key and its value, if the key exists.
        entry: Option<KeyValue>,
        /// The revision at which it was read.
        revision: Revision,
    },
    /// The key does not exist any more.
    Deleted {
        /// Whether it existed before.
        existed: bool,
        /// Unchanged if the key did not exist.
        revision: Revision,
    },
    /// The result of reading a range, in key order.
    Range {
        /// The first entries of the range: as many as were requested and fit into one answer.
        entries: Vec<KeyValue>,
        /// Whether the range has more entries. To continue, read from the last key followed by a zero byte.
        more: bool,
        /// The revision at which they were read.
        revision: Revision,
    },
    /// The key was in the expected state, and was written.
    Swapped {
        /// The new revision, which is also that of the key.
        revision: Revision,
    },
    /// The key was not in the expected state, and was not written.
    NotSwapped {
        /// Its current value, if it exists.
        current: Option<KeyValue>,
        /// The revision of the store, which has not changed.
        revision: Revision,
    },
    /// The operation was not carried out, and changed nothing.
    Invalid(Invalid),
}

/// A key with its value and its revisions.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct KeyValue {
    /// The key.
    pub key: Bytes,
    /// Its value.
    pub value: Bytes,
    /// The revision at which it was last created.
    pub create_revision: Revision,
    /// The revision at which it was last written.
    pub mod_revision: Revision,
    /// How many times it was written since it was created, counted from 1.
    pub version: u64,
}

/// Why an operation was not carried out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Invalid {
    /// The bytes are not a valid operation.
    Malformed,
    /// The key is empty.
    EmptyKey,
    /// A key is longer than [`MAX_KEY_BYTES`], or an end of a range than
    /// [`MAX_BOUND_BYTES`](crate::MAX_BOUND_BYTES).
    KeyTooLong {
        /// Its length.
        bytes: u32,
    },
    /// A value is longer than [`MAX_VALUE_BYTES`].
    ValueTooLong {
        /// Its length.
        bytes: u32,
    },
    /// The answer does not fit into the result with those to other operations. Send the operation alone.
    NoRoom {
        /// The length of the encoded answer.
        bytes: u32,
    },
}

impl fmt::Display for Invalid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Malformed => write!(f, "not an operation of this store"),
            Self::EmptyKey => write!(f, "the key is empty"),
            Self::KeyTooLong { bytes } => write!(f, "a key of {bytes} bytes: at most {MAX_KEY_BYTES}"),
            Self::ValueTooLong { bytes } => write!(f, "a value of {bytes} bytes: at most {MAX_VALUE_BYTES}"),
            Self::NoRoom { bytes } => {
                write!(f, "an answer of {bytes} bytes does not fit beside the others; ask again by itself")
            }
        }
    }
}

impl core::error::Error for Invalid {}

impl Answer {
    /// Decodes an answer of the store.
    pub fn parse(bytes: &Bytes) -> Result<Self, Malformed> {
        plain::decode(bytes.clone())
    }
}

/// Bytes of an encoded [`Answer::Range`] without its entries.
pub(crate) const RANGE_BYTES: usize = 1 + 4 + 1 + 8;

impl KeyValue {
    /// The length of its encoding in bytes.
    pub(crate) fn size(&self) -> usize {
        4 + self.key.len() + 4 + self.value.len() + 3 * 8
    }
}

wire!(enum Answer("answer") {
    0 => Put { revision },
    1 => Value { entry, revision },
    2 => Deleted { existed, revision },
    3 => Range { entries: list("entries of a range", MAX_RANGE_ENTRIES), more, revision },
    4 => Swapped { revision },
    5 => NotSwapped { current, revision },
    6 => Invalid(why),
});

wire!(struct KeyValue {
    key: bytes("key", MAX_KEY_BYTES),
    value: bytes("value", MAX_VALUE_BYTES),
    create_revision,
    mod_revision,
    version,
});

wire!(enum Invalid("reason") {
    0 => Malformed,
    1 => EmptyKey,
    2 => KeyTooLong { bytes },
    3 => ValueTooLong { bytes },
    4 => NoRoom { bytes },
});

#[cfg(test)]
mod tests;
