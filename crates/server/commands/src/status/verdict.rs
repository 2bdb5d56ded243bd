//! The exit code of a report. It is never 0 while the cluster takes no write or a replica is known to be faulty.

use super::assessment::{Standing, Writes};
use super::summary;
use super::table::Shown;
use crate::failure::Cause;
use crate::store::usage::QuotaUsage;

/// The worst that a report says. `None` if the cluster serves its clients, and no replica is worse than down.
pub(super) fn failure(shown: &Shown<'_>) -> Option<Cause> {
    if shown.newest.is_some() {
        Some(Cause::Unverified)
    } else if !takes_writes(shown) || shown.assessment.is_stalled {
        Some(Cause::Unreachable)
    } else if has_faulty_replica(shown) {
        Some(Cause::Failed)
    } else {
        None
    }
}

/// A full budget does not count here, because it stops only its own client.
fn takes_writes(shown: &Shown<'_>) -> bool {
    let are_ordered = match shown.assessment.writes() {
        Writes::Ordered | Writes::AfterViewChange => shown.assessment.have_disk_space(),
        Writes::Stopped => false,
    };
    are_ordered && shown.alarms.is_empty() && !shown.quota.is_some_and(QuotaUsage::is_full)
}

/// One accusation does not count, because a faulty replica can accuse anybody.
fn has_faulty_replica(shown: &Shown<'_>) -> bool {
    let assessment = shown.assessment;
    assessment.liars().next().is_some()
        || assessment.count(Standing::Accused) > 0
        || !shown.culprits.is_empty()
        || !summary::reported_faults(assessment).is_empty()
}
