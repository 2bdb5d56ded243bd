//! When each lease that a clock knows is due.
//!
//! Nobody tells a clock of revoked leases. So whenever the number of its leases has doubled, it reads those of the
//! store again, marks them, and forgets the others. It keeps about twice as many as there were at that time, at most.

use crate::answer::LeaseStatus;
use crate::number::{LeaseId, Renewal};
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::ops::Bound::{Excluded, Unbounded};
use core::time::Duration;

/// How often a lease is postponed after one renewal, at most. Otherwise it would never end in a cluster that is so slow
/// that it always seems to come back from an outage.
const GRACES_MAX: u8 = 3;
/// Fewer leases are not worth a sweep.
const SWEEP_MIN: usize = 1024;
/// No lease comes after this one.
const LAST: LeaseId = LeaseId::new(i64::MAX);

/// The leases, by their ids and by when they are due.
#[derive(Clone, Debug, Default)]
pub(super) struct Schedule {
    leases: BTreeMap<LeaseId, Timed>,
    order: BTreeSet<(Duration, LeaseId)>,
    sweep: Option<Sweep>,
    /// The fewest leases that there were since the last sweep.
    fewest: usize,
}

#[derive(Clone, Copy, Debug)]
struct Timed {
    renewal: Renewal,
    due: Duration,
    graces: u8,
    /// Whether the store has shown it since the last sweep began.
    is_marked: bool,
}

/// The renewals that a sweep has not read yet.
#[derive(Clone, Copy, Debug)]
struct Sweep {
    after: Renewal,
    last: Renewal,
}

impl Schedule {
    pub(super) fn is_empty(&self) -> bool {
        self.leases.is_empty()
    }

    /// When a lease is due, if this renewal or a later one is known.
    pub(super) fn due(&self, id: LeaseId, renewal: Renewal) -> Option<Duration> {
        self.leases.get(&id).filter(|lease| lease.renewal >= renewal).map(|lease| lease.due)
    }

    /// The first time after this one at which a lease is due.
    pub(super) fn due_after(&self, time: Duration) -> Option<Duration> {
        self.order.range((Excluded((time, LAST)), Unbounded)).next().map(|(due, _)| *due)
    }

    /// At most `most` of the leases that are due at `time`: half of them the first, and half the last. So a lease does
    /// not wait for a crowd before it, nor for ever for those after it.
    pub(super) fn expired(&self, time: Duration, most: usize) -> Vec<(LeaseId, Renewal)> {
        let mut due = self.order.range(..=(time, LAST));
        let mut taken: Vec<_> = due.by_ref().take(most / 2).collect();
        taken.extend(due.rev().take(most / 2));
        taken.into_iter().map(|(_, id)| (*id, self.leases[id].renewal)).collect()
    }

    /// Takes a new lease, or a new renewal of one.
    pub(super) fn insert(&mut self, id: LeaseId, renewal: Renewal, due: Duration) {
        if let Some(before) = self.leases.insert(id, Timed { renewal, due, graces: 0, is_marked: true }) {
            self.order.remove(&(before.due, id));
        }
        self.order.insert((due, id));
    }

    pub(super) fn remove(&mut self, id: LeaseId) {
        if let Some(lease) = self.leases.remove(&id) {
            self.order.remove(&(lease.due, id));
            self.fewest = self.fewest.min(self.leases.len());
        }
    }

    /// Makes the leases due at `time` that are due before.
    pub(super) fn postpone(&mut self, time: Duration) {
        for (id, lease) in self.leases.iter_mut().filter(|(_, lease)| lease.due < time && lease.graces < GRACES_MAX) {
            self.order.remove(&(lease.due, *id));
            (lease.due, lease.graces) = (time, lease.graces + 1);
            self.order.insert((time, *id));
        }
    }

    /// The renewal after which a sweep reads on, if one is in progress or begins now. `known` is the newest renewal.
    pub(super) fn sweep(&mut self, known: Renewal) -> Option<Renewal> {
        if self.sweep.is_none() && self.leases.len() >= SWEEP_MIN.max(2 * self.fewest) {
            self.leases.values_mut().for_each(|lease| lease.is_marked = false);
            self.sweep = Some(Sweep { after: Renewal::default(), last: known });
        }
        self.sweep.map(|sweep| sweep.after)
    }

    /// The sweep has found these leases in the store.
    pub(super) fn mark(&mut self, found: &[LeaseStatus]) {
        let Some(sweep) = &mut self.sweep else { return };
        for lease in found {
            self.leases.entry(lease.id).and_modify(|lease| lease.is_marked = true);
            sweep.after = lease.renewal;
        }
        if sweep.after >= sweep.last {
            self.end_sweep();
        }
    }

    /// Forgets the leases that the sweep has not found. One that was renewed meanwhile comes again with that renewal.
    pub(super) fn end_sweep(&mut self) {
        if self.sweep.take().is_some() {
            self.leases.retain(|_, lease| lease.is_marked);
            self.order.retain(|(_, id)| self.leases.contains_key(id));
            self.fewest = self.leases.len();
        }
    }
}
