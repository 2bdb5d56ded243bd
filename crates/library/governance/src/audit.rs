//! The audit log of a cluster with a [retention](synod_kernel::descriptor::Retention): who has changed what.
//!
//! * `record` has what the log consists of. Each record names the digest of the one before it.
//! * `recorder` writes the records of one request, and charges its client's budget.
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
//! | 19 | a client | its [`Account`], while anything is charged to it |
//! | 20 | the client of a replica | without an edition, that replica's last report |
//! | 21 | | when the accounts were noted the last two times |
//! | 22 | a client | the bytes of its account at those times |
//! | 23 | | the cluster's clock |
//! | 24 | the client of a replica | that replica's report on the current tick |
//! | 25 | a number of records | the date at which they existed |
//! | 26 | a client | the bytes of its history that others have displaced |
//! | 27 | a client, and another one | what the second has displaced of the first one's values |
//!
//! The tables from 21 on exist only under an edition.

mod clock;
mod displaced;
mod governing;
pub(crate) mod legacy;
mod questions;
mod record;
mod recorder;
mod seals;
mod usage;

pub use clock::{ASKED_SEAL_MS, AuditIntervals, MAX_TICK_MS, TickReport, Timing};
pub use displaced::Displacement;
pub use questions::{AuditAnswer, AuditQuestion, Filter, Found, Sighting, Status};
pub use record::{
    Entry, Event, LeaseEnd, MAX_NOTED_BYTES, Record, Salt, VoteOutcome, read_user, value_digest, write_user,
};
pub use recorder::{Charge, Recorder, budget_of};
pub use seals::{SERVICE_STEP, STEP_MAX, Seal};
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

/// What is charged to a client. It keeps the client's name beyond a revocation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Account {
    /// The client.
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

    /// What is charged to a client, if anything is.
    pub fn account(self, client: ClientId) -> Option<Account> {
        self.get(ACCOUNTS, client.as_bytes())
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
