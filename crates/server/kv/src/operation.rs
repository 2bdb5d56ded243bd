//! The operations of the store.
//!
//! The bytes come from clients that may be hostile: they are always decoded by [`Operation::parse`], which accepts only
//! operations within all limits.

use crate::answer::Invalid;
use crate::revision::Revision;
use crate::{MAX_BOUND_BYTES, MAX_KEY_BYTES, MAX_VALUE_BYTES};
use bytes::Bytes;
use synod_kernel::plain;
use synod_kernel::request::MAX_REQUEST_BYTES;
use synod_kernel::wire;

/// One operation on the store.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Operation {
    /// Writes a key, whether or not it exists.
    Put {
        /// The key.
        key: Bytes,
        /// The new value.
        value: Bytes,
    },
    /// Reads a key.
    Get {
        /// The key.
        key: Bytes,
    },
    /// Deletes a key.
    Delete {
        /// The key.
        key: Bytes,
    },
    /// Reads the keys with `from <= key`, and `key < to` if there is an end, in order.
    Range {
        /// The first key to read; empty for the first key in the store.
        from: Bytes,
        /// The key to stop before.
        to: Option<Bytes>,
        /// The maximum number of entries; 0 for as many as fit into one answer.
        limit: u32,
    },
    /// Writes a key if it is in the expected state.
    CompareAndSwap {
        /// The key.
        key: Bytes,
        /// The expected state.
        expected: Expected,
        /// The new value.
        value: Bytes,
    },
}

/// The expected state of a key.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Expected {
    /// It does not exist.
    Absent,
    /// It has this value.
    Value(Bytes),
    /// It was last written at this revision; [`Revision::ABSENT`] if it does not exist.
    ModRevision(Revision),
}

impl Operation {
    /// Decodes an operation from untrusted bytes.
    pub fn parse(bytes: &Bytes) -> Result<Self, Invalid> {
        let operation: Self = plain::decode(bytes.clone()).map_err(|_| Invalid::Malformed)?;
        operation.check()?;
        Ok(operation)
    }

    /// Whether it may add to what is stored.
    pub fn may_grow(&self) -> bool {
        match self {
            Self::Put { .. } | Self::CompareAndSwap { .. } => true,
            Self::Get { .. } | Self::Delete { .. } | Self::Range { .. } => false,
        }
    }

    /// Checks the limits. Clients can call this before they send the operation.
    pub fn check(&self) -> Result<(), Invalid> {
        match self {
            Self::Put { key, value } => check_key(key).and(check_value(value)),
            Self::Get { key } | Self::Delete { key } => check_key(key),
            Self::Range { from, to, .. } => check_bound(from).and(to.as_ref().map_or(Ok(()), check_bound)),
            Self::CompareAndSwap { key, expected, value } => {
                let expected = match expected {
                    Expected::Value(value) => check_value(value),
                    Expected::Absent | Expected::ModRevision(_) => Ok(()),
                };
                check_key(key).and(expected).and(check_value(value))
            }
        }
    }
}

fn check_key(key: &Bytes) -> Result<(), Invalid> {
    match key.len() {
        0 => Err(Invalid::EmptyKey),
        1..=MAX_KEY_BYTES => Ok(()),
        bytes => Err(Invalid::KeyTooLong { bytes: size(bytes) }),
    }
}

fn check_bound(bound: &Bytes) -> Result<(), Invalid> {
    if bound.len() > MAX_BOUND_BYTES { Err(Invalid::KeyTooLong { bytes: size(bound.len()) }) } else { Ok(()) }
}

fn check_value(value: &Bytes) -> Result<(), Invalid> {
    if value.len() > MAX_VALUE_BYTES { Err(Invalid::ValueTooLong { bytes: size(value.len()) }) } else { Ok(()) }
}

/// Converts a length for an error. Lengths in requests are far below the maximum.
fn size(bytes: usize) -> u32 {
    u32::try_from(bytes).unwrap_or(u32::MAX)
}

/// Keys and values may be as long as a request can be, so that one beyond our limits can be answered by name.
const READ_MAX: usize = MAX_REQUEST_BYTES;
const WHAT: &str = "key or value";

wire!(enum Operation("operation") {
    0 => Put { key: bytes(WHAT, READ_MAX), value: bytes(WHAT, READ_MAX) },
    1 => Get { key: bytes(WHAT, READ_MAX) },
    2 => Delete { key: bytes(WHAT, READ_MAX) },
    3 => Range { from: bytes(WHAT, READ_MAX), to: optional_bytes(WHAT, READ_MAX), limit },
    4 => CompareAndSwap { key: bytes(WHAT, READ_MAX), expected, value: bytes(WHAT, READ_MAX) },
});

wire!(enum Expected("expectation") {
    0 => Absent,
    1 => Value(value: bytes(WHAT, READ_MAX)),
    2 => ModRevision(revision),
});

#[cfg(test)]
mod tests;
