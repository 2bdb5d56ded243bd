//! The audit log of a cluster with a [retention](synod_kernel::descriptor::Retention): who has changed what.
//!
//! * `record` has what the log consists of. Each record names the digest of the one before it.
//! * `recorder` writes the records of one request, and charges its client's budget.
//! * `accounts` says which account pays for a client, and for each record.
//! * `governing` says what is recorded of governance.
//! * `seals` gives records a time and ends their retention. Seals stay for ever, so that a witness can check them.
//! * `clock` measures that time.
//! * `displaced` counts the history that clients cause for each other.
//! * `usage` says how full the budgets are, and when they will be full.
//! * `questions` answers auditors.
//! * `legacy` has the time of a retention without an edition.
//!
//! The log lies beside the records of governance, where no service can write. Numbers in keys are big-endian.
//!
//! | second byte of the key | rest of the key | value |
//! |---|---|---|
//! | 16 | | the [`Head`] |
//! | 17 | the number of a record, from 0 | the [`Record`] |
//! | 18 | the number of records that a seal covers | the [`Seal`] |
//! | 19 | the id of an account | the [`Account`], while anything is charged to it |
//! | 20 | the client of a replica | without an edition, that replica's last report |
//! | 21 | | when the accounts were noted the last two times |
//! | 22 | an account | its bytes at those times |
//! | 23 | | the cluster's clock |
//! | 24 | the client of a replica | that replica's report on the current tick |
//! | 25 | a number of records | the date at which they existed |
//! | 26 | an account | the bytes of its history that others have displaced |
//! | 27 | an account, and a client | what the client has displaced of the account's values |
//! | 28 | the number of a record | who has paid for it, unless that is its client's own account |
//! | 29 | a client that has written for a shared account | its name and its keys |
//!
//! The tables from 21 on exist only under an edition.

mod accounts;
mod clock;
mod displaced;
mod governing;
pub(crate) mod legacy;
mod questions;
mod record;
mod recorder;
mod seals;
mod usage;

pub use accounts::{NOTED_FOR_BYTES, account_id};
pub use clock::{ASKED_SEAL_MS, AuditIntervals, MAX_TICK_MS, TickReport, Timing, date_in};
pub use displaced::Displacement;
pub use legacy::STEP_RECORDS as LEGACY_STEP_RECORDS;
pub use questions::{AuditAnswer, AuditQuestion, Filter, Found, Sighting, Status};
pub use record::{
    Entry, Event, LeaseEnd, MAX_NOTED_BYTES, Record, Salt, VoteOutcome, read_user, value_digest, write_user,
};
pub use recorder::{Charge, Recorder, budget_of};
pub use seals::{SERVICE_STEP, Seal};
pub use usage::{BudgetUsage, Displacer, Pressure, Usage};

use crate::SYSTEM;
use alloc::borrow::Cow;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::descriptor::ClientEntry;
use synod_kernel::{ClientId, Decode, Digest, Encode, Seq, plain, wire};
use synod_map::MerkleMap;

/// The author of what the operators have voted for. Nobody has this key, because it is of small order.
pub const OPERATORS: ClientId = ClientId::new([0; 32]);

pub(crate) const HEAD: u8 = 16;
const RECORDS: u8 = 17;
const SEALS: u8 = 18;
const ACCOUNTS: u8 = 19;
const REPORTS: u8 = 20;
const NOTED: u8 = 21;
const EARLIER: u8 = 22;
const CLOCK: u8 = 23;
const TICKS: u8 = 24;
const DATES: u8 = 25;
const DISPLACED: u8 = 26;
const DISPLACED_BY: u8 = 27;
const BILLS: u8 = 28;
const SHARERS: u8 = 29;
const LATEST_DATE: u8 = 31;

/// Where the log stands.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Head {
    /// How many records there ever were, and the digest of the last one.
    records: u64,
    digest: Digest,
    /// A digest of all recorded requests, from which salts are derived. Its earlier values cannot be computed.
    pool: Digest,
    /// The last revision of the service; 0 if it has named none.
    revision: u64,
    /// The number of expired records, and the number of expired records that were removed.
    expired: u64,
    removed: u64,
    /// All changes after this revision are retained. None before the service's first change.
    floor: Option<u64>,
    /// Bytes of the service's state that are only history.
    retained_bytes: u64,
    /// The operation with which the service goes on after each report, and the batch in which it has done so last.
    task: Option<Bytes>,
    continued: Seq,
}

/// What is charged to a client, or to the clients that share an account. It keeps its name beyond a revocation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Account {
    /// The client. A shared account has its own name and its [id](account_id) here, and zeros as its transport key.
    pub client: ClientEntry,
    /// The bytes that count against the client's [budget](synod_kernel::descriptor::Budget::live_bytes) of live bytes.
    pub live_bytes: u64,
    /// The bytes that count against the client's budget of history.
    pub history_bytes: u64,
}

wire!(struct Head {
    records,
    digest,
    pool,
    revision,
    expired,
    removed,
    floor,
    retained_bytes,
    task: optional_bytes("task", crate::MAX_VOTED_BYTES),
    continued,
});
wire!(struct Account { client, live_bytes, history_bytes });

impl Account {
    /// Whether anything is charged to it. Otherwise it only names a client that has shared an account.
    pub fn is_charged(&self) -> bool {
        self.live_bytes > 0 || self.history_bytes > 0
    }

    /// Whether this is an account that clients share.
    pub fn is_shared(&self) -> bool {
        self.client.key == *account_id(&self.client.name).as_bytes()
    }
}

impl Head {
    const EMPTY: Self = Self {
        records: 0,
        digest: Digest::ZERO,
        pool: Digest::ZERO,
        revision: 0,
        expired: 0,
        removed: 0,
        floor: None,
        retained_bytes: 0,
        task: None,
        continued: Seq::new(0),
    };
}

/// Reads the audit log in a state.
#[derive(Clone, Copy, Debug)]
pub struct Log<'a>(&'a MerkleMap);

impl<'a> Log<'a> {
    /// The log in this state.
    pub fn of(map: &'a MerkleMap) -> Self {
        Self(map)
    }

    /// Whether the service has begun something that takes several steps, and has not finished it.
    pub fn has_task(self) -> bool {
        self.head().task.is_some()
    }

    /// What is charged to the account with this id, if anything is.
    pub fn account(self, id: ClientId) -> Option<Account> {
        self.get(ACCOUNTS, id.as_bytes())
    }

    /// The name and the keys of a client that has something charged to its own account, or has written for a shared
    /// one. They outlast a revocation.
    pub fn client(self, client: ClientId) -> Option<ClientEntry> {
        self.account(client).map(|account| account.client).or_else(|| self.get(SHARERS, client.as_bytes()))
    }

    fn head(self) -> Head {
        self.get(HEAD, &[]).unwrap_or(Head::EMPTY)
    }

    fn record(self, number: u64) -> Option<Record> {
        self.get(RECORDS, &number.to_be_bytes())
    }

    fn get<T: Decode>(self, table: u8, rest: &[u8]) -> Option<T> {
        self.0.value(&key(table, rest)).map(read)
    }

    /// The values of a table, from a key on.
    fn all<T: Decode>(self, table: u8, from: &[u8]) -> impl Iterator<Item = T> + use<'a, T> {
        self.0.scan(&key(table, from), Some(&key(table + 1, &[]))).map(|(_, value)| read(value))
    }
}

fn key(table: u8, rest: &[u8]) -> Vec<u8> {
    [&[SYSTEM, table], rest].concat()
}

fn read<T: Decode>(value: Cow<'_, Bytes>) -> T {
    plain::decode(value.into_owned()).expect("the audit log holds what was written there")
}

fn write(map: &mut MerkleMap, table: u8, rest: &[u8], value: &[u8]) {
    map.insert(&key(table, rest), value).expect("the entries of the audit log are bounded");
}

/// Adds to an account, and removes it when nothing is charged any more.
fn settle(map: &mut MerkleMap, mut account: Account, charge: Charge) {
    account.live_bytes = account.live_bytes.saturating_add_signed(charge.live_bytes);
    account.history_bytes = account.history_bytes.saturating_add_signed(charge.history_bytes);
    if account.live_bytes == 0 && account.history_bytes == 0 {
        map.remove(&key(ACCOUNTS, &account.client.key));
    } else {
        write(map, ACCOUNTS, &account.client.key, &account.to_bytes());
    }
}
