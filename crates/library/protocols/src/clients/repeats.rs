//! The share of repeated answers that each client has.
//!
//! A request of two hundred bytes may have a result of four megabytes. So each client has a share of bytes for repeated
//! answers in each status interval. They go only to a client that sent its request to this replica itself: a client
//! that misses an answer asks every replica, and nobody else can cause answers by forwarding its old requests. If an
//! old request is ordered again or refused, and its client did not send it here, the answer has no large result, and
//! may use only half of the share.
//!
//! A client that has used up its share waits for the next interval: a bounded number of its requests is remembered and
//! answered then, clients taking turns. The client has to send the others again.

use super::Asked;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::{ClientId, Reply, RequestKey};

/// Bytes of answers that one client is given again in one status interval, besides the last one: with that, less than
/// the queue of a connection holds.
const OF_CLIENT: usize = 2 << 20;
/// Bytes of answers that all clients are given again in one status interval, before small ones alone go on.
const OF_ALL: usize = 32 << 20;
/// Bytes of small answers that a client is given again in one status interval whatever others were given.
const OF_CLIENT_MIN: usize = 64 << 10;
/// What an answer costs besides its result, in bytes.
const ANSWER_BYTES: usize = 512;
/// What an answer costs in addition if it needs a signature of its own, in bytes.
const SIGNED_BYTES: usize = 8 << 10;
/// Answers of one client that are noted for the next interval, at most: as many as a session has in flight.
const DEFERRED_OF_CLIENT: usize = 64;
/// Answers of all clients that are noted, at most.
const DEFERRED_OF_ALL: usize = 1 << 12;

/// Who was answered again in this interval, and who waits for it.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Repeats {
    /// The bytes that each client was charged in this interval.
    spent: BTreeMap<ClientId, usize>,
    /// Their sum.
    spent_by_all: usize,
    /// For each client the requests whose answers wait for the next interval, in the order in which it has asked.
    deferred: BTreeMap<ClientId, Vec<RequestKey>>,
    deferred_by_all: usize,
    /// The client that was last given a deferred answer. The others come first next time.
    served: Option<ClientId>,
}

impl Repeats {
    /// Whether a client may be given an answer of so many bytes: as long as something is left of its share, all of it
    /// for what it asks for, half of it for other answers.
    pub(crate) fn may_answer(&self, client: ClientId, asked: Asked, bytes: usize) -> bool {
        let share = match asked {
            Asked::Here => OF_CLIENT,
            Asked::Elsewhere => OF_CLIENT / 2,
        };
        let spent = self.spent.get(&client).copied().unwrap_or_default();
        if self.spent_by_all < OF_ALL {
            // The size of this answer does not matter, or an answer that is larger than the share could never be given.
            spent < share
        } else {
            // Clients with large results have used up the common share, and must not keep small answers from others.
            spent.saturating_add(bytes) <= OF_CLIENT_MIN
        }
    }

    /// Charges an answer to a client's share. The last answer in an interval may exceed the share.
    pub(crate) fn charge(&mut self, client: ClientId, bytes: usize) {
        *self.spent.entry(client).or_default() += bytes;
        self.spent_by_all += bytes;
    }

    /// Notes that a client is to be answered in the next interval, unless too many answers are deferred already.
    pub(crate) fn defer(&mut self, key: RequestKey) {
        let known = self.deferred.get(&key.client).map_or(&[][..], Vec::as_slice);
        let has_capacity = known.len() < DEFERRED_OF_CLIENT && self.deferred_by_all < DEFERRED_OF_ALL;
        if has_capacity && !known.contains(&key) {
            self.deferred.entry(key.client).or_default().push(key);
            self.deferred_by_all += 1;
        }
    }

    /// A client was given a deferred answer.
    pub(crate) fn serve(&mut self, client: ClientId) {
        self.served = Some(client);
    }

    /// Gives every client its whole share again.
    pub(crate) fn forget_spent(&mut self) {
        self.spent.clear();
        self.spent_by_all = 0;
    }

    /// Begins a new interval with whole shares. Returns the requests whose answers were deferred, in the order in which
    /// they are to be answered.
    pub(crate) fn renew(&mut self) -> Vec<RequestKey> {
        self.forget_spent();
        self.deferred_by_all = 0;
        let mut clients: Vec<(ClientId, Vec<RequestKey>)> = core::mem::take(&mut self.deferred).into_iter().collect();
        // The common share may not last for all clients, so they take turns, beginning after the one served last.
        let first = clients.partition_point(|(client, _)| Some(*client) <= self.served);
        clients.rotate_left(first);
        clients.into_iter().flat_map(|(_, keys)| keys).collect()
    }
}

/// What it costs to give an answer that is signed.
pub(crate) fn cost(reply: &Reply) -> usize {
    reply.result().map_or(0, Bytes::len) + ANSWER_BYTES
}

/// What it costs to sign an answer with a result of so many bytes alone, and give it.
pub(crate) fn cost_of_signing(result_bytes: usize) -> usize {
    result_bytes + ANSWER_BYTES + SIGNED_BYTES
}

#[cfg(test)]
mod tests;
