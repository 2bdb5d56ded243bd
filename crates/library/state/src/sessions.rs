//! Ensures that each request is executed at most once, and decides how all other requests are answered.
//!
//! The key of a request is (client, session, id). A *session* is one incarnation of a client, with a number larger than
//! that of every earlier one; within a session, the client numbers its requests from 1. All records of sessions are in
//! the replicated map, and so in the digest that replicas vote on. A replica that has fetched its state from others
//! therefore gives the same answers as they do.
//!
//! The rules, in the order in which they are applied:
//!
//! 1. A session above the client's newest one is opened by the first request that is executed in it. Any other session
//!    that is not live is refused: with [`Refusal::SessionEvicted`] if it may have existed, or
//!    [`Refusal::SessionNeverOpened`] if it did not.
//! 2. An id at or below the floor of the window is refused ([`Refusal::Stale`]). Ids start with 1, so this always
//!    applies to 0.
//! 3. An id more than [`WINDOW`] above the highest executed one is refused ([`Refusal::TooFarAhead`]).
//! 4. If an id was executed already, the same request gets the same result and sequence number again
//!    ([`Refusal::ResultForgotten`] if the result is no longer stored), and a different request is refused
//!    ([`Refusal::DifferentBody`]).
//! 5. Any other request is executed.
//!
//! Only an execution changes the records, so nobody can move a window or evict a session by repeating requests or by
//! sending invalid ones. At most [`MAX_SESSIONS`] sessions of a client are live. A new one evicts the one whose last
//! execution is the oldest, or the lowest of several. So the client's newest session is always live, and needs no
//! record of its own.
//!
//! After an erasure, the records of earlier requests are *scrubbed*: they lose their digests and their results. Any
//! request with the key of such a record gets [`Refusal::ResultForgotten`].
//!
//! This module does not check who is a client: [`governance`](synod_governance) has done that.

use crate::map::MerkleMap;
use crate::reply::{Refusal, ReplyBody, Resolution};
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::request::RequestKey;
use synod_kernel::{ClientId, Digest, Request, RequestId, Seq, SessionId};
use table::{Entry, Window};

mod table;

/// Live sessions of one client, at most. Each program that uses the client's key has its own session.
pub const MAX_SESSIONS: usize = 64;
/// How many ids of a session are remembered, counted down from the highest executed one.
pub const WINDOW: u64 = REMEMBERED as u64;
const REMEMBERED: usize = 64;
/// Bytes of a single result that is stored for repeated requests, at most.
pub const MAX_CACHED_RESULT: usize = 64 << 10;
/// Bytes of all results stored for one session, at most. Beyond that, the oldest ones are dropped.
pub const MAX_CACHED_RESULTS: usize = 128 << 10;
/// Bytes of all sessions of one client in the map, keys and values, at most. There are [`MAX_SESSIONS`] sessions, each
/// with a record of its window, [`WINDOW`] entries for ids, and [`MAX_CACHED_RESULTS`] bytes of results; and one record
/// of the newest evicted session. This is a little below 9 MiB. Multiplied by the number of registered clients, it
/// limits the size of all sessions.
pub const MAX_CLIENT_BYTES: usize =
    MAX_SESSIONS * (table::WINDOW_BYTES + REMEMBERED * table::ENTRY_BYTES + MAX_CACHED_RESULTS) + table::EVICTED_BYTES;

/// Records of requests that one step of scrubbing looks at, at most, and the bytes of results after which it ends.
const SCRUBBED_MAX: usize = 1000;
const SCRUBBED_BYTES_MAX: u64 = 1 << 20;
/// Stands for the digest in a record that was scrubbed.
const SCRUBBED: Digest = Digest::ZERO;

/// The floor of a session that is over.
const CLOSED: RequestId = RequestId::new(u64::MAX);

/// What to do with a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// Execute it, and pass this to [`record`] afterwards.
    Execute(Slot),
    /// Repeat the answer, because it was executed before.
    Repeat(Execution),
    /// Refuse it. The second value is the floor of its session.
    Refuse(Refusal, RequestId),
}

/// The record of an execution: its sequence number, the answer, and the floor of the session.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Execution {
    pub(crate) seq: Seq,
    pub(crate) result: Bytes,
    pub(crate) floor: RequestId,
}

/// The session and the id of a request that is being executed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Slot {
    key: RequestKey,
    digest: Digest,
    session: Session,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Session {
    Live(Window),
    New,
}

impl Session {
    fn window(self) -> Window {
        match self {
            Self::Live(window) => window,
            Self::New => Window::default(),
        }
    }
}

/// Decides what to do with a request. Changes nothing.
pub(crate) fn check(map: &MerkleMap, request: &Request) -> Verdict {
    let key = request.key();
    let digest = request.digest();
    let session = match find(map, &key) {
        Ok(session) => session,
        Err(refusal) => return Verdict::Refuse(refusal, CLOSED),
    };
    let window = session.window();
    let floor = window.floor();
    // This comes before the lookup. The record of such an id is gone, so the request would look new.
    if key.id <= floor {
        return Verdict::Refuse(Refusal::Stale { floor }, floor);
    }
    if key.id > window.ceiling() {
        return Verdict::Refuse(Refusal::TooFarAhead, floor);
    }
    let Some(entry) = table::entry(map, &key) else {
        return Verdict::Execute(Slot { key, digest, session });
    };
    // A record that was scrubbed no longer tells which request it was for, and has no result.
    if entry.digest != digest && entry.digest != SCRUBBED {
        return Verdict::Refuse(Refusal::DifferentBody, floor);
    }
    let result = entry.body.unwrap_or_else(|| forgotten(request, entry.seq));
    Verdict::Repeat(Execution { seq: entry.seq, result, floor })
}

/// The live session of a request, or a new one if the request may open it.
fn find(map: &MerkleMap, key: &RequestKey) -> Result<Session, Refusal> {
    if let Some(window) = table::window(map, key) {
        return Ok(Session::Live(window));
    }
    let highest = table::live(map, key).last().map_or(SessionId::default(), |(session, _)| session);
    if key.session > highest {
        return Ok(Session::New);
    }
    Err(match table::evicted(map, key) {
        Some(evicted) if key.session <= evicted => Refusal::SessionEvicted { highest },
        // Without a live session, this is session 0, which does not exist.
        Some(_) | None => Refusal::SessionNeverOpened { highest },
    })
}

/// Records an execution, and returns the new floor of the session.
pub(crate) fn record(map: &mut MerkleMap, slot: Slot, seq: Seq, result: &Bytes) -> RequestId {
    let Slot { key, digest, session } = slot;
    if session == Session::New {
        evict_if_full(map, &key);
    }
    let mut window = session.window();
    let old_floor = window.floor();
    window.last = seq;
    // The requests of a session can be ordered out of turn, and the window must never move back.
    window.highest = window.highest.max(key.id);
    // The records that the window has left behind are removed. Their ids are refused as stale from now on.
    for entry in table::drain(map, &key, old_floor.next(), window.floor()) {
        window.cached -= entry.size();
    }

    // A long result is not stored, but its record is, so that the request is not executed again.
    let body = if result.len() <= MAX_CACHED_RESULT { Some(result.clone()) } else { None };
    let entry = Entry { seq, digest, body };
    window.cached += entry.size();
    // The new record is not in the map yet, so only earlier results are dropped.
    if window.cached > MAX_CACHED_RESULTS as u64 {
        forget_oldest(map, &key, &mut window);
    }
    table::put_entry(map, &key, &entry);
    table::put_window(map, &key, &window);
    window.floor()
}

/// The verdict on a request of a key that was revoked. The client learns that it may have been executed before.
pub(crate) fn refuse_revoked(request: &Request) -> Verdict {
    Verdict::Refuse(Refusal::SessionEvicted { highest: request.key().session }, CLOSED)
}

/// The verdict on a request of a key that is not registered. That is not final, because it may be registered later.
pub(crate) fn refuse_unknown() -> Verdict {
    Verdict::Refuse(Refusal::TooFarAhead, RequestId::default())
}

/// Removes the sessions of a client that was revoked. No request of its key is ever executed again.
pub(crate) fn forget(map: &mut MerkleMap, client: ClientId) {
    let key = RequestKey { client, session: SessionId::default(), id: RequestId::default() };
    let live: Vec<SessionId> = table::live(map, &key).map(|(session, _)| session).collect();
    for session in live {
        table::close(map, &RequestKey { session, ..key });
    }
}

/// One step of [scrubbing](synod_governance::Scrub). The records stay, so no request is executed again.
pub(crate) fn scrub(map: &mut MerkleMap, from: RequestKey, up_to: Seq) -> Option<RequestKey> {
    // The records are read from a copy, because the map is written meanwhile.
    let before = map.clone();
    let mut bytes = 0;
    for (visited, (key, entry)) in table::all_entries(&before, &from).enumerate() {
        if visited == SCRUBBED_MAX || bytes >= SCRUBBED_BYTES_MAX {
            return Some(key);
        }
        bytes += entry.size();
        // Requests after the erasure cannot have seen the value, and their clients may still need the results.
        if entry.seq <= up_to && entry.digest != SCRUBBED {
            let window = table::window(map, &key).expect("only a live session has records");
            table::put_window(map, &key, &Window { cached: window.cached - entry.size(), ..window });
            table::put_entry(map, &key, &Entry { seq: entry.seq, digest: SCRUBBED, body: None });
        }
    }
    None
}

/// Evicts a session if the client would otherwise have too many with the new one.
fn evict_if_full(map: &mut MerkleMap, key: &RequestKey) {
    let live: Vec<(SessionId, Window)> = table::live(map, key).collect();
    if live.len() < MAX_SESSIONS {
        return;
    }
    let oldest = live.iter().min_by_key(|(session, window)| (window.last, *session));
    let (session, _) = *oldest.expect("there are MAX_SESSIONS of them");
    table::close(map, &RequestKey { session, ..*key });
    // Sessions are not evicted in the order of their numbers, and the record has the highest one.
    let evicted = table::evicted(map, key).map_or(session, |before| before.max(session));
    table::put_evicted(map, key, evicted);
}

/// Drops the results of the oldest executions, until the rest is within the limit. Within a batch, lower ids are
/// dropped first.
fn forget_oldest(map: &mut MerkleMap, key: &RequestKey, window: &mut Window) {
    let mut kept: Vec<(RequestId, Entry)> = table::entries(map, key).filter(|(_, entry)| entry.size() > 0).collect();
    kept.sort_by_key(|(id, entry)| (entry.seq, *id));
    for (id, entry) in kept {
        if window.cached <= MAX_CACHED_RESULTS as u64 {
            return;
        }
        window.cached -= entry.size();
        table::put_entry(map, &RequestKey { id, ..*key }, &Entry { body: None, ..entry });
    }
}

/// The answer to a request whose result is no longer stored.
pub(crate) fn forgotten(request: &Request, seq: Seq) -> Bytes {
    Resolution::encoded(request, ReplyBody::Refused(Refusal::ResultForgotten { seq }))
}

#[cfg(test)]
mod tests;
