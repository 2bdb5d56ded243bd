//! Gives the records a time, and ends their retention. Only the replicas' clocks count for that.
//!
//! A *seal* gives some records a time of the cluster's [clock](super::clock). It *expires* when that clock has advanced
//! by the retention, and its records are then removed in bounded steps.

use super::accounts::Bill;
use super::clock::{Clock, remove_dates};
use super::recorder::Tariff;
use super::{Charge, HEAD, Head, Log, RECORDS, Record, SEALS, key, read, settle, write};
use crate::{Authority, Consequences};
use alloc::borrow::Cow;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::descriptor::Retention;
use synod_kernel::rulebook::{Charging, Expiry, Steps};
use synod_kernel::{ClientId, Digest, Encode, Seq, wire};
use synod_map::MerkleMap;

/// Seals that expire at one report, at most.
const SEALS_MAX: usize = 2000;
/// Records that one report has removed, at most.
const STEP_RECORDS: u64 = 128;
/// The operation with which a service that records revisions removes some of its expired history.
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
    /// When the sealed records existed, in milliseconds on the cluster's clock. Without an edition it is the time
    /// since 1970.
    pub time_ms: u64,
}

wire!(struct Seal { previous, records, last, revision, time_ms });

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
    /// Lets the service go on with its task, or else lets seals expire, and removes some of what has expired.
    pub(super) fn do_what_is_due(
        &self,
        map: &mut MerkleMap,
        seq: Seq,
        is_due: impl Fn(&Seal) -> bool,
        after: &mut Consequences,
    ) {
        let mut head = Log::of(map).head();
        let mut clock = Log::of(map).clock();
        // Each batch has one step at most, so a faulty replica cannot make a batch long by reporting often.
        if head.continued >= seq {
            return;
        }
        head.continued = seq;

        // An undo reads the history, so nothing expires while the service has a task.
        if head.task.is_none() {
            let unexpired = Log::of(map).all::<Seal>(SEALS, &(head.expired + 1).to_be_bytes());
            if let Some(seal) = unexpired.take(SEALS_MAX).take_while(is_due).last() {
                self.expire_up_to(map, &seal, &mut head, &mut clock);
            }
        }

        if let Some(task) = &head.task {
            after.voted.push(task.clone());
        } else if clock.has_expired_history {
            after.voted.push(Bytes::from_static(SERVICE_STEP));
        }
        let most = match self.rules.steps {
            Steps::Small => STEP_RECORDS,
            Steps::Legacy => super::legacy::STEP_RECORDS,
        };
        remove_expired(map, &mut head, self.rules.charging, most);
        write(map, HEAD, &[], &head.to_bytes());
    }

    /// Ends the retention of all records that a seal covers.
    fn expire_up_to(&self, map: &mut MerkleMap, seal: &Seal, head: &mut Head, clock: &mut Clock) {
        head.expired = seal.records;
        // A service without revisions has no history of its own.
        let Some(floor) = &mut head.floor else { return };
        // A seal from before the service's first change has the revision 0, and must not lower the floor.
        *floor = seal.revision.max(*floor);
        match self.rules.expiry {
            Expiry::Compacts => {
                clock.has_expired_history = true;
                clock.write(map);
            }
            Expiry::Legacy => {}
        }
    }
}

/// Removes at most `most` of the records that have expired, and refunds them.
pub(super) fn remove_expired(map: &mut MerkleMap, head: &mut Head, charging: Charging, most: u64) {
    let numbers = head.removed..head.expired.min(head.removed + most);
    if numbers.is_empty() {
        return;
    }
    let last_before_edition = Log::of(map).clock().inherited.seq;
    let mut refunds = BTreeMap::<ClientId, Charge>::new();
    for number in numbers.clone() {
        let bytes = map.remove(&key(RECORDS, &number.to_be_bytes())).expect("records are removed in order");
        let length = bytes.len();
        let record: Record = read(Cow::Owned(bytes));
        // The refund is what the record has cost when it was written, which may have been before the edition.
        let tariff = match charging {
            Charging::Writer if record.seq > last_before_edition => Tariff::Prepaid,
            Charging::Writer | Charging::Legacy => Tariff::Legacy,
        };
        let cost = tariff.cost(&record, length);
        // A record of prepaid entries alone has no bill.
        if cost > 0 {
            Bill::refund(map, number, record.client, cost, &mut refunds);
        }
    }
    head.removed = numbers.end;
    remove_dates(map, numbers);
    for (id, refund) in refunds {
        if let Some(account) = Log::of(map).account(id) {
            settle(map, account, refund);
        }
    }
}

/// Appends a seal that covers `records` records and has the time `time_ms`. `last` is the newest seal so far.
pub(super) fn append(map: &mut MerkleMap, last: Option<Seal>, records: u64, time_ms: u64) {
    let record = Log::of(map).record(records - 1).expect("only sealed records expire");
    let previous = last.map_or(Digest::ZERO, |seal| seal.digest());
    let seal = Seal { previous, records, last: record.digest(), revision: record.revision(), time_ms };
    write(map, SEALS, &records.to_be_bytes(), &seal.to_bytes());
}

/// The largest number that at least `count` of `numbers` reach.
pub(super) fn nth_largest(numbers: impl Iterator<Item = u64>, count: usize) -> Option<u64> {
    let mut numbers: Vec<u64> = numbers.collect();
    numbers.sort_unstable();
    numbers.into_iter().nth_back(count - 1)
}
