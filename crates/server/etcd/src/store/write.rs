//! Puts and deletions.

use super::Store;
use super::allowance::VISIT;
use crate::answer::{DeleteRangeResponse, EventKind, KeyValue, PutResponse};
use crate::error::Error;
use crate::number::{LeaseId, Version};
use crate::operation::{DeleteRangeRequest, Position, PutRequest};
use crate::range::KeyRange;
use crate::tables::{self, Change, DELETED, KEYS, Replaced, entry};
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::Encode;

/// Keys that a deletion has in memory at a time, at most.
pub(super) const DELETED_AT_ONCE: usize = 1000;

/// What a put will write.
pub(super) struct Writing {
    value: Bytes,
    lease: LeaseId,
    /// What the key has, and where it was written.
    old: Option<(Position, KeyValue)>,
}

impl Store<'_, '_> {
    pub(super) fn put(&mut self, request: &PutRequest) -> Result<PutResponse, Error> {
        let Writing { value, lease, old } = self.writing(request)?;
        let prev_kv = old.as_ref().filter(|_| request.prev_kv).map(|(_, kv)| kv.clone());
        prev_kv.iter().try_for_each(|kv| self.show(kv))?;
        self.write(&request.key, value, lease, old)?;
        Ok(PutResponse { revision: self.revision(), prev_kv })
    }

    /// Checks a put against the state.
    pub(super) fn writing(&self, request: &PutRequest) -> Result<Writing, Error> {
        let old = self.latest(&request.key);
        let kept = old.as_ref().map(|(_, kv)| kv);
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
        old: Option<(Position, KeyValue)>,
    ) -> Result<(), Error> {
        let old_lease = old.as_ref().map_or(LeaseId::NONE, |(_, kv)| kv.lease);
        if lease != old_lease {
            self.attach(lease, key)?;
            self.detach(old_lease, key);
        }
        self.check_changes(1)?;
        let position = self.advance();
        let (create_revision, version) = old.as_ref().map_or((position.revision, Version::new(1)), |(_, kv)| {
            (kv.create_revision, Version::new(kv.version.get() + 1))
        });
        let previous = old.map(|(previous, _)| previous);
        let deleted_at = self.deleted_at(key, previous);
        match previous {
            Some(previous) => self.replace(key, previous, position),
            None => {
                let is_history = deleted_at.is_some_and(|deletion| self.change(deletion).is_recorded());
                self.retaining(is_history, |store| store.tables.remove(&entry(DELETED, &[key])));
            }
        }
        let mod_revision = position.revision;
        let kv = KeyValue { key: key.clone(), create_revision, mod_revision, version, value, lease };
        self.tables.set(&entry(KEYS, &[key]), &position.to_bytes());
        self.record(position, Change { kind: EventKind::Put, kv, previous, author: None }, deleted_at);
        Ok(())
    }

    pub(super) fn delete_range(&mut self, request: &DeleteRangeRequest) -> Result<DeleteRangeResponse, Error> {
        let count = self.keys(&request.range, None).take(self.allowance.changes() + 1).count();
        self.tables.count_work(count);
        self.check_changes(count)?;
        let prev_kvs = if request.prev_kv { self.show_all(&request.range)? } else { Vec::new() };
        let mut rest = request.range.clone();
        for _ in 0..count.div_ceil(DELETED_AT_ONCE) {
            let first: Vec<(Position, KeyValue)> = self.current(&rest).take(DELETED_AT_ONCE).collect();
            first.iter().for_each(|(position, kv)| self.delete(*position, kv));
            // A state on disk would pass the marks of all deleted keys again.
            rest.key = first.last().map_or(rest.key, |(_, kv)| kv.key.clone());
        }
        Ok(DeleteRangeResponse { revision: self.revision(), deleted: count as u64, prev_kvs })
    }

    /// What the keys of a range have, and where each was written.
    fn current<'k>(&'k self, range: &'k KeyRange) -> impl Iterator<Item = (Position, KeyValue)> + 'k {
        let positions = self.keys(range, None).filter_map(|(_, written)| written).map(|written| written.position());
        positions.map(|position| (position, self.change(position).kv))
    }

    /// Puts all keys of a range into the answer, if space is left.
    fn show_all(&mut self, range: &KeyRange) -> Result<Vec<KeyValue>, Error> {
        let (mut kvs, mut bytes) = (Vec::new(), 0);
        for (_, kv) in self.current(range) {
            bytes += kv.size();
            kvs.push(kv);
            if bytes > self.bytes_left {
                break;
            }
        }
        self.tables.count_work(kvs.len() * VISIT);
        kvs.iter().try_for_each(|kv| self.show(kv))?;
        Ok(kvs)
    }

    /// Deletes a key that has this and was written there.
    pub(super) fn delete(&mut self, previous: Position, old: &KeyValue) {
        let position = self.advance();
        let key = &old.key;
        self.detach(old.lease, key);
        self.replace(key, previous, position);
        self.tables.remove(&entry(KEYS, &[key]));
        self.retaining(true, |store| store.tables.set(&entry(DELETED, &[key]), &position.to_bytes()));
        let kv = KeyValue { key: key.clone(), mod_revision: position.revision, ..KeyValue::default() };
        self.record(position, Change { kind: EventKind::Delete, kv, previous: Some(previous), author: None }, None);
    }

    /// Remembers when something that was written to a key has ceased to be current.
    fn replace(&mut self, key: &[u8], previous: Position, by: Position) {
        self.retaining(true, |store| store.tables.set(&Replaced::of(key).at(previous), &by.revision.to_bytes()));
    }

    fn record(&mut self, position: Position, mut change: Change, deleted_at: Option<Position>) {
        change.author = self.attribute(position, &change, deleted_at);
        let is_history = change.kind == EventKind::Delete;
        self.retaining(is_history, |store| store.tables.set(&tables::change(position), &change.to_bytes()));
    }
}
