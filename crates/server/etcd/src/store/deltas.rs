//! Keeps a replaced value as a delta against its successor. [`super::rebuild`] gets the value back.
//!
//! A delta refers only to the next value of its key. Expiry removes the oldest value first, so no delta loses its
//! successor that way, and an erasure makes the one delta whole that refers to the erased value.
//!
//! A value stays whole if another account has replaced it. So what an account is charged depends on its own values
//! alone, and tells it nothing about those of other accounts.

use super::Store;
use super::versions::Stored;
use crate::answer::EventKind;
use crate::delta;
use crate::history::Damage;
use crate::operation::Position;
use crate::tables::{self, Change, Layout, StoredValue};
use core::iter::successors;
use synod_kernel::Encode;

/// One in so many values of a key stays whole, so a read applies fewer deltas than that.
pub(super) const WHOLE_EVERY: u64 = 32;
/// A longer value becomes a delta only if its chain stays within [`CHAIN_BYTES_MAX`].
const SHORT_BYTES_MAX: usize = 128 << 10;
/// Short values add at most 4 MiB to this. So to rebuild one value is never more work than one operation may do.
const CHAIN_BYTES_MAX: usize = 12 << 20;

impl Store<'_, '_> {
    /// Stores the put `old` as a delta against the change that replaces it at `position`, if it may become one.
    /// Returns it as it is stored then.
    pub(super) fn shrink(&mut self, old: &Stored, position: Position, change: &Change) -> Option<Stored> {
        let (Layout::Compact(_), Layout::Compact(link)) = (old.change.layout, change.layout) else { return None };
        if change.kind != EventKind::Put || link.depth.is_multiple_of(WHOLE_EVERY) {
            return None;
        }
        // Without a retention there are no accounts, and the size of the store would show how alike two values are.
        let writer = self.party_of(old.change.recorded_author()?);
        if writer.account != self.party_of(change.recorded_author()?).account {
            return None;
        }
        if !self.has_room_in_chain(&old.change) {
            return None;
        }
        let delta = delta::encode(old.change.kv.value.current(), change.kv.value.current())?;

        let mut shrunk = old.change.clone();
        shrunk.kv.value = StoredValue::Delta { successor: position, delta: delta.into() };
        let bytes = self.tables.write(&tables::change(old.position), &shrunk);
        Some(Stored { position: old.position, change: shrunk, bytes })
    }

    /// Whether the values that would be rebuilt by way of a current put are small enough, together with its own.
    fn has_room_in_chain(&self, put: &Change) -> bool {
        let own_bytes = put.kv.value.current().len();
        if own_bytes <= SHORT_BYTES_MAX {
            return true;
        }
        let before = |change: &Change| self.find(change.previous?).filter(|it| it.change.kv.value.whole().is_none());
        let chain = successors(before(put), |stored| before(&stored.change));
        let lengths = chain.map(|it| value_length(it.position, &it.change.kv.value).expect("this store wrote it"));
        own_bytes + lengths.sum::<usize>() <= CHAIN_BYTES_MAX
    }

    /// Makes the value before a put whole if it is a delta, because the value of that put is about to be erased.
    pub(super) fn release_predecessor(&mut self, put: &Change) -> Result<(), Damage> {
        let Some(Stored { position, mut change, .. }) = put.previous.and_then(|it| self.find(it)) else {
            return Ok(());
        };
        if change.kv.value.whole().is_some() {
            return Ok(());
        }
        let value = self.rebuild(position, &change.kv.value)?;
        // No charge may rise, and none that stays may tell how alike the two values were.
        self.refund_value(&change, put);
        change.kv.value = StoredValue::Released(value);
        self.as_history(|store| store.tables.set(&tables::change(position), &change.to_bytes()));
        Ok(())
    }
}

/// How many values of this length stay whole if they are all alike, and of how many.
pub(super) fn whole_share(value_bytes: usize) -> (u64, u64) {
    let deltas_in_chain = (CHAIN_BYTES_MAX / value_bytes.max(1)) as u64;
    (WHOLE_EVERY.div_ceil(deltas_in_chain + 1), WHOLE_EVERY)
}

/// The length of the value that is stored at a position, without rebuilding it.
pub(super) fn value_length(position: Position, stored: &StoredValue) -> Result<usize, Damage> {
    match stored {
        StoredValue::Whole(value) | StoredValue::Released(value) => Ok(value.len()),
        StoredValue::Delta { delta, .. } => delta::value_length(delta).map_err(|_| Damage { position }),
    }
}
