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
use crate::tables::{self, Change, DELETED, KEYS, StoredKeyValue, entry};
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::{Encode, rulebook};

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
        self.old.as_ref().map_or(&[], |old| old.change.kv.value.current())
    }
}

impl Store<'_, '_> {
    pub(super) fn put(&mut self, request: &PutRequest) -> Result<PutResponse, Error> {
        let Writing { value, lease, old } = self.writing(request)?;
        // The old value is stored again. Without this bound, a tiny request could make the replicas write megabytes.
        if request.ignore_value {
            self.kept_bytes_left = self.kept_bytes_left.checked_sub(value.len()).ok_or(Error::RequestTooLarge)?;
        }
        let mut prev_kv = None;
        if request.prev_kv
            && let Some(old) = &old
        {
            // This comes before the write, so a put whose answer does not fit has changed nothing.
            let kv = old.change.kv.clone().into_current();
            self.show(&kv)?;
            prev_kv = Some(kv);
        }
        let occasion = if request.ignore_lease { Occasion::KeepingLease } else { Occasion::Request };
        self.write(&request.key, value, lease, old, occasion)?;
        Ok(PutResponse { revision: self.revision(), prev_kv })
    }

    /// Checks a put against the state.
    pub(super) fn writing(&self, request: &PutRequest) -> Result<Writing, Error> {
        let old = self.current(&request.key);
        let kept = || old.as_ref().map(|old| &old.change.kv).ok_or(Error::KeyNotFound);
        let value = if request.ignore_value { kept()?.value.current().clone() } else { request.value.clone() };
        let lease = if request.ignore_lease { kept()?.lease } else { request.lease };
        self.check_lease(lease)?;
        Ok(Writing { value, lease, old })
    }

    /// Checks that there is a lease that a key is to have.
    pub(super) fn check_lease(&self, id: LeaseId) -> Result<(), Error> {
        if id != LeaseId::NONE && self.lease(id).is_none() { Err(Error::LeaseNotFound) } else { Ok(()) }
    }

    /// Gives a key a value and a lease. `old` is the put that has given the key its current value.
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
            // The new lease may be full, so it comes first. An undo goes on after that error, and the key must keep its
            // old lease.
            self.attach(lease, key)?;
            self.detach(old_lease, key);
        }
        self.check_changes(1)?;
        let position = self.advance();
        let (create_revision, version) = match old.as_ref().map(|old| &old.change.kv) {
            Some(kv) => (kv.create_revision, Version::new(kv.version.get() + 1)),
            None => (position.revision, Version::new(1)),
        };
        // A key that comes back continues the chain of its changes from its deletion.
        let deletion = if old.is_none() { self.take_deletion(key) } else { None };
        self.tables.write(&entry(KEYS, &[key]), &position);
        let kv = KeyValue { key: key.clone(), create_revision, mod_revision: position.revision, version, value, lease };
        let change = Change {
            kind: EventKind::Put,
            kv: kv.into(),
            previous: old.as_ref().map(|old| old.position),
            deleted_at: deletion.as_ref().map(|deletion| deletion.position),
            layout: self.layout_after(old.as_ref().or(deletion.as_ref())),
            author: None,
        };
        self.record(position, change, old.as_ref(), occasion);
        Ok(())
    }

    /// Forgets that a key is deleted. Returns its deletion, if that is still there and the next change has to name it.
    fn take_deletion(&mut self, key: &[u8]) -> Option<Stored> {
        let entry = entry(DELETED, &[key]);
        let is_named = match self.rules.layout {
            rulebook::Layout::Linked => true,
            rulebook::Layout::Legacy => self.tables.space().recorder().is_some(),
        };
        let mut deletion = None;
        if is_named && let Some(position) = self.tables.get(&entry) {
            deletion = self.find(tables::read(position));
        }
        // The entry was counted as history only if the deletion was made under the retention.
        if deletion.as_ref().is_some_and(|deletion| deletion.change.is_recorded()) {
            self.as_history(|store| store.tables.remove(&entry));
        } else {
            self.tables.remove(&entry);
        }
        deletion
    }

    pub(super) fn delete_range(&mut self, request: &DeleteRangeRequest) -> Result<DeleteRangeResponse, Error> {
        // The keys are counted first, so a range that is too large is refused before any is deleted. One key beyond the
        // limit is enough to know that.
        let count = self.keys(&request.range).take(self.allowance.changes() + 1).count();
        self.tables.count_work(count);
        self.check_changes(count)?;
        let prev_kvs = if request.prev_kv { self.show_all(&request.range)? } else { Vec::new() };
        let mut rest = request.range.clone();
        for _ in 0..count.div_ceil(DELETED_AT_ONCE) {
            let first: Vec<Position> = self.positions(&rest).take(DELETED_AT_ONCE).collect();
            for position in first {
                let current = self.find(position).expect("a key has its latest change");
                // A deletion may be postponed for the size of its values, but is never refused for it.
                let weight = self.weight_of(current.change.kv.value.stored());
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
        self.keys(range).filter_map(|(_, written)| written).map(|written| written.position())
    }

    /// Puts all keys of a range into the answer, if space is left.
    fn show_all(&mut self, range: &KeyRange) -> Result<Vec<KeyValue>, Error> {
        let mut kvs = Vec::new();
        let mut bytes = 0;
        for kv in self.positions(range).map(|position| self.change(position).kv.into_current()) {
            bytes += kv.size();
            kvs.push(kv.detached());
            // The answer is too large already, and reading further values would only take memory.
            if bytes > self.bytes_left {
                break;
            }
        }
        self.tables.count_work(kvs.len() * VISIT);
        for kv in &kvs {
            self.show(kv)?;
        }
        Ok(kvs)
    }

    /// Deletes the key to which this change has given its value.
    pub(super) fn delete(&mut self, old: &Stored, occasion: Occasion) {
        let StoredKeyValue { key, lease, .. } = &old.change.kv;
        let position = self.advance();
        self.detach(*lease, key);
        self.tables.remove(&entry(KEYS, &[key]));
        // Reads at earlier revisions, and an undo, find the key through this entry.
        self.as_history(|store| store.tables.set(&entry(DELETED, &[key]), &position.to_bytes()));
        self.list_deletion(position, key);
        let change = Change {
            kind: EventKind::Delete,
            kv: KeyValue { key: key.clone(), mod_revision: position.revision, ..KeyValue::default() }.into(),
            previous: Some(old.position),
            deleted_at: None,
            layout: self.layout_after(Some(old)),
            author: None,
        };
        self.record(position, change, Some(old), occasion);
    }

    /// Gives a change its author, charges it, and stores it. It replaces the put `old` if the key exists.
    fn record(&mut self, position: Position, mut change: Change, old: Option<&Stored>, occasion: Occasion) {
        if change.link().is_none() {
            self.list_replaced(position, &change);
        }
        // The author comes first, because the charge depends on who has made the change and on the length of its user.
        change.author = self.attribute(position, &change, old, occasion);
        if let Some(old) = old {
            self.refund_live(&old.change);
        }
        let shrunk = old.and_then(|old| self.shrink(old, position, &change));
        self.charge_change(&mut change, shrunk.as_ref().or(old));
        let entry = tables::change(position);
        match change.kind {
            // A put holds the key's current value, and becomes history only when it is replaced.
            EventKind::Put => {
                self.tables.write(&entry, &change);
            }
            EventKind::Delete => self.as_history(|store| store.tables.set(&entry, &change.to_bytes())),
        }
        self.tables.relieve_recorder();
    }
}
