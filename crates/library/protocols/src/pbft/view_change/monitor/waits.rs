//! The things that a backup waits for, in the order in which it has begun to wait.

use alloc::collections::BTreeMap;
use core::time::Duration;

/// The open waits for things of one kind, each with what is noted about it. By default that is when it has begun.
#[derive(Clone, Debug, Hash)]
pub(super) struct Waits<K, W = Duration> {
    /// The waits by a number that grows with each new one.
    in_order: BTreeMap<u64, (K, W)>,
    numbers: BTreeMap<K, u64>,
}

impl<K, W> Default for Waits<K, W> {
    fn default() -> Self {
        Self { in_order: BTreeMap::new(), numbers: BTreeMap::new() }
    }
}

impl<K: Copy + Ord, W: Copy> Waits<K, W> {
    /// Begins to wait for something. A wait that is open stays as it is, so no repetition restarts it.
    pub(super) fn begin(&mut self, key: K, wait: W) {
        if self.contains(key) {
            return;
        }
        let number = self.in_order.last_key_value().map_or(0, |(last, _)| last + 1);
        self.numbers.insert(key, number);
        self.in_order.insert(number, (key, wait));
    }

    /// Ends the wait for something, if it is open.
    pub(super) fn end(&mut self, key: K) {
        if let Some(number) = self.numbers.remove(&key) {
            self.in_order.remove(&number);
        }
    }

    /// Whether the wait for something is open.
    pub(super) fn contains(&self, key: K) -> bool {
        self.numbers.contains_key(&key)
    }

    /// What is noted about the wait for something, if it is open.
    pub(super) fn get(&self, key: K) -> Option<W> {
        let (_, wait) = self.in_order.get(self.numbers.get(&key)?)?;
        Some(*wait)
    }

    /// The wait that has begun first.
    pub(super) fn oldest(&self) -> Option<(K, W)> {
        self.in_order.values().next().copied()
    }

    /// The wait that has begun last.
    pub(super) fn newest(&self) -> Option<(K, W)> {
        self.in_order.values().next_back().copied()
    }

    /// What is noted about the waits, the newest first.
    pub(super) fn newest_first(&mut self) -> impl Iterator<Item = &mut W> {
        self.in_order.values_mut().rev().map(|(_, wait)| wait)
    }

    /// All that waits, in ascending order.
    pub(super) fn keys(&self) -> impl Iterator<Item = K> {
        self.numbers.keys().copied()
    }
}
