//! How much one operation may do.
//!
//! A transaction or deletion is atomic, so all other clients wait for it. It may be large, but a client gets only
//! little more than one large operation in a batch: a request has up to a thousand operations, and a transaction that
//! is refused at its end can be repeated for nothing. Further large operations are [postponed](Error::Postponed).

use crate::error::Error;
use crate::{MAX_CHANGES, MAX_COUNTED, MAX_TXN_VISITED, MAX_VISITED, USUAL_CHANGES};
use synod_kernel::rulebook::{Operations, Rulebook};

/// The work to look at a key. The unit is the work to count a key.
pub(super) const VISIT: usize = MAX_COUNTED / MAX_VISITED;
/// To sort so many bytes of values is as much work as to look at a key.
pub(super) const RANKED_BYTES: usize = 1 << 10;
/// Reading this many bytes of a value is as much work as looking at a key.
pub(super) const READ_BYTES: usize = 8 << 10;
/// The work to change a key.
pub(super) const CHANGE: usize = 5 * VISIT;
/// The work for a client in a batch from which on its large operations are postponed.
const SHARE: u64 = 250_000 * VISIT as u64;

/// Which limits an operation has.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Allowance {
    /// The operation is one of the key-value store, or the store is at a level without large operations.
    Small,
    /// The client has had its share of this batch.
    Spent,
    /// The operation was not ordered. It has no share, and whatever it writes is thrown away with its answer.
    Unordered,
    /// The operation may be large.
    Large,
}

impl Allowance {
    /// That of a client for which so much work was done in this batch.
    pub(super) fn of(rules: Rulebook, work: u64) -> Self {
        match rules.operations {
            Operations::Large => Self::after(work),
            Operations::Legacy => Self::Small,
        }
    }

    /// The same where operations may be large.
    pub(super) fn after(work: u64) -> Self {
        if work == u64::MAX {
            Self::Unordered
        } else if work >= SHARE {
            Self::Spent
        } else {
            Self::Large
        }
    }

    /// How many keys the operation may change.
    pub(super) fn changes(self) -> usize {
        if self == Self::Large { MAX_CHANGES } else { USUAL_CHANGES }
    }

    /// How many keys a transaction may count.
    pub(super) fn visits(self) -> usize {
        if self == Self::Large { MAX_TXN_VISITED * VISIT } else { MAX_COUNTED }
    }

    /// How many keys a lease may have.
    pub(super) fn lease_keys(self) -> usize {
        if self == Self::Small { USUAL_CHANGES } else { MAX_CHANGES }
    }

    /// The refusal of an operation that would do more.
    pub(super) fn exceeded(self) -> Error {
        if matches!(self, Self::Spent | Self::Unordered) { Error::Postponed } else { Error::RequestTooLarge }
    }
}
