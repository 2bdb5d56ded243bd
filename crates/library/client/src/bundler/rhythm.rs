//! How long operations wait for others before they are sent together.
//!
//! A request costs replicas much more than an operation in it: signatures, messages and syncs. So few large requests
//! make busy replicas faster, and then everybody waits less.
//!
//! * A caller that has just got a result often asks again. So the next request waits for as many further operations as
//!   have just ended, as long as they keep coming. A single caller waits for nobody.
//! * While a request is in flight, the next one leaves only after half of the time that a request takes. Over long
//!   distances several requests are then in flight, and nobody waits for a whole round trip.
//! * Replicas nearby are slow only if they are busy, and a further request would add to their work. So it leaves only
//!   when it is full, or when the request in flight takes twice as long as the last.

use std::time::Duration;
use synod_kernel::request::MAX_OPERATIONS;
use tokio::time::Instant;

/// The time between two requests in flight at once, at least. Replicas nearby need about this long for a large one.
const PACE: Duration = Duration::from_millis(10);
/// Requests that take longer count as if they took this long. They were held up by an outage, and when it is over,
/// nobody should wait for callers who have given up.
const TAKES_MAX: Duration = Duration::from_millis(200);

/// How long to wait for further operations, once there is one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Linger {
    /// For so many, at most.
    pub(super) wanted: usize,
    /// Until then, at most.
    pub(super) until: Instant,
    /// For so long after the last one, at most.
    pub(super) gap: Duration,
}

/// When requests leave and end.
#[derive(Debug)]
pub(super) struct Rhythm {
    /// When the last request left.
    left: Instant,
    /// When the last one ended.
    ended: Instant,
    /// How long that one took, at most [`TAKES_MAX`].
    takes: Duration,
    /// Operations that the next request waits for: those that waited when the last one ended, and those whose callers
    /// may ask again.
    wanted: usize,
    /// Whether the replicas are known to be near.
    pub(super) is_near: bool,
}

impl Rhythm {
    pub(super) fn new(now: Instant) -> Self {
        Self { left: now, ended: now, takes: Duration::ZERO, wanted: 0, is_near: false }
    }

    pub(super) fn leaves(&mut self, now: Instant) {
        self.left = now;
        self.wanted = 0;
    }

    /// A request with so many operations has ended, which left at `begun`, while others wait.
    pub(super) fn ends(&mut self, operations: usize, waiting: usize, begun: Instant, now: Instant) {
        self.ended = now;
        self.takes = now.duration_since(begun).min(TAKES_MAX);
        self.wanted = self.wanted.max(waiting) + operations;
    }

    /// How long the next request waits for operations, if another one is in flight or not.
    pub(super) fn linger(&self, is_in_flight: bool) -> Linger {
        if is_in_flight {
            let pause = PACE.max(if self.is_near { self.takes * 2 } else { self.takes / 2 });
            return Linger { wanted: MAX_OPERATIONS, until: self.left + pause, gap: pause };
        }
        Linger { wanted: self.wanted, until: self.ended + self.takes / 2, gap: self.takes / 8 }
    }
}

#[cfg(test)]
mod tests;
