//! The requests that wait at a replica, whatever the protocol.
//!
//! The primary takes one request of each client in turn ([`Queue`]). A backup asks its service whether a request is new
//! ([`Questions`]), forwards a new one to the primary, and reminds the primary of it, ever more rarely, until it is
//! executed. How long it waits before it does more than that is up to the protocol: `W` is what it notes meanwhile.
//!
//! Bounds: what waits, per client and in total ([`Loads`]).

use super::{Asked, Load, Loads, Path, Position, Purpose, Questions, Queue, Rule};
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::time::Duration;
use synod_kernel::process::is_postponement;
use synod_kernel::request::MAX_BATCH_REQUESTS;
use synod_kernel::{
    Batch, ClientId, Executed, ExecutionOutcome, Outbox, Process, ReplicaId, Request, RequestId, RequestKey, Task,
};

/// The most requests that are forwarded to the primary again in one status interval.
const REMIND_MAX: usize = 256;
/// About the most bytes of such requests.
const REMIND_BYTES_MAX: usize = 4 << 20;

/// What a replica does about a request that waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Stage<W> {
    /// Nothing.
    Idle,
    /// The service is asked whether this was executed before, or is not to be executed any more.
    Recalling,
    /// A backup waits for the primary to have it executed.
    Waiting(W),
    /// In the primary's queue, at this position.
    Queued(Position),
    /// In a batch that was proposed.
    Proposed,
    /// The service has postponed it so many status intervals ago, and its client has not sent it again.
    Postponed(u32),
}

#[derive(Clone, Debug, Hash)]
struct Entry<W> {
    request: Request,
    /// A number that grows with each request that arrives.
    arrival: u64,
    /// The path whose capacity it takes up, until it is released.
    path: Option<Path>,
    asked: Asked,
    /// The backups that have forwarded the request, each as the bit of its number.
    forwarders: u128,
    stage: Stage<W>,
    /// Status intervals for which the request has waited for the primary.
    intervals: u32,
    /// The value of `intervals` at which the request is forwarded again, because a forwarded request may be lost.
    remind_after: u32,
}

impl<W> Entry<W> {
    /// Whether nothing was done yet to have the request executed.
    fn is_untouched(&self) -> bool {
        matches!(self.stage, Stage::Idle | Stage::Recalling)
    }

    /// Enters a stage, and begins the schedule of reminders anew.
    fn start(&mut self, stage: Stage<W>) {
        self.stage = stage;
        self.intervals = 0;
        self.remind_after = 1;
    }
}

/// What became of a request on arrival.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Arrival {
    /// It waits from now on.
    New,
    /// It was waiting already.
    Known,
    /// Another one has its key, or there is no capacity for it.
    Refused,
}

/// The requests that wait.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Backlog<W> {
    entries: BTreeMap<RequestKey, Entry<W>>,
    /// The number of the last arrival.
    arrivals: u64,
    loads: Loads,
    /// What the primary has not proposed yet: no more than waits.
    queue: Queue,
    /// What the service is asked about requests that wait.
    questions: Questions,
}

impl<W> Default for Backlog<W> {
    fn default() -> Self {
        Self::within(Load::USUAL, &[])
    }
}

impl<W> Backlog<W> {
    /// An empty backlog with this capacity for each path, in a cluster whose replicas have these clients.
    pub(crate) fn within(capacity: Load, replica_clients: &[ClientId]) -> Self {
        Self {
            entries: BTreeMap::new(),
            arrivals: 0,
            loads: Loads::within(capacity).with_replica_clients(replica_clients),
            queue: Queue::default(),
            questions: Questions::default(),
        }
    }

    /// How long the client of a replica has to wait for its allowances.
    pub(crate) fn wait_of_replica_client(&self, client: ClientId) -> core::time::Duration {
        self.loads.wait_of_replica_client(client)
    }
}

impl<W: Copy> Backlog<W> {
    /// How many requests wait.
    pub(crate) fn count(&self) -> usize {
        self.entries.len()
    }

    /// The keys of the requests that wait.
    pub(crate) fn keys(&self) -> BTreeSet<RequestKey> {
        self.entries.keys().copied().collect()
    }

    /// The requests that wait, in the order of their keys, with what is done about them.
    pub(crate) fn stages(&self) -> impl Iterator<Item = (RequestKey, Stage<W>)> {
        self.entries.iter().map(|(&key, entry)| (key, entry.stage))
    }

    /// What is done about a request, if it waits.
    pub(crate) fn stage(&self, key: &RequestKey) -> Option<Stage<W>> {
        self.entries.get(key).map(|entry| entry.stage)
    }

    /// Whether the client of a waiting request has sent it here itself. [`Asked::Elsewhere`] if it does not wait.
    pub(crate) fn asked(&self, key: &RequestKey) -> Asked {
        self.entries.get(key).map_or(Asked::Elsewhere, |entry| entry.asked)
    }

    /// Notes what is done about a request from now on.
    pub(crate) fn enter(&mut self, key: &RequestKey, stage: Stage<W>) {
        if let Some(entry) = self.entries.get_mut(key) {
            entry.stage = stage;
        }
    }

    /// Takes in a request that arrived on this path, if there is capacity for it.
    pub(crate) fn admit<P: Process>(
        &mut self,
        request: &Request,
        path: Path,
        asked: Asked,
        out: &mut Outbox<P>,
    ) -> Arrival
    where
        P::Rule: From<Rule>,
    {
        let key = request.key();
        // A postponed request is not proposed, so it must not keep out another one for which backups may wait.
        let is_replaced = |entry: &Entry<W>| matches!(entry.stage, Stage::Postponed(_)) && entry.request != *request;
        if self.entries.get(&key).is_some_and(is_replaced) && path != Path::Relayed {
            self.remove(&key);
        }
        if let Some(entry) = self.entries.get_mut(&key) {
            // At most one request with this key is executed, and the wait ends with whichever it is. So one is enough.
            if entry.request != *request {
                out.applied(Rule::IgnoreDifferentBody.into());
                return Arrival::Refused;
            }
            // A copy that is forwarded later must not erase that the client has asked here itself.
            entry.asked = entry.asked.max(asked);
            // The repetition shows that the client has read the results for which this request was postponed.
            if matches!(entry.stage, Stage::Postponed(_)) {
                entry.start(Stage::Idle);
            }
            return Arrival::Known;
        }
        let Some(path) = self.loads.admit(key, path, request.size()) else {
            out.applied(Rule::IgnoreFlood.into());
            return Arrival::Refused;
        };
        // Only the order counts, and an empty backlog should be the same state whatever has passed through it.
        self.arrivals = if self.entries.is_empty() { 0 } else { self.arrivals + 1 };
        let entry = Entry {
            request: request.clone(),
            arrival: self.arrivals,
            path: Some(path),
            asked,
            forwarders: 0,
            stage: Stage::Idle,
            intervals: 0,
            remind_after: 1,
        };
        self.entries.insert(key, entry);
        out.applied(Rule::AcceptRequest.into());
        Arrival::New
    }

    /// Keeps a request if this outcome only postpones it, and returns whether it is kept. It is proposed again when its
    /// client repeats it, which shows that the client has read its earlier results. It then comes before the requests
    /// of that client which have arrived later, and so cannot be postponed for them.
    pub(crate) fn postpone(&mut self, outcome: &Executed) -> bool {
        let Some(entry) = self.entries.get_mut(&outcome.request) else { return false };
        if outcome.fate != ExecutionOutcome::Deferred || !is_postponement(&outcome.result, &entry.request) {
            return false;
        }
        if entry.path.is_none() {
            // The window no longer bounds this request, so it needs capacity again.
            entry.path = self.loads.admit(outcome.request, Path::Sent, entry.request.size());
            if entry.path.is_none() {
                return false;
            }
        }
        // A batch of an earlier view can postpone a request that the new primary has queued meanwhile.
        if let Stage::Queued(position) = entry.stage {
            self.queue.remove(position);
        }
        entry.stage = Stage::Postponed(0);
        true
    }

    /// A status interval has passed. Forgets the requests that were postponed or turned away `intervals` ago, and have
    /// not come again. Returns the keys of the postponed ones.
    pub(crate) fn drop_abandoned(&mut self, intervals: u32) -> Vec<RequestKey> {
        self.loads.drop_abandoned(intervals);
        let mut abandoned = Vec::new();
        for (key, entry) in &mut self.entries {
            if let Stage::Postponed(age) = &mut entry.stage {
                *age += 1;
                if *age >= intervals {
                    abandoned.push(*key);
                }
            }
        }
        for key in &abandoned {
            self.remove(key);
        }
        abandoned
    }

    /// This much time has passed for the allowances of the replicas' own clients.
    pub(crate) fn pass_time(&mut self, elapsed: Duration) {
        self.loads.pass_time(elapsed);
    }

    /// Notes that a backup has forwarded a request that waits. Returns how many have.
    pub(crate) fn note_forwarded(&mut self, key: &RequestKey, backup: ReplicaId) -> usize {
        let Some(entry) = self.entries.get_mut(key) else { return 0 };
        entry.forwarders |= 1_u128.rotate_left(backup.get().into());
        entry.forwarders.count_ones() as usize
    }

    /// Asks the service what became of a request that waits, when its turn comes. Returns the question's number.
    pub(crate) fn recall<P: Process>(&mut self, key: RequestKey, purpose: Purpose, out: &mut Outbox<P>) -> u64 {
        let question = self.questions.put(key, purpose);
        self.ask_service(out);
        question
    }

    /// Asks the service about all requests, because what is known of them is no longer true.
    pub(crate) fn recall_all<P: Process>(&mut self, out: &mut Outbox<P>) {
        self.queue.clear();
        let keys: Vec<RequestKey> = self.entries.keys().copied().collect();
        for key in keys {
            self.enter(&key, Stage::Recalling);
            self.recall(key, Purpose::Arrival, out);
        }
    }

    fn ask_service<P: Process>(&mut self, out: &mut Outbox<P>) {
        while let Some(key) = self.questions.ask() {
            let entry = self.entries.get(&key).expect("questions go with their requests");
            out.assign(Task::Recall { request: entry.request.clone() });
        }
    }

    /// The service said what became of a request. Returns the number of the question that it answered, or nothing if
    /// the request does not wait any more.
    pub(crate) fn note_recalled<P: Process>(&mut self, request: &Request, out: &mut Outbox<P>) -> Option<u64> {
        let question = self.questions.answered();
        // The answer makes room for the next question, even if its own request no longer waits.
        self.ask_service(out);
        // Another request may have taken this key while the service was asked.
        let still_waits = self.entries.get(&request.key()).is_some_and(|entry| entry.request == *request);
        if still_waits { Some(question) } else { None }
    }

    /// Removes a request that has its outcome, and the requests of its session that will never be executed. Calls
    /// `waited` for each of them that was in the backlog.
    pub(crate) fn complete(&mut self, outcome: &Executed, mut waited: impl FnMut(RequestKey)) {
        if self.remove(&outcome.request) {
            waited(outcome.request);
        }
        // The session's window has moved past these requests, so nobody should wait for them any more.
        let first = RequestKey { id: RequestId::default(), ..outcome.request };
        let floor = RequestKey { id: outcome.floor, ..outcome.request };
        let stale: Vec<RequestKey> = self.entries.range(first..=floor).map(|(&key, _)| key).collect();
        for key in stale {
            self.remove(&key);
            waited(key);
        }
    }

    /// Forgets a request. Returns whether it waited.
    fn remove(&mut self, key: &RequestKey) -> bool {
        let Some(Entry { request, path, stage, .. }) = self.entries.remove(key) else { return false };
        if let Stage::Queued(position) = stage {
            self.queue.remove(position);
        }
        self.questions.forget(key);
        if let Some(path) = path {
            self.loads.release(key.client, path, request.size());
        }
        true
    }

    /// A request that was proposed takes up no capacity any more. The protocol's window bounds such requests, and they
    /// are forgotten when the primary changes.
    pub(crate) fn release(&mut self, key: &RequestKey) {
        if let Some(entry) = self.entries.get_mut(key)
            && let Some(path) = entry.path.take()
        {
            self.loads.release(key.client, path, entry.request.size());
        }
    }

    /// Begins to wait for the primary to have a request executed, unless something was done about the request already.
    /// Returns whether the wait has begun now.
    pub(crate) fn wait(&mut self, key: &RequestKey, waiting: W) -> bool {
        let Some(entry) = self.entries.get_mut(key) else { return false };
        if !entry.is_untouched() {
            return false;
        }
        entry.start(Stage::Waiting(waiting));
        true
    }

    /// Puts a request in the primary's queue, unless it is there or was proposed.
    pub(crate) fn enqueue(&mut self, key: RequestKey) {
        if let Some(entry) = self.entries.get_mut(&key)
            && entry.is_untouched()
        {
            let position = self.queue.push(key, entry.arrival, entry.request.size());
            entry.stage = Stage::Queued(position);
        }
    }

    /// This replica is the primary from now on: the waiting requests go to the queue, except the `proposed` ones.
    pub(crate) fn enqueue_all(&mut self, proposed: &BTreeSet<RequestKey>) {
        let keys: Vec<RequestKey> = self.entries.keys().copied().collect();
        for key in keys {
            if proposed.contains(&key) {
                self.enter(&key, Stage::Proposed);
            } else {
                self.enqueue(key);
            }
        }
    }

    /// The primary has changed, so whatever was done about the requests under the old one no longer counts.
    pub(crate) fn restart(&mut self) {
        // Released requests take up no capacity, so nothing would bound them now. Their clients send them again.
        let released = self.entries.iter().filter(|(_, entry)| entry.path.is_none());
        let released: Vec<RequestKey> = released.map(|(key, _)| *key).collect();
        for key in released {
            self.remove(&key);
        }
        for entry in self.entries.values_mut() {
            entry.start(Stage::Idle);
        }
        self.queue.clear();
    }

    /// How many requests the primary has yet to propose, and their bytes.
    pub(crate) fn queued(&self) -> (usize, usize) {
        self.queue.size()
    }

    /// How many requests the [next batch](Self::next_batch) has, and their bytes, at most.
    pub(crate) fn next_size(&self, bytes_max: usize) -> (usize, usize) {
        let (count, bytes) = self.queue.size();
        let first = self.queue.first().map_or(0, |key| self.entries[&key].request.size());
        // The first request is proposed even if it alone exceeds `bytes_max`.
        let bytes_max = bytes_max.max(first);
        (count.min(MAX_BATCH_REQUESTS), bytes.min(bytes_max))
    }

    /// Whether enough waits for a large batch.
    pub(crate) fn has_large_batch(&self, bytes_max: usize) -> bool {
        let (count, bytes) = self.queue.size();
        is_large(count, bytes, bytes_max)
    }

    /// Takes the next requests to propose, of each client in turn; none if nothing waits. At least one, however large.
    pub(crate) fn next_batch(&mut self, requests_max: usize, bytes_max: usize) -> Option<Batch> {
        let mut requests = Vec::new();
        let mut bytes = 0;
        while let Some(key) = self.queue.first() {
            let entry = self.entries.get_mut(&key).expect("what is queued waits");
            bytes += entry.request.size();
            if requests.len() == requests_max || (bytes > bytes_max && !requests.is_empty()) {
                break;
            }
            entry.stage = Stage::Proposed;
            requests.push(entry.request.clone());
            self.queue.pop_first();
        }
        if requests.is_empty() { None } else { Some(Batch::new(requests)) }
    }

    /// A status interval has passed: forwards again the requests that wait for the primary, each after one interval,
    /// after two more, four more, and so on. The primary may be new, and a forwarded request may be lost.
    ///
    /// `reminded` is the request that was forwarded last. Returns the value for the next call.
    pub(crate) fn remind<P: Process>(
        &mut self,
        primary: ReplicaId,
        waits_for_primary: impl Fn(Stage<W>) -> bool,
        reminded: Option<RequestKey>,
        out: &mut Outbox<P>,
    ) -> Option<RequestKey> {
        let mut due = Vec::new();
        for (&key, entry) in self.entries.iter_mut().filter(|(_, entry)| waits_for_primary(entry.stage)) {
            entry.intervals = entry.intervals.saturating_add(1);
            if entry.intervals >= entry.remind_after {
                due.push(key);
            }
        }
        // Not all due requests may fit into this interval, so they take turns, beginning after the last one.
        let first = due.partition_point(|key| Some(*key) <= reminded);
        due.rotate_left(first);
        let mut bytes = 0;
        let mut last = reminded;
        for key in due.into_iter().take(REMIND_MAX) {
            if bytes >= REMIND_BYTES_MAX {
                break;
            }
            let Some(entry) = self.entries.get_mut(&key) else { break };
            entry.remind_after = entry.intervals.saturating_mul(2).saturating_add(1);
            bytes += entry.request.size();
            last = Some(key);
            out.forward(primary, entry.request.clone());
        }
        last
    }

    /// Forwards the requests that wait to the primary, the oldest first, as far as one interval's bytes allow.
    /// Reminders and the clients themselves send the rest.
    pub(crate) fn forward_all<P: Process>(&self, primary: ReplicaId, out: &mut Outbox<P>) {
        let mut entries: Vec<&Entry<W>> = self.entries.values().collect();
        entries.sort_unstable_by_key(|entry| entry.arrival);
        let mut bytes = 0;
        for entry in entries {
            bytes += entry.request.size();
            if bytes > REMIND_BYTES_MAX {
                break;
            }
            out.forward(primary, entry.request.clone());
        }
    }
}

/// Whether so much is at least half of what a batch may hold.
fn is_large(count: usize, bytes: usize, bytes_max: usize) -> bool {
    count >= MAX_BATCH_REQUESTS / 2 || bytes >= bytes_max / 2
}

#[cfg(test)]
mod tests;
