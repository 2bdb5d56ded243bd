//! The cluster has a clock of its own, which counts time that has passed and knows no dates.
//!
//! The clock advances in *ticks*. A replica reports how much its monotonic clock has advanced since it saw the current
//! tick. When a strong quorum has reported, the tick ends, and the (f+1)th longest of their times is added to the
//! clock. A correct replica has measured at least that much within the tick, and ticks do not overlap. So between the
//! ends of two ticks the clock never advances by more than the time that has really passed.
//!
//! A seal is made only at the end of a tick, and has the clock's time. The replicas' wall clocks give records the dates
//! that people see, and services their agreed time. They decide nothing about the history.

use super::legacy::BeforeEdition;
use super::seals::nth_largest;
use super::{AuditAnswer, CLOCK, DATES, LATEST_DATE, Log, SEALS, Seal, TICKS, key, write};
use crate::{Authority, Consequences, SYSTEM, SystemAnswer};
use alloc::vec::Vec;
use bytes::Bytes;
use core::ops::Range;
use core::time::Duration;
use synod_kernel::descriptor::Retention;
use synod_kernel::rulebook::Dates;
use synod_kernel::{ClientId, Encode, Epoch, Seq, plain, wire};
use synod_map::MerkleMap;

/// What one tick adds to the clock, at most. A witness allows for that much.
pub const MAX_TICK_MS: u64 = 5 * 60 * 1000;
/// The minimum average time between two seals that witnesses ask for, in milliseconds.
pub const ASKED_SEAL_MS: u64 = 5 * 60 * 1000;
/// The maximum number of seals that witnesses can ask for in a burst.
const ASKED_SEALS_MAX: u64 = 10;
/// The latest time at which the clock begins, so that it can never overflow.
const BEGINNING_MS_MAX: u64 = 1 << 62;

/// How often things happen under a retention.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AuditIntervals {
    /// The interval at which a replica looks at the log. No tick is shorter.
    pub pause: Duration,
    /// The length of a tick in which nothing is written.
    pub idle_tick: Duration,
    /// The time between two seals that no witness has asked for.
    seal_interval: Duration,
}

/// What a replica says about the current tick.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TickReport {
    /// The current epoch, so that the reports of two epochs' faulty replicas do not add up.
    pub epoch: Epoch,
    /// The number of the tick.
    pub tick: u64,
    /// How far the replica's monotonic clock has advanced since the replica saw that tick.
    pub elapsed_ms: u64,
    /// The records that the replica has seen.
    pub records: u64,
    /// Milliseconds since 1970 on the replica's wall clock, read after it has seen the records.
    pub date_ms: u64,
}

/// Where the clock stands, for the replicas and for witnesses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timing {
    /// The number of the current tick, from 0.
    pub tick: u64,
    /// The time at which the current tick began. Only differences between such times have a meaning.
    pub time_ms: u64,
    /// How many records have a date.
    pub dated: u64,
    /// Whether a witness waits for a seal.
    pub is_seal_wanted: bool,
    /// The date of the oldest retained record, in milliseconds since 1970.
    pub oldest_date_ms: Option<u64>,
    /// The date of the newest sealed record.
    pub sealed_date_ms: Option<u64>,
}

/// The clock in the state.
#[derive(Clone, Copy, Default)]
pub(super) struct Clock {
    tick: u64,
    pub(super) time_ms: u64,
    /// How many records have a date.
    pub(super) dated: u64,
    /// How many records witnesses want to have sealed, and the time until which their requests are used up.
    wanted: u64,
    asked_until_ms: u64,
    /// Whether history has expired that the service has not removed yet.
    pub(super) has_expired_history: bool,
    pub(super) inherited: BeforeEdition,
}

/// The last report of a replica.
struct Stored {
    replica: ClientId,
    report: TickReport,
}

/// The numbers of a tick on which the replicas agree.
struct Agreed {
    elapsed_ms: u64,
    records: u64,
    date_ms: u64,
}

wire!(struct TickReport { epoch, tick, elapsed_ms, records, date_ms });
wire!(struct Timing { tick, time_ms, dated, is_seal_wanted, oldest_date_ms, sealed_date_ms });
wire!(struct Clock { tick, time_ms, dated, wanted, asked_until_ms, has_expired_history, inherited });
wire!(struct Stored { replica, report });

impl AuditIntervals {
    /// The intervals of a cluster with this retention. A short retention has shorter intervals.
    pub fn of(retention: Retention) -> Self {
        let part =
            |parts: u32, most: u64| (Duration::from_secs(retention.seconds) / parts).min(Duration::from_secs(most));
        Self { pause: part(4, 5), idle_tick: part(16, 60), seal_interval: part(16, 3600) }
    }
}

impl Clock {
    /// Whether the retention of a seal has passed.
    pub(super) fn has_passed(&self, seal: &Seal, retention: Retention) -> bool {
        self.tick > 0 && Seal { time_ms: self.time_of(seal), ..*seal }.expiry_ms(retention) <= self.time_ms
    }

    /// The time at which a seal counts as made.
    pub(super) fn time_of(&self, seal: &Seal) -> u64 {
        if seal.records <= self.inherited.sealed { seal.time_ms.min(self.inherited.begun_ms) } else { seal.time_ms }
    }

    /// Whether the records that have a date are to be sealed now.
    fn is_seal_due(&self, last_seal: Option<Seal>, intervals: AuditIntervals) -> bool {
        let sealed = last_seal.map_or(0, |seal| seal.records);
        if self.dated <= sealed {
            return false;
        }
        let age_ms = last_seal.map_or(u64::MAX, |seal| self.time_ms - self.time_of(&seal));
        let is_wanted_by_witness = sealed < self.wanted && self.wanted <= self.dated;
        is_wanted_by_witness || Duration::from_millis(age_ms) >= intervals.seal_interval
    }

    pub(super) fn write(&self, map: &mut MerkleMap) {
        write(map, CLOCK, &[], &self.to_bytes());
    }
}

impl Log<'_> {
    /// The number of the current tick; 0 without an edition.
    pub fn tick(self) -> u64 {
        self.clock().tick
    }

    /// About when the record with this number was made, in milliseconds since 1970. None in its first seconds.
    pub fn date_of(self, record: u64) -> Option<u64> {
        match self.get::<Clock>(CLOCK, &[]) {
            Some(clock) if record >= clock.inherited.sealed => {
                self.all(DATES, &record.saturating_add(1).to_be_bytes()).next()
            }
            Some(_) | None => self.seal_of(record).map(|seal| seal.time_ms),
        }
    }

    /// The latest date on which the replicas have agreed, in milliseconds since 1970. The wall clock of a correct
    /// replica has shown at least that date.
    pub fn latest_date_ms(self) -> Option<u64> {
        self.get(LATEST_DATE, &[])
    }

    pub(super) fn clock(self) -> Clock {
        self.get(CLOCK, &[]).unwrap_or_default()
    }

    pub(super) fn timing(self) -> Timing {
        let Clock { tick, time_ms, dated, wanted, .. } = self.clock();
        let sealed = self.sealed();
        Timing {
            tick,
            time_ms,
            dated,
            is_seal_wanted: wanted > sealed,
            oldest_date_ms: self.date_of(self.head().expired),
            sealed_date_ms: sealed.checked_sub(1).and_then(|last| self.date_of(last)),
        }
    }
}

/// The date on which the replicas have agreed, in milliseconds since 1970, if this entry of a state has one. It serves
/// whoever reads a snapshot entry by entry.
pub fn date_in(key: &[u8], value: &Bytes) -> Option<u64> {
    // Before the edition 2028, only records have dates.
    let [SYSTEM, LATEST_DATE | DATES, ..] = key else { return None };
    plain::decode(value.clone()).ok()
}

/// Removes the dates of records that are gone, except for the date of each seal.
pub(super) fn remove_dates(map: &mut MerkleMap, gone: Range<u64>) {
    // A date is filed under a count of records, which is one more than the number of the last of them.
    let from = key(DATES, &(gone.start + 1).to_be_bytes());
    let to = key(DATES, &(gone.end + 1).to_be_bytes());
    let entries: Vec<Vec<u8>> = map.scan(&from, Some(&to)).map(|(entry, _)| entry.to_vec()).collect();
    for entry in entries {
        if !map.contains_key(&key(SEALS, &entry[2..])) {
            map.remove(&entry);
        }
    }
}

impl Authority {
    /// Takes the report of a replica on a tick, and does a bounded part of what is due.
    pub(crate) fn report_tick(
        &self,
        map: &mut MerkleMap,
        seq: Seq,
        replica: ClientId,
        report: TickReport,
        after: &mut Consequences,
    ) -> SystemAnswer {
        let retention = self.cluster.contents().retention().expect("only a retention has reports");
        let mut clock = Log::of(map).clock();
        // A report on an earlier tick says nothing about the current one.
        if report.epoch == self.cluster.epoch() && report.tick == clock.tick {
            // A seal names its last record, so no report may count records that do not exist.
            let records = report.records.min(Log::of(map).head().records);
            let stored = Stored { replica, report: TickReport { records, ..report } };
            write(map, TICKS, replica.as_bytes(), &stored.to_bytes());
            self.end_tick(map, &mut clock, AuditIntervals::of(retention));
        }
        // Even a report on an earlier tick has a step taken, because steps do not depend on the reported time.
        self.do_what_is_due(map, seq, |seal| clock.has_passed(seal, retention), after);
        SystemAnswer::Done
    }

    /// Ends the current tick if enough replicas have measured enough of it.
    fn end_tick(&self, map: &mut MerkleMap, clock: &mut Clock, intervals: AuditIntervals) {
        let stored: Vec<Stored> = Log::of(map).all(TICKS, &[]).collect();
        let Some(agreed) = self.agreed_report(&stored) else { return };
        // Replicas also report without a pause, to get the steps of an undo done. That must not end the tick.
        if Duration::from_millis(agreed.elapsed_ms) < intervals.pause {
            return;
        }
        // The stored reports are not compared by their ticks, so one that stayed would count for the next tick, too.
        for Stored { replica, .. } in &stored {
            map.remove(&key(TICKS, replica.as_bytes()));
        }

        let last_seal = Log::of(map).seal_before(u64::MAX);
        if clock.tick == 0 {
            // The clock goes on from the last seal that has a date. One wrong date alone cannot make it start late.
            let begun_ms = last_seal.map_or(agreed.date_ms, |seal| seal.time_ms.min(agreed.date_ms));
            clock.inherited.begun_ms = begun_ms.min(BEGINNING_MS_MAX);
            clock.time_ms = clock.inherited.begun_ms;
        }
        clock.tick += 1;
        clock.time_ms += agreed.elapsed_ms.min(MAX_TICK_MS);

        if agreed.records > clock.dated {
            clock.dated = agreed.records;
            write(map, DATES, &agreed.records.to_be_bytes(), &agreed.date_ms.to_bytes());
        }
        // Wall clocks can go back, and this date must not.
        if self.rules.dates == Dates::WithLatest && Log::of(map).latest_date_ms() < Some(agreed.date_ms) {
            write(map, LATEST_DATE, &[], &agreed.date_ms.to_bytes());
        }
        if clock.is_seal_due(last_seal, intervals) {
            super::seals::append(map, last_seal, clock.dated, clock.time_ms);
        }
        clock.write(map);
        self.note_accounts(map, clock.time_ms);
    }

    /// What the replicas agree on, once a strong quorum of this epoch has reported.
    fn agreed_report(&self, stored: &[Stored]) -> Option<Agreed> {
        let members = self.cluster.scope().membership;
        let reports = stored.iter().map(|it| it.report).filter(|report| report.epoch == self.cluster.epoch());
        if reports.clone().count() < members.strong() {
            return None;
        }
        // In a strong quorum, the (f+1)th largest number lies between those of two correct replicas.
        let agreed = |part: fn(TickReport) -> u64| nth_largest(reports.clone().map(part), members.weak());
        Some(Agreed {
            elapsed_ms: agreed(|report| report.elapsed_ms)?,
            records: agreed(|report| report.records)?,
            date_ms: agreed(|report| report.date_ms)?,
        })
    }

    /// Requests that the existing records be sealed at the end of a tick soon, unless witnesses have asked too often.
    pub(crate) fn ask_for_seal(&self, map: &mut MerkleMap) -> SystemAnswer {
        let log = Log::of(map);
        let mut clock = log.clock();
        let records = log.head().records;
        let has_unsealed_records = records > log.sealed().max(clock.wanted);
        // Seals stay for ever, so witnesses get only a few in a burst.
        let is_within_ration = clock.asked_until_ms < clock.time_ms + ASKED_SEALS_MAX * ASKED_SEAL_MS;
        if has_unsealed_records && is_within_ration {
            clock.wanted = records;
            clock.asked_until_ms = clock.asked_until_ms.max(clock.time_ms) + ASKED_SEAL_MS;
            clock.write(map);
        }
        SystemAnswer::Audit(AuditAnswer::Timed(self.status(map, 0), Log::of(map).timing()))
    }
}
