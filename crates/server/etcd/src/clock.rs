//! Leases as the [timers](synod_state::clock) that the clock of each replica measures.

use crate::answer::{Answer, LeaseStatus};
use crate::number::{LeaseId, Renewal};
use crate::operation::Operation;
use bytes::Bytes;
use core::time::Duration;
use synod_kernel::Encode;
use synod_state::clock::{self, Clock, Encoding, Listed, Page, TimerId};

/// A lease has this much more time than was granted, because clocks deviate and a renewal may be in flight.
const MARGIN: Duration = Duration::from_secs(1);

/// The operations with which a [`Clock`] lists leases and votes on them.
#[derive(Clone, Copy, Debug)]
pub struct Leases;

impl Leases {
    /// How much of its time a lease has left at `now`, since this renewal or a later one. `None` if the clock has not
    /// begun to measure that.
    pub fn time_left(clock: &Clock, id: LeaseId, renewal: Renewal, now: Duration) -> Option<Duration> {
        clock.time_left(id.into(), renewal.into(), now).map(|left| left.saturating_sub(MARGIN))
    }
}

impl Encoding for Leases {
    fn list(&self, after: clock::Renewal) -> Bytes {
        Operation::Leases { after: Renewal::new(after.0.cast_signed()) }.to_bytes().into()
    }

    fn page(&self, result: &Bytes) -> Option<Page> {
        let Ok(Answer::Leases { leases, more, .. }) = Answer::parse(result) else { return None };
        let listed = |LeaseStatus { id, ttl, renewal }| {
            let lasts = Duration::from_secs(u64::try_from(ttl.get()).unwrap_or(0)) + MARGIN;
            Listed { id: id.into(), renewal: renewal.into(), lasts }
        };
        Some(Page { timers: leases.into_iter().map(listed).collect(), more })
    }

    fn vote(&self, id: TimerId, renewal: clock::Renewal) -> Bytes {
        let id = LeaseId::new(id.0.cast_signed());
        let renewal = Renewal::new(renewal.0.cast_signed());
        Operation::LeaseExpired { id, renewal }.to_bytes().into()
    }

    fn is_vote(&self, result: &Bytes) -> bool {
        matches!(Answer::parse(result), Ok(Answer::LeaseExpired { .. }))
    }
}

impl From<LeaseId> for TimerId {
    fn from(id: LeaseId) -> Self {
        Self(id.get().cast_unsigned())
    }
}

impl From<Renewal> for clock::Renewal {
    /// A negative number is that of no renewal.
    fn from(renewal: Renewal) -> Self {
        Self(u64::try_from(renewal.get()).unwrap_or(0))
    }
}

#[cfg(test)]
mod tests;
