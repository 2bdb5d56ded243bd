//! Answers repeated reads from memory, and keeps them linearizable.
//!
//! A *partition* has a copy of some keys that one caller has read, as they were at one revision. A read waits for the
//! partition's next *round*, which begins after the read has arrived. The round asks the replicas, in the caller's
//! name, for all changes of these keys since that revision. That question is itself a linearizable read, of some state.
//! Its answer turns the copy into the keys of that state, and shows that the caller may read them in that state. So one
//! question answers any number of reads, and neither a clock nor a remembered permission is involved.
//!
//! Whatever a round cannot answer goes to the replicas, so the cache itself never refuses a read.
//! `docs/auditing/cache.md` has the whole argument.
//!
//! * `partitions` finds the partition for a read, and holds all of them to the bound on memory.
//! * `rounds` makes the rounds of one partition.
//! * `table` has its keys.
//! * `balance` notices when its rounds cost more than they save.

mod balance;
mod partitions;
mod rounds;
mod table;

use crate::backend::{Answered, BackendError};
use partitions::{Partitions, Subject};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::registry::Registry;
use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use synod_etcd::{Answer, Operation, RangeRequest, Request};

/// The memory for cached keys and values, unless a gateway is given another size.
pub const CACHE_BYTES: usize = 256 << 20;
/// Reads of which the cache remembers that they were made, at most. It then forgets all of them.
const SEEN_MAX: usize = 900_000;
/// One of so many reads goes to the replicas in any case, so that a replica which lies only in ranges is still named.
const SAMPLE: u64 = 1000;

/// The store, as the cache asks it.
pub(crate) trait Source: Send + Sync + 'static {
    /// Has a request executed. A read is linearizable.
    fn ask(&self, request: Request) -> Answered<'_, Result<Answer, BackendError>>;

    /// A number that grows before any answer comes from a store that was put back to an earlier state.
    fn era(&self) -> u64;
}

/// A store with a cache in front of it.
pub(crate) struct Cache {
    source: Arc<dyn Source>,
    partitions: Arc<Partitions>,
    is_on: bool,
    /// The hashes of the reads that were made before. A read that is made only once should not wait for a round.
    seen: Mutex<HashMap<u64, Seen>>,
    hasher: RandomState,
    /// How many reads of the present are under way.
    under_way: AtomicUsize,
    reads: Counter,
    hits: Counter,
}

/// What is known of a read that was made before.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Seen {
    /// Its answer was small enough.
    Admitted,
    /// Its range has turned out too large for a partition, which its own answer does not show.
    Barred,
}

/// Counts a read as under way until it is dropped.
struct UnderWay<'c> {
    count: &'c AtomicUsize,
    is_alone: bool,
}

impl Cache {
    /// A cache of at most so many bytes. With none it passes everything on.
    pub(crate) fn new(source: Arc<dyn Source>, bytes_max: usize) -> Self {
        let hits = Counter::default();
        Self {
            partitions: Arc::new(Partitions::new(source.clone(), bytes_max, hits.clone())),
            source,
            is_on: bytes_max > 0,
            seen: Mutex::default(),
            hasher: RandomState::new(),
            under_way: AtomicUsize::new(0),
            reads: Counter::default(),
            hits,
        }
    }

    /// Has a request executed, or answers it as the replicas would.
    pub(crate) fn call(&self, request: Request) -> Answered<'_, Result<Answer, BackendError>> {
        if self.is_on && read_of_present(&request).is_some() {
            Box::pin(self.read(request))
        } else {
            self.source.ask(request)
        }
    }

    async fn read(&self, request: Request) -> Result<Answer, BackendError> {
        let read = read_of_present(&request).expect("the caller has checked that");
        let number = self.reads.inc() + 1;
        let under_way = UnderWay::begin(&self.under_way);
        // A round for one key alone costs as much as its read, and adds the way to another task.
        let is_pointless = under_way.is_alone && read.range.is_one();
        if is_pointless || number.is_multiple_of(SAMPLE) {
            return self.source.ask(request).await;
        }

        let has_values = needs_values(read);
        let hash = self.hasher.hash_one(&request);
        let mut seen = self.seen().get(&hash).copied();
        if seen == Some(Seen::Admitted)
            && let Some(answered) = self.partitions.ask(Subject { caller: request.caller.clone(), has_values }, read)
        {
            match answered.await {
                Ok(Some(response)) => return Ok(Answer::Range(response)),
                Ok(None) => seen = Some(Seen::Barred),
                Err(_) => {}
            }
        }

        let answer = self.source.ask(request).await?;
        if seen != Some(Seen::Barred) {
            seen = is_worth_caching(&answer, has_values).then_some(Seen::Admitted);
        }
        self.remember(hash, seen);
        Ok(answer)
    }

    pub(crate) fn register_metrics(&self, registry: &mut Registry) {
        let registry = registry.sub_registry_with_prefix("synod_gateway_cache");
        registry.register("reads", "Reads of current keys that the cache has seen", self.reads.clone());
        registry.register("hits", "Reads that were answered by keys which the cache had already", self.hits.clone());
        registry.register("bytes", "The memory of the cached keys", ConstGauge::new(self.partitions.bytes() as u64));
    }

    fn seen(&self) -> MutexGuard<'_, HashMap<u64, Seen>> {
        self.seen.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn remember(&self, hash: u64, seen: Option<Seen>) {
        let mut all = self.seen();
        if all.len() == SEEN_MAX {
            all.clear();
        }
        match seen {
            Some(seen) => all.insert(hash, seen),
            None => all.remove(&hash),
        };
    }
}

impl<'c> UnderWay<'c> {
    fn begin(count: &'c AtomicUsize) -> Self {
        let others = count.fetch_add(1, Ordering::Relaxed);
        Self { count, is_alone: others == 0 }
    }
}

impl Drop for UnderWay<'_> {
    fn drop(&mut self) {
        self.count.fetch_sub(1, Ordering::Relaxed);
    }
}

/// The range that a request reads, if it is about the current state.
fn read_of_present(request: &Request) -> Option<&RangeRequest> {
    match &request.operation {
        Operation::Range(read) if read.revision.get() == 0 && !read.range.is_inverted() => Some(read),
        _ => None,
    }
}

fn needs_values(read: &RangeRequest) -> bool {
    !read.count_only && !read.first().keys_only
}

/// Whether the answer shows that the whole range is small enough. A few values say nothing about the size of the rest.
fn is_worth_caching(answer: &Answer, has_values: bool) -> bool {
    let Answer::Range(response) = answer else { return false };
    response.next.is_none() && (!has_values || response.count == response.kvs.len() as u64)
}

#[cfg(test)]
mod tests;
