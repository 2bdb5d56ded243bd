//! Records what one request changes, and charges the budgets.
//!
//! What an operation notes counts only if the operation is kept. `writing` puts it into the state.

mod writing;

use super::displaced::{Displacement, counted_history};
use super::{Account, Entry, Event, Head, Log, MAX_NOTED_BYTES, OPERATORS, Record, SHARERS, Salt, key};
use crate::{Authority, SystemTables};
use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::descriptor::{Budget, ClientEntry, Retention, Rights};
use synod_kernel::rulebook::{Charging, Steps};
use synod_kernel::{ClientId, Digest, Encode, RequestKey, Seq, Writer};
use synod_map::MerkleMap;
use writing::Written;

/// The approximate number of bytes that a record takes in the state besides its encoding.
const OVERHEAD_BYTES: usize = 100;
/// The maximum number of bytes of a user's name that a prepaid deletion records.
const DELETER_NAME_BYTES: usize = 64;
/// The history of an operator's client without rights to data, and the least that any such client gets.
const VOTER_HISTORY_BYTES: u64 = 64 << 20;

/// What is added to an account, or taken from it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Charge {
    /// Live bytes.
    pub live_bytes: i64,
    /// Bytes of history.
    pub history_bytes: i64,
}

/// Which entries of a record its client pays for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Tariff {
    /// Those that change no key. The service charges the changes of a key to whoever has written its value.
    Prepaid,
    /// All of them.
    Legacy,
}

/// A request, and the sequence number at which it is executed.
#[derive(Clone, Copy, Debug)]
struct OrderedRequest {
    seq: Seq,
    key: RequestKey,
}

/// An entry that is not yet in a record.
#[derive(Clone, Debug)]
struct NotedEntry {
    entry: Entry,
    /// The length of the encoded entry.
    bytes: usize,
    /// The account on whose behalf the entry was noted, if the client does not pay for it.
    on_behalf_of: Option<ClientId>,
}

/// What operations have noted.
#[derive(Debug, Default)]
struct Notes {
    entries: Vec<NotedEntry>,
    /// The length of the entries that the client pays for.
    entry_bytes: usize,
    has_put: bool,
    charges: BTreeMap<ClientId, Charge>,
    displacements: Vec<Displacement>,
    /// The client whose displacements are released.
    released: Option<ClientId>,
    has_removed_expired: bool,
    retained_bytes: i64,
    /// The new task of the service, or that it has none any more. `None` if its task stays as it is.
    task: Option<Option<Bytes>>,
    /// How much of these notes and all earlier notes is already written to the state. Such entries and displacements
    /// are gone here.
    written: Option<Written>,
}

/// The audit log as the operations of one request see it.
#[derive(Debug)]
pub struct Recorder {
    head: Head,
    client: ClientId,
    account: Account,
    /// The client, if it shares its account and the log does not have its name yet.
    new_sharer: Option<ClientEntry>,
    /// The client's budget. `None` for the operators and for the client of a replica, which are never refused.
    budget: Option<Budget>,
    displaced_bytes: u64,
    tariff: Tariff,
    steps: Steps,
    may_audit: bool,
    may_check_logins: bool,
    /// How many salts this request has had.
    salts: u64,
    /// The user for whom the client claims to act in the current operation.
    user: Option<String>,
    /// Whether the service describes the current operation itself.
    is_described: bool,
    /// The notes of the current operation.
    current: Notes,
    /// The notes of the request's earlier operations that were kept.
    kept: Notes,
    /// The batch and the request, if records may be written before the request ends.
    request: Option<OrderedRequest>,
    /// Where entries are encoded to be measured.
    scratch: Writer,
}

/// The budget of a client with these rights.
pub fn budget_of(rights: &Rights, retention: Retention) -> Budget {
    let budget = rights.budget.unwrap_or(retention.budget);
    if !rights.administer {
        return budget;
    }
    // An operator has to be able to vote, whatever the others have given it.
    let history_bytes =
        if rights.write.is_empty() { VOTER_HISTORY_BYTES } else { budget.history_bytes.max(VOTER_HISTORY_BYTES) };
    Budget { history_bytes, ..budget }
}

impl Authority {
    /// The recorder for a request of a client, or of the [`OPERATORS`]. None without a retention.
    pub fn recorder(&self, map: &MerkleMap, client: ClientId, request: Digest) -> Option<Recorder> {
        let retention = self.cluster.contents().retention()?;
        let log = Log::of(map);
        let registration = self.registration(map, client);
        // The operators and the clients of replicas have neither a budget nor rights.
        let ordinary = registration.as_ref().filter(|it| !it.is_replica);
        let budget = ordinary.map(|it| budget_of(&it.rights, retention));
        let is_suspended = SystemTables::of(map).suspension(client).is_active();
        let rights = if is_suspended { None } else { ordinary.map(|it| &it.rights) };

        let account_id = registration.as_ref().map_or(client, |it| it.account_id());
        let account = log.account(account_id).unwrap_or_else(|| {
            let unnamed = || ClientEntry { name: String::new(), key: *client.as_bytes(), transport_key: [0; 32] };
            let client = registration.as_ref().map_or_else(unnamed, |it| it.account_entry());
            Account { client, live_bytes: 0, history_bytes: 0 }
        });
        let is_new_sharer = account_id != client && !map.contains_key(&key(SHARERS, client.as_bytes()));
        let new_sharer = if is_new_sharer { registration.as_ref().map(|it| it.entry()) } else { None };
        let (tariff, displaced_bytes) = match self.rules.charging {
            Charging::Writer => (Tariff::Prepaid, log.displaced_bytes(account_id)),
            Charging::Legacy => (Tariff::Legacy, 0),
        };
        // Each request stirs the pool, so that a later state does not tell the salts of erased values.
        let mut head = log.head();
        head.pool = Digest::of_parts("synod audit pool v1", &[head.pool.as_bytes(), request.as_bytes()]);
        Some(Recorder {
            head,
            client,
            account,
            new_sharer,
            budget,
            displaced_bytes,
            tariff,
            steps: self.rules.steps,
            may_audit: rights.is_some_and(|rights| rights.administer || rights.may_read_all()),
            may_check_logins: rights.is_some_and(|rights| rights.logins || rights.users),
            salts: 0,
            user: None,
            is_described: false,
            current: Notes::default(),
            kept: Notes::default(),
            request: None,
            scratch: Writer::default(),
        })
    }
}

impl Recorder {
    /// The client of the request, or the [`OPERATORS`].
    pub fn client(&self) -> ClientId {
        self.client
    }

    /// The id of the account that pays for the client.
    pub fn account(&self) -> ClientId {
        ClientId::new(self.account.client.key)
    }

    /// Whether the request has had a put so far.
    pub fn has_put(&self) -> bool {
        self.kept.has_put || self.current.has_put
    }

    /// Whether the operators have voted for the operation.
    pub fn is_for_operators(&self) -> bool {
        self.client() == OPERATORS
    }

    /// Whether the client may read the log, which has all keys and no values.
    pub fn may_audit(&self) -> bool {
        self.may_audit
    }

    /// Whether the client may read the hashes of passwords.
    pub fn may_check_logins(&self) -> bool {
        self.may_check_logins
    }

    /// The number of the request's first record.
    pub fn number(&self) -> u64 {
        self.head.records
    }

    /// How many records are no longer retained.
    pub fn expired(&self) -> u64 {
        self.head.expired
    }

    /// The revision after which the service has to retain all changes; none if it has recorded none yet.
    pub fn floor(&self) -> Option<u64> {
        self.head.floor
    }

    /// Bytes of the service's state that are only history.
    pub fn retained_bytes(&self) -> u64 {
        self.head.retained_bytes.saturating_add_signed(self.kept.retained_bytes + self.current.retained_bytes)
    }

    /// Whether the client is below its budget of live bytes. The current operation does not count yet.
    pub fn may_add(&self) -> bool {
        let used = self.account.live_bytes.saturating_add_signed(self.own_charge().live_bytes);
        self.budget.is_none_or(|budget| used < budget.live_bytes)
    }

    /// Whether the client is below its budget of history.
    pub fn may_change(&self) -> bool {
        let Some(budget) = self.budget else { return true };
        let charge = self.own_charge();
        let live_bytes = self.account.live_bytes.saturating_add_signed(charge.live_bytes);
        // The records of this request are charged only when it ends, so their entries are added here.
        let history_bytes =
            self.account.history_bytes.saturating_add_signed(charge.history_bytes) + self.kept.entry_bytes as u64;
        counted_history(live_bytes, history_bytes, self.displaced_bytes, budget) < budget.history_bytes
    }

    /// What the earlier operations of this request have charged to its own account.
    fn own_charge(&self) -> Charge {
        self.kept.charges.get(&self.account()).copied().unwrap_or_default()
    }

    /// The service notes the changes of the current operation itself, and enforces the budgets.
    pub fn describe(&mut self) {
        self.is_described = true;
    }

    /// The client claims to act for this user in the current operation.
    pub fn claim_user(&mut self, user: String) {
        self.user = Some(user);
    }

    /// The name of the claimed user, as it is recorded with an event. The writer of a value has prepaid its deletion,
    /// so the deleter can add only a short name.
    pub fn user(&self, event: &Event) -> Option<String> {
        let user = self.user.as_ref()?;
        let is_prepaid_deletion = self.tariff == Tariff::Prepaid && matches!(event, Event::Delete { .. });
        let mut length = if is_prepaid_deletion { user.len().min(DELETER_NAME_BYTES) } else { user.len() };
        while !user.is_char_boundary(length) {
            length -= 1;
        }
        Some(String::from(&user[..length]))
    }

    /// A new salt. Nobody can compute it from the state after a later record.
    pub fn salt(&mut self) -> Salt {
        // The pool is the same throughout a request. Without the count, the salt of a value that stays would give away
        // that of an erased one.
        self.salts += 1;
        let digest = Digest::of_parts("synod audit salt v1", &[self.head.pool.as_bytes(), &self.salts.to_le_bytes()]);
        Salt(*digest.as_bytes().first_chunk().expect("a digest is longer"))
    }

    /// Notes a change, after which the service is at this revision.
    pub fn note(&mut self, revision: u64, cause: Option<ClientId>, event: Event) {
        self.add_entry(None, revision, cause, event);
    }

    /// Notes a change that another account has caused earlier. That account pays
    /// [`NOTED_FOR_BYTES`](super::NOTED_FOR_BYTES) of displaced history, so the service has to refund it at least as
    /// many live bytes.
    pub fn note_for(&mut self, account: ClientId, revision: u64, cause: Option<ClientId>, event: Event) {
        self.add_entry(Some(account), revision, cause, event);
    }

    fn add_entry(&mut self, on_behalf_of: Option<ClientId>, revision: u64, cause: Option<ClientId>, event: Event) {
        self.current.has_put |= matches!(event, Event::Put { .. });
        if self.head.floor.is_none() {
            self.head.floor = self.first_floor(revision, &event);
        }
        // The user is the sender's claim, which says nothing about another client.
        let user = if cause.is_none() { self.user(&event) } else { None };
        let entry = Entry { revision, cause, user, event };
        let bytes = self.scratch.rewrite(&entry).len();
        if self.tariff.charges(&entry) && on_behalf_of.is_none() {
            self.current.entry_bytes += bytes;
        }
        self.current.entries.push(NotedEntry { entry, bytes, on_behalf_of });
    }

    /// The revision after which all changes are retained, if this event is the first to say so.
    fn first_floor(&self, revision: u64, event: &Event) -> Option<u64> {
        if event.key().is_some() {
            // A change of a key has made its revision, and is itself retained.
            return Some(revision.saturating_sub(1));
        }
        // Another event, such as the grant of a lease, makes no revision. Calls and votes name none, and have 0.
        match self.tariff {
            Tariff::Prepaid if revision > 0 => Some(revision),
            Tariff::Prepaid | Tariff::Legacy => None,
        }
    }

    /// Charges an account for a part of the service's state, or refunds it.
    pub fn charge(&mut self, account: ClientId, charge: Charge) {
        self.current.charges.entry(account).or_default().add(charge);
    }

    /// Charges a writer for history that another client has caused, or refunds it.
    pub fn displace(&mut self, new: Displacement) {
        // Displacements in a row that differ only in their bytes are added up.
        if let Some(last) = self.current.displacements.last_mut()
            && last.writer == new.writer
            && last.by == new.by
            && last.record == new.record
        {
            last.bytes += new.bytes;
        } else {
            self.current.displacements.push(new);
        }
    }

    /// Frees all clients of the history that this client has caused for them so far.
    pub fn release(&mut self, by: ClientId) {
        self.current.released = Some(by);
    }

    /// The service has removed all its history that has expired.
    pub fn note_expired_removed(&mut self) {
        self.current.has_removed_expired = true;
    }

    /// Adds to the bytes of the service's state that are only history.
    pub fn retain(&mut self, bytes: i64) {
        self.current.retained_bytes += bytes;
    }

    /// Has the operators' operation `task` applied after each report of a replica, until it is none again. No record
    /// expires meanwhile.
    pub fn set_task(&mut self, task: Option<Bytes>) {
        self.current.task = Some(task);
    }

    /// Whether the client may have an operation change the state, as far as the service does not decide that itself.
    pub fn allows_writes(&self) -> bool {
        self.is_described || self.may_change()
    }

    /// An operation has ended, and what it has written is kept.
    pub fn keep(&mut self, operation: &Bytes, has_written: bool) {
        if has_written && !self.is_described {
            let first = Bytes::copy_from_slice(&operation[..operation.len().min(MAX_NOTED_BYTES)]);
            self.note(0, None, Event::Call { operation: first, bytes: operation.len() as u64 });
        }
        self.kept.absorb(&mut self.current);
        // The notes are kept by now. This only resets what belongs to one operation, such as its user.
        self.discard();
    }

    /// Whether the recorder will be as it was made, once the current operation is [discarded](Self::discard). It must
    /// not have kept an operation.
    pub fn is_unused(&self) -> bool {
        self.salts == 0 && self.current.entries.is_empty()
    }

    /// An operation has ended, and is undone.
    pub fn discard(&mut self) {
        self.current.clear();
        self.user = None;
        self.is_described = false;
    }
}

impl Notes {
    /// Forgets all notes, and keeps their memory for the next operation.
    fn clear(&mut self) {
        let Self { mut entries, mut charges, .. } = core::mem::take(self);
        entries.clear();
        // `clear` would free the memory.
        while charges.pop_last().is_some() {}
        *self = Self { entries, charges, ..Self::default() };
    }

    /// Adds the notes of a later operation.
    fn absorb(&mut self, later: &mut Self) {
        // An operation that has written early has taken over the entries and displacements of those before it.
        if let Some(written) = later.written.take() {
            self.written = Some(written);
            self.entries = Vec::new();
            self.displacements = Vec::new();
        }
        self.entries.append(&mut later.entries);
        self.entry_bytes += later.entry_bytes;
        self.has_put |= later.has_put;
        for (client, charge) in &later.charges {
            self.charges.entry(*client).or_default().add(*charge);
        }
        self.displacements.append(&mut later.displacements);
        if let Some(client) = later.released {
            self.released = Some(client);
        }
        self.has_removed_expired |= later.has_removed_expired;
        self.retained_bytes += later.retained_bytes;
        if let Some(task) = later.task.take() {
            self.task = Some(task);
        }
    }
}

impl Charge {
    fn add(&mut self, other: Self) {
        self.live_bytes += other.live_bytes;
        self.history_bytes += other.history_bytes;
    }
}

impl Tariff {
    fn charges(self, entry: &Entry) -> bool {
        self == Self::Legacy || entry.event.key().is_none()
    }

    /// What a record costs its client, if its encoding has `length` bytes.
    pub(super) fn cost(self, record: &Record, length: usize) -> i64 {
        // A record of prepaid entries alone is free, with its overhead.
        if !record.entries.iter().any(|entry| self.charges(entry)) {
            return 0;
        }
        let prepaid = record.entries.iter().filter(|entry| !self.charges(entry)).map(|entry| entry.to_bytes().len());
        i64::try_from(length + OVERHEAD_BYTES - prepaid.sum::<usize>()).expect("a record is short")
    }
}
