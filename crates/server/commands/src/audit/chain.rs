//! Follows the digests of the audit log back from what the replicas have signed for a witness.
//!
//! All replicas may lie together here. So no further answer counts unless a digest leads to it, or it makes the check
//! stricter.

use super::auditor::Auditor;
use super::standing::Standing;
use super::timetable::Timetable;
use super::witness::Signed;
use crate::ceremony::connection::unexpected_answer;
use crate::ceremony::text::now_ms;
use crate::failure::{Cause, Failure};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use synod_etcd::history::{HistoryAnswer, HistoryError, HistoryRequest};
use synod_etcd::{Position, Revision};
use synod_governance::Denial;
use synod_governance::audit::{AuditAnswer, AuditQuestion, Event, Filter, Found, Seal, Status, value_digest};
use synod_kernel::Digest;

/// Checks the history that ends with `now`, and returns a sentence about what was compared.
pub(super) async fn check(
    auditor: &Auditor,
    earlier: Option<&Signed>,
    standing: &Standing,
    seals_only: bool,
) -> Result<String, Failure> {
    let (before, now) = (earlier.map(|earlier| &earlier.standing.status), &standing.status);
    let timetable = Timetable::new(earlier, standing, now_ms());
    check_clock(earlier, standing, &timetable)?;
    let kept = if seals_only { now.expired } else { u64::MAX };
    let seals = follow_seals(auditor, before, standing, &timetable, kept).await?;
    let (mut expired, mut sentence) = (now.expired, "Only the seals were checked, and no record.".to_owned());
    if !seals_only {
        let compared = Comparison::run(auditor, before, now, &seals).await?;
        // Records and their values may have expired meanwhile.
        expired = expired.max(auditor.status(0).await?.expired);
        if let Some(missing) = compared.missing.filter(|missing| *missing >= expired) {
            return Err(broken(format_args!("record {missing} lacks data, unless a value was erased just now")));
        }
        sentence = format!("{} records and {} values match their digests.", compared.records, compared.values);
    }
    let chain = auditor.chain();
    let since = chain.clusters().iter().filter(|cluster| earlier.is_none_or(|it| cluster.epoch() >= it.epoch));
    let shortest = since.filter_map(|cluster| cluster.contents().retention()).min_by_key(|it| it.seconds);
    let latest_ms = timetable.latest_ms(now_ms());
    let is_due = |seal: &Seal| seal.expiry_ms(shortest.unwrap_or(auditor.retention)) <= latest_ms;
    let known = before.map_or(0, |before| before.expired);
    let is_at_a_seal = expired == 0 || expired > now.sealed() && !seals_only || seals.contains_key(&expired);
    if !is_at_a_seal || !seals.range(..=expired).all(|(records, seal)| *records <= known || is_due(seal)) {
        return Err(broken("records are gone although their time has not passed by this machine's clock"));
    }
    Ok(sentence)
}

/// Refuses a cluster whose clock would let records expire early, before they do.
fn check_clock(earlier: Option<&Signed>, now: &Standing, timetable: &Timetable) -> Result<(), Failure> {
    if now.clock_ms().is_none() && earlier.is_some_and(|earlier| earlier.standing.clock_ms().is_some()) {
        return Err(broken("the cluster's clock ran at the last check, and now it has not begun"));
    }
    let gained_ms = now.clock_ms().unwrap_or(0).saturating_sub(timetable.latest_ms(now_ms()));
    let sentence = format_args!(
        "the cluster's clock RUNS TOO FAST, so its history would expire early: it is {} minutes further than this \
         machine's clock allows. If this machine's clock is wrong, set it. If it was wrong at an earlier check, begin \
         a new file",
        gained_ms.div_ceil(60_000)
    );
    if gained_ms == 0 { Ok(()) } else { Err(Failure::new(Cause::Unverified, sentence)) }
}

fn broken(what: impl Display) -> Failure {
    let sentence =
        format_args!("the history was REWRITTEN: {what}. Whoever repeats this check with this file sees that");
    Failure::new(Cause::Unverified, sentence)
}

fn not_allowed() -> Failure {
    let why = "the replicas do not let this client read all records and values, so nothing was checked; give it the \
               right --read '', or add --seals-only";
    Failure::new(Cause::Failed, why)
}

/// Follows the seals back to the witnessed one, and to the last one that had expired then. Returns those of them that
/// cover at most `kept` records, by that number, each with the time from which its retention counts.
async fn follow_seals(
    auditor: &Auditor,
    before: Option<&Status>,
    standing: &Standing,
    timetable: &Timetable,
    kept: u64,
) -> Result<BTreeMap<u64, Seal>, Failure> {
    let now = &standing.status;
    let (witnessed, oldest) =
        (before.and_then(|it| it.newest), before.map_or(u64::MAX, |it| it.expired).min(now.expired));
    let (mut seals, mut page) = (BTreeMap::new(), Vec::new().into_iter());
    let (mut current, mut is_met, mut time_ms) = (now.newest, witnessed.is_none(), u64::MAX);
    while let Some(seal) = current {
        is_met |= Some(seal) == witnessed;
        // The cluster's clock also ends seals from before the edition whose dates lie in the future.
        time_ms = if standing.clock_ms().is_some() { time_ms.min(seal.time_ms) } else { seal.time_ms };
        seals.extend((seal.records <= kept).then_some((seal.records, Seal { time_ms, ..seal })));
        if timetable.is_dated_back(seal.records, seal.time_ms) {
            return Err(broken(format_args!("the new seal of {} records is dated back", seal.records)));
        }
        if is_met && seal.records <= oldest {
            break;
        }
        if page.as_slice().is_empty() {
            let answer = auditor.ask(AuditQuestion::Seals { before: seal.records }).await?;
            let AuditAnswer::Seals(earlier) = answer else { return Err(unexpected_answer()) };
            page = earlier.into_iter();
        }
        current = page.next();
        let is_linked = current.map_or(Digest::ZERO, |it| it.digest()) == seal.previous;
        if !is_linked || current.is_some_and(|it| it.records >= seal.records) {
            return Err(broken(format_args!("the seal of {} records follows no seal that is there", seal.records)));
        }
    }
    if is_met { Ok(seals) } else { Err(broken("the seals do not lead back to the one of the last check")) }
}

/// The comparison of the retained records and values with their digests.
#[derive(Default)]
struct Comparison {
    records: u64,
    values: u64,
    /// The subjects of the erasures so far: a revision and a key.
    erased: BTreeSet<Bytes>,
    /// The newest record that is missing, or that lacks a value which was not erased.
    missing: Option<u64>,
}

impl Comparison {
    async fn run(
        auditor: &Auditor,
        earlier: Option<&Status>,
        now: &Status,
        seals: &BTreeMap<u64, Seal>,
    ) -> Result<Self, Failure> {
        let (mut done, mut before, mut expected) = (Self::default(), now.records, now.last);
        while before > now.expired {
            let records = match auditor.try_ask(AuditQuestion::Records { before, filter: Filter::ALL }).await? {
                Ok(AuditAnswer::Records { records, .. }) => records,
                Err(Denial::NoAuditor) => return Err(not_allowed()),
                Ok(_) | Err(_) => return Err(unexpected_answer()),
            };
            if records.is_empty() {
                done.missing.get_or_insert(before - 1);
                break;
            }
            for Found { number, record, .. } in &records {
                let is_as_known = seals.get(&before).is_none_or(|seal| seal.last == expected)
                    && earlier.is_none_or(|earlier| earlier.records != before || earlier.last == expected);
                if before.checked_sub(1) != Some(*number) || record.digest() != expected || !is_as_known {
                    return Err(broken(format_args!("record {number} is not the one that was sealed or witnessed")));
                }
                (before, expected, done.records) = (*number, record.previous, done.records + 1);
            }
            done.compare_values(auditor, &records).await?;
        }
        Ok(done)
    }

    async fn compare_values(&mut self, auditor: &Auditor, records: &[Found]) -> Result<(), Failure> {
        let mut puts = Vec::new();
        for (number, entry) in records.iter().flat_map(|it| it.record.entries.iter().map(|entry| (it.number, entry))) {
            match &entry.event {
                Event::Put { key, index, digest, .. } => {
                    let revision = Revision::new(entry.revision.cast_signed());
                    puts.push((Position { revision, index: *index }, number, key, *digest));
                }
                Event::Setting { action, subject } if action == "erase" => {
                    self.erased.insert(Bytes::copy_from_slice(subject));
                }
                _ => {}
            }
        }
        let mut rest = &puts[..];
        while !rest.is_empty() {
            let positions = rest.iter().map(|(position, ..)| *position).collect();
            let values = match auditor.try_store(&HistoryRequest::Values { positions }).await? {
                HistoryAnswer::Values(values) if (1..=rest.len()).contains(&values.len()) => values,
                HistoryAnswer::Refused(HistoryError::NotAllowed) => return Err(not_allowed()),
                _ => return Err(unexpected_answer()),
            };
            for (value, (Position { revision, .. }, number, key, digest)) in values.iter().zip(rest) {
                match value {
                    Some(it) if value_digest(it.salt, &it.value) == *digest => self.values += 1,
                    Some(_) => return Err(broken(format_args!("a value of revision {revision} differs"))),
                    None if self.erased.contains(&[format!("{revision} ").as_bytes(), key].concat()[..]) => {}
                    None => self.missing = self.missing.or(Some(*number)),
                }
            }
            rest = &rest[values.len()..];
        }
        Ok(())
    }
}
