//! A primary is judged by its turnaround: the time from forwarding a request to it until that is executed. [PRIME-11]
//!
//! A request is late after three [phases](super::round_trips) and the time that the primary has earned by its
//! [work](super::work) meanwhile. Neither depends on the load, nor on an earlier primary. Every primary is late now and
//! then, so a backup suspects it only if requests are late for more than a quarter of the time in which any waits, and
//! that excess adds up to a view timeout.
//!
//! A primary could hide late requests among prompt ones that it relays itself, or that an accomplice sends. So only
//! requests that came from their own client count, and there is an account for each client besides the common account.
//!
//! A cluster may be slower than all this allows for. Of f+1 primaries that a backup has found slow, one is correct, so
//! the backup then allows twice as many phases. It takes that back after half an hour, whatever happens meanwhile,
//! because a faulty primary could use the whole allowance and so make it seem needed.
//!
//! This decides only whether to suspect a primary, which binds nobody. So it cannot make anything wrong.

use super::notes::Reason;
use crate::pbft::replica::{Out, Replica};
use alloc::collections::{BTreeMap, BTreeSet};
use core::mem::{replace, take};
use core::time::Duration;
use synod_kernel::{Batch, ClientId, ReplicaId, Request, RequestKey, Seq};

/// A request waits for the batch before it, travels to the primary and back, and is voted on.
const PHASES: u32 = 3;
/// What is allowed besides, for threads to wake up.
const GRACE: Duration = Duration::from_millis(4);
/// Requests may be late for one part of so many.
const PARTS: u32 = 4;
/// Status intervals that the requests of one interval stand for, at most, if there were none before them.
const REPRESENTED: u32 = 2;
/// How often the allowance doubles at most, and the status intervals after which it is halved.
const DOUBLINGS_MAX: u32 = 10;
const HALVED_AFTER: u32 = 7200;

/// The requests that a backup waits for, and how late such requests were.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Pace {
    /// By the time at which they were forwarded. The backlog bounds them.
    waits: BTreeMap<(Duration, RequestKey), Wait>,
    forwarded: BTreeMap<RequestKey, Duration>,
    /// The common account, which notices a slow primary first, and those of clients. An account without excess is
    /// dropped at the end of the status interval.
    accounts: BTreeMap<Option<ClientId>, Account>,
    /// The primaries that were slow since the allowance has changed.
    slow: BTreeSet<ReplicaId>,
    doublings: u32,
    /// Status intervals since the allowance has changed.
    unchanged: u32,
}

/// How late some requests were.
#[derive(Clone, Copy, Debug, Default, Hash)]
struct Account {
    /// When the last request was judged, and for how long requests have waited in this status interval.
    judged: Duration,
    waited: Duration,
    /// Status intervals since the last one with requests.
    idle: u32,
    /// For how long a request was late in this status interval, and by how much such times have exceeded their part.
    late: Duration,
    excess: Duration,
}

impl Account {
    /// A status interval has passed.
    fn settle(&mut self, interval: Duration, excess_max: Duration) {
        let waited = take(&mut self.waited);
        self.idle = REPRESENTED.min(self.idle + 1);
        let weight = waited.max(interval * if waited.is_zero() { 0 } else { take(&mut self.idle) });
        let percent = take(&mut self.late).as_nanos() * 100 / waited.as_nanos().max(1);
        let grown = self.excess + weight * u32::try_from(percent).unwrap_or(100) / 100;
        self.excess = grown.saturating_sub(weight.max(interval / PARTS) / PARTS).min(excess_max);
    }
}

/// A request that a backup waits for.
#[derive(Clone, Copy, Debug, Hash)]
struct Wait {
    /// Whether its own client has sent it to this backup.
    is_direct: bool,
    /// The time that was earned when it was forwarded.
    earned: Duration,
    /// The last batch that was known then. None once a batch has the request.
    known: Option<Seq>,
    /// How many batches have had other requests of its client.
    overtaken: usize,
}

impl Pace {
    /// A batch is executed. Returns the clients with requests that are in no batch yet, of which the primary knew by
    /// then if `was_known` says so of their last known batch. Also returns how often such a request was overtaken.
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

    /// The client has sent this request itself, perhaps after a replica has relayed it.
    pub(crate) fn note_direct(&mut self, key: RequestKey) {
        if let Some(wait) = self.forwarded.get(&key).and_then(|forwarded| self.waits.get_mut(&(*forwarded, key))) {
            wait.is_direct = true;
        }
    }

    /// This request is not up to the primary any more.
    pub(crate) fn forget(&mut self, key: RequestKey) {
        if let Some(forwarded) = self.forwarded.remove(&key) {
            self.waits.remove(&(forwarded, key));
        }
    }

    /// Nothing that waits, or was late, counts against the primary any more.
    pub(crate) fn forgive(&mut self) {
        (self.waits, self.forwarded, self.accounts) = Default::default();
    }
}

impl Replica {
    /// This backup begins to wait for a request.
    pub(crate) fn watch(&mut self, key: RequestKey, is_direct: bool, out: &mut Out) {
        let ordered = self.execution.ordered();
        let proposed = self.slots.range(ordered.next()..).take_while(|(_, slot)| slot.proposed().is_some());
        let known = Some(ordered.plus(proposed.count() as u64));
        let wait = Wait { is_direct, earned: self.work.earned(), known, overtaken: 0 };
        let forwarded = *self.pace.forwarded.entry(key).or_insert(self.time.now);
        self.pace.waits.insert((forwarded, key), wait);
        self.ping(out);
    }

    /// A request has its outcome. An account judges only its oldest request, because no other can be late while the
    /// oldest is not.
    pub(crate) fn end_watch(&mut self, key: RequestKey) {
        let (now, pace) = (self.time.now, &mut self.pace);
        let Some(forwarded) = pace.forwarded.remove(&key) else { return };
        let wait = pace.waits.remove(&(forwarded, key)).filter(|wait| wait.is_direct && !self.peers.is_recovering());
        let Some((wait, phase)) = wait.zip(self.round_trips.phase()) else { return };
        let allowed = (phase * PHASES + GRACE) * (1 << pace.doublings) + self.work.earned().saturating_sub(wait.earned);
        for client in [None, Some(key.client)] {
            let mut older = pace.waits.range(..(forwarded, key));
            if !older.any(|((_, older), wait)| wait.is_direct && client.is_none_or(|client| client == older.client)) {
                let account =
                    pace.accounts.entry(client).or_insert(Account { idle: REPRESENTED, ..Account::default() });
                let unjudged = now - replace(&mut account.judged, now).max(forwarded);
                account.waited += unjudged;
                account.late += (now - forwarded).saturating_sub(allowed).min(unjudged);
            }
        }
    }

    /// A status interval has passed: a reason to suspect the primary, as long as it is too slow.
    pub(super) fn judge_pace(&mut self) -> Option<Reason> {
        let (interval, primary) = (self.config.status_interval(), self.config.primary(self.view()));
        let (limit, pace) = (self.config.view_timeout(0).max(interval * 2 * REPRESENTED), &mut self.pace);
        pace.accounts.values_mut().for_each(|account| account.settle(interval, 2 * limit));
        pace.accounts.retain(|_, account| !account.excess.is_zero());
        let is_slow = pace.accounts.values().any(|account| account.excess > limit);
        pace.slow.extend(is_slow.then_some(primary));
        pace.unchanged += 1;
        if pace.slow.len() >= self.config.membership().weak() && pace.doublings < DOUBLINGS_MAX {
            pace.doublings += 1;
            (pace.slow, pace.accounts, pace.unchanged) = Default::default();
            return None;
        } else if pace.unchanged >= HALVED_AFTER {
            pace.doublings = pace.doublings.saturating_sub(1);
            (pace.slow, pace.unchanged) = Default::default();
        }
        is_slow.then_some(Reason::Slow)
    }
}
