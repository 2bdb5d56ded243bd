//! What auditors and witnesses ask of the log. Each answer costs a bounded amount of work, and need not be ordered.

use super::{ACCOUNTS, Account, Entry, Event, Log, RECORDS, Record, SHARERS, Seal, Timing, Usage, key, read};
use crate::{Authority, Denial, SystemAnswer};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::{ClientId, Digest, Encode, wire};
use synod_map::{MAX_KEY_BYTES, MerkleMap};

/// The approximate number of bytes of a page before its last item. Sessions remember a result of that size.
const PAGE_BYTES: usize = 36 << 10;
/// Bytes that a record takes in an answer besides its own encoding: its number and its date.
const FOUND_BYTES: usize = 8 + 1 + 8;
/// The maximum number of items of a page.
const ITEMS_MAX: usize = 1000;
/// Records that one question looks at, at most, and their bytes.
const VISITED_MAX: usize = 2000;
const VISITED_BYTES_MAX: usize = 1 << 20;

/// A question about the audit log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AuditQuestion {
    /// Where the log stands. Every client may ask.
    Status {
        /// Asks also for the seal that covers exactly this number of records.
        seal: u64,
        /// Has no effect. In a receipt it shows that the answer is younger than whatever has this digest.
        after: Digest,
    },
    /// The seals that cover fewer records than `before`, the newest first. Every client may ask.
    Seals {
        /// The end of the page.
        before: u64,
    },
    /// The retained records with lower numbers than `before` that pass a filter, the newest first.
    Records {
        /// The end of the page.
        before: u64,
        /// Which entries are wanted.
        filter: Filter,
    },
    /// What is charged to the clients, in the order of their keys. Whoever may not read the log sees only itself.
    Accounts {
        /// The last client that is known already.
        after: Option<ClientId>,
    },
    /// How full the budgets of the clients are, in the order of their keys. Whoever may not read the log sees only
    /// itself. Without an edition this is answered only if it is not ordered.
    Usage {
        /// The last client that is known already.
        after: Option<ClientId>,
        /// Without an edition, the time of the forecasts in milliseconds since 1970.
        now_ms: u64,
    },
    /// Where the log and the cluster's clock stand. Every client may ask.
    Timed {
        /// Asks also for the seal that covers exactly this number of records.
        seal: u64,
        /// Has no effect. In a receipt it shows that the answer is younger than whatever has this digest.
        after: Digest,
        /// Has no effect on the answer. A witness keeps it in its receipt.
        sighting: Sighting,
    },
}

/// What a witness notes by its own clock, so that it can tell later whether the cluster's clock has run too fast.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Sighting {
    /// When the witness has asked, in milliseconds since 1970.
    pub date_ms: u64,
    /// The most by which the cluster's clock was behind the witness's clock at an earlier check; none at the first
    /// check.
    pub lag_ms: Option<i64>,
}

/// Chooses entries of the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Filter {
    /// Only the entries that this client has asked for, or has caused.
    pub client: Option<ClientId>,
    /// Only the changes of keys with this prefix.
    pub prefix: Option<Bytes>,
    /// The first revision.
    pub from: u64,
    /// The last revision.
    pub to: u64,
}

/// The answer to an [`AuditQuestion`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(clippy::large_enum_variant, reason = "an answer is encoded at once, and never kept")]
pub enum AuditAnswer {
    /// Where the log stands.
    Status(Status),
    /// As many seals as fit into a result; none if there are no more.
    Seals(Vec<Seal>),
    /// Whole records, each of which has an entry that passes the filter.
    Records {
        /// The records, each with its number, and its date if it has one.
        records: Vec<Found>,
        /// The end of the next page, if there may be one.
        next: Option<u64>,
    },
    /// As many accounts as fit into a result; none if there are no more.
    Accounts(Vec<Account>),
    /// The usage of as many clients as fit into a result; none if there are no more.
    Usage(Vec<Usage>),
    /// Where the log and the cluster's clock stand.
    Timed(Status, Timing),
}

/// A record in an answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Found {
    /// Its number, from 0.
    pub number: u64,
    /// A date at which the record existed, in milliseconds since 1970; none in its first seconds.
    pub time_ms: Option<u64>,
    /// The record.
    pub record: Record,
}

/// Where the log stands.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    /// How many records there ever were.
    pub records: u64,
    /// The digest of the last record.
    pub last: Digest,
    /// How many records are no longer retained.
    pub expired: u64,
    /// All changes of the service after this revision are retained. None if it has recorded no revision.
    pub floor: Option<u64>,
    /// The newest seal.
    pub newest: Option<Seal>,
    /// The oldest seal whose records are retained.
    pub oldest: Option<Seal>,
    /// The seal that was asked for, if it exists.
    pub named: Option<Seal>,
    /// Whether a further report would get something done at once.
    pub is_busy: bool,
}

impl Filter {
    /// Lets everything pass.
    pub const ALL: Self = Self { client: None, prefix: None, from: 0, to: u64::MAX };

    /// Whether an entry of a record passes.
    pub fn passes(&self, record: &Record, entry: &Entry) -> bool {
        let causes = if let Event::LeaseEnd { causes, .. } = entry.event { Some(causes.clients()) } else { None };
        let mut clients = [record.client].into_iter().chain(entry.cause).chain(causes.into_iter().flatten());
        let has_prefix = |prefix: &Bytes| entry.event.key().is_some_and(|key| key.starts_with(prefix));
        self.client.is_none_or(|wanted| clients.any(|client| client == wanted))
            && self.prefix.as_ref().is_none_or(has_prefix)
            && (self.from..=self.to).contains(&entry.revision)
    }
}

impl Status {
    /// How many records are sealed.
    pub fn sealed(&self) -> u64 {
        self.newest.map_or(0, |seal| seal.records)
    }
}

wire!(enum AuditQuestion("question about the audit log") {
    0 => Status { seal, after },
    1 => Seals { before },
    2 => Records { before, filter },
    3 => Accounts { after },
    4 => Usage { after, now_ms },
    5 => Timed { seal, after, sighting },
});
wire!(struct Sighting { date_ms, lag_ms });
wire!(struct Filter { client, prefix: optional_bytes("prefix", MAX_KEY_BYTES), from, to });
wire!(enum AuditAnswer("answer about the audit log") {
    0 => Status(status),
    1 => Seals(seals: list("seals", ITEMS_MAX)),
    2 => Records { records: list("records", ITEMS_MAX), next },
    3 => Accounts(accounts: list("accounts", ITEMS_MAX)),
    4 => Usage(clients: list("clients", ITEMS_MAX)),
    5 => Timed(status, timing),
});
wire!(struct Found { number, time_ms, record });
wire!(struct Status { records, last, expired, floor, newest, oldest, named, is_busy });

impl Authority {
    pub(crate) fn audit(&self, map: &MerkleMap, sender: ClientId, question: AuditQuestion) -> SystemAnswer {
        let log = Log::of(map);
        let may_audit = self.recorder(map, sender, Digest::ZERO).is_some_and(|recorder| recorder.may_audit());
        let answer = match question {
            AuditQuestion::Status { seal, after: _ } => AuditAnswer::Status(self.status(map, seal)),
            AuditQuestion::Timed { seal, .. } => AuditAnswer::Timed(self.status(map, seal), log.timing()),
            AuditQuestion::Seals { before } => {
                let seals = core::iter::successors(log.seal_before(before), |seal| log.seal_before(seal.records));
                AuditAnswer::Seals(page(seals))
            }
            AuditQuestion::Records { before, filter } if may_audit => log.search(before, &filter),
            AuditQuestion::Records { .. } => return SystemAnswer::Denied(Denial::NoAuditor),
            AuditQuestion::Accounts { after } if may_audit => {
                let from = after.map_or_else(Vec::new, |client| [&client.as_bytes()[..], &[0]].concat());
                AuditAnswer::Accounts(page(log.accounts_and_sharers(&from)))
            }
            // Whoever may not audit sees only itself, on the page to which its key belongs.
            AuditQuestion::Accounts { after } => {
                let id = self.registration(map, sender).map_or(sender, |own| own.account_id());
                let own = if Some(id) > after { log.account(id) } else { None };
                AuditAnswer::Accounts(Vec::from_iter(own))
            }
            AuditQuestion::Usage { after, now_ms } if may_audit => {
                AuditAnswer::Usage(page(self.usages(map, after, now_ms)))
            }
            AuditQuestion::Usage { after, now_ms } => {
                let own = if Some(sender) > after { self.registration(map, sender) } else { None };
                let usage = own.and_then(|own| self.usage(map, &own, now_ms));
                AuditAnswer::Usage(Vec::from_iter(usage))
            }
        };
        SystemAnswer::Audit(answer)
    }

    pub(super) fn status(&self, map: &MerkleMap, seal: u64) -> Status {
        let log = Log::of(map);
        let head = log.head();
        Status {
            records: head.records,
            last: head.digest,
            expired: head.expired,
            floor: head.floor,
            newest: log.seal_before(u64::MAX),
            oldest: log.seal_of(head.expired),
            named: log.get(super::SEALS, &seal.to_be_bytes()),
            is_busy: head.task.is_some() || head.removed < head.expired || log.clock().has_expired_history,
        }
    }
}

/// The first items, as many as fit into a page.
fn page<T: Encode>(items: impl Iterator<Item = T>) -> Vec<T> {
    let mut page = Vec::new();
    let mut bytes = 0;
    for item in items {
        bytes += item.to_bytes().len();
        if bytes > PAGE_BYTES {
            break;
        }
        page.push(item);
    }
    page
}

impl Log<'_> {
    /// The first accounts from an id on, as many as a page can have. A client that has written for a shared account is
    /// among them even if nothing is charged to it, so that its name still finds it after its revocation.
    fn accounts_and_sharers(self, from: &[u8]) -> impl Iterator<Item = Account> + use<> {
        let sharers = self.all(SHARERS, from).map(|client| Account { client, live_bytes: 0, history_bytes: 0 });
        let both = sharers.take(ITEMS_MAX).chain(self.all(ACCOUNTS, from).take(ITEMS_MAX));
        let by_id: BTreeMap<_, _> = both.map(|account| (account.client.key, account)).collect();
        by_id.into_values()
    }

    /// A page of the retained records before a number that pass a filter, the newest first.
    fn search(self, before: u64, filter: &Filter) -> AuditAnswer {
        let head = self.head();
        let mut next = self.first_after(filter.to, head.expired..before.min(head.records));
        let mut records = Vec::new();
        let mut bytes = 0;
        let mut visited_bytes = 0;
        for number in (head.expired..next).rev().take(VISITED_MAX) {
            let encoded = self.0.value(&key(RECORDS, &number.to_be_bytes())).expect("it has not expired");
            let length = encoded.len();
            let record = read::<Record>(encoded);
            // Revisions never go down in the log, so no older record can pass either.
            if record.revision() < filter.from {
                return AuditAnswer::Records { records, next: None };
            }
            if record.entries.iter().any(|entry| filter.passes(&record, entry)) {
                records.push(Found { number, time_ms: self.date_of(number), record });
                bytes += length + FOUND_BYTES;
            }
            next = number;
            visited_bytes += length;
            if bytes >= PAGE_BYTES || visited_bytes >= VISITED_BYTES_MAX {
                break;
            }
        }
        let next = if next > head.expired { Some(next) } else { None };
        AuditAnswer::Records { records, next }
    }

    /// The first of these records that has only changes after a revision, or the end of the range.
    fn first_after(self, revision: u64, numbers: core::ops::Range<u64>) -> u64 {
        if revision == u64::MAX {
            return numbers.end;
        }
        let mut low = numbers.start;
        let mut high = numbers.end;
        while low < high {
            let middle = low.midpoint(high);
            let first = self.record(middle).and_then(|record| Some(record.entries.first()?.revision));
            if first > Some(revision) {
                high = middle;
            } else {
                low = middle + 1;
            }
        }
        high
    }
}
