//! What replicas tell a client of changes of the state, so that it need not ask all the time.
//!
//! A replica that was asked tells the number of the last batch that may have changed the state, at once and after each
//! change. Nothing of that is signed or believed: it is a reason to ask. Of all replicas' numbers the (f+1)-th highest
//! counts. A correct replica has executed that far, so f faulty replicas cannot make a client ask without end. If a
//! strong quorum tells, f+1 of them are correct, so f faulty replicas cannot keep a change secret either.

use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use synod_kernel::frame::{Empty, Frame, Header};
use synod_kernel::{Membership, ReplicaId, Seq};
use synod_net::transport::{Connectivity, SendQueue, Weight};
use tokio::sync::watch;

/// What the replicas have told. Clones share it.
#[derive(Clone, Debug)]
pub(super) struct Changes {
    header: Header,
    membership: Membership,
    is_wanted: Arc<AtomicBool>,
    /// The number of each replica that has told one on its present connection.
    told: watch::Sender<BTreeMap<ReplicaId, Seq>>,
}

impl Changes {
    /// Nothing is asked for until [`Changes::want`] is called.
    pub(super) fn new(header: Header, membership: Membership) -> Self {
        Self { header, membership, is_wanted: Arc::default(), told: watch::Sender::default() }
    }

    /// Whether replicas are asked.
    pub(super) fn is_wanted(&self) -> bool {
        self.is_wanted.load(Ordering::Acquire)
    }

    /// Asks on these connections, and on all later ones.
    pub(super) fn want<'a>(&self, connections: impl IntoIterator<Item = &'a SendQueue>) {
        if !self.is_wanted.swap(true, Ordering::AcqRel) {
            for queue in connections {
                self.ask(queue);
            }
        }
    }

    fn ask(&self, queue: &SendQueue) {
        queue.push(Bytes::from(self.header.frame(Frame::Follow, &Empty)), Weight::Essential);
    }

    /// A connection came up. The replica may run another release than before.
    pub(super) fn on_up(&self, replica: ReplicaId, queue: &SendQueue) {
        self.told.send_if_modified(|told| told.remove(&replica).is_some());
        if self.is_wanted() {
            self.ask(queue);
        }
    }

    /// A replica has told of a change.
    pub(super) fn hear(&self, from: ReplicaId, seq: Seq) {
        self.told.send_if_modified(|told| told.insert(from, seq) != Some(seq));
    }

    /// Whether so many of the connected replicas tell that faulty replicas cannot keep a change secret.
    pub(super) fn is_complete(&self, connectivity: &Connectivity) -> bool {
        let told = self.told.borrow();
        told.keys().filter(|id| connectivity.is_outbound(**id)).count() >= self.membership.strong()
    }

    /// Waits until the state may have changed in the batch `since` or a later one. Cancel-safe.
    pub(super) async fn since(&self, since: Seq) {
        let mut told = self.told.subscribe();
        // Fails only if the sender is gone, and `self` holds it.
        let _ = told.wait_for(|told| vouched(told, &self.membership).is_some_and(|seq| seq >= since)).await;
    }
}

/// The highest number that a correct replica has reached for certain.
fn vouched(told: &BTreeMap<ReplicaId, Seq>, membership: &Membership) -> Option<Seq> {
    let mut numbers: Vec<Seq> = told.values().copied().collect();
    numbers.sort_unstable();
    numbers.into_iter().rev().nth(membership.weak() - 1)
}

#[cfg(test)]
mod tests;
