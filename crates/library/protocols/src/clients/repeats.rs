//! The share of repeated answers that each client has.
//!
//! A request of two hundred bytes may have a result of four megabytes. So each client has a share of bytes for repeated
//! answers in each status interval. They go only to a client that sent its request to this replica itself: a client
//! that misses an answer asks every replica, and forwarding old requests of a client has nothing sent to it. If an old
//! request is ordered again or refused, and its client did not send it here, the answer has no large result, and may
//! use only half of the share.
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
/// What it costs if it has to be signed alone.
const SIGNED_BYTES: usize = 8 << 10;
/// Answers of one client that are noted for the next interval, at most: as many as a session has in flight.
const DEFERRED_OF_CLIENT: usize = 64;
/// Answers of all clients that are noted, at most.
const DEFERRED_OF_ALL: usize = 1 << 12;

/// Who was answered again in this interval, and who waits for it.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Repeats {
    /// Bytes, of each client that was answered.
    spent: BTreeMap<ClientId, usize>,
    /// Their sum.
    spent_by_all: usize,
    /// Requests of each client that it is to be answered again, the first to be asked first.
    deferred: BTreeMap<ClientId, Vec<RequestKey>>,
    deferred_by_all: usize,
    /// The client that was given what was noted for it last. The others come first next time.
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
        match self.spent_by_all < OF_ALL {
            true => spent < share,
            false => spent.saturating_add(bytes) <= OF_CLIENT_MIN,
        }
    }

    /// Takes something from a client's share. The last thing may exceed it.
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

    /// What was noted for a client was given to it.
    pub(crate) fn serve(&mut self, client: ClientId) {
        self.served = Some(client);
    }

    /// Shares are whole again.
    pub(crate) fn forget_spent(&mut self) {
        self.spent.clear();
        self.spent_by_all = 0;
    }

    /// A new interval: shares are whole again. Returns what was noted.
    pub(crate) fn renew(&mut self) -> Vec<RequestKey> {
        let Self { mut deferred, served, .. } = core::mem::take(self);
        self.served = served;
        let later = served.map_or_else(BTreeMap::new, |served| deferred.split_off(&served));
        let (own, others): (Vec<_>, Vec<_>) = later.into_iter().partition(|(client, _)| Some(*client) == served);
        others.into_iter().chain(deferred).chain(own).flat_map(|(_, keys)| keys).collect()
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
