//! A primary is judged by its turnaround: the time from forwarding a request to it until that is executed. [PRIME-11]
//!
//! A request is late after three [phases](super::round_trips) and the time that the primary has earned by its
//! [work](super::work) meanwhile. Neither depends on the load, nor on an earlier primary. Every primary is late now and
//! then, so a backup suspects it only if requests are late for more than a quarter of the time in which any waits, and
//! that excess adds up to a view timeout. Only a request that came from its own client is judged, or a primary could
//! hide its delays among requests that it relays just before it proposes them.
//!
//! A cluster may be slower than all this allows for. Of f+1 primaries that a backup has found slow, one is correct, so
//! the backup then allows twice as many phases. It takes that back after half an hour, whatever happens meanwhile,
//! because a faulty primary could use the whole allowance and so make it seem needed.
//!
//! This decides only whether to suspect a primary, which binds nobody. So it cannot make anything wrong.

use super::notes::Reason;
use crate::pbft::replica::{Out, Replica};
use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use core::ops::Range;
use core::time::Duration;
use synod_kernel::{Batch, ClientId, ReplicaId, Request, RequestKey, Seq};

/// The number of phases that a request is allowed: it waits for the batch before it, travels to the primary and back,
/// and is voted on.
const PHASES: u32 = 3;
/// Extra time that a request is allowed, for threads to wake up.
const GRACE: Duration = Duration::from_millis(4);
/// Requests may be late for `1 / PARTS` of the time.
const PARTS: u32 = 4;
/// Status intervals that the requests of one interval stand for, at most, if there were none before them.
const REPRESENTED: u32 = 2;
/// How often the allowance doubles at most, and the status intervals after which it is halved.
const DOUBLINGS_MAX: u32 = 10;
const HALVED_AFTER: u32 = 7200;
/// Periods that are remembered. An earlier period counts again if a request has waited through all of these.
const PERIODS_MAX: usize = 16;

/// The requests that a backup waits for, and how late such requests were.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Pace {
    /// The awaited requests, ordered by the time at which they were forwarded. The backlog bounds them.
    waits: BTreeMap<(Duration, RequestKey), Wait>,
    forwarded: BTreeMap<RequestKey, Duration>,
    /// When judged requests have waited, and when they were late.
    waited: Periods,
    late: Periods,
    /// Status intervals since the last one with requests.
    idle: u32,
    /// By how much the late times have exceeded their part.
    excess: Duration,
    /// The primaries that were slow since the allowance has changed.
    slow: BTreeSet<ReplicaId>,
    doublings: u32,
    /// Status intervals since the allowance has changed.
    unchanged: u32,
}

/// Periods of time, of which each moment counts once.
#[derive(Clone, Debug, Default, Hash)]
struct Periods {
    /// The latest periods, which do not overlap.
    latest: VecDeque<Range<Duration>>,
    /// The time that was added in this status interval.
    added: Duration,
}

impl Periods {
    /// Adds a period that ends no earlier than those before it.
    fn add(&mut self, period: Range<Duration>) {
        let (mut start, mut new) = (period.start, period.end - period.start);
        while let Some(earlier) = self.latest.front().filter(|earlier| earlier.end >= period.start) {
            new -= earlier.end - earlier.start.max(period.start);
            start = start.min(earlier.start);
            self.latest.pop_front();
        }
        self.latest.push_front(start..period.end);
        self.latest.truncate(PERIODS_MAX);
        self.added += new;
    }
}

/// A request that a backup waits for.
#[derive(Clone, Copy, Debug, Hash)]
struct Wait {
    /// The time that was earned when the request was forwarded.
    earned: Duration,
    /// The last batch that was known when the request was forwarded. None once a batch has the request.
    known: Option<Seq>,
    /// How many batches have had other requests of the same client.
    overtaken: usize,
}

impl Pace {
    /// Notes that a batch is executed. Returns the clients with a request that the primary knew of and has put into no
    /// batch yet. The primary knew of a request if `was_known` holds for the last batch that was known when the request
    /// was forwarded. Also returns how often such a request was overtaken.
    pub(super) fn pass_over(&mut self, batch: &Batch, was_known: impl Fn(Seq) -> bool) -> (BTreeSet<ClientId>, usize) {
        let (mut waiting, mut overtaken) = (BTreeSet::new(), 0);
        let requests = batch.requests().iter().filter(|_| !self.waits.is_empty());
        let keys: BTreeSet<RequestKey> = requests.map(Request::key).collect();
        let clients: BTreeSet<ClientId> = keys.iter().map(|key| key.client).collect();
        for ((_, key), wait) in &mut self.waits {
            wait.known = wait.known.filter(|_| !keys.contains(key));
            if wait.known.is_some_and(&was_known) {
                wait.overtaken += usize::from(clients.contains(&key.client));
                overtaken = wait.overtaken.max(overtaken);
                waiting.insert(key.client);
            }
        }
        (waiting, overtaken)
    }

    /// This request is not up to the primary any more.
    pub(crate) fn forget(&mut self, key: RequestKey) {
        if let Some(forwarded) = self.forwarded.remove(&key) {
            self.waits.remove(&(forwarded, key));
        }
    }

    /// Nothing that waits, or was late, counts against the primary any more.
    pub(crate) fn forgive(&mut self) {
        (self.waits, self.forwarded, self.waited, self.late, self.excess) = Default::default();
    }
}

impl Replica {
    /// This backup begins to wait for a request.
    pub(crate) fn watch(&mut self, key: RequestKey, out: &mut Out) {
        let ordered = self.execution.ordered();
        let proposed = self.slots.range(ordered.next()..).take_while(|(_, slot)| slot.proposed().is_some());
        let wait =
            Wait { earned: self.work.earned(), known: Some(ordered.plus(proposed.count() as u64)), overtaken: 0 };
        let forwarded = *self.pace.forwarded.entry(key).or_insert(self.time.now);
        self.pace.waits.insert((forwarded, key), wait);
        self.ping(out);
    }

    /// A request that its client has sent here has its outcome.
    pub(crate) fn end_watch(&mut self, key: RequestKey) {
        let (now, pace) = (self.time.now, &mut self.pace);
        let Some(forwarded) = pace.forwarded.remove(&key) else { return };
        let wait = pace.waits.remove(&(forwarded, key)).filter(|_| !self.peers.is_recovering());
        let Some((wait, phase)) = wait.zip(self.round_trips.phase()) else { return };
        let allowed = (phase * PHASES + GRACE) * (1 << pace.doublings) + self.work.earned().saturating_sub(wait.earned);
        pace.waited.add(forwarded..now);
        if forwarded + allowed < now {
            pace.late.add(forwarded + allowed..now);
        }
    }

    /// A status interval has passed: a reason to suspect the primary, as long as it is too slow.
    pub(super) fn judge_pace(&mut self) -> Option<Reason> {
        let (interval, primary) = (self.config.status_interval(), self.config.primary(self.view()));
        let (limit, pace) = (self.config.view_timeout(0).max(interval * 2 * REPRESENTED), &mut self.pace);
        let waited = core::mem::take(&mut pace.waited.added);
        pace.idle = REPRESENTED.min(pace.idle + 1);
        let weight = waited.max(interval * if waited.is_zero() { 0 } else { core::mem::take(&mut pace.idle) });
        let percent = core::mem::take(&mut pace.late.added).min(waited).as_nanos() * 100 / waited.as_nanos().max(1);
        let grown = pace.excess + weight * u32::try_from(percent).unwrap_or(100) / 100;
        pace.excess = grown.saturating_sub(weight.max(interval / PARTS) / PARTS).min(2 * limit);
        let is_slow = pace.excess > limit;
        pace.slow.extend(is_slow.then_some(primary));
        pace.unchanged += 1;
        if pace.slow.len() >= self.config.membership().weak() && pace.doublings < DOUBLINGS_MAX {
            pace.doublings += 1;
            (pace.slow, pace.excess, pace.unchanged) = Default::default();
            return None;
        } else if pace.unchanged >= HALVED_AFTER {
            pace.doublings = pace.doublings.saturating_sub(1);
            (pace.slow, pace.unchanged) = Default::default();
        }
        is_slow.then_some(Reason::Slow)
    }
}
