//! The buffers that keys, values and paths are kept in.

use alloc::sync::Arc;
use bytes::Bytes;

/// With a path of so many bytes, a branch fills six lines of the processor's cache.
const SHORT_PATH_BYTES: usize = 62;

/// A copy of the beginning of a key. The key itself would keep its value alive.
#[derive(Clone, Debug)]
pub(super) enum Path {
    Short { length: u8, bytes: [u8; SHORT_PATH_BYTES] },
    Long(Arc<[u8]>),
}

impl Path {
    pub(super) fn new(path: &[u8]) -> Self {
        let mut bytes = [0; SHORT_PATH_BYTES];
        match (bytes.get_mut(..path.len()), u8::try_from(path.len())) {
            (Some(used), Ok(length)) => {
                used.copy_from_slice(path);
                Self::Short { length, bytes }
            }
            _ => Self::Long(path.into()),
        }
    }

    pub(super) fn bytes(&self) -> &[u8] {
        match self {
            Self::Short { length, bytes } => &bytes[..usize::from(*length)],
            Self::Long(bytes) => bytes,
        }
    }
}

/// A copy of two byte strings, one after the other.
///
/// A short one takes a single allocation with its count of references, where `Bytes` would take two. With the count,
/// each of the lengths below is one that allocators have blocks for.
pub(super) fn joined(head: &[u8], tail: &[u8]) -> Bytes {
    match head.len() + tail.len() {
        ..=24 => within::<24>(head, tail),
        25..=56 => within::<56>(head, tail),
        57..=88 => within::<88>(head, tail),
        89..=120 => within::<120>(head, tail),
        121..=184 => within::<184>(head, tail),
        185..=248 => within::<248>(head, tail),
        249..=312 => within::<312>(head, tail),
        313..=376 => within::<376>(head, tail),
        _ => Bytes::from([head, tail].concat()),
    }
}

fn within<const BYTES: usize>(head: &[u8], tail: &[u8]) -> Bytes {
    let mut buffer = [0; BYTES];
    let length = head.len() + tail.len();
    buffer[..head.len()].copy_from_slice(head);
    buffer[head.len()..length].copy_from_slice(tail);
    let mut bytes = Bytes::from_owner(buffer);
    bytes.truncate(length);
    bytes
}
