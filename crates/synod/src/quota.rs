//! Counts the bytes of a service's state. In a cluster that has adopted the edition 2028, the count begins there.

use crate::collections::Item;
use crate::{Failure, Space};

/// The quota of a service that names none.
pub(crate) const DEFAULT_BYTES: u64 = 2 << 30;

const STORED: Item<u64> = Item::reserved("\0synod\0stored-bytes");

/// The bytes of the state, without the writes to this space.
pub(crate) fn stored(space: &Space<'_>) -> u64 {
    STORED.get(space).unwrap_or(0)
}

/// The share of the quota that is used, as a number for the metrics. There is none before the count has begun.
pub(crate) fn gauge(space: &Space<'_>, quota_bytes: u64) -> Option<(&'static str, f64)> {
    Some(("synod_quota_used", STORED.get(space)? as f64 / quota_bytes as f64))
}

/// Refuses the writes to this space if they add to a state that is then too large.
pub(crate) fn check(space: &Space<'_>, quota_bytes: u64) -> Result<(), Failure> {
    let has_grown = space.0.past().is_checked && space.0.growth() > 0;
    if has_grown && stored(space).saturating_add_signed(space.0.growth()) > quota_bytes {
        return Err(Failure::StateFull);
    }
    Ok(())
}

/// Adds the writes to this space to the count. This comes once, after the last of them.
pub(crate) fn count(space: &mut Space<'_>) {
    if space.0.past().is_checked && space.0.growth() != 0 {
        STORED.set(space, &stored(space).saturating_add_signed(space.0.growth()));
    }
}
