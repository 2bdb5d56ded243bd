//! The pauses between the large steps of a cluster before the edition 2028, where only steps remove expired records.

use core::time::Duration;
use synod_governance::audit::{AuditIntervals, LEGACY_STEP_RECORDS};
use synod_kernel::descriptor::Retention;

/// A pause lasts no longer than clients take to write so many records. That is half of what a step removes, so that
/// the expiry gains on them unless they write the other half while a single report is being ordered.
const RECORDS_PER_PAUSE: u32 = 1000;
const _: () = assert!(2 * RECORDS_PER_PAUSE as u64 == LEGACY_STEP_RECORDS);

/// The longest pause after a step. It and the step before are each given by the number of records at that time, and by
/// when the report was sent.
pub(super) fn longest_pause(
    retention: Retention,
    step_before: Option<(u64, Duration)>,
    (records, sent_at): (u64, Duration),
) -> Duration {
    let intervals = AuditIntervals::of(retention);
    let longest = intervals.pause.min(intervals.idle_tick);
    let Some((records_before, sent_before)) = step_before else { return longest };

    // Clients are taken to go on at the rate that they have had since the step before.
    let written = u32::try_from(records.saturating_sub(records_before)).unwrap_or(u32::MAX);
    if written == 0 {
        return longest;
    }
    let time_per_record = sent_at.saturating_sub(sent_before) / written;
    longest.min(time_per_record.saturating_mul(RECORDS_PER_PAUSE))
}
