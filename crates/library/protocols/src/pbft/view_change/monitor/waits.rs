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
        self.in_order.insert(number, (key, Wait { since: now, excused: Duration::ZERO, batches: 0 }));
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

    /// Since when something waits, if it does.
    pub(super) fn since(&self, key: K) -> Option<Duration> {
        let (_, wait) = self.in_order.get(self.numbers.get(&key)?)?;
        Some(wait.since)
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
