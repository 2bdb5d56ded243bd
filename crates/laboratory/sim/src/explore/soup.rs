//! The messages sent so far, and what corrupted replicas can add to them. Each may arrive at any time.
//!
//! Messages are never removed from a soup. A message that was lost or delayed is one that has not arrived yet, and one
//! that arrives twice is covered as well.

use super::intern::Interned;
use super::plan::Plan;
use std::collections::HashMap;
use synod_kernel::ReplicaId;
use synod_kernel::process::{Message, Process, Target};

/// A message with its sender and receivers.
#[derive(Clone, Debug, Hash)]
pub(super) struct Utterance<P: Process> {
    pub(super) from: ReplicaId,
    pub(super) to: Target,
    pub(super) message: Message<P>,
}

impl<P: Process> Utterance<P> {
    fn is_for(&self, at: ReplicaId) -> bool {
        self.from != at && (self.to == Target::Others || self.to == Target::One(at))
    }
}

/// Every message and every set of messages that ever occurred.
pub(super) struct Soups<P: Process> {
    utterances: Interned<Utterance<P>>,
    soups: Interned<Box<[u32]>>,
    /// What may arrive at each replica from a soup, by the soup's number.
    arrivals: Vec<Vec<Box<[u32]>>>,
    /// The union of two sets of messages, by their numbers.
    joined: HashMap<(u32, u32), u32>,
}

/// The number of the empty set.
pub(super) const NOTHING: u32 = 0;

impl<P: Process> Soups<P> {
    pub(super) fn new(plan: &impl Plan<Process = P>) -> Self {
        let mut soups = Self {
            utterances: Interned::default(),
            soups: Interned::default(),
            arrivals: Vec::new(),
            joined: HashMap::new(),
        };
        soups.set_of(Vec::new(), plan);
        soups
    }

    /// The number of the set of these messages.
    pub(super) fn set(
        &mut self,
        from: ReplicaId,
        said: Vec<(Target, Message<P>)>,
        plan: &impl Plan<Process = P>,
    ) -> u32 {
        let carried = said.into_iter().filter(|(_, message)| plan.carries(message));
        let numbers: Vec<u32> =
            carried.map(|(to, message)| self.utterances.intern(Utterance { from, to, message }).0).collect();
        self.set_of(numbers, plan)
    }

    /// The number of the union of two sets.
    pub(super) fn join(&mut self, soup: u32, added: u32, plan: &impl Plan<Process = P>) -> u32 {
        if added == NOTHING {
            return soup;
        }
        if let Some(&known) = self.joined.get(&(soup, added)) {
            return known;
        }
        let both = self.soups.get(soup).iter().chain(self.soups.get(added)).copied().collect();
        let number = self.set_of(both, plan);
        self.joined.insert((soup, added), number);
        number
    }

    fn set_of(&mut self, mut numbers: Vec<u32>, plan: &impl Plan<Process = P>) -> u32 {
        numbers.sort_unstable();
        numbers.dedup();
        let (number, is_new) = self.soups.intern(numbers.into_boxed_slice());
        if is_new {
            let arrivals = self.arrivals_of(number, plan);
            self.arrivals.push(arrivals);
        }
        number
    }

    /// What may arrive at each replica: what honest replicas sent there, and all that corrupted replicas can send by
    /// now.
    fn arrivals_of(&mut self, soup: u32, plan: &impl Plan<Process = P>) -> Vec<Box<[u32]>> {
        let mut lies = Vec::new();
        {
            let heard = self.soups.get(soup).iter().map(|&number| self.utterances.get(number));
            let mut heard = heard.map(|Utterance { from, message, .. }| (*from, message));
            plan.lies(&mut heard, &mut |from, message| lies.push(Utterance { from, to: Target::Others, message }));
        }
        let lies: Vec<u32> = lies.into_iter().map(|lie| self.utterances.intern(lie).0).collect();
        let honest = self.soups.get(soup);
        let of = |at: ReplicaId| {
            let all = honest.iter().chain(&lies).copied();
            let mut numbers: Vec<u32> = all.filter(|&number| self.utterances.get(number).is_for(at)).collect();
            numbers.sort_unstable();
            numbers.dedup();
            numbers.into_boxed_slice()
        };
        plan.membership().replicas().map(of).collect()
    }

    /// What may arrive at a replica.
    pub(super) fn arrivals(&self, soup: u32, at: ReplicaId) -> &[u32] {
        &self.arrivals[soup as usize][at.index()]
    }

    pub(super) fn utterance(&self, number: u32) -> &Utterance<P> {
        self.utterances.get(number)
    }

    /// The number of distinct messages and of distinct sets.
    pub(super) fn sizes(&self) -> (usize, usize) {
        (self.utterances.count(), self.soups.count())
    }
}
