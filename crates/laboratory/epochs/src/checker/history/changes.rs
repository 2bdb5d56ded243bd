//! The whole history of a store, made by comparing its contents before and after each operation. Nothing expires here.

use super::reference::{Applied, Reference};
use crate::plan::{Government, Plan};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use synod_etcd::{Account, Answer, Caller, Contents, KeyValue, LeaseId, Revision};
use synod_kernel::ClientId;

/// What a key has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Held {
    pub(crate) value: Bytes,
    pub(crate) lease: LeaseId,
}

/// In whose name the audit log has to list a change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Author {
    pub(super) client: ClientId,
    pub(super) user: Option<String>,
}

/// One change of a key.
#[derive(Clone, Debug)]
pub(crate) struct Change {
    pub(crate) revision: Revision,
    pub(crate) key: Bytes,
    /// None after a deletion.
    pub(crate) held: Option<Held>,
    /// None before the retention.
    pub(super) author: Option<Author>,
    /// The length of the value that it has replaced, if the key had one.
    pub(crate) replaced_bytes: Option<usize>,
    pub(super) is_erased: bool,
    /// Whether the lease of its value has ended. A later lease with the same id is another lease.
    pub(super) has_lost_its_lease: bool,
    /// If the key has gone with its lease, and not in the name of the sender: the revision that had attached the key.
    pub(super) attached: Option<Revision>,
}

/// One change of the users.
pub(super) struct UserChange {
    /// The revision of the store at that time.
    pub(super) revision: Revision,
    pub(super) client: ClientId,
    pub(super) before: BTreeMap<String, Account>,
}

/// The clients that answer for a lease.
#[derive(Clone, Copy, Default)]
pub(super) struct Lease {
    /// The client that was granted the lease under the retention.
    pub(super) owner: Option<ClientId>,
    /// The last client that was granted the lease or has renewed it under joint governance.
    holder: Option<ClientId>,
}

/// All changes since the cluster has etcd's data model.
#[derive(Default)]
pub(crate) struct Changes {
    /// The store after the last operation.
    pub(crate) contents: Contents,
    /// The changes of each key, the oldest first.
    pub(super) keys: BTreeMap<Bytes, Vec<Change>>,
    pub(super) users: Vec<UserChange>,
    pub(super) leases: BTreeMap<LeaseId, Lease>,
    /// The revision at which the retention has begun for this store.
    pub(super) retained_from: Option<Revision>,
    /// Whether the store has replaced values before the retention, which may still count for its quota.
    pub(super) has_unrecorded_history: bool,
    /// What has happened, for the counts of a run.
    pub(super) events: Vec<&'static str>,
}

impl Held {
    fn of(kv: &KeyValue) -> Self {
        Self { value: kv.value.clone(), lease: kv.lease }
    }
}

impl Change {
    /// A change that has replaced nothing, and has no author yet.
    fn new(revision: Revision, key: Bytes, held: Option<Held>) -> Self {
        let (author, replaced_bytes, is_erased, has_lost_its_lease, attached) = Default::default();
        Self { revision, key, held, author, replaced_bytes, is_erased, has_lost_its_lease, attached }
    }

    pub(super) fn client(&self) -> Option<ClientId> {
        self.author.as_ref().map(|author| author.client)
    }
}

impl Changes {
    pub(crate) fn all(&self) -> impl Iterator<Item = &Change> {
        self.keys.values().flatten()
    }

    /// The latest change of each key.
    pub(crate) fn latest(&self) -> impl Iterator<Item = &Change> {
        self.keys.values().filter_map(|changes| changes.last())
    }

    /// An epoch begins. If it is the first with etcd's data model, its keys come from a restore or a migration.
    pub(super) fn begin_epoch(&mut self, plan: &Plan, epoch: usize, reference: &Reference) {
        let is_etcd = |epoch: usize| plan.service.is_etcd(plan.shapes[epoch].service);
        if is_etcd(epoch) && !epoch.checked_sub(1).is_some_and(is_etcd) {
            self.contents = reference.contents();
            let inherit = |kv: &KeyValue| vec![Change::new(kv.mod_revision, kv.key.clone(), Some(Held::of(kv)))];
            self.keys = self.contents.keys.iter().map(|kv| (kv.key.clone(), inherit(kv))).collect();
            self.leases = self.contents.leases.keys().map(|id| (*id, Lease::default())).collect();
        }
        if plan.can_undo(epoch) && self.retained_from.is_none() {
            self.retained_from = Some(self.contents.revision);
            self.has_unrecorded_history = self.keys.values().any(|changes| changes.len() > 1);
        }
    }

    /// Takes the contents after an operation, which makes one revision at most. Returns the changes of keys.
    pub(super) fn follow(&mut self, government: &Government, applied: &Applied) -> Vec<Change> {
        let Some(contents) = applied.contents.clone() else { return Vec::new() };
        let before = std::mem::replace(&mut self.contents, contents);
        let ended = self.follow_leases(government, applied);
        let [old, new] =
            [&before, &self.contents].map(|it| BTreeMap::from_iter(it.keys.iter().map(|kv| (&kv.key, kv))));
        let changed: BTreeSet<&Bytes> =
            old.keys().chain(new.keys()).copied().filter(|it| old.get(it) != new.get(it)).collect();
        let mut made = Vec::new();
        for key in changed {
            let mut change = Change::new(self.contents.revision, key.clone(), new.get(key).copied().map(Held::of));
            change.replaced_bytes = old.get(key).map(|kv| kv.value.len());
            let changes = self.keys.entry(key.clone()).or_default();
            if government.retention.is_some() {
                self.events.extend(attribute(&mut change, changes.last(), applied, ended));
            }
            changes.push(change.clone());
            made.push(change);
        }
        if before.users != self.contents.users {
            self.users.push(UserChange { revision: before.revision, client: applied.author, before: before.users });
        }
        made
    }

    /// Notes who has been granted a lease or has renewed one. Returns the lease that has ended, if one has.
    fn follow_leases(&mut self, government: &Government, applied: &Applied) -> Option<Lease> {
        let holder = government.is_joint().then_some(applied.author);
        match applied.answer() {
            Some(Answer::LeaseGrant { id, .. }) => {
                self.leases.insert(id, Lease { owner: government.retention.map(|_| applied.author), holder });
            }
            Some(Answer::LeaseRenew { leases, .. }) => {
                for renewed in leases {
                    self.leases.entry(renewed.id).and_modify(|lease| lease.holder = holder.or(lease.holder));
                }
            }
            _ => {}
        }
        let ended = *self.leases.keys().find(|id| !self.contents.leases.contains_key(id))?;
        for change in self.keys.values_mut().flatten() {
            change.has_lost_its_lease |= change.held.as_ref().is_some_and(|held| held.lease == ended);
        }
        self.leases.remove(&ended)
    }
}

/// Gives a change its author, which is the sender, unless the key goes with a lease that has expired or that its owner
/// has revoked. Then it is the client that has attached the key. For a key from before the retention, an expiry is in
/// the name of the lease's owner. Returns what such a deletion counts as.
fn attribute(
    change: &mut Change,
    last: Option<&Change>,
    applied: &Applied,
    ended: Option<Lease>,
) -> Option<&'static str> {
    let (writer, owner) = (last.and_then(Change::client), ended.and_then(|lease| lease.owner.or(lease.holder)));
    let (cause, event) = match applied.answer() {
        Some(Answer::LeaseExpired { .. }) => (writer.or(owner), "keys deleted by an expiry"),
        _ => {
            let is_by_owner = owner == Some(applied.author);
            (writer.filter(|it| is_by_owner && *it != applied.author), "keys of others deleted by the owner of a lease")
        }
    };
    let user = match applied.etcd_request().and_then(|request| request.caller) {
        Some(Caller::User { name, .. }) if cause.is_none() => Some(name),
        _ => None,
    };
    change.author = Some(Author { client: cause.unwrap_or(applied.author), user });
    change.attached = cause.and(last).map(|put| put.revision);
    cause.map(|_| event)
}
