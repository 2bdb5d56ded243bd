//! The whole history of a store, made by comparing its contents before and after each request.

use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use synod_etcd::history::Undo;
use synod_etcd::{Account, Contents, LeaseId, Revision};
use synod_governance::audit::Seal;
use synod_kernel::ClientId;

/// What a key has: its value and its lease.
pub(super) type Held = Option<(Bytes, LeaseId)>;

/// One change of a key.
#[derive(Clone, Debug)]
pub(super) struct Change {
    pub(super) revision: Revision,
    pub(super) key: Bytes,
    pub(super) held: Held,
    pub(super) author: ClientId,
    pub(super) user: Option<String>,
    pub(super) time_ms: u64,
    /// The bytes of the value that it has replaced.
    pub(super) replaced_bytes: usize,
    pub(super) is_erased: bool,
    has_lost_its_lease: bool,
    /// If it has gone with its lease in the name of whoever has attached the key: the revision of that put.
    attached: Option<Revision>,
}

/// Who has sent a request, and when.
pub(super) struct Origin {
    /// None if a lease has expired.
    pub(super) author: Option<ClientId>,
    pub(super) user: Option<String>,
    pub(super) time_ms: u64,
}

#[derive(Default)]
pub(super) struct Model {
    pub(super) contents: Contents,
    pub(super) changes: Vec<Change>,
    /// For each change of users: the revision of the store, its author, and the users before it.
    pub(super) users: Vec<(Revision, ClientId, BTreeMap<String, Account>)>,
    /// The client that was granted each lease.
    owners: BTreeMap<LeaseId, Option<ClientId>>,
    /// The newest seal at the last audit.
    pub(super) witnessed: Option<Seal>,
}

impl Model {
    /// Takes the contents after a request that has made one revision at most. Returns how many keys have changed.
    pub(super) fn follow(&mut self, contents: Contents, Origin { author, user, time_ms }: Origin) -> usize {
        let (before, known) = (std::mem::replace(&mut self.contents, contents), self.changes.len());
        let by_key = |it: &Contents| it.keys.iter().map(|kv| (kv.key.clone(), kv.clone())).collect::<BTreeMap<_, _>>();
        let (old, new) = (by_key(&before), by_key(&self.contents));
        let ended = before.leases.keys().find(|lease| !self.contents.leases.contains_key(lease)).copied();
        let is_revoked_by_owner = ended.is_some_and(|lease| self.owners[&lease] == author);
        let granted = self.contents.leases.keys().filter(|lease| !before.leases.contains_key(lease));
        self.owners.extend(granted.map(|lease| (*lease, author)));
        for key in old.keys().chain(new.keys()).filter(|key| old.get(*key) != new.get(*key)).collect::<BTreeSet<_>>() {
            let last = self.of_key(key).last().map(|change| (change.author, change.revision));
            let attached =
                last.filter(|(writer, _)| author.is_none() || is_revoked_by_owner && author != Some(*writer));
            let author = attached.map(|(writer, _)| writer).or(author).expect("the key has existed");
            self.changes.push(Change {
                revision: self.contents.revision,
                key: key.clone(),
                held: new.get(key).map(|kv| (kv.value.clone(), kv.lease)),
                author,
                user: user.clone().filter(|_| attached.is_none()),
                time_ms,
                replaced_bytes: old.get(key).map_or(0, |kv| kv.value.len()),
                is_erased: false,
                has_lost_its_lease: false,
                attached: attached.map(|(_, revision)| revision),
            });
        }
        if let Some(ended) = &ended {
            let attached =
                self.changes.iter_mut().filter(|it| it.held.as_ref().is_some_and(|(_, lease)| lease == ended));
            attached.for_each(|change| change.has_lost_its_lease = true);
        }
        if let Some(author) = author.filter(|_| before.users != self.contents.users) {
            self.users.push((before.revision, author, before.users));
        }
        self.changes.len() - known
    }

    fn of_key(&self, key: &[u8]) -> Vec<&Change> {
        self.changes.iter().filter(|change| change.key == key).collect()
    }

    /// The latest change of each key.
    pub(super) fn latest(&self) -> BTreeMap<&Bytes, &Change> {
        self.changes.iter().map(|change| (&change.key, change)).collect()
    }

    /// The bytes of the values that a client has written last.
    pub(super) fn live_bytes(&self, client: ClientId) -> usize {
        let own = self.latest().into_values().filter(|change| change.author == client);
        own.filter_map(|change| change.held.as_ref()).map(|(value, _)| 1 + value.len()).sum()
    }

    pub(super) fn has_leases(&self) -> bool {
        !self.contents.leases.is_empty()
    }

    /// What each key has to hold after an undo that begins now, and whether it is in conflict.
    pub(super) fn after(&self, undo: &Undo) -> BTreeMap<Bytes, (Held, bool)> {
        let is_between = |revision: Revision| revision > undo.to && undo.until.is_none_or(|until| revision <= until);
        let is_undone = |change: &&Change| {
            (is_between(change.revision) || change.attached.is_some_and(is_between))
                && change.key.starts_with(&undo.prefix)
                && undo.client.is_none_or(|client| client == change.author)
        };
        let outcome = |(key, latest): (&Bytes, &Change)| {
            let changes = self.of_key(key);
            let is_conflict = changes.iter().any(is_undone) && !is_undone(&latest);
            let earlier = changes.iter().rev().skip_while(|it| !is_undone(it)).find(|it| !is_undone(it));
            let held = match earlier {
                _ if !changes.iter().any(is_undone) || is_conflict && !undo.overwrites => latest.held.clone(),
                Some(earlier) if earlier.is_erased => latest.held.clone(),
                Some(earlier) if earlier.has_lost_its_lease => {
                    earlier.held.clone().filter(|_| undo.drops_leases).map(|(value, _)| (value, LeaseId::NONE))
                }
                earlier => earlier.and_then(|earlier| earlier.held.clone()),
            };
            (key.clone(), (held, is_conflict))
        };
        self.latest().into_iter().map(outcome).collect()
    }
}
