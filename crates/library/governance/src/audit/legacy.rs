//! The time of a retention in a cluster without an edition, and what becomes of its records when it adopts one.
//!
//! Seals have dates there. A replica *reports* that the log had so many records when its clock showed some time. That
//! stays true however long the report is held back. Once a strong quorum has reported a record, it is *sealed* with the
//! (f+1)th latest of their times. A correct clock has shown that time or an earlier one when the record existed, so no
//! seal is dated too early. A seal *expires* when f+1 replicas report a time that is later by the retention, which
//! includes a correct replica.

use super::clock::Clock;
use super::seals::{append, nth_largest};
use super::{AuditAnswer, Log, REPORTS, Seal, key, write};
use crate::{Authority, Consequences, SystemAnswer};
use alloc::vec::Vec;
use synod_kernel::descriptor::Descriptor;
use synod_kernel::{ClientId, Encode, Seq, wire};
use synod_map::MerkleMap;

/// Records that one report has removed before the edition 2028, at most.
pub const STEP_RECORDS: u64 = 2000;

/// What a replica reports: the log had `records` records when the replica's clock showed `now_ms`.
#[derive(Clone, Copy)]
pub(crate) struct DateReport {
    pub(crate) records: u64,
    pub(crate) now_ms: u64,
}

/// The last report of a replica.
#[derive(Clone, Copy)]
struct Report {
    replica: ClientId,
    records: u64,
    now_ms: u64,
    /// How many records were sealed when the report came.
    sealed: u64,
}

/// The part of the log that is older than the edition.
#[derive(Clone, Copy, Default)]
pub(super) struct BeforeEdition {
    /// The last batch before the edition.
    pub(super) seq: Seq,
    /// How many records were sealed before the edition. Their seals have dates in place of the clock's times.
    pub(super) sealed: u64,
    /// The time at which the clock has begun. No seal from before the edition counts as later.
    pub(super) begun_ms: u64,
}

wire!(struct Report { replica, records, now_ms, sealed });
wire!(struct BeforeEdition { seq, sealed, begun_ms });

impl Authority {
    /// Takes the report of a replica, and does a bounded part of what is due.
    pub(crate) fn report_date(
        &self,
        map: &mut MerkleMap,
        seq: Seq,
        replica: ClientId,
        DateReport { records, now_ms }: DateReport,
        after: &mut Consequences,
    ) -> SystemAnswer {
        let log = Log::of(map);
        let last = log.seal_before(u64::MAX);
        let report = Report { replica, records: records.min(log.head().records), now_ms, sealed: log.sealed() };
        write(map, REPORTS, replica.as_bytes(), &report.to_bytes());

        // The reports of replicas that have left no longer count.
        let is_member = |report: &Report| self.is_replica(report.replica);
        let (reports, former): (Vec<Report>, Vec<Report>) = Log::of(map).all(REPORTS, &[]).partition(is_member);
        for report in former {
            map.remove(&key(REPORTS, report.replica.as_bytes()));
        }
        self.seal_by_dates(map, last, &reports);

        let now_ms = nth_largest(reports.iter().map(|report| report.now_ms), self.cluster.scope().membership.weak());
        let is_due = |seal: &Seal| self.cluster.contents().retention().map(|it| seal.expiry_ms(it)) <= now_ms;
        self.do_what_is_due(map, seq, is_due, after);
        SystemAnswer::Audit(AuditAnswer::Status(self.status(map, u64::MAX)))
    }

    fn seal_by_dates(&self, map: &mut MerkleMap, last: Option<Seal>, reports: &[Report]) {
        let members = self.cluster.scope().membership;
        let sealed = last.map_or(0, |seal| seal.records);
        // Seals stay for ever, so each one needs a new report of a correct replica.
        if reports.iter().filter(|report| report.sealed == sealed).count() < members.weak() {
            return;
        }
        let reported = nth_largest(reports.iter().map(|report| report.records), members.strong());
        let Some(records) = reported.filter(|records| *records > sealed) else { return };
        let times = reports.iter().filter(|report| report.records >= records).map(|report| report.now_ms);
        let time_ms = nth_largest(times, members.weak()).expect("a strong quorum has reported them");
        append(map, last, records, time_ms);
    }
}

/// The time as of which usage is forecast, if the asker's wall clock shows `now_ms`.
pub(super) fn time_of_forecast(log: Log<'_>, now_ms: u64) -> u64 {
    now_ms.max(log.seal_before(u64::MAX).map_or(0, |seal| seal.time_ms))
}

/// If the switch in the batch `seq` adopts an edition, notes which part of the log is older than the edition.
pub(crate) fn note_switch(map: &mut MerkleMap, seq: Seq, current: &Descriptor, successor: &Descriptor) {
    let adopts_edition = current.edition().is_none() && successor.edition().is_some();
    if !adopts_edition || current.retention().is_none() {
        return;
    }
    let sealed = Log::of(map).sealed();
    let head = Log::of(map).head();
    let mut clock = Clock::default();
    clock.dated = sealed;
    // Until now, what has expired has waited for a compaction.
    clock.has_expired_history = head.expired > 0 && head.floor.is_some();
    clock.inherited = BeforeEdition { seq, sealed, begun_ms: 0 };
    clock.write(map);
}
