//! The buffers that keys and values are kept in.

use bytes::Bytes;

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
    let (mut buffer, length) = ([0; BYTES], head.len() + tail.len());
    buffer[..head.len()].copy_from_slice(head);
    buffer[head.len()..length].copy_from_slice(tail);
    let mut bytes = Bytes::from_owner(buffer);
    bytes.truncate(length);
    bytes
}
