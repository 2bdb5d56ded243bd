//! What the replicas say about the suspension of this client.
//!
//! Replicas drop the large requests of a suspended client. They cannot refuse them, because only the agreed order can
//! promise that a request will never be executed. So they tell the client beforehand, and it does not send them.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use synod_kernel::{Membership, ReplicaId};

/// Whether each replica has said on its latest connection that the client is suspended. Clones share that.
#[derive(Clone, Debug)]
pub(super) struct Suspension {
    said: Arc<[AtomicBool]>,
    strong_quorum: usize,
}

impl Suspension {
    pub(super) fn new(members: &Membership) -> Self {
        Self { said: members.replicas().map(|_| AtomicBool::new(false)).collect(), strong_quorum: members.strong() }
    }

    pub(super) fn hear(&self, from: ReplicaId, is_suspended: bool) {
        self.said[from.index()].store(is_suspended, Ordering::Relaxed);
    }

    /// It takes a strong quorum, so that faulty and lagging replicas cannot prolong a suspension together.
    pub(super) fn is_active(&self) -> bool {
        self.said.iter().filter(|said| said.load(Ordering::Relaxed)).count() >= self.strong_quorum
    }
}
