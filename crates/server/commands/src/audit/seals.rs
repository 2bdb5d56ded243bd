//! Follows the seals back from what the replicas have signed for a witness, and checks their times by the witness's
//! own clock. All replicas may lie together here.

use super::chain::{broken, unfinished};
use super::standing::Standing;
use super::timetable::Timetable;
use super::witness::Signed;
use crate::ceremony::connection::unexpected_answer;
use crate::failure::{Cause, Failure};
use crate::progress::ProgressLines;
use std::collections::BTreeMap;
use synod_governance::audit::{AuditAnswer, AuditQuestion, Seal};
use synod_kernel::Digest;
use synod_kernel::descriptor::Retention;

const GONE_EARLY: &str = "records are gone although their time has not passed by this machine's clock";

/// Seals to which the digests lead.
pub(super) struct Seals {
    /// By the number of records that each covers. Each has the time from which its retention counts.
    pub(super) by_records: BTreeMap<u64, Seal>,
    timetable: Timetable,
    /// How many records the newest seal covers, and how many had expired at the last check.
    sealed: u64,
    expired_before: u64,
}

impl Seals {
    /// Follows the seals back to the witnessed one, and to the last one that had expired then. Keeps those of them
    /// that cover at most `kept` records. The replicas have given the answer `standing` before `date_ms`.
    pub(super) async fn follow(
        ask: impl AsyncFn(AuditQuestion) -> Result<AuditAnswer, Failure>,
        earlier: Option<&Signed>,
        standing: &Standing,
        kept: u64,
        date_ms: u64,
    ) -> Result<Self, Failure> {
        let before = earlier.map(|earlier| &earlier.standing.status);
        let now = &standing.status;
        let timetable = Timetable::new(earlier, standing, date_ms);
        check_clock(earlier, standing, timetable.latest_ms(date_ms))?;
        if now.expired > now.sealed() {
            return Err(broken(GONE_EARLY));
        }
        let witnessed = before.and_then(|it| it.newest);
        let oldest = before.map_or(u64::MAX, |it| it.expired).min(now.expired);
        let mut by_records = BTreeMap::new();
        let mut page = Vec::new().into_iter();
        let mut current = now.newest;
        let mut is_met = witnessed.is_none();
        let mut time_ms = u64::MAX;
        let mut lines = ProgressLines::new();
        while let Some(seal) = current {
            is_met |= Some(seal) == witnessed;
            // The cluster's clock also ends seals from before the edition whose dates lie in the future.
            time_ms = if standing.clock_ms().is_some() { time_ms.min(seal.time_ms) } else { seal.time_ms };
            if seal.records <= kept {
                by_records.insert(seal.records, Seal { time_ms, ..seal });
            }
            if timetable.is_dated_back(seal.records, seal.time_ms) {
                return Err(broken(format_args!("the new seal of {} records is dated back", seal.records)));
            }
            if is_met && seal.records <= oldest {
                break;
            }
            if page.as_slice().is_empty() {
                let so_far = format!("the check has followed the seals back to record {}", seal.records);
                lines.tell(&so_far);
                let answer = ask(AuditQuestion::Seals { before: seal.records }).await.map_err(unfinished(&so_far))?;
                let AuditAnswer::Seals(earlier) = answer else { return Err(unexpected_answer()) };
                page = earlier.into_iter();
            }
            current = page.next();
            let is_linked = current.map_or(Digest::ZERO, |it| it.digest()) == seal.previous;
            if !is_linked || current.is_some_and(|it| it.records >= seal.records) {
                return Err(broken(format_args!("the seal of {} records follows no seal that is there", seal.records)));
            }
        }
        if !is_met {
            return Err(broken("the seals do not lead back to the one of the last check"));
        }
        Ok(Self { by_records, timetable, sealed: now.sealed(), expired_before: before.map_or(0, |it| it.expired) })
    }

    /// Refuses a history of which so many records have expired at `date_ms`, unless the time of all of them has passed.
    pub(super) fn check_expiry(&self, expired: u64, retention: Retention, date_ms: u64) -> Result<(), Failure> {
        let is_due = |(records, seal): (&u64, &Seal)| {
            *records <= self.expired_before || seal.expiry_ms(retention) <= self.timetable.latest_ms(date_ms)
        };
        // A seal that was made during the check may have expired, too.
        let is_at_a_seal = expired == 0 || expired > self.sealed || self.by_records.contains_key(&expired);
        if is_at_a_seal && self.by_records.range(..=expired).all(is_due) { Ok(()) } else { Err(broken(GONE_EARLY)) }
    }
}

/// Refuses a cluster whose clock would let records expire early, before they do. That clock may show `latest_ms`.
fn check_clock(earlier: Option<&Signed>, now: &Standing, latest_ms: u64) -> Result<(), Failure> {
    if now.clock_ms().is_none() && earlier.is_some_and(|earlier| earlier.standing.clock_ms().is_some()) {
        return Err(broken("the cluster's clock ran at the last check, and now it has not begun"));
    }
    let gained_ms = now.clock_ms().unwrap_or(0).saturating_sub(latest_ms);
    let sentence = format_args!(
        "the cluster's clock RUNS TOO FAST, so its history would expire early: it is {} minutes further than this \
         machine's clock allows. If this machine's clock is wrong, set it. If it was wrong at an earlier check, begin \
         a new file",
        gained_ms.div_ceil(60_000)
    );
    if gained_ms == 0 { Ok(()) } else { Err(Failure::new(Cause::Unverified, sentence)) }
}
