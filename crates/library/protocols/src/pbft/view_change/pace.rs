//! A primary is judged by its turnaround: the time from forwarding a request to it until that is executed. [PRIME-11]
//!
//! A request is late after three [phases](super::round_trips) and the time that the primary has earned by its
//! [work](super::work) meanwhile. Neither depends on the load, nor on an earlier primary. Every primary is late now and
//! then, so a backup suspects it only if requests are late for more than a quarter of the time in which any waits, and
//! that excess adds up to a view timeout.
//!
//! A cluster may be slower than all this allows for. Of f+1 primaries that a backup has found slow, one is correct, so
//! the backup then allows twice as much. It takes that back when half would have been enough for ten minutes.
//!
//! This decides only whether to suspect a primary, which binds nobody. So it cannot make anything wrong.

use super::notes::Reason;
use crate::pbft::replica::{Out, Replica};
use alloc::collections::{BTreeMap, BTreeSet};
use core::time::Duration;
use synod_kernel::{ReplicaId, RequestKey, Seq};

/// A request waits for the batch before it, travels to the primary and back, and is voted on.
const PHASES: u32 = 3;
/// What is allowed besides, for threads to wake up.
const GRACE: Duration = Duration::from_millis(4);
/// Requests may be late for one part of so many.
const PARTS: u32 = 4;
/// Status intervals that the requests of one interval stand for, at most, if there were none before them.
const REPRESENTED: u32 = 2;
/// How often the allowance doubles at most, and the status intervals with requests after which it is halved.
const DOUBLINGS_MAX: u32 = 10;
const HALVED_AFTER: u32 = 2400;

/// The requests that a backup waits for, and how late such requests were.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Pace {
    /// By the time at which they were forwarded. The backlog bounds them.
    waits: BTreeMap<(Duration, RequestKey), Wait>,
    forwarded: BTreeMap<RequestKey, Duration>,
    /// When the last request was judged, and for how long requests have waited in this status interval.
    judged: Duration,
    waited: Duration,
    /// Status intervals since the last one with requests.
    idle: u32,
    /// With the allowance, and with half of it.
    lateness: [Lateness; 2],
    /// The primaries that were slow since the allowance has changed.
    slow: BTreeSet<ReplicaId>,
    doublings: u32,
    /// Status intervals with requests since half of the allowance was too little.
    prompt: u32,
}

/// What was known when a request was forwarded: the time that was earned, and the last batch.
#[derive(Clone, Copy, Debug, Hash)]
struct Wait {
    earned: Duration,
    known: Seq,
}

#[derive(Clone, Copy, Debug, Default, Hash)]
struct Lateness {
    /// For how long a request was late in this status interval.
    late: Duration,
    /// By how much such times have exceeded their part.
    excess: Duration,
}

impl Pace {
    /// The request that has waited longest, and the last batch that was known when it was forwarded.
    pub(super) fn oldest(&self) -> Option<(RequestKey, Seq)> {
        self.waits.first_key_value().map(|((_, key), wait)| (*key, wait.known))
    }

    /// Nothing that waits, or was late, counts against the primary any more.
    pub(crate) fn forgive(&mut self) {
        (self.waits, self.forwarded, self.waited, self.lateness) = Default::default();
    }
}

impl Replica {
    /// This backup begins to wait for a request.
    pub(crate) fn watch(&mut self, key: RequestKey, out: &mut Out) {
        let ordered = self.execution.ordered();
        let proposed = self.slots.range(ordered.next()..).take_while(|(_, slot)| slot.proposed().is_some());
        let wait = Wait { earned: self.work.earned(), known: ordered.plus(proposed.count() as u64) };
        let forwarded = *self.pace.forwarded.entry(key).or_insert(self.time.now);
        self.pace.waits.insert((forwarded, key), wait);
        self.ping(out);
    }

    /// A request has its outcome. Only the oldest is judged, because no other can be late while that one is not.
    pub(crate) fn end_watch(&mut self, key: RequestKey) {
        let (now, pace) = (self.time.now, &mut self.pace);
        let is_oldest = pace.oldest().is_some_and(|(oldest, _)| oldest == key);
        let Some(forwarded) = pace.forwarded.remove(&key) else { return };
        let wait = pace.waits.remove(&(forwarded, key)).filter(|_| is_oldest && !self.peers.is_recovering());
        let Some((wait, phase)) = wait.zip(self.round_trips.phase()) else { return };
        let allowed = phase * PHASES + GRACE + self.work.earned().saturating_sub(wait.earned);
        let allowed = allowed * (1 << pace.doublings);
        let unjudged = now - core::mem::replace(&mut pace.judged, now).max(forwarded);
        pace.waited += unjudged;
        for (lateness, allowed) in pace.lateness.iter_mut().zip([allowed, allowed / 2]) {
            lateness.late += (now - forwarded).saturating_sub(allowed).min(unjudged);
        }
    }

    /// A status interval has passed: a reason to suspect the primary, as long as it is too slow.
    pub(super) fn judge_pace(&mut self) -> Option<Reason> {
        let (interval, primary) = (self.config.status_interval(), self.config.primary(self.view()));
        let (limit, pace) = (self.config.view_timeout(0).max(interval * 2 * REPRESENTED), &mut self.pace);
        let waited = core::mem::take(&mut pace.waited);
        pace.idle = REPRESENTED.min(pace.idle + 1);
        let weight = waited.max(interval * if waited.is_zero() { 0 } else { core::mem::take(&mut pace.idle) });
        let [is_slow, would_be_slow] = pace.lateness.each_mut().map(|Lateness { late, excess }| {
            let percent = core::mem::take(late).as_nanos() * 100 / waited.as_nanos().max(1);
            let grown = *excess + weight * u32::try_from(percent).unwrap_or(100) / 100;
            *excess = grown.saturating_sub(weight.max(interval / PARTS) / PARTS).min(2 * limit);
            *excess > limit
        });
        pace.prompt = if would_be_slow { 0 } else { pace.prompt + u32::from(!waited.is_zero()) };
        pace.slow.extend(is_slow.then_some(primary));
        if pace.slow.len() >= self.config.membership().weak() && pace.doublings < DOUBLINGS_MAX {
            (pace.doublings, pace.slow, pace.lateness) = (pace.doublings + 1, BTreeSet::new(), Default::default());
            return None;
        } else if pace.prompt >= HALVED_AFTER {
            (pace.doublings, pace.slow, pace.prompt) = (pace.doublings.saturating_sub(1), BTreeSet::new(), 0);
        }
        is_slow.then_some(Reason::Slow)
    }
}
