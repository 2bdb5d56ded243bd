//! Memory is bounded: the state of a replica never takes more than a formula over the parameters of its cluster allows,
//! whatever it receives and however long it runs.
//!
//! The size of a state is the number of bytes that go into its hash. This ignores sharing and the overhead of the
//! allocator, but it does not rely on the replica's own word: whatever grows without a bound also grows here. A batch
//! counts as its digest, because batches are shared and their size has bounds of its own. So does a request, whose
//! bytes [`Payloads`] counts.

use super::{Rule, Violation};
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{Hash, Hasher};
use synod_kernel::{Address, Executed, ReplicaId, Request, RequestKey};

/// Bytes of one client's requests that may wait if the client has sent them, and if one replica has forwarded them.
const SENT_BYTES_MAX: u64 = 8 << 20;
const FORWARDED_BYTES_MAX: u64 = 4 * SENT_BYTES_MAX;

/// The sizes of the requests and the results that one replica has had, for the bounds of docs/auditing/bounds.md.
#[derive(Clone, Debug, Default)]
pub struct Payloads {
    /// The bytes of each request, and its sender if it has had only one.
    requests: BTreeMap<RequestKey, (u64, Option<Address>)>,
    requests_bytes: u64,
    largest_request: u64,
    /// The bytes of all results, and the most of one batch.
    results_bytes: u64,
    largest_results: u64,
}

impl Payloads {
    /// A request has arrived.
    pub fn asked(&mut self, from: Address, request: &Request) {
        let bytes = request.size() as u64;
        let (least, sender) = self.requests.entry(request.key()).or_insert((bytes, Some(from)));
        *least = bytes.min(*least);
        if *sender != Some(from) {
            *sender = None;
        }
        self.requests_bytes += bytes;
        self.largest_request = self.largest_request.max(bytes);
    }

    /// How many different requests have arrived.
    pub fn arrived(&self) -> u64 {
        self.requests.len() as u64
    }

    /// The service has returned these outcomes at once.
    pub fn answered(&mut self, outcomes: &[Executed]) {
        let bytes = outcomes.iter().map(|outcome| outcome.result.len() as u64).sum();
        self.results_bytes += bytes;
        self.largest_results = self.largest_results.max(bytes);
    }

    /// The bytes of results that the replica may keep: a cache of `cache_bytes`, and the results of `batches` batches.
    pub fn results_max(&self, cache_bytes: u64, batches: u64) -> u64 {
        self.results_bytes.min(cache_bytes.saturating_add(batches * self.largest_results))
    }

    /// Checks the bytes of the requests that wait. The requests in `batches` batches do not count, and a large request
    /// has a batch to itself.
    ///
    /// # Errors
    /// If the requests of one client from one sender take more than they may.
    pub fn weigh_waiting(
        &self,
        at: ReplicaId,
        batches: u64,
        waiting: impl FnOnce() -> BTreeSet<RequestKey>,
    ) -> Result<(), Violation> {
        // Most runs are far from the bound, and are spared the list.
        if self.requests_bytes <= SENT_BYTES_MAX {
            return Ok(());
        }
        let mut queues = BTreeMap::new();
        for key in waiting() {
            let Some(&(bytes, Some(from))) = self.requests.get(&key) else { continue };
            let client = key.client;
            let queued = queues.entry((key.client, from)).or_insert(0);
            *queued += bytes;
            let max = if matches!(from, Address::Client(_)) { SENT_BYTES_MAX } else { FORWARDED_BYTES_MAX };
            // One more request may have a reserved place.
            if *queued > max + (batches + 1) * self.largest_request {
                let sentence =
                    format!("replica {at} keeps more than {max} bytes of requests of {client} from {from:?}");
                return Err(Violation::of(Rule::BoundedMemory, sentence));
            }
        }
        Ok(())
    }
}

/// Checks the size of an honest replica's state.
///
/// # Errors
/// If it is above `max`.
pub fn weigh(at: ReplicaId, replica: &impl Hash, max: u64) -> Result<(), Violation> {
    let weight = weight(replica);
    if weight <= max {
        return Ok(());
    }
    let sentence = format!("the state of replica {at} takes {weight} bytes, and at most {max} are allowed");
    Err(Violation::of(Rule::BoundedMemory, sentence))
}

/// The number of bytes that go into the hash of a value.
pub fn weight(thing: &impl Hash) -> u64 {
    let mut scale = Scale(0);
    thing.hash(&mut scale);
    scale.0
}

/// Counts bytes.
struct Scale(u64);

impl Hasher for Scale {
    fn write(&mut self, bytes: &[u8]) {
        self.0 += bytes.len() as u64;
    }

    fn finish(&self) -> u64 {
        self.0
    }
}

#[cfg(test)]
mod tests;
