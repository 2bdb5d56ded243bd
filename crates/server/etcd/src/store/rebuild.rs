//! Rebuilds a replaced value from its chain of [deltas](super::deltas), and counts that as work.
//!
//! **What is counted is a replicated rule**, because it decides where an answer ends. It depends only on the positions
//! and the lengths of the values on the way. What is really done is no rule, and is as little as possible: a value is
//! built only if somebody looks at its bytes, and only that value is compared with its checksum.

use super::Store;
use super::allowance::{READ_BYTES, VISIT};
use super::deltas::{WHOLE_EVERY, value_length};
use crate::answer::KeyValue;
use crate::history::Damage;
use crate::operation::Position;
use crate::tables::{self, Change, StoredKeyValue, StoredValue};
use crate::{MAX_VISITED, delta};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use bytes::Bytes;

/// The work to apply one delta to a short value. A key that is looked at also goes into an answer, and costs more.
const STEP_WORK: usize = VISIT / 4;
/// The most bytes of rebuilt values that an operation keeps.
const REMEMBERED_BYTES_MAX: usize = 16 << 20;
/// The most links that an operation keeps, which take about 4 MiB.
const LINKS_MAX: usize = 1 << 16;

/// What one operation has paid for.
///
/// The way to an old value leads through the later values of its key, which a watch asks for next. What is remembered
/// depends on the operation and the state alone, so all replicas count the same work.
#[derive(Default)]
pub(super) struct Rebuilt {
    /// The values that cost nothing further, with their bytes if they were kept. These bytes are not verified.
    remembered: BTreeMap<Position, Option<Bytes>>,
    /// The lengths of these values.
    bytes: usize,
    /// The work that the operation has not counted yet.
    work: usize,
    /// Links that were read only to count them. To read one again takes far longer than it counts for.
    links: BTreeMap<Position, Link>,
}

/// A value that is stored as a delta.
#[derive(Clone, Copy)]
struct Link {
    position: Position,
    length: usize,
    successor: Position,
}

/// The deltas from a value on, and the known value at which they end.
struct Chain {
    links: Vec<Link>,
    deltas: Vec<Bytes>,
    end: Bytes,
}

/// Which values of a chain are kept, if they are remembered.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Keep {
    /// All, because the caller goes through the changes in order.
    All,
    /// Those up to a position. The others pass through memory that stays in the processor's cache.
    Until(Position),
}

impl Keep {
    fn includes(self, position: Position) -> bool {
        match self {
            Self::All => true,
            Self::Until(last) => position <= last,
        }
    }
}

impl Rebuilt {
    /// Counts the links up to the first value that is paid for, and remembers their values.
    fn count(&mut self, links: &[Link]) {
        let Some(wanted) = links.first().map(|link| link.position) else { return };
        let unpaid = links.iter().take_while(|link| !self.remembered.contains_key(&link.position)).count();
        for &Link { position, length, .. } in links[..unpaid].iter().rev() {
            self.work += STEP_WORK + length / READ_BYTES * VISIT;
            // No operation gets further than that from one change.
            if position.revision.get().abs_diff(wanted.revision.get()) >= MAX_VISITED as u64 {
                continue;
            }
            if self.bytes + length > REMEMBERED_BYTES_MAX {
                self.remembered.clear();
                self.bytes = 0;
            }
            self.bytes += length;
            self.remembered.insert(position, None);
        }
    }

    /// Builds the value of the delta `stored`, with which a chain begins at `wanted`.
    fn build(&mut self, wanted: Position, stored: &StoredValue, chain: Chain, keep: Keep) -> Result<Bytes, Damage> {
        let mut value = chain.end;
        for (Link { position, .. }, delta) in chain.links.into_iter().zip(chain.deltas).rev() {
            value = delta::apply(&delta, &value).map_err(|_| Damage { position })?.into();
            if keep.includes(position)
                && let Some(kept) = self.remembered.get_mut(&position)
            {
                *kept = Some(value.clone());
            }
        }
        delta::verify(stored.stored(), &value).map_err(|_| Damage { position: wanted })?;
        Ok(value)
    }
}

impl Link {
    /// The link of the value that is stored at a position. None if that value is whole.
    fn of(position: Position, stored: &StoredValue) -> Result<Option<Self>, Damage> {
        let StoredValue::Delta { successor, .. } = *stored else { return Ok(None) };
        Ok(Some(Self { position, length: value_length(position, stored)?, successor }))
    }

    /// Adds this link to a chain, unless that would be longer than any that a store makes.
    fn append_to(self, links: &mut Vec<Self>) -> Result<(), Damage> {
        links.push(self);
        if links.len() as u64 >= WHOLE_EVERY { Err(Damage { position: self.position }) } else { Ok(()) }
    }
}

impl Store<'_, '_> {
    /// The key of the change at a position, with its whole value.
    pub(super) fn key_value_at(&self, position: Position) -> KeyValue {
        self.with_whole_value(position, self.change(position).kv)
    }

    /// The same for a change that was read already.
    pub(super) fn with_whole_value(&self, position: Position, kv: StoredKeyValue) -> KeyValue {
        let value = self.whole_value(position, &kv.value);
        kv.with_value(value)
    }

    /// The value that is stored at a position. Like any other entry of the space, it was written by this store.
    pub(super) fn whole_value(&self, position: Position, stored: &StoredValue) -> Bytes {
        undamaged(self.rebuild(position, stored))
    }

    /// The same for a caller that needs no later value of that key.
    pub(super) fn single_value(&self, position: Position, stored: &StoredValue) -> Bytes {
        self.value_on_way_to(position, position, stored)
    }

    /// The same for a caller that goes through the changes in order, but needs no value after the one at `last`.
    pub(super) fn value_on_way_to(&self, last: Position, position: Position, stored: &StoredValue) -> Bytes {
        undamaged(self.count_and_build(position, stored, Keep::Until(last.max(position))))
    }

    /// The value at a position in a state that may come from a file. The work shows in [`Store::take_rebuilding`].
    pub(super) fn rebuild(&self, position: Position, stored: &StoredValue) -> Result<Bytes, Damage> {
        self.count_and_build(position, stored, Keep::All)
    }

    /// Counts the same work as [`Store::whole_value`], but builds nothing. Returns the length of the value.
    pub(super) fn pay_for_value(&self, position: Position, stored: &StoredValue) -> usize {
        let links = undamaged(self.unpaid_links(position, stored));
        self.rebuilt.borrow_mut().count(&links);
        undamaged(value_length(position, stored))
    }

    /// Builds the value of a delta that was [paid for](Store::pay_for_value).
    pub(super) fn paid_value(&self, position: Position) -> Bytes {
        let stored = self.change(position).kv.value;
        let chain = undamaged(self.chain(position, &stored));
        undamaged(self.rebuilt.borrow_mut().build(position, &stored, chain, Keep::Until(position)))
    }

    /// The work of rebuilding values since the last call, as a number of keys that are looked at.
    pub(super) fn take_rebuilding(&self) -> usize {
        let mut rebuilt = self.rebuilt.borrow_mut();
        let keys = rebuilt.work / VISIT;
        rebuilt.work %= VISIT;
        keys
    }

    fn count_and_build(&self, position: Position, stored: &StoredValue, keep: Keep) -> Result<Bytes, Damage> {
        if let Some(value) = stored.whole() {
            return Ok(value.clone());
        }
        let chain = self.chain(position, stored)?;
        let mut rebuilt = self.rebuilt.borrow_mut();
        rebuilt.count(&chain.links);
        rebuilt.build(position, stored, chain, keep)
    }

    /// Follows the deltas from the value at a position to one that is whole or was kept.
    fn chain(&self, mut position: Position, stored: &StoredValue) -> Result<Chain, Damage> {
        let rebuilt = self.rebuilt.borrow();
        let mut links = Vec::new();
        let mut deltas = Vec::new();
        let mut stored = stored.clone();
        let mut kept = rebuilt.remembered.get(&position).cloned().flatten();
        while kept.is_none()
            && let Some(link) = Link::of(position, &stored)?
        {
            link.append_to(&mut links)?;
            deltas.push(stored.stored().clone());
            position = link.successor;
            kept = rebuilt.remembered.get(&position).cloned().flatten();
            if kept.is_none() {
                stored = self.successor_of(link)?;
            }
        }
        let end = kept.unwrap_or_else(|| stored.stored().clone());
        Ok(Chain { links, deltas, end })
    }

    /// Follows the deltas from the value at a position to one that is whole or paid for.
    fn unpaid_links(&self, position: Position, stored: &StoredValue) -> Result<Vec<Link>, Damage> {
        let mut rebuilt = self.rebuilt.borrow_mut();
        let mut links = Vec::new();
        let mut next = Link::of(position, stored)?;
        while let Some(link) = next
            && !rebuilt.remembered.contains_key(&link.position)
        {
            link.append_to(&mut links)?;
            next = rebuilt.links.get(&link.successor).copied();
            if next.is_none() {
                next = Link::of(link.successor, &self.successor_of(link)?)?;
                // A whole value is not noted, because a later put of the same transaction can make it a delta.
                if let Some(read) = next
                    && rebuilt.links.len() < LINKS_MAX
                {
                    rebuilt.links.insert(read.position, read);
                }
            }
        }
        Ok(links)
    }

    /// The value against which a delta was made, as it is stored.
    fn successor_of(&self, link: Link) -> Result<StoredValue, Damage> {
        let change = self.tables.get(&tables::change(link.successor)).ok_or(Damage { position: link.position })?;
        Ok(tables::read::<Change>(change).kv.value)
    }
}

/// The result of reading a state that this store has written itself.
fn undamaged<T>(result: Result<T, Damage>) -> T {
    result.unwrap_or_else(|damage| panic!("{damage}"))
}
