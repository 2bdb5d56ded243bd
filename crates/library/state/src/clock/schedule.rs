//! When each timer that a clock knows is due.
//!
//! Nobody tells a clock of cancelled timers. So whenever the number of its timers has doubled, it reads those of the
//! service again, marks them, and forgets the others. It keeps about twice as many as there were at that time, at most.

use super::{Listed, Renewal, TimerId};
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::ops::Bound::{Excluded, Unbounded};
use core::time::Duration;

/// How often a timer is postponed after one renewal, at most. Otherwise it would never end in a cluster that is so slow
/// that it always seems to come back from an outage.
const GRACES_MAX: u8 = 3;
/// Fewer timers are not worth a sweep.
const SWEEP_MIN: usize = 1024;
/// No timer comes after this one.
const LAST: TimerId = TimerId(u64::MAX);

/// The timers, by their ids and by when they are due.
#[derive(Clone, Debug, Default)]
pub(super) struct Schedule {
    timers: BTreeMap<TimerId, Timed>,
    order: BTreeSet<(Duration, TimerId)>,
    sweep: Option<Sweep>,
    /// The fewest timers that there were since the last sweep.
    fewest: usize,
}

#[derive(Clone, Copy, Debug)]
struct Timed {
    renewal: Renewal,
    due: Duration,
    graces: u8,
    /// Whether the service has shown it since the last sweep began.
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
        self.timers.is_empty()
    }

    /// When a timer is due, if this renewal or a later one is known.
    pub(super) fn due(&self, id: TimerId, renewal: Renewal) -> Option<Duration> {
        self.timers.get(&id).filter(|timer| timer.renewal >= renewal).map(|timer| timer.due)
    }

    /// The first time after this one at which a timer is due.
    pub(super) fn due_after(&self, time: Duration) -> Option<Duration> {
        self.order.range((Excluded((time, LAST)), Unbounded)).next().map(|(due, _)| *due)
    }

    /// At most `most` of the timers that are due at `time`: half of them the first, and half the last. So a timer does
    /// not wait for a crowd before it, nor for ever for those after it.
    pub(super) fn expired(&self, time: Duration, most: usize) -> Vec<(TimerId, Renewal)> {
        let mut due = self.order.range(..=(time, LAST));
        let mut taken: Vec<_> = due.by_ref().take(most / 2).collect();
        taken.extend(due.rev().take(most / 2));
        taken.into_iter().map(|(_, id)| (*id, self.timers[id].renewal)).collect()
    }

    /// Takes a new timer, or a new renewal of one.
    pub(super) fn insert(&mut self, id: TimerId, renewal: Renewal, due: Duration) {
        if let Some(before) = self.timers.insert(id, Timed { renewal, due, graces: 0, is_marked: true }) {
            self.order.remove(&(before.due, id));
        }
        self.order.insert((due, id));
    }

    pub(super) fn remove(&mut self, id: TimerId) {
        if let Some(timer) = self.timers.remove(&id) {
            self.order.remove(&(timer.due, id));
            self.fewest = self.fewest.min(self.timers.len());
        }
    }

    /// Makes the timers due at `time` that are due before.
    pub(super) fn postpone(&mut self, time: Duration) {
        for (id, timer) in self.timers.iter_mut().filter(|(_, timer)| timer.due < time && timer.graces < GRACES_MAX) {
            self.order.remove(&(timer.due, *id));
            timer.due = time;
            timer.graces += 1;
            self.order.insert((time, *id));
        }
    }

    /// The renewal after which a sweep reads on, if one is in progress or begins now. `known` is the newest renewal.
    pub(super) fn sweep(&mut self, known: Renewal) -> Option<Renewal> {
        if self.sweep.is_none() && self.timers.len() >= SWEEP_MIN.max(2 * self.fewest) {
            for timer in self.timers.values_mut() {
                timer.is_marked = false;
            }
            self.sweep = Some(Sweep { after: Renewal::default(), last: known });
        }
        self.sweep.map(|sweep| sweep.after)
    }

    /// The sweep has found these timers in the service.
    pub(super) fn mark(&mut self, found: &[Listed]) {
        let Some(sweep) = &mut self.sweep else { return };
        for timer in found {
            self.timers.entry(timer.id).and_modify(|timer| timer.is_marked = true);
            sweep.after = timer.renewal;
        }
        if sweep.after >= sweep.last {
            self.end_sweep();
        }
    }

    /// Forgets the timers that the sweep has not found. One that was renewed meanwhile comes again with that renewal.
    pub(super) fn end_sweep(&mut self) {
        if self.sweep.take().is_some() {
            self.timers.retain(|_, timer| timer.is_marked);
            self.order.retain(|(_, id)| self.timers.contains_key(id));
            self.fewest = self.timers.len();
        }
    }
}
