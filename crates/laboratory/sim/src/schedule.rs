//! What is pending in a run, in the order of virtual time.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};

/// Pending actions in the order of virtual time; those of one time in the order they were planned.
///
/// The heap holds indices, because actions are large and would be moved many times.
#[derive(Clone, Debug)]
pub struct Schedule<A> {
    pending: BinaryHeap<Reverse<Pending>>,
    slots: Vec<Option<A>>,
    free: Vec<usize>,
    planned: u64,
    /// The number of the action that was taken last. Actions are numbered as they are planned, from 1.
    taken: u64,
}

/// When a pending action is due, and where it is kept. The order of the fields is the order of the schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Pending {
    at: u64,
    /// Actions are numbered as they are planned, from 1.
    number: u64,
    /// The index of the action in the slots.
    slot: usize,
}

impl<A> Default for Schedule<A> {
    fn default() -> Self {
        Self { pending: BinaryHeap::new(), slots: Vec::new(), free: Vec::new(), planned: 0, taken: 0 }
    }
}

impl<A> Schedule<A> {
    /// Plans an action for this time.
    pub fn plan(&mut self, at: u64, action: A) {
        self.planned += 1;
        let slot = self.free.pop().unwrap_or_else(|| {
            self.slots.push(None);
            self.slots.len() - 1
        });
        self.slots[slot] = Some(action);
        self.pending.push(Reverse(Pending { at, number: self.planned, slot }));
    }

    /// Removes the earliest action, and returns it with its time.
    pub fn take_next(&mut self) -> Option<(u64, A)> {
        let Reverse(planned) = self.pending.pop()?;
        self.take_out(planned)
    }

    /// Removes an action from its slot, which is free then.
    fn take_out(&mut self, Pending { at, number, slot }: Pending) -> Option<(u64, A)> {
        self.taken = number;
        self.free.push(slot);
        self.slots[slot].take().map(|action| (at, action))
    }

    /// Everything pending, with its time, in no particular order.
    pub fn actions(&self) -> impl Iterator<Item = (u64, &A)> {
        self.pending.iter().filter_map(|&Reverse(Pending { at, slot, .. })| Some((at, self.slots[slot].as_ref()?)))
    }

    /// Removes the earliest action that `is_meant`, and returns it with its time.
    pub fn take_first(&mut self, is_meant: impl Fn(u64, &A) -> bool) -> Option<(u64, A)> {
        let is_it = |at, slot: usize| self.slots[slot].as_ref().is_some_and(|action| is_meant(at, action));
        let meant = self.pending.iter().map(|planned| planned.0).filter(|&Pending { at, slot, .. }| is_it(at, slot));
        let first = meant.min()?;
        self.pending.retain(|planned| planned.0 != first);
        self.take_out(first)
    }

    /// Everything pending, with its time, the earliest first.
    pub fn in_order(&self) -> Vec<(u64, &A)> {
        let mut all: Vec<Pending> = self.pending.iter().map(|planned| planned.0).collect();
        all.sort_unstable();
        all.into_iter().filter_map(|Pending { at, slot, .. }| Some((at, self.slots[slot].as_ref()?))).collect()
    }

    /// Everything pending, by its number.
    pub(crate) fn numbered(&self) -> BTreeMap<u64, &A> {
        self.pending
            .iter()
            .filter_map(|&Reverse(Pending { number, slot, .. })| Some((number, self.slots[slot].as_ref()?)))
            .collect()
    }

    /// The numbers of the action that was taken last, and of the action that was planned last.
    pub(crate) fn last(&self) -> (u64, u64) {
        (self.taken, self.planned)
    }

    /// How many actions are pending.
    pub fn len(&self) -> usize {
        self.pending.len()
    }

    /// Whether nothing is pending.
    pub fn is_empty(&self) -> bool {
        self.pending.is_empty()
    }
}
