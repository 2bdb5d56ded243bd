//! Records what one request changes, and charges the budgets.
//!
//! What an operation notes counts only if the operation is kept. The log is written once, after the whole request.

use super::record::digest_of;
use super::{Account, Entry, Event, HEAD, Head, Log, MAX_NOTED_BYTES, OPERATORS, RECORDS, Record, Salt};
use super::{settle, write};
use crate::{Authority, Records};
use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::descriptor::{Budget, ClientEntry, Edition, Retention, Rights};
use synod_kernel::{ClientId, Digest, Encode, Request, Seq};
use synod_map::MerkleMap;

/// A record takes no further entry once it has so many bytes.
const RECORD_BYTES: usize = 3 << 10;
/// Bytes that a record takes in the state besides its encoding, about.
const OVERHEAD_BYTES: usize = 100;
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

/// What operations have noted.
#[derive(Debug, Default)]
struct Notes {
    /// Each entry with its encoded length.
    entries: Vec<(Entry, usize)>,
    entry_bytes: usize,
    charges: BTreeMap<ClientId, Charge>,
    retained_bytes: i64,
    task: Option<Option<Bytes>>,
}

/// The audit log as the operations of one request see it.
#[derive(Debug)]
pub struct Recorder {
    head: Head,
    account: Account,
    /// None for the operators and for the client of a replica, which are never refused.
    budget: Option<Budget>,
    edition: Option<Edition>,
    may_audit: bool,
    may_check_logins: bool,
    salts: u64,
    user: Option<String>,
    /// Whether the service describes the current operation itself.
    is_described: bool,
    current: Notes,
    kept: Notes,
}

/// The budget of a client with these rights.
pub fn budget_of(rights: &Rights, retention: Retention) -> Budget {
    let budget = rights.budget.unwrap_or(retention.budget);
    match (rights.administer, rights.write.is_empty()) {
        (false, _) => budget,
        (true, true) => Budget { history_bytes: VOTER_HISTORY_BYTES, ..budget },
        // An operator has to be able to vote, whatever the others have given it.
        (true, false) => Budget { history_bytes: budget.history_bytes.max(VOTER_HISTORY_BYTES), ..budget },
    }
}

impl Authority {
    /// The recorder for a request of a client, or of the [`OPERATORS`]. None without a retention.
    pub fn recorder(&self, map: &MerkleMap, client: ClientId, request: Digest) -> Option<Recorder> {
        let (retention, log) = (self.cluster.contents().retention()?, Log::of(map));
        let registration = self.registration(map, client);
        let is_active = !Records::of(map).suspension(client).is_active();
        let rights = registration.as_ref().filter(|it| is_active && !it.is_replica).map(|it| &it.rights);
        let budget = registration.as_ref().filter(|it| !it.is_replica).map(|it| budget_of(&it.rights, retention));
        let nobody = || ClientEntry { name: String::new(), key: *client.as_bytes(), transport_key: [0; 32] };
        let entry = || registration.as_ref().map_or_else(nobody, |it| it.entry());
        let account = log.account(client);
        let mut head = log.head();
        head.pool = Digest::of_parts("synod audit pool v1", &[head.pool.as_bytes(), request.as_bytes()]);
        Some(Recorder {
            head,
            account: account.unwrap_or_else(|| Account { client: entry(), live_bytes: 0, history_bytes: 0 }),
            budget,
            edition: self.cluster.contents().edition(),
            may_audit: rights.is_some_and(|rights| rights.administer || rights.may_read_all()),
            may_check_logins: rights.is_some_and(|rights| rights.logins || rights.users),
            salts: 0,
            user: None,
            is_described: false,
            current: Notes::default(),
            kept: Notes::default(),
        })
    }
}

impl Recorder {
    /// The client of the request, or the [`OPERATORS`].
    pub fn client(&self) -> ClientId {
        ClientId::new(self.account.client.key)
    }

    /// The edition, which chooses the rules of the service, too.
    pub fn edition(&self) -> Option<Edition> {
        self.edition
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

    /// The same for its budget of history.
    pub fn may_change(&self) -> bool {
        let used = self.account.history_bytes.saturating_add_signed(self.own_charge().history_bytes);
        self.budget.is_none_or(|budget| used.saturating_add(self.kept.entry_bytes as u64) < budget.history_bytes)
    }

    fn own_charge(&self) -> Charge {
        self.kept.charges.get(&self.client()).copied().unwrap_or_default()
    }

    /// The service notes the changes of the current operation itself, and enforces the budgets.
    pub fn describe(&mut self) {
        self.is_described = true;
    }

    /// The client claims to act for this user in the current operation.
    pub fn claim_user(&mut self, user: String) {
        self.user = Some(user);
    }

    /// That user.
    pub fn user(&self) -> Option<&String> {
        self.user.as_ref()
    }

    /// A new salt. Nobody can compute it from the state after a later record.
    pub fn salt(&mut self) -> Salt {
        self.salts += 1;
        let digest = Digest::of_parts("synod audit salt v1", &[self.head.pool.as_bytes(), &self.salts.to_le_bytes()]);
        Salt(*digest.as_bytes().first_chunk().expect("a digest is longer"))
    }

    /// Notes a change, after which the service is at this revision.
    pub fn note(&mut self, revision: u64, cause: Option<ClientId>, event: Event) {
        if event.key().is_some() {
            self.head.floor.get_or_insert(revision.saturating_sub(1));
        }
        let entry = Entry { revision, cause, user: self.user.clone().filter(|_| cause.is_none()), event };
        let bytes = entry.to_bytes().len();
        self.current.entry_bytes += bytes;
        self.current.entries.push((entry, bytes));
    }

    /// Charges a client for a part of the service's state, or refunds it.
    pub fn charge(&mut self, client: ClientId, charge: Charge) {
        self.current.charges.entry(client).or_default().add(charge);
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
        let (current, kept) = (&mut self.current, &mut self.kept);
        kept.entries.append(&mut current.entries);
        kept.entry_bytes += current.entry_bytes;
        current.charges.iter().for_each(|(client, charge)| kept.charges.entry(*client).or_default().add(*charge));
        kept.retained_bytes += current.retained_bytes;
        kept.task = current.task.take().or(kept.task.take());
        self.discard();
    }

    /// An operation has ended, and is undone.
    pub fn discard(&mut self) {
        (self.current, self.user, self.is_described) = (Notes::default(), None, false);
    }

    /// Writes the records and the accounts of the request, if it has changed anything.
    pub fn finish(self, map: &mut MerkleMap, seq: Seq, request: &Request) {
        let (client, key) = (self.client(), request.key());
        let Self { mut head, account, kept: Notes { entries, mut charges, retained_bytes, task, .. }, .. } = self;
        if entries.is_empty() && charges.is_empty() && retained_bytes == 0 && task.is_none() {
            return;
        }
        let mut entries = entries.into_iter().peekable();
        while entries.peek().is_some() {
            let (mut taken, mut bytes) = (Vec::new(), 0);
            while let Some((entry, length)) = entries.next_if(|_| bytes < RECORD_BYTES) {
                head.revision = head.revision.max(entry.revision);
                taken.push(Entry { revision: head.revision, ..entry });
                bytes += length;
            }
            let record =
                Record { previous: head.digest, seq, client, session: key.session, id: key.id, entries: taken };
            let record = record.to_bytes();
            write(map, RECORDS, &head.records.to_be_bytes(), &record);
            (head.records, head.digest) = (head.records + 1, digest_of(&record));
            charges.entry(client).or_default().history_bytes += cost(&record);
        }
        for (charged, charge) in charges {
            let known = if charged == client { Some(account.clone()) } else { Log::of(map).account(charged) };
            known.into_iter().for_each(|account| settle(map, account, charge));
        }
        head.retained_bytes = head.retained_bytes.saturating_add_signed(retained_bytes);
        head.task = task.unwrap_or(head.task);
        write(map, HEAD, &[], &head.to_bytes());
    }
}

impl Charge {
    fn add(&mut self, other: Self) {
        self.live_bytes += other.live_bytes;
        self.history_bytes += other.history_bytes;
    }
}

/// What an encoded record costs its client.
pub(super) fn cost(record: &[u8]) -> i64 {
    i64::try_from(record.len() + OVERHEAD_BYTES).expect("a record is short")
}
