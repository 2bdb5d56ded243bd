//! A limit on the state of a store, at which all replicas refuse writes together.
//!
//! Replicas with different limits would compute different states. So the limit is a part of the service's name in the
//! descriptor, such as `etcd/quota-8GiB`, and a program that does not know it refuses to start.

use bytes::Bytes;
use std::fmt;
use std::str::FromStr;
use synod_etcd::{Answer, Error, Request, Revision};
use synod_kernel::Encode;
use synod_kernel::plain;
use synod_kv::{KeyValueStore, Operation};
use synod_state::{Context, Space, StateMachine};

/// Bytes that the state of a store may take: a whole number of mebibytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Quota(u32);

impl Quota {
    /// What the name `etcd` stands for.
    pub const OF_ETCD: Self = Self(2 << 10);

    /// The smallest quota that has room for so many bytes. None if there is no such quota, or if no byte needs room.
    pub fn of_at_least(bytes: u64) -> Option<Self> {
        u32::try_from(bytes.div_ceil(1 << 20)).ok().filter(|mebibytes| *mebibytes > 0).map(Self)
    }

    /// The quota in bytes.
    pub fn bytes(self) -> u64 {
        u64::from(self.0) << 20
    }
}

/// Reads the quota in the name of a service. All releases have to accept the same names.
impl FromStr for Quota {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let read = |unit, mebibytes| text.strip_suffix(unit)?.trim().parse::<u32>().ok()?.checked_mul(mebibytes);
        let mebibytes = read("MiB", 1).or_else(|| read("GiB", 1 << 10)).filter(|mebibytes| *mebibytes > 0);
        mebibytes.map(Self).ok_or("write a whole number above 0 and MiB or GiB, such as 512MiB")
    }
}

impl fmt::Display for Quota {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.is_multiple_of(1 << 10) { write!(f, "{}GiB", self.0 >> 10) } else { write!(f, "{}MiB", self.0) }
    }
}

/// The operation that asks a store for its size.
pub fn status_question() -> Bytes {
    Request::from(synod_etcd::Operation::Status).to_bytes().into()
}

/// The key-value store with a quota. It tells its size, and refuses, in the words of etcd's data model: the answers of
/// the key-value store have none for that.
pub(crate) struct LimitedStore(pub(crate) Quota);

/// Where it counts its bytes: behind all entries of the store.
pub(crate) const USED: &[u8] = &[u8::MAX];
/// Bytes that a key takes in memory besides itself and its value, roughly.
const ENTRY_BYTES: u64 = 200;

impl LimitedStore {
    /// Counts the bytes of a key-value store that gets a quota.
    pub(crate) fn count_bytes(space: &mut Space<'_>) {
        let (_, keys) = synod_kv::contents(space);
        let used: u64 = keys.map(|kv| (kv.key.len() + kv.value.len()) as u64 + ENTRY_BYTES).sum();
        space.set(USED, &used.to_bytes());
    }

    /// Removes that count from a key-value store that loses its quota.
    pub(crate) fn forget_bytes(space: &mut Space<'_>) {
        space.remove(USED);
    }

    /// Applies an operation, and counts the bytes that it adds or frees.
    pub(crate) fn apply(&self, space: &mut Space<'_>, context: &Context, operation: &Bytes) -> Bytes {
        let used: u64 = space.get(USED).map_or(0, |used| plain::decode(used.clone()).expect("written below"));
        let key = match Operation::parse(operation) {
            Ok(parsed) if parsed.may_grow() && used >= self.0.bytes() => {
                return Answer::Refused(Error::NoSpace).to_bytes().into();
            }
            Ok(Operation::Put { key, .. } | Operation::CompareAndSwap { key, .. } | Operation::Delete { key }) => key,
            Err(_) if *operation == status_question() => {
                let revision = Revision::default();
                let quota = self.0.bytes();
                let status = Answer::Status { revision, compact_revision: revision, bytes: used, quota, unswept: 0 };
                let status = Some(status.to_bytes()).filter(|status| status.len() <= context.room);
                return status.unwrap_or_else(|| Answer::Refused(Error::AnswerTooLarge).to_bytes()).into();
            }
            Ok(Operation::Get { .. } | Operation::Range { .. }) | Err(_) => {
                return KeyValueStore.apply(space, context, operation);
            }
        };
        let size = |space: &Space<'_>| KeyValueStore::size_of(space, &key).map_or(0, |size| size as u64 + ENTRY_BYTES);
        let before = size(space);
        let answer = KeyValueStore.apply(space, context, operation);
        let after = size(space);
        if after != before {
            space.set(USED, &(used + after - before).to_bytes());
        }
        answer
    }
}
