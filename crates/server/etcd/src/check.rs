//! What makes an operation invalid whatever the state is, in the order in which etcd looks for it.

use crate::error::Error;
use crate::operation::{DeleteRangeRequest, Operation, PutRequest, RangeRequest, RequestOp, TxnRequest};
use crate::range::KeyRange;
use crate::{MAX_KEY_BYTES, MAX_RENEWALS, MAX_TTL, MAX_TXN_DEPTH, MAX_TXN_OPERATIONS, MAX_TXN_TOTAL};
use alloc::collections::{BTreeMap, BTreeSet};

impl Operation {
    /// Checks the limits. Clients can call this before they send the operation.
    pub fn check(&self) -> Result<(), Error> {
        match self {
            Self::Range(request) => request.check(),
            Self::Put(request) => request.check(),
            Self::DeleteRange(request) => request.check(),
            Self::Txn(request) => {
                request.check(MAX_TXN_OPERATIONS, MAX_TXN_DEPTH, &mut { MAX_TXN_TOTAL })?;
                written(&request.success)?;
                written(&request.failure).map(drop)
            }
            Self::LeaseGrant { ttl, .. } if *ttl > MAX_TTL => Err(Error::TtlTooLarge),
            Self::LeaseRenew { ids } if ids.len() > MAX_RENEWALS => Err(Error::TooManyRequests),
            Self::Events(request) => request.range.check(),
            Self::Auth(request) => request.check(),
            Self::Compact { .. }
            | Self::LeaseGrant { .. }
            | Self::LeaseRevoke { .. }
            | Self::LeaseRenew { .. }
            | Self::LeaseTimeToLive { .. }
            | Self::Leases { .. }
            | Self::LeaseExpired { .. }
            | Self::Status
            | Self::Hash(_)
            | Self::Alarm(_)
            | Self::HeldRange(_)
            | Self::LeaseKeys { .. }
            | Self::Sweep
            | Self::ReadableEvents(_)
            | Self::RetainedEvents(_)
            | Self::Gateways(_)
            | Self::Encryption(_) => Ok(()),
        }
    }
}

impl KeyRange {
    fn check(&self) -> Result<(), Error> {
        if self.key.is_empty() { Err(Error::EmptyKey) } else { Ok(()) }
    }
}

impl RangeRequest {
    fn check(&self) -> Result<(), Error> {
        self.range.check()
    }
}

impl DeleteRangeRequest {
    fn check(&self) -> Result<(), Error> {
        self.range.check()
    }
}

impl PutRequest {
    fn check(&self) -> Result<(), Error> {
        if self.key.is_empty() {
            Err(Error::EmptyKey)
        } else if self.ignore_value && !self.value.is_empty() {
            Err(Error::ValueProvided)
        } else if self.ignore_lease && self.lease.get() != 0 {
            Err(Error::LeaseProvided)
        } else if self.key.len() > MAX_KEY_BYTES {
            Err(Error::RequestTooLarge)
        } else {
            Ok(())
        }
    }
}

impl TxnRequest {
    /// `most` is what the transactions around this one have left of [`MAX_TXN_OPERATIONS`], and `left` what all before
    /// it have left of [`MAX_TXN_TOTAL`].
    fn check(&self, most: usize, depth: usize, left: &mut usize) -> Result<(), Error> {
        let Self { compare, success, failure } = self;
        let depth = depth.checked_sub(1).ok_or(Error::TooManyOperations)?;
        let longest = compare.len().max(success.len()).max(failure.len());
        let most = most.checked_sub(longest).ok_or(Error::TooManyOperations)?;
        *left = left.checked_sub(success.len() + failure.len()).ok_or(Error::TooManyOperations)?;
        for compare in compare {
            compare.range.check()?;
        }
        for operation in success.iter().chain(failure) {
            match operation {
                RequestOp::Empty => return Err(Error::KeyNotFound),
                RequestOp::Range(request) => request.check()?,
                RequestOp::Put(request) => request.check()?,
                RequestOp::DeleteRange(request) => request.check()?,
                RequestOp::Txn(request) => request.check(most, depth, left)?,
            }
        }
        Ok(())
    }
}

/// What a list of operations writes, unless it writes a key twice. Deletions may overlap.
///
/// As in etcd, two cases are not noticed, and carried out in order: a deletion of all keys from one on, and one in a
/// nested transaction behind the one that writes the key.
fn written(operations: &[RequestOp]) -> Result<(BTreeSet<&[u8]>, Deleted<'_>), Error> {
    let mut deleted = Deleted::default();
    let mut keys = BTreeSet::new();
    for operation in operations {
        if let RequestOp::DeleteRange(DeleteRangeRequest { range, .. }) = operation {
            deleted.add(range);
        }
    }
    for operation in operations {
        if let RequestOp::Txn(TxnRequest { success, failure, .. }) = operation {
            let (then, deleted_then) = written(success)?;
            let (otherwise, deleted_otherwise) = written(failure)?;
            // Only one of the two lists is carried out, so both may write a key.
            let either: BTreeSet<&[u8]> = then.union(&otherwise).copied().collect();
            for key in either {
                if deleted.contains(key) || !keys.insert(key) {
                    return Err(Error::DuplicateKey);
                }
            }
            deleted.join(deleted_then);
            deleted.join(deleted_otherwise);
        }
    }
    for operation in operations {
        if let RequestOp::Put(PutRequest { key, .. }) = operation
            && (deleted.contains(key) || !keys.insert(key))
        {
            return Err(Error::DuplicateKey);
        }
    }
    Ok((keys, deleted))
}

/// Deleted keys: single ones, and ranges that do not touch, each by its start.
#[derive(Default)]
struct Deleted<'a> {
    keys: BTreeSet<&'a [u8]>,
    ranges: BTreeMap<&'a [u8], &'a [u8]>,
}

impl<'a> Deleted<'a> {
    fn add(&mut self, range: &'a KeyRange) {
        if range.is_one() {
            self.keys.insert(&range.key);
        } else {
            self.add_range(&range.key, &range.range_end);
        }
    }

    fn add_range(&mut self, mut from: &'a [u8], mut to: &'a [u8]) {
        if from >= to {
            return;
        }
        while let Some((&start, &end)) = self.ranges.range(..=to).next_back().filter(|(_, end)| **end >= from) {
            self.ranges.remove(start);
            from = from.min(start);
            to = to.max(end);
        }
        self.ranges.insert(from, to);
    }

    fn join(&mut self, other: Self) {
        self.keys.extend(other.keys);
        for (from, to) in other.ranges {
            self.add_range(from, to);
        }
    }

    fn contains(&self, key: &[u8]) -> bool {
        self.keys.contains(key) || self.ranges.range(..=key).next_back().is_some_and(|(_, end)| key < *end)
    }
}
