//! An operation is as long as the values that it writes.
//!
//! A put with `ignore_value` writes the old value of its key again, so a few bytes could write a megabyte. But replicas
//! admit requests by their length, and a burst of such puts would fill memory and disk before anybody could refuse it.
//! So the store refuses an operation that keeps more bytes of values than it has itself. Its sender then repeats it
//! with padding in front.

use crate::operation::{Operation, RequestOp, TxnRequest};
use alloc::vec;
use bytes::Bytes;
use synod_kernel::request::MAX_REQUEST_BYTES;

/// The byte that padding consists of. No operation begins with it.
const PADDING: u8 = 42;
/// Bytes of values that an operation may keep beyond its own length. Any change takes about as many in the state.
const KEPT_FREELY: usize = 256;
/// The padded lengths that a sender tries, because it does not know how long the kept values are.
const LENGTHS: [usize; 4] = [4 << 10, 64 << 10, 512 << 10, MAX_REQUEST_BYTES];

/// An encoded operation with ever more padding. Each is to be sent while the answer is
/// [`RequestTooLarge`](crate::Error::RequestTooLarge), if the operation [keeps values](Operation::keeps_values) and the
/// cluster has an edition.
pub fn with_padding(operation: &Bytes) -> impl Iterator<Item = Bytes> {
    LENGTHS.into_iter().filter(|length| *length > operation.len()).map(|length| {
        let mut padded = vec![PADDING; length];
        padded[length - operation.len()..].copy_from_slice(operation);
        Bytes::from(padded)
    })
}

/// An encoded operation without its padding.
pub(crate) fn without_padding(operation: &Bytes) -> Bytes {
    operation.slice(operation.iter().take_while(|byte| **byte == PADDING).count()..)
}

/// How many bytes of values an encoded operation may keep.
pub(crate) fn kept_bytes_max(operation: &Bytes) -> usize {
    operation.len() + KEPT_FREELY
}

impl Operation {
    /// Whether the operation has a put with `ignore_value`.
    pub fn keeps_values(&self) -> bool {
        match self {
            Self::Put(request) => request.ignore_value,
            Self::Txn(request) => request.keeps_values(),
            _ => false,
        }
    }
}

impl TxnRequest {
    fn keeps_values(&self) -> bool {
        self.success.iter().chain(&self.failure).any(|operation| match operation {
            RequestOp::Put(request) => request.ignore_value,
            RequestOp::Txn(request) => request.keeps_values(),
            RequestOp::Empty | RequestOp::Range(_) | RequestOp::DeleteRange(_) => false,
        })
    }
}
