//! The things that a backup waits for, in the order in which it has begun to wait.

use alloc::collections::BTreeMap;
use core::time::Duration;

/// The work of this many batches excuses a wait. At a correct primary that is not overloaded, a request comes after the
/// batch that is being executed and two that are under way, and then has a batch of its own.
const EXCUSING_BATCHES: u8 = 4;

/// One wait. Times are those of the clock of the view.
#[derive(Clone, Copy, Debug, Hash)]
pub(super) struct Wait {
    /// When it has begun.
    pub(super) since: Duration,
    /// The part of it that the work of the service explains. This puts lateness off, and never the limit.
    pub(super) excused: Duration,
    /// How many batches have added to that part.
    batches: u8,
    /// The count of the cluster's activities when a timer was last started for this wait.
    pub(super) activities_before_timer: Option<u64>,
}

/// The open waits for things of one kind.
#[derive(Clone, Debug, Hash)]
pub(super) struct Waits<K> {
    /// The waits by a number that grows with each new one.
    in_order: BTreeMap<u64, (K, Wait)>,
    numbers: BTreeMap<K, u64>,
}

impl<K> Default for Waits<K> {
    fn default() -> Self {
        Self { in_order: BTreeMap::new(), numbers: BTreeMap::new() }
    }
}

impl<K: Copy + Ord> Waits<K> {
    /// Begins to wait for something. A wait that is open stays as it is, so no repetition restarts it.
    pub(super) fn begin(&mut self, key: K, now: Duration) {
        if self.numbers.contains_key(&key) {
            return;
        }
        let number = self.in_order.last_key_value().map_or(0, |(last, _)| last + 1);
        self.numbers.insert(key, number);
        let wait = Wait { since: now, excused: Duration::ZERO, batches: 0, activities_before_timer: None };
        self.in_order.insert(number, (key, wait));
    }

    /// Ends the wait for something. Returns that wait if it was the oldest.
    pub(super) fn end(&mut self, key: K) -> Option<Wait> {
        let number = self.numbers.remove(&key)?;
        let (_, wait) = self.in_order.remove(&number)?;
        let was_oldest = self.in_order.first_key_value().is_none_or(|(first, _)| *first > number);
        was_oldest.then_some(wait)
    }

    /// The service has spent this time on a batch, which excuses the waits that have seen only few batches.
    pub(super) fn excuse(&mut self, time: Duration) {
        for (_, wait) in self.in_order.values_mut().rev() {
            if wait.batches == EXCUSING_BATCHES {
                // The earlier waits have seen at least as many.
                return;
            }
            wait.batches += 1;
            wait.excused += time;
        }
    }

    /// What has waited longest, and since when.
    pub(super) fn oldest(&self) -> Option<(K, Duration)> {
        self.in_order.values().next().map(|(key, wait)| (*key, wait.since))
    }

    /// The wait for something, if it is open.
    pub(super) fn get(&self, key: K) -> Option<Wait> {
        let (_, wait) = self.in_order.get(self.numbers.get(&key)?)?;
        Some(*wait)
    }

    /// A timer is started for this wait, after so many activities.
    pub(super) fn note_timer(&mut self, key: K, activities: u64) {
        let Some(number) = self.numbers.get(&key) else { return };
        if let Some((_, wait)) = self.in_order.get_mut(number) {
            wait.activities_before_timer = Some(activities);
        }
    }

    /// All that waits, in ascending order.
    pub(super) fn keys(&self) -> impl Iterator<Item = K> {
        self.numbers.keys().copied()
    }

    /// The last of these keys.
    pub(super) fn last_key(&self) -> Option<K> {
        self.numbers.keys().next_back().copied()
    }
}
