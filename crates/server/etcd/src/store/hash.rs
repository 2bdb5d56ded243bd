//! A checksum of the history of all keys, by which two stores can be compared: the same as etcd's for the same history.
//!
//! etcd computes CRC-32C of what its database has for each change up to a revision, in order, but not for changes
//! before the oldest readable revision that a later one has replaced: these go at some time. One operation covers a
//! part of them, and the next goes on from there.
//!
//! Deviation: if no key is left, etcd does count such changes, as long as it has not removed them.

use super::Store;
use super::deltas::value_length;
use crate::MAX_VISITED;
use crate::answer::{EventKind, KeyValue};
use crate::error::Error;
use crate::number::Revision;
use crate::operation::Position;
use crate::tables::Change;
use crate::varint::write_number;
use alloc::vec::Vec;
use bytes::Bytes;
use core::cell::LazyCell;
use crc::{CRC_32_ISCSI, Crc, Digest, Table};
use synod_kernel::{Writer, wire};

/// Bytes that one operation covers, roughly.
const BYTES_MAX: usize = 4 << 20;

/// What to compute a checksum of, and how far that is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct HashRequest {
    /// The last revision that counts; 0 for the current one.
    pub revision: Revision,
    /// The first change that is not covered yet.
    pub from: Position,
    /// The checksum of the changes before; 0 if there are none.
    pub hash: u32,
}

/// The checksum so far.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct HashResponse {
    /// The revision of the store.
    pub revision: Revision,
    /// The last revision that counts.
    pub hash_revision: Revision,
    /// The oldest revision that can be read. The parts of one checksum must all have the same one.
    pub compact_revision: Revision,
    /// The checksum of all changes before `next`.
    pub hash: u32,
    /// Where to go on; `None` if it is complete.
    pub next: Option<Position>,
}

wire!(struct HashRequest { revision, from, hash });
wire!(struct HashResponse { revision, hash_revision, compact_revision, hash, next });

impl HashRequest {
    /// What is still to be asked after this response; `None` if it is complete.
    pub fn rest(&self, so_far: &HashResponse) -> Option<Self> {
        Some(Self { revision: so_far.hash_revision, from: so_far.next?, hash: so_far.hash })
    }
}

impl Store<'_, '_> {
    pub(super) fn hash(&self, request: &HashRequest) -> Result<HashResponse, Error> {
        let revision = self.revision();
        let compact_revision = self.tables.totals.compacted;
        let last = self.readable(request.revision)?.unwrap_or(revision);
        let mut sum = Checksum::after(request.hash);
        if request.from == Position::default() {
            sum = Checksum::after(0);
            sum.add(b"key");
        }
        let mut bytes = 0;
        let mut rebuilding = 0;
        let mut next = None;
        let reach = LazyCell::new(|| self.reach_of_hash(request.from));
        for (visited, (position, change)) in self.changes_from(request.from).enumerate() {
            if position.revision > last {
                break;
            }
            if visited + self.searched.get() + rebuilding >= MAX_VISITED || bytes > BYTES_MAX {
                next = Some(position);
                break;
            }
            if position.revision > compact_revision || self.is_kept(position, &change, last) {
                let value = match change.kv.value.whole() {
                    Some(value) => value.clone(),
                    None => self.value_on_way_to(*reach, position, &change.kv.value),
                };
                let kv = change.kv.with_value(value);
                rebuilding += self.take_rebuilding();
                bytes += kv.key.len() + kv.value.len();
                sum.add_change(position, change.kind, &kv);
            }
        }
        Ok(HashResponse { revision, hash_revision: last, compact_revision, hash: sum.0.finalize(), next })
    }

    /// The last change to which an operation can come. Chains of deltas lead far beyond it, and to keep the values
    /// there would take much of the operation's time.
    fn reach_of_hash(&self, from: Position) -> Position {
        let mut bytes = 0;
        let mut reach = from;
        for (position, change) in self.changes_from(from).take(MAX_VISITED) {
            if bytes > BYTES_MAX {
                break;
            }
            // An earlier change may be left out. A damaged one is reported if the operation comes to it.
            if position.revision > self.tables.totals.compacted {
                bytes += value_length(position, &change.kv.value).unwrap_or(0);
            }
            reach = position;
        }
        reach
    }

    /// Whether a change is the latest of its key up to a revision, and has not deleted it.
    fn is_kept(&self, position: Position, change: &Change, last: Revision) -> bool {
        let key = &change.kv.key;
        if change.kind != EventKind::Put {
            return false;
        }
        let Some(latest) = self.latest_change(key) else { return false };
        if latest.revision <= last { latest == position } else { self.written_at(key, latest, last) == Some(position) }
    }
}

/// CRC-32C, of sixteen bytes at a time.
static CRC: Crc<u32, Table<16>> = Crc::<u32, Table<16>>::new(&CRC_32_ISCSI);

/// A checksum that is being computed.
struct Checksum(Digest<'static, u32, Table<16>>);

impl Checksum {
    /// Goes on after bytes that have this checksum.
    fn after(checksum: u32) -> Self {
        // The library takes the register of the algorithm, in which the bits are inverted and reflected.
        Self(CRC.digest_with_initial((!checksum).reverse_bits()))
    }

    fn add(&mut self, bytes: &[u8]) {
        self.0.update(bytes);
    }

    /// Adds what etcd's database has for a change: its position, and the key in the encoding of its protocol.
    fn add_change(&mut self, Position { revision, index }: Position, kind: EventKind, kv: &KeyValue) {
        self.add(&revision.get().to_be_bytes());
        self.add(b"_");
        self.add(&u64::from(index).to_be_bytes());
        if kind == EventKind::Delete {
            self.add(b"t");
            return self.add_bytes(1, &kv.key);
        }
        self.add_bytes(1, &kv.key);
        self.add_number(2, kv.create_revision.get());
        self.add_number(3, kv.mod_revision.get());
        self.add_number(4, kv.version.get());
        self.add_bytes(5, &kv.value);
        self.add_number(6, kv.lease.get());
    }

    /// A field of a message: empty ones are left out.
    fn add_bytes(&mut self, field: u8, bytes: &Bytes) {
        if !bytes.is_empty() {
            self.add(&[(field << 3) | 2]);
            self.add(&varint(bytes.len().cast_signed() as i64));
            self.add(bytes);
        }
    }

    fn add_number(&mut self, field: u8, number: i64) {
        if number != 0 {
            self.add(&[field << 3]);
            self.add(&varint(number));
        }
    }
}

/// A number as etcd's protocol encodes it.
fn varint(number: i64) -> Vec<u8> {
    let mut writer = Writer::with_room(10);
    write_number(number, &mut writer);
    writer.into_bytes()
}
