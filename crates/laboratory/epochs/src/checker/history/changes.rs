//! The whole history of a store, made by comparing its contents before and after each operation. Nothing expires here.

use super::accounts::Accounts;
use super::reference::{Applied, Reference};
use crate::plan::{Government, Plan};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use synod_etcd::{Account, Answer, Caller, Contents, KeyValue, LeaseId, Operation, Revision};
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

/// Something that a client has done when the store was at a revision.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Act {
    pub(super) client: ClientId,
    pub(super) revision: Revision,
}

/// What has led to a change.
#[derive(Clone, Copy, Debug, Default)]
pub(super) enum Cause {
    /// The author has asked for the change.
    #[default]
    Request,
    /// Without the edition, the key has gone with its lease in the name of the client that has written this revision.
    Expiry { attached: Revision },
    /// Under the edition, the key has gone with its lease.
    LeaseEnd { granted: Option<Act>, attached: Option<Act>, revoked_by: Option<ClientId> },
    /// Under the edition, an undo has restored the result of the key's change with this index.
    Undo(Option<usize>),
}

/// One change of a key.
#[derive(Clone, Debug)]
pub(crate) struct Change {
    pub(crate) revision: Revision,
    pub(crate) key: Bytes,
    /// What the key has after the change; `None` after a deletion.
    pub(crate) held: Option<Held>,
    /// The author; `None` before the retention.
    pub(super) author: Option<Author>,
    /// The account that the change counts for; `None` before the retention.
    pub(super) account: Option<ClientId>,
    /// The length of the value that the change has replaced, if the key had one.
    pub(crate) replaced_bytes: Option<usize>,
    pub(super) is_erased: bool,
    /// Whether the lease of the written value has ended. A later lease with the same id is another lease.
    pub(super) has_lost_its_lease: bool,
    pub(super) cause: Cause,
    /// Under a retention, the put that has attached the key to its lease.
    attached: Option<Act>,
    /// Whether the rules of the edition held for the change.
    pub(super) has_edition: bool,
    /// Whether the replaced value may have become a delta, if one account has paid for both values.
    pub(super) may_shrink: bool,
    /// Whether an undo has freed the writer of the replaced value from paying for that value.
    pub(super) is_released: bool,
}

/// One change of the users.
pub(super) struct UserChange {
    /// The revision of the store at that time.
    pub(super) revision: Revision,
    pub(super) client: ClientId,
    pub(super) before: BTreeMap<String, Account>,
}

/// The clients that answer for a lease.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Lease {
    /// The grant, if it was made under the retention.
    pub(super) granted: Option<Act>,
    /// The account that has paid for that grant.
    pub(super) account: Option<ClientId>,
    /// Under joint governance, the client whose suspension prolongs the lease.
    holder: Option<ClientId>,
    /// How many grants have come before. It tells the lease from a later one with the same id.
    pub(super) serial: u64,
}

/// What one operation has done to the store.
#[derive(Default)]
pub(crate) struct Made {
    pub(crate) changes: Vec<Change>,
    /// The leases that have ended.
    pub(crate) ended: Vec<LeaseId>,
    /// The accounts that have paid for these leases.
    pub(super) lease_payers: Vec<ClientId>,
}

/// A displaced value for which its writer no longer pays, because an undo has released it.
pub(super) struct Refund {
    /// The account of the writer.
    pub(super) writer: ClientId,
    /// The revision at which the value was displaced.
    pub(super) revision: Revision,
    pub(super) bytes: u64,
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
    pub(super) accounts: Accounts,
    grants: u64,
    /// The revision at which the retention has begun for this store.
    pub(super) retained_from: Option<Revision>,
    /// Whether the store has replaced values before the retention, which may still count for its quota.
    pub(super) has_unrecorded_history: bool,
    /// The refunds that are due in the current batch.
    pub(super) refunds: Vec<Refund>,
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
        let (author, replaced_bytes, is_erased, has_lost_its_lease) = Default::default();
        let (cause, attached, has_edition, is_released) = Default::default();
        Self {
            revision,
            key,
            held,
            author,
            account: None,
            replaced_bytes,
            is_erased,
            has_lost_its_lease,
            cause,
            attached,
            has_edition,
            may_shrink: false,
            is_released,
        }
    }

    /// Under the edition, the client that has displaced the value of `writer` by this change, if another client has.
    /// `account` has paid for that value.
    pub(super) fn displacer(&self, writer: ClientId, account: ClientId) -> Option<ClientId> {
        let causes = match self.cause {
            Cause::LeaseEnd { granted, attached, revoked_by } => {
                [revoked_by, granted.map(|it| it.client), attached.map(|it| it.client)]
            }
            Cause::Request | Cause::Expiry { .. } | Cause::Undo(_) => [None; 3],
        };
        let of_other_account = if self.account == Some(account) { None } else { self.client() };
        let displacer = causes.into_iter().flatten().find(|client| *client != writer).or(of_other_account);
        if self.has_edition { displacer } else { None }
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
        if plan.sets_rights(epoch) {
            self.accounts.reset();
        }
        if plan.can_undo(epoch) && self.retained_from.is_none() {
            self.retained_from = Some(self.contents.revision);
            self.has_unrecorded_history = self.keys.values().any(|changes| changes.len() > 1);
        }
    }

    /// Takes the contents after an operation, which makes one revision at most.
    pub(super) fn follow(&mut self, plan: &Plan, government: &Government, applied: &Applied) -> Made {
        let Some(contents) = applied.contents.clone() else { return Made::default() };
        let before = std::mem::replace(&mut self.contents, contents);
        let account = self.accounts.of(plan, applied.author);
        let ended = self.follow_leases(government, applied, account);
        // The changes of an undo are in the name of the operators, also if it ends a lease.
        let lease = if applied.history_request().is_none() { ended.values().next().copied() } else { None };
        let [old, new] =
            [&before, &self.contents].map(|it| BTreeMap::from_iter(it.keys.iter().map(|kv| (&kv.key, kv))));
        let changed: BTreeSet<&Bytes> =
            old.keys().chain(new.keys()).copied().filter(|it| old.get(it) != new.get(it)).collect();
        let lease_payers = ended.values().filter_map(|lease| lease.account).collect();
        let mut made = Made { changes: Vec::new(), ended: ended.into_keys().collect(), lease_payers };
        for key in changed {
            let mut change = Change::new(self.contents.revision, key.clone(), new.get(key).copied().map(Held::of));
            change.replaced_bytes = old.get(key).map(|kv| kv.value.len());
            change.may_shrink = government.has_newest_edition() && change.held.is_some();
            let changes = self.keys.entry(key.clone()).or_default();
            if government.retention.is_some() {
                self.events.extend(match government.edition {
                    Some(_) => attribute(&mut change, attachment(changes, applied.floor), applied, lease),
                    None => attribute_without_edition(&mut change, changes.last(), applied, lease),
                });
                change.account = account_of(&change, changes.last(), applied.author, account);
            }
            changes.push(change.clone());
            made.changes.push(change);
        }
        if before.users != self.contents.users {
            self.users.push(UserChange { revision: before.revision, client: applied.author, before: before.users });
        }
        made
    }

    /// An undo frees all writers of the values that this client has displaced so far.
    pub(super) fn release(&mut self, client: ClientId) {
        for changes in self.keys.values_mut() {
            for index in 1..changes.len() {
                let Some((writer, account)) = changes[index - 1].client().zip(changes[index - 1].account) else {
                    continue;
                };
                let is_erased = changes[index - 1].is_erased;
                let change = &mut changes[index];
                if !change.is_released && change.displacer(writer, account) == Some(client) {
                    change.is_released = true;
                    let bytes = if is_erased { 0 } else { change.replaced_bytes.unwrap_or(0) as u64 };
                    self.refunds.push(Refund { writer: account, revision: change.revision, bytes });
                }
            }
        }
    }

    /// Notes who has been granted a lease or has renewed one. `account` pays for the operation. Returns the leases
    /// that have ended.
    fn follow_leases(
        &mut self,
        government: &Government,
        applied: &Applied,
        account: ClientId,
    ) -> BTreeMap<LeaseId, Lease> {
        let holder = government.is_joint().then_some(applied.author);
        match applied.answer() {
            Some(Answer::LeaseGrant { id, .. }) => {
                let granted =
                    government.retention.map(|_| Act { client: applied.author, revision: self.contents.revision });
                self.grants += 1;
                let account = granted.and(Some(account));
                self.leases.insert(id, Lease { granted, account, holder, serial: self.grants });
            }
            Some(Answer::LeaseRenew { leases, .. }) => {
                for renewed in leases {
                    let Some(lease) = self.leases.get_mut(&renewed.id) else { continue };
                    if !government.has_newest_edition() {
                        lease.holder = holder.or(lease.holder);
                    } else if lease.holder != holder {
                        lease.holder = None;
                    }
                }
            }
            _ => {}
        }
        let (leases, ended): (BTreeMap<_, _>, _) =
            std::mem::take(&mut self.leases).into_iter().partition(|(id, _)| self.contents.leases.contains_key(id));
        self.leases = leases;
        for change in self.keys.values_mut().flatten() {
            change.has_lost_its_lease |= change.held.as_ref().is_some_and(|held| ended.contains_key(&held.lease));
        }
        ended
    }
}

impl Lease {
    fn owner(self) -> Option<ClientId> {
        self.granted.map(|granted| granted.client).or(self.holder)
    }
}

impl Applied {
    /// Whether the operation is a put that leaves the key attached to the lease that the key has.
    pub(super) fn keeps_lease(&self) -> bool {
        matches!(self.etcd_request().map(|it| it.operation), Some(Operation::Put(put)) if put.ignore_lease)
    }

    fn user(&self) -> Option<String> {
        if let Caller::User { name, .. } = self.etcd_request()?.caller? { Some(name) } else { None }
    }

    pub(super) fn is_expiry(&self) -> bool {
        matches!(self.answer(), Some(Answer::LeaseExpired { .. }))
    }
}

/// The account that a change counts for. A deletion in the name of another client than its sender stays with the
/// account that has paid for the deleted value, if that client has written it.
fn account_of(change: &Change, replaced: Option<&Change>, sender: ClientId, account: ClientId) -> Option<ClientId> {
    match change.client()? {
        client if client == sender => Some(account),
        client => replaced.filter(|put| put.client() == Some(client)).map_or(Some(client), |put| put.account),
    }
}

/// The put that has attached the key with these changes to the lease that it has now.
fn attachment(changes: &[Change], floor: Revision) -> Option<Act> {
    let last = changes.last().filter(|last| last.held.as_ref().is_some_and(|held| held.lease != LeaseId::NONE))?;
    match last.cause {
        Cause::Undo(Some(restored)) if changes[restored].revision > floor => changes[restored].attached,
        _ => last.attached,
    }
}

/// Gives a change its author and its causes under the edition. The author is the sender, unless the key goes with a
/// lease. Then it is the client that has `attached` the key. Returns what such a deletion counts as.
fn attribute(
    change: &mut Change,
    attached: Option<Act>,
    applied: &Applied,
    ended: Option<Lease>,
) -> Option<&'static str> {
    change.has_edition = true;
    let Some(lease) = ended else {
        let kept = attached.filter(|attached| applied.keeps_lease() && attached.client != applied.author);
        change.attached = kept.or(Some(Act { client: applied.author, revision: change.revision }));
        change.author = Some(Author { client: applied.author, user: applied.user() });
        return kept.map(|_| "puts that keep the lease of another client's put");
    };
    let attacher = attached.map(|it| it.client);
    let revoked_by = (!applied.is_expiry()).then_some(applied.author);
    change.cause = Cause::LeaseEnd { granted: lease.granted, attached, revoked_by };
    let client = attacher.or(revoked_by).or(lease.owner()).unwrap_or(applied.author);
    change.author = Some(Author { client, user: None });
    let causes: BTreeSet<ClientId> = [attacher, revoked_by, lease.owner()].into_iter().flatten().collect();
    (causes.len() > 1).then_some("deletions that several clients have caused")
}

/// Gives a change its author in a cluster without the edition. The author is the sender, unless the key goes with a
/// lease that has expired or that its owner has revoked. Then it is the client that has attached the key. For a key
/// from before the retention, an expiry is in the name of the lease's owner.
fn attribute_without_edition(
    change: &mut Change,
    last: Option<&Change>,
    applied: &Applied,
    ended: Option<Lease>,
) -> Option<&'static str> {
    let writer = last.and_then(Change::client);
    let owner = ended.and_then(Lease::owner);
    let (cause, event) = if applied.is_expiry() {
        (writer.or(owner), "keys deleted by an expiry")
    } else {
        let is_by_owner = owner == Some(applied.author);
        (writer.filter(|it| is_by_owner && *it != applied.author), "keys of others deleted by the owner of a lease")
    };
    let user = if cause.is_none() { applied.user() } else { None };
    change.author = Some(Author { client: cause.unwrap_or(applied.author), user });
    change.attached = Some(Act { client: applied.author, revision: change.revision });
    change.cause = cause.and(last).map_or(Cause::Request, |put| Cause::Expiry { attached: put.revision });
    cause.map(|_| event)
}
