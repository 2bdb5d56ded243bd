//! Reads that may be stale, for which f+1 replicas are enough.
//!
//! One of f+1 replicas that give the same result is correct, and it shows only states that nothing can undo. So the
//! result was true once. Nothing bounds its age, and a later read may show an earlier state.

use super::{Seen, Shown};
use alloc::collections::BTreeMap;
use bytes::Bytes;
use core::ops::ControlFlow;
use synod_kernel::{Digest, Membership, ReplicaId};

/// What replicas have told of one operation, when all were asked for its whole result in [`NEWEST`](super::NEWEST).
#[derive(Clone, Debug)]
pub struct StaleReading {
    members: Membership,
    told: BTreeMap<ReplicaId, Option<Digest>>,
}

impl StaleReading {
    /// Nothing is told yet.
    pub fn new(members: Membership) -> Self {
        Self { members, told: BTreeMap::new() }
    }

    /// A replica answers, on a channel that proves who it is. Ends with a result that f+1 have given, or with none if
    /// all have answered and there is no such result.
    pub fn hear(&mut self, from: ReplicaId, seen: Option<Seen>) -> ControlFlow<Option<Bytes>> {
        let result = seen.and_then(|seen| match &seen.results[..] {
            [Shown::Whole(result)] => Some(result.clone()),
            _ => None,
        });
        let digest = result.as_deref().map(Shown::digest_of);
        self.told.entry(from).or_insert(digest);
        if digest.is_some() && self.told.values().filter(|told| **told == digest).count() >= self.members.weak() {
            ControlFlow::Break(result)
        } else if self.told.len() == usize::from(self.members.size()) {
            ControlFlow::Break(None)
        } else {
            ControlFlow::Continue(())
        }
    }
}
