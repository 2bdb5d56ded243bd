//! Gives the records a time, and ends their retention. Only the replicas' clocks count for that.
//!
//! Under an edition, seals have the times of the cluster's [clock](super::clock). Without an edition they have dates:
//!
//! A replica *reports* that the log had so many records when its clock showed some time. That stays true however long
//! the report is held back. Once a strong quorum has reported a record, it is *sealed* with the (f+1)th latest of their
//! times. A correct clock has shown that time or an earlier one when the record existed, so no seal is dated too early.
//! A seal *expires* when f+1 replicas report a time that is later by the retention, which includes a correct replica.

use super::clock::remove_dates;
use super::recorder::Tariff;
use super::{AuditAnswer, Charge, HEAD, Head, Log, RECORDS, REPORTS, Record, SEALS, key, read, settle, write};
use crate::{Authority, Consequences, SystemAnswer};
use alloc::borrow::Cow;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::descriptor::Retention;
use synod_kernel::{ClientId, Digest, Encode, Seq, wire};
use synod_map::MerkleMap;

/// Seals that expire at one report, at most, and records that are removed.
pub(super) const STEP_MAX: usize = 2000;
/// The operation with which a service that records revisions removes some of its expired history, under an edition.
pub const SERVICE_STEP: &[u8] = &[54];

/// Says when some records existed, and commits to them for ever.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Seal {
    /// The digest of the previous seal; zeros in the first seal.
    pub previous: Digest,
    /// How many records the seal covers, with those of the earlier seals.
    pub records: u64,
    /// The digest of the last record that the seal covers.
    pub last: Digest,
    /// The revision of the service after the last record that the seal covers.
    pub revision: u64,
    /// When the sealed records existed, in milliseconds: on the cluster's clock under an edition, and otherwise since
    /// 1970.
    pub time_ms: u64,
}

/// What a replica reports without an edition: the log had `records` records when the replica's clock showed `now_ms`.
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

wire!(struct Seal { previous, records, last, revision, time_ms });
wire!(struct Report { replica, records, now_ms, sealed });

impl Seal {
    /// The digest of this seal, by which the next seal refers to it.
    pub fn digest(&self) -> Digest {
        Digest::of("synod audit seal v1", &self.to_bytes())
    }

    /// When the sealed records expire, on the same clock as `time_ms`.
    pub fn expiry_ms(&self, retention: Retention) -> u64 {
        self.time_ms.saturating_add(retention.seconds.saturating_mul(1000))
    }
}

impl Log<'_> {
    /// The first seal that covers the record with this number; none if it is not sealed yet.
    pub fn seal_of(self, record: u64) -> Option<Seal> {
        self.all(SEALS, &record.saturating_add(1).to_be_bytes()).next()
    }

    /// How many records are sealed.
    pub(super) fn sealed(self) -> u64 {
        self.seal_before(u64::MAX).map_or(0, |seal| seal.records)
    }

    /// The last seal that covers fewer than `records` records.
    pub(super) fn seal_before(self, records: u64) -> Option<Seal> {
        let last = self.0.last_before(&key(SEALS, &records.to_be_bytes()));
        last.filter(|(found, _)| found.starts_with(&key(SEALS, &[]))).map(|(_, seal)| read(seal))
    }
}

impl Authority {
    /// Takes the report of a replica, and does a bounded part of what is due.
    pub(crate) fn report(
        &self,
        map: &mut MerkleMap,
        seq: Seq,
        replica: ClientId,
        DateReport { records, now_ms }: DateReport,
        after: &mut Consequences,
    ) -> SystemAnswer {
        let (head, last) = (Log::of(map).head(), Log::of(map).seal_before(u64::MAX));
        let sealed = last.map_or(0, |seal| seal.records);
        let report = Report { replica, records: records.min(head.records), now_ms, sealed };
        write(map, REPORTS, replica.as_bytes(), &report.to_bytes());
        let is_member = |report: &Report| self.listed.get(&report.replica).is_some_and(|client| client.is_replica);
        let (reports, former): (Vec<Report>, _) = Log::of(map).all(REPORTS, &[]).partition(is_member);
        former.iter().for_each(|report| drop(map.remove(&key(REPORTS, report.replica.as_bytes()))));
        self.seal(map, last, &reports);
        let now_ms = nth_largest(reports.iter().map(|report| report.now_ms), self.cluster.scope().membership.weak());
        let is_due = |seal: &Seal| self.cluster.contents().retention().map(|it| seal.expiry_ms(it)) <= now_ms;
        self.do_what_is_due(map, seq, is_due, after);
        SystemAnswer::Audit(AuditAnswer::Status(self.status(map, u64::MAX)))
    }

    fn seal(&self, map: &mut MerkleMap, last: Option<Seal>, reports: &[Report]) {
        let (members, sealed) = (self.cluster.scope().membership, last.map_or(0, |seal| seal.records));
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

    /// Lets the service go on with its task, or else lets seals expire, and removes some of what has expired.
    pub(super) fn do_what_is_due(
        &self,
        map: &mut MerkleMap,
        seq: Seq,
        is_due: impl Fn(&Seal) -> bool,
        after: &mut Consequences,
    ) {
        let (mut head, mut clock) = (Log::of(map).head(), Log::of(map).clock());
        // So a faulty replica cannot make one batch long.
        if head.continued >= seq {
            return;
        }
        head.continued = seq;
        let has_edition = self.cluster.contents().edition().is_some();
        let seals = Log::of(map).all::<Seal>(SEALS, &(head.expired + 1).to_be_bytes());
        if let Some(seal) = seals.take(STEP_MAX).take_while(|seal| head.task.is_none() && is_due(seal)).last() {
            (head.expired, head.floor) = (seal.records, head.floor.map(|floor| floor.max(seal.revision)));
            if has_edition && head.floor.is_some() {
                clock.has_expired_history = true;
                clock.write(map);
            }
        }
        let removal = clock.has_expired_history.then_some(Bytes::from_static(SERVICE_STEP));
        after.voted.extend(head.task.clone().or(removal));
        remove_expired(map, &mut head, has_edition.then_some(clock.inherited.seq));
        write(map, HEAD, &[], &head.to_bytes());
    }
}

/// Appends a seal that covers `records` records and has the time `time_ms`. `last` is the newest seal so far.
pub(super) fn append(map: &mut MerkleMap, last: Option<Seal>, records: u64, time_ms: u64) {
    let record = Log::of(map).record(records - 1).expect("only sealed records expire");
    let previous = last.map_or(Digest::ZERO, |seal| seal.digest());
    let seal = Seal { previous, records, last: record.digest(), revision: record.revision(), time_ms };
    write(map, SEALS, &records.to_be_bytes(), &seal.to_bytes());
}

/// Removes some of the records that have expired, and refunds them. The edition holds after the batch `edition_after`.
fn remove_expired(map: &mut MerkleMap, head: &mut Head, edition_after: Option<Seq>) {
    let (mut refunds, first) = (BTreeMap::<ClientId, i64>::new(), head.removed);
    for number in (head.removed..head.expired).take(STEP_MAX) {
        let bytes = map.remove(&key(RECORDS, &number.to_be_bytes())).expect("records are removed in order");
        let (length, record) = (bytes.len(), read::<Record>(Cow::Owned(bytes)));
        let tariff = if edition_after.is_some_and(|seq| record.seq > seq) { Tariff::Prepaid } else { Tariff::Whole };
        *refunds.entry(record.client).or_default() -= tariff.cost(&record, length);
        head.removed = number + 1;
    }
    remove_dates(map, first..head.removed);
    for (client, history_bytes) in refunds {
        if let Some(account) = Log::of(map).account(client) {
            settle(map, account, Charge { live_bytes: 0, history_bytes });
        }
    }
}

/// The largest number that at least `count` of `numbers` reach.
pub(super) fn nth_largest(numbers: impl Iterator<Item = u64>, count: usize) -> Option<u64> {
    let mut numbers: Vec<u64> = numbers.collect();
    numbers.sort_unstable();
    numbers.into_iter().nth_back(count - 1)
}
