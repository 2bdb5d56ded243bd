//! Follows the digests of the audit log back from what the replicas have signed for a witness.
//!
//! All replicas may lie together here. So no further answer counts unless a digest leads to it, or it makes the check
//! stricter.

use super::auditor::Auditor;
use super::seals::Seals;
use super::standing::Standing;
use super::witness::Signed;
use crate::ceremony::connection::{interrupted, unexpected_answer};
use crate::ceremony::text::now_ms;
use crate::failure::{Cause, Failure};
use crate::progress::ProgressLines;
use crate::snapshot::summary::counted;
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use synod_etcd::history::{HistoryAnswer, HistoryError, HistoryRequest};
use synod_etcd::{Position, Revision};
use synod_governance::Denial;
use synod_governance::audit::{AuditAnswer, AuditQuestion, Event, Filter, Found, Seal, Status, value_digest};

/// Checks the history that ends with `now`, and returns a sentence about what was compared.
pub(super) async fn check(
    auditor: &Auditor,
    earlier: Option<&Signed>,
    standing: &Standing,
    seals_only: bool,
) -> Result<String, Failure> {
    let before = earlier.map(|earlier| &earlier.standing.status);
    let now = &standing.status;
    let kept = if seals_only { now.expired } else { u64::MAX };
    let seals = Seals::follow(async |question| auditor.ask(question).await, earlier, standing, kept, now_ms()).await?;
    let mut expired = now.expired;
    let mut sentence = "Only the seals were checked, and no record.".to_owned();
    if !seals_only {
        let compared = Comparison::run(auditor, before, now, &seals.by_records).await?;
        // Records and their values may have expired meanwhile.
        let status = auditor.status(0).await.map_err(unfinished("the check has compared the records"))?;
        expired = expired.max(status.expired);
        if let Some(missing) = compared.missing.filter(|missing| *missing >= expired) {
            return Err(broken(format_args!("record {missing} lacks data, unless a value was erased just now")));
        }
        let records = counted(compared.records, "record", "records");
        let values = counted(compared.values, "value", "values");
        sentence = format!("{records} and {values} match their digests.");
    }
    let chain = auditor.chain();
    let since = chain.clusters().iter().filter(|cluster| earlier.is_none_or(|it| cluster.epoch() >= it.epoch));
    let shortest = since.filter_map(|cluster| cluster.contents().retention()).min_by_key(|it| it.seconds);
    seals.check_expiry(expired, shortest.unwrap_or(auditor.retention), now_ms())?;
    Ok(sentence)
}

pub(super) fn broken(what: impl Display) -> Failure {
    let sentence =
        format_args!("the history was REWRITTEN: {what}. Whoever repeats this check with this file sees that");
    Failure::new(Cause::Unverified, sentence)
}

/// Adds to a timeout how far the check has come. Any other failure is a verdict, and stays as it is.
pub(super) fn unfinished(so_far: &str) -> impl Fn(Failure) -> Failure {
    move |failure| {
        if failure.cause() != Cause::Unreachable {
            return failure;
        }
        let advice = "It has no verdict, and has not changed the witness's file. Run the command again, with a longer \
                      --timeout if need be; it begins anew";
        interrupted(failure, format_args!("{so_far}. {advice}"))
    }
}

fn not_allowed() -> Failure {
    let why = "the replicas do not let this client read all records and values, so nothing was checked; give it the \
               right --read '', with a service of your own also --snapshots, or add --seals-only";
    Failure::new(Cause::Failed, why)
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
        // The walk goes from the newest record back, because each record names the digest of the one before it.
        let mut done = Self::default();
        let mut before = now.records;
        let mut expected = now.last;
        let mut lines = ProgressLines::new();
        while before > now.expired {
            let so_far = format!("the check has compared {} of {} records", done.records, now.records - now.expired);
            lines.tell(&so_far);
            let page = auditor.try_ask(AuditQuestion::Records { before, filter: Filter::ALL }).await;
            let records = match page.map_err(unfinished(&so_far))? {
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
                before = *number;
                expected = record.previous;
                done.records += 1;
            }
            done.compare_values(auditor, &records).await.map_err(unfinished(&so_far))?;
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
                HistoryAnswer::Refused(HistoryError::Damaged(damage)) => return Err(broken(format_args!("{damage}"))),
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

#[cfg(test)]
mod tests;
