//! Counts the history that clients cause for each other.
//!
//! A value is charged to the account of its writer, whoever replaces it. If a client of another account does, the value
//! is *displaced*. Displaced bytes fill the unused part of the live budget first, so no other account can bring the
//! writer closer to a refusal. A writer that writes again what a thief deletes does use up its budget. So an undo for
//! the thief *releases* what the thief has displaced, which is charged to the operators from then on.

use super::{ACCOUNTS, Account, Charge, DISPLACED, DISPLACED_BY, Log, OPERATORS, key, write};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use synod_kernel::descriptor::Budget;
use synod_kernel::{ClientId, Encode, wire};
use synod_map::MerkleMap;

/// The maximum number of clients that are compared to find the client that has displaced most.
const COMPARED_MAX: usize = 100;

/// History that one client has caused for another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Displacement {
    /// The account that has paid for the values.
    pub writer: ClientId,
    /// The client that has replaced the values.
    pub by: ClientId,
    /// The first record of the request that has replaced the values.
    pub record: u64,
    /// The size of the values in bytes; negative when they are removed.
    pub bytes: i64,
}

/// What one client has displaced of one writer's values.
#[derive(Clone, Copy)]
struct Tally {
    by: ClientId,
    /// The bytes that are charged to the writer.
    bytes: u64,
    /// The bytes that are released, and the first record whose displacements are not.
    released_bytes: u64,
    released_before: u64,
}

wire!(struct Tally { by, bytes, released_bytes, released_before });

/// The bytes that count for a budget of history, if `displaced_bytes` of an account's bytes of history are displaced.
pub(super) fn counted_history(live_bytes: u64, history_bytes: u64, displaced_bytes: u64, budget: Budget) -> u64 {
    history_bytes.saturating_sub(displaced_bytes.min(budget.live_bytes.saturating_sub(live_bytes)))
}

impl Log<'_> {
    /// The bytes of a writer's history that others have displaced.
    pub(super) fn displaced_bytes(self, writer: ClientId) -> u64 {
        self.get(DISPLACED, writer.as_bytes()).unwrap_or(0)
    }

    /// The client that has displaced most of a writer's values, and their bytes.
    pub(super) fn chief_displacer(self, writer: ClientId) -> Option<(ClientId, u64)> {
        let tallies = self.0.scan_prefix(&key(DISPLACED_BY, writer.as_bytes())).take(COMPARED_MAX);
        let of_clients = tallies.map(|(_, tally)| super::read::<Tally>(tally)).filter(|tally| tally.by != OPERATORS);
        let chief = of_clients.max_by_key(|tally| tally.bytes)?;
        (chief.bytes > 0).then_some((chief.by, chief.bytes))
    }

    fn tally(self, writer: ClientId, by: ClientId) -> Tally {
        self.get(DISPLACED_BY, &pair(writer, by)).unwrap_or(Tally {
            by,
            bytes: 0,
            released_bytes: 0,
            released_before: 0,
        })
    }
}

/// Counts a displacement, and adds its bytes to the charge of whoever pays for them.
pub(super) fn count(map: &mut MerkleMap, displacement: Displacement, charges: &mut BTreeMap<ClientId, Charge>) {
    let Displacement { writer, by, record, bytes } = displacement;
    let mut tally = Log::of(map).tally(writer, by);
    if record < tally.released_before {
        // An undo has moved this charge to the operators, so its refund is theirs too.
        tally.released_bytes = tally.released_bytes.saturating_add_signed(bytes);
        charges.entry(OPERATORS).or_default().history_bytes += bytes;
    } else {
        tally.bytes = tally.bytes.saturating_add_signed(bytes);
        charges.entry(writer).or_default().history_bytes += bytes;
        add_to_total(map, writer, bytes);
    }
    store(map, writer, tally);
}

/// Releases all that a client has displaced before a record.
pub(super) fn release(map: &mut MerkleMap, by: ClientId, before: u64, charges: &mut BTreeMap<ClientId, Charge>) {
    let writers: Vec<_> = Log::of(map).all(ACCOUNTS, &[]).map(|it: Account| ClientId::new(it.client.key)).collect();
    for writer in writers {
        let Tally { bytes, released_bytes, .. } = Log::of(map).tally(writer, by);
        if bytes == 0 {
            continue;
        }
        // The values stay until they expire. `released_before` then tells whose refund they are.
        store(map, writer, Tally { by, bytes: 0, released_bytes: released_bytes + bytes, released_before: before });
        add_to_total(map, writer, -bytes.cast_signed());
        charges.entry(writer).or_default().history_bytes -= bytes.cast_signed();
        charges.entry(OPERATORS).or_default().history_bytes += bytes.cast_signed();
    }
}

fn add_to_total(map: &mut MerkleMap, writer: ClientId, bytes: i64) {
    let total = Log::of(map).displaced_bytes(writer).saturating_add_signed(bytes);
    if total == 0 {
        map.remove(&key(DISPLACED, writer.as_bytes()));
    } else {
        write(map, DISPLACED, writer.as_bytes(), &total.to_bytes());
    }
}

fn store(map: &mut MerkleMap, writer: ClientId, tally: Tally) {
    if tally.bytes == 0 && tally.released_bytes == 0 {
        map.remove(&key(DISPLACED_BY, &pair(writer, tally.by)));
    } else {
        write(map, DISPLACED_BY, &pair(writer, tally.by), &tally.to_bytes());
    }
}

fn pair(writer: ClientId, by: ClientId) -> Vec<u8> {
    [&writer.as_bytes()[..], by.as_bytes()].concat()
}
