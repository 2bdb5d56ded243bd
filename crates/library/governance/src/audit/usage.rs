//! How much of its budgets each client has used, and when they will be full at today's rate.
//!
//! The log notes the bytes of all accounts fourteen times in each retention, and keeps the last two notes. So today's
//! rate is that of the last 12 to 24 hours if the retention is a week. The notes are in the state, so every replica
//! gives the same forecast, also right after a restart. No decision depends on a forecast.

use super::displaced::counted_history;
use super::{ACCOUNTS, Account, EARLIER, Log, NOTED, Seal, budget_of, key, write};
use crate::{Authority, Registration, SystemTables};
use alloc::collections::BTreeSet;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use synod_kernel::descriptor::{ClientEntry, Retention, read_text, write_text};
use synod_kernel::rulebook;
use synod_kernel::{ClientId, Decode, Encode, Malformed, Reader, Writer, wire};
use synod_map::MerkleMap;

/// How often the accounts are noted in one retention.
const NOTES_PER_RETENTION: u64 = 14;
/// The minimum time of observation before a growth rate is reported, in milliseconds.
const OBSERVED_MS_MIN: u64 = 5000;
const DAY_MS: u64 = 24 * 3600 * 1000;
/// A budget that is a tenth full counts as filling up if it will be full within this many seconds.
const SOON_SECONDS: u64 = 7 * 24 * 3600;

/// What one client has used.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Usage {
    /// The client.
    pub client: ClientEntry,
    /// The account that the client shares. Each of its clients then has the usage of that whole account.
    pub account: Option<String>,
    /// Whether the client has the right to write keys. An operator without that right has a budget for its votes.
    pub writes: bool,
    /// Whether an operator has suspended the client.
    pub is_suspended: bool,
    /// The usage of the client's budget of live bytes.
    pub live: BudgetUsage,
    /// The usage of the client's budget of history.
    pub history: BudgetUsage,
    /// While the budget of history is under pressure, the other client that has replaced most of this client's values.
    pub displacer: Option<Displacer>,
}

/// A client that has deleted or overwritten the values of another one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Displacer {
    /// The client's name, or the beginning of its key if the name is no longer known.
    pub name: String,
    /// The history that the writer is charged for the displaced values.
    pub bytes: u64,
}

/// How full one budget is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BudgetUsage {
    /// The bytes that are charged.
    pub used_bytes: u64,
    /// The budget.
    pub budget_bytes: u64,
    /// By how many bytes a day the charge has lately grown; 0 if it has not, or if that is unknown.
    pub growth_bytes_per_day: u64,
    /// When the budget will be full at the current rate of growth. None if it never will.
    pub full_in_seconds: Option<u64>,
}

/// How urgently a budget needs its operators, from the least to the most.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Pressure {
    /// There is nothing to do.
    None,
    /// A tenth of the budget is used, and the rest will be within a week.
    FillingUp,
    /// Four fifths of the budget are used.
    NearlyFull,
    /// The client is refused.
    Full,
}

/// When the accounts were noted the last two times, on the cluster's clock.
#[derive(Clone, Copy)]
struct Noted {
    older_ms: u64,
    newer_ms: u64,
}

/// The bytes of one account at the last two times when the accounts were noted.
#[derive(Clone, Copy, Default)]
struct Earlier {
    older: Charged,
    newer: Charged,
}

/// The ages that a forecast of history depends on, in milliseconds.
#[derive(Clone, Copy)]
struct Ages {
    /// The age of the oldest history that has not expired.
    oldest_ms: u64,
    /// The age of the log.
    log_ms: u64,
    /// The time in which the growth was observed.
    observed_ms: u64,
}

#[derive(Clone, Copy, Default)]
struct Charged {
    live_bytes: u64,
    history_bytes: u64,
}

wire!(struct Displacer { name: with(write_text, read_text), bytes });
wire!(struct BudgetUsage { used_bytes, budget_bytes, growth_bytes_per_day, full_in_seconds });
wire!(struct Noted { older_ms, newer_ms });
wire!(struct Earlier { older, newer });
wire!(struct Charged { live_bytes, history_bytes });

/// The bits of the byte behind the client. The name of an account follows that byte.
const WRITES: u8 = 1;
const ACCOUNT: u8 = 2;

impl Encode for Usage {
    fn encode(&self, writer: &mut Writer) {
        self.client.encode(writer);
        let writes = if self.writes { WRITES } else { 0 };
        match &self.account {
            Some(account) => {
                (writes | ACCOUNT).encode(writer);
                write_text(account, writer);
            }
            None => writes.encode(writer),
        }
        self.is_suspended.encode(writer);
        self.live.encode(writer);
        self.history.encode(writer);
        self.displacer.encode(writer);
    }
}

impl Decode for Usage {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, Malformed> {
        let client = Decode::decode(reader)?;
        let bits = u8::decode(reader)?;
        if bits > WRITES | ACCOUNT {
            return Err(Malformed::UnknownTag { what: "usage", tag: bits });
        }
        Ok(Self {
            client,
            account: if bits & ACCOUNT == 0 { None } else { Some(read_text(reader)?) },
            writes: bits & WRITES != 0,
            is_suspended: Decode::decode(reader)?,
            live: Decode::decode(reader)?,
            history: Decode::decode(reader)?,
            displacer: Decode::decode(reader)?,
        })
    }
}

impl Usage {
    /// The first of these usages of each account, so that what clients share is counted once.
    pub fn of_accounts<'u>(usages: impl IntoIterator<Item = &'u Self>) -> impl Iterator<Item = &'u Self> {
        let mut seen = BTreeSet::new();
        usages.into_iter().filter(move |usage| usage.account.as_ref().is_none_or(|account| seen.insert(account)))
    }

    /// The id of the account that pays for the client.
    pub fn account_id(&self) -> ClientId {
        self.account.as_deref().map_or(ClientId::new(self.client.key), super::account_id)
    }

    /// Both budgets, each with the word for it.
    pub fn budgets(&self) -> [(&'static str, BudgetUsage); 2] {
        [("live", self.live), ("history", self.history)]
    }

    /// The pressure of the fuller budget.
    pub fn pressure(&self) -> Pressure {
        self.live.pressure().max(self.history.pressure())
    }
}

impl BudgetUsage {
    /// The hundredths of the budget that are used.
    pub fn percent(self) -> u64 {
        scaled(self.used_bytes, 100, self.budget_bytes).unwrap_or(100)
    }

    /// The bytes that can still be charged.
    pub fn left_bytes(self) -> u64 {
        self.budget_bytes.saturating_sub(self.used_bytes)
    }

    /// How urgently the budget needs its operators.
    pub fn pressure(self) -> Pressure {
        match self.percent() {
            100.. => Pressure::Full,
            80.. => Pressure::NearlyFull,
            10.. if self.full_in_seconds.is_some_and(|seconds| seconds <= SOON_SECONDS) => Pressure::FillingUp,
            _ => Pressure::None,
        }
    }

    /// A budget whose charge has grown by `growth_bytes_per_day`, and never expires.
    fn growing(used_bytes: u64, budget_bytes: u64, growth_bytes_per_day: u64) -> Self {
        let left_bytes = budget_bytes.saturating_sub(used_bytes);
        let full_in_seconds =
            if left_bytes == 0 { Some(0) } else { scaled(left_bytes, DAY_MS / 1000, growth_bytes_per_day) };
        Self { used_bytes, budget_bytes, growth_bytes_per_day, full_in_seconds }
    }

    /// Corrects the forecast for history, which expires after the retention.
    fn expiring(self, retention: Retention, Ages { oldest_ms, log_ms, observed_ms }: Ages) -> Self {
        let retention_ms = retention.seconds * 1000;
        let growth = self.growth_bytes_per_day;
        let first_expiry_ms = retention_ms.saturating_sub(oldest_ms);
        if self.full_in_seconds.is_none_or(|seconds| seconds.saturating_mul(1000) <= first_expiry_ms) {
            return self;
        }
        // The growth is what is left after the refunds, but only for the part of the observation that had any.
        let is_expiring = first_expiry_ms <= retention_ms / NOTES_PER_RETENTION;
        let refunded_ms = if is_expiring { log_ms.saturating_sub(retention_ms) } else { 0 };
        let daily_refunds = scaled(self.used_bytes, DAY_MS, oldest_ms).unwrap_or(0);
        let refunds = scaled(daily_refunds, observed_ms.saturating_sub(refunded_ms), observed_ms).unwrap_or(0);
        let left_then = self.left_bytes().saturating_sub(scaled(growth, first_expiry_ms, DAY_MS).unwrap_or(0));
        let later_ms = scaled(left_then, DAY_MS, growth.saturating_sub(refunds));
        // After a whole retention at one rate, as much expires as is written.
        let full_in_ms = later_ms.map(|ms| ms.saturating_add(first_expiry_ms)).filter(|ms| *ms <= retention_ms);
        Self { full_in_seconds: full_in_ms.map(|ms| ms / 1000), ..self }
    }
}

/// `number` times `factor`, divided by `divisor`; none if `divisor` is 0.
fn scaled(number: u64, factor: u64, divisor: u64) -> Option<u64> {
    let quotient = (u128::from(number) * u128::from(factor)).checked_div(divisor.into())?;
    Some(quotient.try_into().unwrap_or(u64::MAX))
}

impl Authority {
    /// What each client after `after` has used, in the order of their keys, with forecasts as of `now_ms`. The clients
    /// of replicas have no budgets, and neither has a cluster without a retention.
    pub fn usages<'a>(
        &'a self,
        map: &'a MerkleMap,
        after: Option<ClientId>,
        now_ms: u64,
    ) -> impl Iterator<Item = Usage> + 'a {
        let clients = self.cluster.contents().retention().into_iter().flat_map(move |_| self.served(map, after));
        clients.filter_map(move |client| self.usage(map, &client, now_ms))
    }

    /// What one client has used; none if it has no budgets.
    pub(super) fn usage(&self, map: &MerkleMap, client: &Registration, now_ms: u64) -> Option<Usage> {
        if client.is_replica {
            return None;
        }
        let retention = self.cluster.contents().retention()?;
        let log = Log::of(map);
        let budget = budget_of(&client.rights, retention);
        let clock = log.clock();
        let now_ms = match self.rules.clock {
            rulebook::Clock::Ticks => clock.time_ms,
            rulebook::Clock::Legacy => super::legacy::time_of_forecast(log, now_ms),
        };
        let time_of = |seal: Seal| match self.rules.clock {
            rulebook::Clock::Ticks => clock.time_of(&seal),
            rulebook::Clock::Legacy => seal.time_ms,
        };
        let expired = log.head().expired;
        let account = client.account_id();
        let now = log.account(account).as_ref().map(Charged::of).unwrap_or_default();
        let oldest_ms = log.seal_of(expired).map_or(now_ms, time_of);
        // Without notes, only a log that has lost nothing yet tells a rate: its average.
        let (then_ms, then) = match log.get::<Noted>(NOTED, &[]) {
            Some(noted) => (noted.older_ms, log.earlier(account).older),
            None if expired == 0 => (oldest_ms, Charged::default()),
            None => (now_ms, Charged::default()),
        };
        let observed_ms = Some(now_ms.saturating_sub(then_ms)).filter(|observed| *observed >= OBSERVED_MS_MIN);
        let growth =
            |now: u64, then| observed_ms.and_then(|ms| scaled(now.saturating_sub(then), DAY_MS, ms)).unwrap_or(0);
        let counted = counted_history(now.live_bytes, now.history_bytes, log.displaced_bytes(account), budget);
        let history =
            BudgetUsage::growing(counted, budget.history_bytes, growth(now.history_bytes, then.history_bytes));
        let ages = Ages {
            oldest_ms: now_ms.saturating_sub(oldest_ms),
            log_ms: log.seal_of(0).map_or(0, |first| now_ms.saturating_sub(time_of(first))),
            observed_ms: observed_ms.unwrap_or(0),
        };
        let history = history.expiring(retention, ages);
        let displacer = if history.pressure() > Pressure::None { log.chief_displacer(account) } else { None };
        Some(Usage {
            client: client.entry(),
            account: client.shared_account().map(String::from),
            writes: !client.rights.write.is_empty(),
            is_suspended: SystemTables::of(map).suspension(client.client).is_active(),
            live: BudgetUsage::growing(now.live_bytes, budget.live_bytes, growth(now.live_bytes, then.live_bytes)),
            history,
            displacer: displacer.map(|(by, bytes)| Displacer { name: self.name_of(map, by), bytes }),
        })
    }

    fn name_of(&self, map: &MerkleMap, client: ClientId) -> String {
        if let Some(registration) = self.registration(map, client) {
            return registration.name;
        }
        match Log::of(map).client(client) {
            Some(entry) => entry.name,
            None => client.to_string(),
        }
    }

    /// Notes the bytes of all accounts if that is due at the end of a tick.
    pub(super) fn note_accounts(&self, map: &mut MerkleMap, time_ms: u64) {
        let Some(retention) = self.cluster.contents().retention() else { return };
        let log = Log::of(map);
        let interval_ms = (retention.seconds * 1000 / NOTES_PER_RETENTION).max(OBSERVED_MS_MIN);
        let last_ms = log.get::<Noted>(NOTED, &[]).map(|noted| noted.newer_ms);
        if last_ms.is_some_and(|last_ms| time_ms < last_ms + interval_ms) {
            return;
        }
        let mut notes = Vec::new();
        for account in log.all::<Account>(ACCOUNTS, &[]) {
            let client = ClientId::new(account.client.key);
            let newer = Charged::of(&account);
            // The very first note stands for both times.
            let older = if last_ms.is_some() { log.earlier(client).newer } else { newer };
            notes.push((client, Earlier { older, newer }));
        }
        // All earlier notes go, so that none stays of an account that is gone.
        let obsolete: Vec<Vec<u8>> = map.scan_prefix(&key(EARLIER, &[])).map(|(key, _)| key.to_vec()).collect();
        for key in obsolete {
            map.remove(&key);
        }
        for (client, note) in notes {
            write(map, EARLIER, client.as_bytes(), &note.to_bytes());
        }
        write(map, NOTED, &[], &Noted { older_ms: last_ms.unwrap_or(time_ms), newer_ms: time_ms }.to_bytes());
    }
}

impl Log<'_> {
    fn earlier(self, client: ClientId) -> Earlier {
        self.get(EARLIER, client.as_bytes()).unwrap_or_default()
    }
}

impl Charged {
    fn of(account: &Account) -> Self {
        Self { live_bytes: account.live_bytes, history_bytes: account.history_bytes }
    }
}
