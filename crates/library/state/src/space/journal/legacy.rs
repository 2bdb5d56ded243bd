//! The digest of writes in the records of version 1 with which a replay is compared.

use super::{Before, JOURNAL_ENTRIES, Journal};
use crate::map::MerkleMap;
use alloc::borrow::Cow;
use synod_kernel::Digest;

impl Journal {
    /// What releases up to 0.8.0 have computed in place of the checksum: a digest of the values that have changed. For
    /// an operation that has written more than the journal records, it says only that.
    pub(crate) fn legacy_digest(&self, map: &MerkleMap) -> u64 {
        if self.before.len() >= JOURNAL_ENTRIES {
            return 1;
        }
        let changed = self.before.iter().filter_map(|(key, before)| {
            let before = match before {
                Before::Held(value) => value.as_ref().map(Cow::Borrowed),
                Before::InCopy => self.copy.as_ref().and_then(|copy| copy.value(key)),
            };
            let now = map.value(key);
            (before != now).then_some((key, now))
        });
        let digests = changed.map(|(key, now)| {
            let now = now.as_deref();
            let lengths = [key.len() as u64, now.map_or(u64::MAX, |value| value.len() as u64)].map(u64::to_le_bytes);
            let Digest([a, b, c, d, e, f, g, h, ..]) =
                Digest::of_parts("synod write v1", &[lengths.as_flattened(), key, now.map_or(&[], |value| value)]);
            u64::from_le_bytes([a, b, c, d, e, f, g, h])
        });
        digests.fold(0, u64::wrapping_add)
    }
}
