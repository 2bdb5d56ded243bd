//! Puts and deletions.

use super::Store;
use super::allowance::{Allowance, VISIT};
use super::authors::Occasion;
use super::versions::Stored;
use crate::answer::{DeleteRangeResponse, EventKind, KeyValue, PutResponse};
use crate::error::Error;
use crate::number::{LeaseId, Version};
use crate::operation::{DeleteRangeRequest, Position, PutRequest};
use crate::range::KeyRange;
use crate::tables::{self, Change, DELETED, KEYS, Replaced, entry};
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::Encode;

/// The maximum number of keys that a deletion has in memory at a time. It has only one of their values.
pub(super) const DELETED_AT_ONCE: usize = 1000;

/// What a put will write.
pub(super) struct Writing {
    value: Bytes,
    lease: LeaseId,
    /// The change that has given the key its value.
    old: Option<Stored>,
}

impl Writing {
    /// The value that the put replaces, which is empty if the key is new.
    pub(super) fn old_value(&self) -> &[u8] {
        self.old.as_ref().map_or(&[], |old| &old.change.kv.value)
    }
}

impl Store<'_, '_> {
    pub(super) fn put(&mut self, request: &PutRequest) -> Result<PutResponse, Error> {
        let Writing { value, lease, old } = self.writing(request)?;
        if request.ignore_value {
            self.kept_bytes_left = self.kept_bytes_left.checked_sub(value.len()).ok_or(Error::RequestTooLarge)?;
        }
        let prev_kv = old.as_ref().filter(|_| request.prev_kv).map(|old| old.change.kv.clone());
        prev_kv.iter().try_for_each(|kv| self.show(kv))?;
        let occasion = if request.ignore_lease { Occasion::KeepingLease } else { Occasion::Request };
        self.write(&request.key, value, lease, old, occasion)?;
        Ok(PutResponse { revision: self.revision(), prev_kv })
    }

    /// Checks a put against the state.
    pub(super) fn writing(&self, request: &PutRequest) -> Result<Writing, Error> {
        let old = self.current(&request.key);
        let kept = old.as_ref().map(|old| &old.change.kv);
        if (request.ignore_value || request.ignore_lease) && kept.is_none() {
            return Err(Error::KeyNotFound);
        }
        let value = kept.filter(|_| request.ignore_value).map_or(&request.value, |kv| &kv.value).clone();
        let lease = kept.filter(|_| request.ignore_lease).map_or(request.lease, |kv| kv.lease);
        self.check_lease(lease)?;
        Ok(Writing { value, lease, old })
    }

    /// Checks that there is a lease that a key is to have.
    pub(super) fn check_lease(&self, id: LeaseId) -> Result<(), Error> {
        if id != LeaseId::NONE && self.lease(id).is_none() { Err(Error::LeaseNotFound) } else { Ok(()) }
    }

    pub(super) fn write(
        &mut self,
        key: &Bytes,
        value: Bytes,
        lease: LeaseId,
        old: Option<Stored>,
        occasion: Occasion,
    ) -> Result<(), Error> {
        let old_lease = old.as_ref().map_or(LeaseId::NONE, |old| old.change.kv.lease);
        if lease != old_lease {
            self.attach(lease, key)?;
            self.detach(old_lease, key);
        }
        self.check_changes(1)?;
        let position = self.advance();
        let (create_revision, version) = match old.as_ref().map(|old| &old.change.kv) {
            Some(kv) => (kv.create_revision, Version::new(kv.version.get() + 1)),
            None => (position.revision, Version::new(1)),
        };
        let deletion = if old.is_none() { self.take_deletion(key) } else { None };
        let kv = KeyValue { key: key.clone(), create_revision, mod_revision: position.revision, version, value, lease };
        self.tables.set(&entry(KEYS, &[key]), &position.to_bytes());
        let (deleted_at, link) =
            (deletion.as_ref().map(|it| it.position), self.link_after(old.as_ref().or(deletion.as_ref())));
        self.record(position, Change { deleted_at, link, ..Change::first(kv) }, old.as_ref(), occasion);
        Ok(())
    }

    /// Forgets that a key is deleted. Under a retention or an edition, returns its deletion if that is still there.
    fn take_deletion(&mut self, key: &[u8]) -> Option<Stored> {
        let (entry, space) = (entry(DELETED, &[key]), self.tables.space());
        let is_named = space.recorder().is_some() || space.edition().is_some();
        let deletion = is_named.then(|| self.find(tables::read(self.tables.get(&entry)?))).flatten();
        let is_history = deletion.as_ref().is_some_and(|deletion| deletion.change.is_recorded());
        self.retaining(is_history, |store| store.tables.remove(&entry));
        deletion
    }

    pub(super) fn delete_range(&mut self, request: &DeleteRangeRequest) -> Result<DeleteRangeResponse, Error> {
        let count = self.keys(&request.range, None).take(self.allowance.changes() + 1).count();
        self.tables.count_work(count);
        self.check_changes(count)?;
        let prev_kvs = if request.prev_kv { self.show_all(&request.range)? } else { Vec::new() };
        let mut rest = request.range.clone();
        for _ in 0..count.div_ceil(DELETED_AT_ONCE) {
            let first: Vec<Position> = self.positions(&rest).take(DELETED_AT_ONCE).collect();
            for position in first {
                let current = self.find(position).expect("a key has its latest change");
                // A deletion may be postponed for the size of its values, but is never refused for it.
                let weight = self.weight_of(&current.change.kv.value);
                match self.allowance {
                    Allowance::Spent | Allowance::Unordered => self.visit(weight)?,
                    Allowance::Small | Allowance::Large => self.tables.count_work(weight * VISIT),
                }
                self.delete(&current, Occasion::Request);
                // A state on disk would pass the marks of all deleted keys again.
                rest.key = current.change.kv.key;
            }
        }
        Ok(DeleteRangeResponse { revision: self.revision(), deleted: count as u64, prev_kvs })
    }

    /// Where the keys of a range have got their values.
    fn positions<'k>(&'k self, range: &'k KeyRange) -> impl Iterator<Item = Position> + 'k {
        self.keys(range, None).filter_map(|(_, written)| written).map(|written| written.position())
    }

    /// Puts all keys of a range into the answer, if space is left.
    fn show_all(&mut self, range: &KeyRange) -> Result<Vec<KeyValue>, Error> {
        let (mut kvs, mut bytes) = (Vec::new(), 0);
        for kv in self.positions(range).map(|position| self.change(position).kv) {
            bytes += kv.size();
            kvs.push(kv.detached());
            if bytes > self.bytes_left {
                break;
            }
        }
        self.tables.count_work(kvs.len() * VISIT);
        kvs.iter().try_for_each(|kv| self.show(kv))?;
        Ok(kvs)
    }

    /// Deletes the key to which this change has given its value.
    pub(super) fn delete(&mut self, old: &Stored, occasion: Occasion) {
        let (position, KeyValue { key, lease, .. }) = (self.advance(), &old.change.kv);
        self.detach(*lease, key);
        self.tables.remove(&entry(KEYS, &[key]));
        self.retaining(true, |store| store.tables.set(&entry(DELETED, &[key]), &position.to_bytes()));
        let kv = KeyValue { key: key.clone(), mod_revision: position.revision, ..KeyValue::default() };
        let change = Change { kind: EventKind::Delete, link: self.link_after(Some(old)), ..Change::first(kv) };
        self.record(position, change, Some(old), occasion);
    }

    /// Writes a change, which replaces the put `old` if the key exists.
    fn record(&mut self, position: Position, mut change: Change, old: Option<&Stored>, occasion: Occasion) {
        change.previous = old.map(|old| old.position);
        if let Some(previous) = change.previous.filter(|_| change.link.is_none()) {
            let entry = Replaced::of(&change.kv.key).at(previous);
            self.retaining(true, |store| store.tables.set(&entry, &position.revision.to_bytes()));
        }
        change.author = self.attribute(position, &change, old, occasion);
        self.charge_change(&mut change, old);
        let is_history = change.kind == EventKind::Delete;
        self.retaining(is_history, |store| store.tables.set(&tables::change(position), &change.to_bytes()));
        self.tables.relieve_recorder();
    }
}
