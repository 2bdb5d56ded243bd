//! Which requests may take effect, and which results may have been forgotten: the rules of sessions, written
//! independently of the service.
//!
//! Honest clients number their requests from one and never run into these rules. A lying client picks its numbers, so a
//! request that is ordered need not take effect, and all replicas have to agree on that.

use std::collections::BTreeMap;
use synod_kernel::request::RequestKey;
use synod_kernel::{ClientId, RequestId, Seq, SessionId};

/// Sessions that a client can have at once.
const SESSIONS: usize = 64;
/// The window of a session, from the highest request that took effect: how far back it remembers results, and how far
/// ahead it accepts requests.
const WINDOW: u64 = 64;
/// A session forgets none of its results while they take no more bytes than this together: half of the limit of one
/// result.
const REMEMBERED: usize = 32 << 10;
/// Bytes that are added for each result, and for each request.
const OVERHEAD: usize = 64;

/// Every session in which a request took effect, and that was not replaced by another one.
#[derive(Clone, Debug, Default)]
pub(super) struct Sessions(BTreeMap<ClientId, BTreeMap<SessionId, Session>>);

#[derive(Clone, Copy, Debug, Default)]
struct Session {
    /// The highest request that took effect.
    highest: RequestId,
    /// The last sequence number at which a request took effect.
    last: Seq,
    /// Bytes of all results so far.
    bytes: usize,
}

impl Sessions {
    /// Whether a request takes effect if it is ordered next, and no other request took effect under its key.
    pub(super) fn admit(&self, key: &RequestKey) -> bool {
        let live = self.0.get(&key.client);
        let newest = live.and_then(|live| live.last_key_value()).map_or(SessionId::default(), |(newest, _)| *newest);
        let highest = match live.and_then(|live| live.get(&key.session)) {
            Some(session) => session.highest,
            None if key.session > newest => RequestId::default(),
            None => return false,
        };
        key.id > highest.minus(WINDOW) && key.id <= highest.plus(WINDOW)
    }

    /// A request took effect at this sequence number, with these results.
    pub(super) fn record(&mut self, key: &RequestKey, seq: Seq, results: &[bytes::Bytes]) {
        let live = self.0.entry(key.client).or_default();
        if !live.contains_key(&key.session) && live.len() == SESSIONS {
            let oldest = live.iter().min_by_key(|(id, session)| (session.last, **id)).map(|(id, _)| *id);
            oldest.and_then(|oldest| live.remove(&oldest));
        }
        let session = live.entry(key.session).or_default();
        session.highest = session.highest.max(key.id);
        session.last = seq;
        session.bytes += OVERHEAD + results.iter().map(|result| OVERHEAD + result.len()).sum::<usize>();
    }

    /// Whether replicas may have forgotten the results of this request.
    pub(super) fn may_forget(&self, key: &RequestKey) -> bool {
        let session = self.0.get(&key.client).and_then(|live| live.get(&key.session));
        session.is_none_or(|session| session.bytes > REMEMBERED)
    }
}

#[cfg(test)]
mod tests;
