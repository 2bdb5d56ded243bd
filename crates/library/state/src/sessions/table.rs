//! How sessions are stored in the map: one small record for each session, one for each remembered request, and for each
//! client the highest evicted session, if there is one.
//!
//! Numbers in keys are big-endian, so that the map sorts them in ascending order. All records were written by this
//! module, or came with a checkpoint that a strong quorum has signed, so it is an invariant that they can be decoded.

use super::{MAX_SESSIONS, WINDOW};
use crate::map::{Entries, MerkleMap};
use alloc::borrow::Cow;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_governance::SYSTEM;
use synod_kernel::plain;
use synod_kernel::request::RequestKey;
use synod_kernel::{ClientId, Decode, Digest, Encode, RequestId, Seq, SessionId, wire};

/// Comes after [`SYSTEM`] in the keys of each table.
const EVICTED: u8 = 1;
const WINDOWS: u8 = 2;
const ENTRIES: u8 = 3;

/// Bytes of the record of an evicted session, key and value.
pub(super) const EVICTED_BYTES: usize = (2 + 32) + 8;
/// Bytes of the record of a window, key and value.
pub(super) const WINDOW_BYTES: usize = (2 + 32 + 8) + 24;
/// Bytes of the record of a request, key and value, without the stored result.
pub(super) const ENTRY_BYTES: usize = (2 + 32 + 8 + 8) + (8 + 32 + 1 + 4);

/// The window of a session.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Window {
    /// The highest executed id.
    pub(super) highest: RequestId,
    /// The sequence number of the last execution.
    pub(super) last: Seq,
    /// Bytes of all stored results.
    pub(super) cached: u64,
}

impl Window {
    /// Ids up to this one are below the window.
    pub(super) fn floor(&self) -> RequestId {
        self.highest.minus(WINDOW)
    }

    /// Ids up to this one may be executed.
    pub(super) fn ceiling(&self) -> RequestId {
        self.highest.plus(WINDOW)
    }
}

/// The record of a request that was executed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Entry {
    /// The sequence number of the execution.
    pub(super) seq: Seq,
    /// The digest of the request, unless the record was scrubbed.
    pub(super) digest: Digest,
    /// The answer, if it is still stored.
    pub(super) body: Option<Bytes>,
}

impl Entry {
    /// The length of the stored answer in bytes.
    pub(super) fn size(&self) -> u64 {
        self.body.as_ref().map_or(0, |body| body.len() as u64)
    }
}

/// The window of a session; `None` if the session is not live.
pub(super) fn window(map: &MerkleMap, key: &RequestKey) -> Option<Window> {
    map.value(&session_key(WINDOWS, key)).map(read)
}

/// The live sessions of a client, ascending.
pub(super) fn live(map: &MerkleMap, key: &RequestKey) -> impl Iterator<Item = (SessionId, Window)> {
    let windows = map.scan_prefix(&client_key(WINDOWS, key)).take(MAX_SESSIONS);
    windows.map(|(key, window)| (SessionId::new(last_number(&key)), read(window)))
}

/// The highest session of a client that was evicted.
pub(super) fn evicted(map: &MerkleMap, key: &RequestKey) -> Option<SessionId> {
    map.value(&client_key(EVICTED, key)).map(read)
}

/// The record of a request, if there is one.
pub(super) fn entry(map: &MerkleMap, key: &RequestKey) -> Option<Entry> {
    map.value(&entry_key(key)).map(read)
}

/// All records of a session's requests, in ascending order.
pub(super) fn entries(map: &MerkleMap, key: &RequestKey) -> impl Iterator<Item = (RequestId, Entry)> {
    ids(map.scan_prefix(&session_key(ENTRIES, key)))
}

/// The records of all requests from a key on, in the order of their clients, sessions and ids.
pub(super) fn all_entries(map: &MerkleMap, from: &RequestKey) -> impl Iterator<Item = (RequestKey, Entry)> {
    map.scan(&entry_key(from), Some(&[SYSTEM, ENTRIES + 1])).map(|(key, entry)| {
        let (client, numbers) = key[2..].split_first_chunk().expect("the key begins with a client");
        let session = SessionId::new(last_number(&numbers[..8]));
        let id = RequestId::new(last_number(numbers));
        (RequestKey { client: ClientId::new(*client), session, id }, read(entry))
    })
}

fn ids(range: Entries<'_>) -> impl Iterator<Item = (RequestId, Entry)> {
    range.map(|(key, entry)| (RequestId::new(last_number(&key)), read(entry)))
}

pub(super) fn put_window(map: &mut MerkleMap, key: &RequestKey, window: &Window) {
    write(map, &session_key(WINDOWS, key), window);
}

pub(super) fn put_evicted(map: &mut MerkleMap, key: &RequestKey, session: SessionId) {
    write(map, &client_key(EVICTED, key), &session);
}

pub(super) fn put_entry(map: &mut MerkleMap, key: &RequestKey, entry: &Entry) {
    write(map, &entry_key(key), entry);
}

/// Removes and returns the records of a session from id `first` to id `last`, both inclusive.
pub(super) fn drain(map: &mut MerkleMap, key: &RequestKey, first: RequestId, last: RequestId) -> Vec<Entry> {
    if first > last {
        return Vec::new();
    }
    let from = entry_key(&RequestKey { id: first, ..*key });
    let to = entry_key(&RequestKey { id: last.next(), ..*key });
    let leaving: Vec<(RequestId, Entry)> = ids(map.scan(&from, Some(&to))).collect();
    for (id, _) in &leaving {
        map.remove(&entry_key(&RequestKey { id: *id, ..*key }));
    }
    leaving.into_iter().map(|(_, entry)| entry).collect()
}

/// Removes all records of a session.
pub(super) fn close(map: &mut MerkleMap, key: &RequestKey) {
    let leaving: Vec<RequestId> = entries(map, key).map(|(id, _)| id).collect();
    for id in leaving {
        map.remove(&entry_key(&RequestKey { id, ..*key }));
    }
    map.remove(&session_key(WINDOWS, key));
}

fn client_key(table: u8, key: &RequestKey) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(2 + 32 + 8 + 8);
    bytes.extend_from_slice(&[SYSTEM, table]);
    bytes.extend_from_slice(key.client.as_bytes());
    bytes
}

fn session_key(table: u8, key: &RequestKey) -> Vec<u8> {
    let mut bytes = client_key(table, key);
    bytes.extend_from_slice(&key.session.get().to_be_bytes());
    bytes
}

fn entry_key(key: &RequestKey) -> Vec<u8> {
    let mut bytes = session_key(ENTRIES, key);
    bytes.extend_from_slice(&key.id.get().to_be_bytes());
    bytes
}

/// The number at the end of a key.
fn last_number(key: &[u8]) -> u64 {
    let number = key.last_chunk().expect("keys of sessions and entries end with a number");
    u64::from_be_bytes(*number)
}

fn read<T: Decode>(value: Cow<'_, Bytes>) -> T {
    plain::decode(value.into_owned()).expect("the session tables hold what was written there")
}

fn write(map: &mut MerkleMap, key: &[u8], value: &impl Encode) {
    map.insert(key, &value.to_bytes()).expect("keys and values of sessions are far below the limits of the map");
}

wire!(struct Window { highest, last, cached });

wire!(struct Entry { seq, digest, body: optional_bytes("cached result", super::MAX_CACHED_RESULT) });
