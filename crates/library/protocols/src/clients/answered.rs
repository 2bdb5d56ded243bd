//! Replies that were given, in full, to be given again to a client that missed one.
//!
//! What is no longer here the service still knows, as far as its sessions remember results.
//!
//! Bounds: each client has at most [`OF_CLIENT`] replies, one for each request that its sessions can have in flight,
//! and all clients together have a given number of bytes. A reply counts as its result and [`REPLY_BYTES`]. A client
//! without replies has no entry.
//!
//! A client that has asked for many large results needs a while to read them, and asks again meanwhile. If replicas had
//! forgotten a result by then, they would say so, and the client would believe them. So a client's replies are cut down
//! to [`OF_CLIENT_BYTES`] only when they are old.

use crate::config::Config;
use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::vec::Vec;
use synod_kernel::{AnswerKind, ClientId, Digest, Reply, Request, RequestKey};

/// The most replies that are kept for one client: 64 for each of 64 sessions, as many as the service remembers.
const OF_CLIENT: usize = 64 * 64;
/// Status intervals after which a reply is old: ten seconds, with the default interval.
const OLD_AFTER: u64 = 40;
/// Bytes of a client's replies beyond which old ones are forgotten. One reply is always kept.
const OF_CLIENT_BYTES: usize = 16 << 20;
/// Bytes of a reply besides its result, at most: its longest path is ten digests, and it stands in two indexes.
const REPLY_BYTES: usize = 1024;

/// A reply to the request with this digest.
#[derive(Clone, Debug, Hash)]
struct Kept {
    request: Digest,
    reply: Reply,
    /// The number of this reply among those to its client, by which its entry in `order` is found.
    number: u64,
    /// The status interval in which the reply was given.
    interval: u64,
}

/// The replies to one client.
#[derive(Clone, Debug, Default, Hash)]
struct Replies {
    kept: BTreeMap<RequestKey, Kept>,
    /// The number and the key of each reply in `kept`, the oldest first.
    order: VecDeque<(u64, RequestKey)>,
    /// The number of the newest reply.
    given: u64,
    bytes: usize,
}

impl Replies {
    fn keep(&mut self, request: Digest, reply: Reply, interval: u64) {
        let key = reply.answer().request;
        self.remove(&key);
        self.bytes += size(&reply);
        self.given += 1;
        self.order.push_back((self.given, key));
        self.kept.insert(key, Kept { request, reply, number: self.given, interval });
    }

    fn remove(&mut self, key: &RequestKey) {
        if let Some(Kept { reply, number, .. }) = self.kept.remove(key) {
            self.bytes -= size(&reply);
            if let Ok(position) = self.order.binary_search(&(number, *key)) {
                self.order.remove(position);
            }
        }
    }

    /// Whether the oldest reply is to be forgotten in this status interval.
    fn has_surplus(&self, interval: u64) -> bool {
        let is_old = |(_, key): &(u64, RequestKey)| self.kept[key].interval + OLD_AFTER <= interval;
        self.bytes > OF_CLIENT_BYTES && self.order.len() > 1 && self.order.front().is_some_and(is_old)
    }

    fn remove_oldest(&mut self) {
        if let Some(&(_, key)) = self.order.front() {
            self.remove(&key);
        }
    }
}

/// The replies to all clients: at most one entry per registered client.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Answered {
    clients: BTreeMap<ClientId, Replies>,
    /// The clients by what their replies take up.
    by_bytes: BTreeSet<(usize, ClientId)>,
    bytes: usize,
    /// Beyond this many bytes, the replies of the client that takes up most are evicted first.
    bytes_max: usize,
    /// The status intervals that have passed while some client had more than [`OF_CLIENT_BYTES`].
    interval: u64,
}

fn size(reply: &Reply) -> usize {
    reply.result().map_or(0, bytes::Bytes::len) + REPLY_BYTES
}

impl Answered {
    /// Keeps at most `bytes_max` bytes of replies.
    pub(crate) fn within(bytes_max: usize) -> Self {
        Self { clients: BTreeMap::new(), by_bytes: BTreeSet::new(), bytes: 0, bytes_max, interval: 0 }
    }

    /// The reply that this very request was given.
    pub(crate) fn reply_to(&self, request: &Request) -> Option<&Reply> {
        let kept = self.clients.get(&request.key().client)?.kept.get(&request.key())?;
        // A client can sign different requests with one key, and a reply holds for only one of them.
        if kept.request == request.digest() { Some(&kept.reply) } else { None }
    }

    /// The reply that was given last under this key.
    pub(crate) fn get(&self, key: &RequestKey) -> Option<&Reply> {
        Some(&self.clients.get(&key.client)?.kept.get(key)?.reply)
    }

    /// The remembered reply to a request, with a signature. An early answer gets it now, so each request costs at most
    /// one signature.
    pub(crate) fn signed(&mut self, key: &RequestKey, config: &Config) -> Option<Reply> {
        let reply = &mut self.clients.get_mut(&key.client)?.kept.get_mut(key)?.reply;
        if reply.kind() != AnswerKind::Signed {
            let seq = reply.answer().seq;
            let result = reply.result()?.clone();
            *reply = Reply::sign(reply.view(), *key, seq, result, config.domain(), config.signer());
        }
        Some(reply.clone())
    }

    /// Keeps the reply to the request with this digest, in place of any other under the same key.
    pub(crate) fn keep(&mut self, request: Digest, reply: Reply) {
        let interval = self.interval;
        self.change(reply.answer().request.client, |replies| {
            replies.keep(request, reply, interval);
            if replies.order.len() > OF_CLIENT {
                replies.remove_oldest();
            }
        });
        // The client that takes up most loses its replies, so that it cannot push out those of the others.
        while self.bytes > self.bytes_max {
            let Some(&(_, largest)) = self.by_bytes.last() else { break };
            self.change(largest, Replies::remove_oldest);
        }
    }

    /// A status interval has passed: forgets the old replies of clients that have many.
    pub(crate) fn forget_old(&mut self) {
        let largest = self.by_bytes.iter().rev().take_while(|(bytes, _)| *bytes > OF_CLIENT_BYTES);
        let clients: Vec<ClientId> = largest.map(|(_, client)| *client).collect();
        if clients.is_empty() {
            return;
        }
        self.interval += 1;
        let interval = self.interval;
        for client in clients {
            self.change(client, |replies| {
                while replies.has_surplus(interval) {
                    replies.remove_oldest();
                }
            });
        }
    }

    /// Changes the replies to a client, and keeps `bytes` and `by_bytes` in step with them.
    fn change(&mut self, client: ClientId, change: impl FnOnce(&mut Replies)) {
        let replies = self.clients.entry(client).or_default();
        self.bytes -= replies.bytes;
        self.by_bytes.remove(&(replies.bytes, client));
        change(replies);
        self.bytes += replies.bytes;
        if replies.order.is_empty() {
            self.clients.remove(&client);
        } else {
            self.by_bytes.insert((replies.bytes, client));
        }
    }
}

#[cfg(test)]
mod tests;
