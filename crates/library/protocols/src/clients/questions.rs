//! Questions to the service: what became of a request that waits here.
//!
//! Anybody who sends old requests makes a replica ask about each. The service performs one task after the other, and
//! decided batches must not wait behind questions, so only a few are asked at a time. Those that decide whether the
//! primary is suspected come first.
//!
//! Bounds: no more questions wait than requests.

use alloc::collections::{BTreeMap, VecDeque};
use synod_kernel::RequestKey;

/// Questions that the service has at once, at most.
const AT_ONCE: usize = 4;

/// What a question is asked for. Questions with an earlier variant are asked first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Purpose {
    /// A timer fired: if the request was not executed, the primary may be suspected.
    Blame,
    /// A request arrived: if it was executed before, there is nothing to do.
    Arrival,
}

/// The position of a question that was not asked yet: its purpose and its number.
type Turn = (Purpose, u64);

/// Questions, with numbers that grow as long as there are any.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Questions {
    /// The number of the last question that was put.
    next: u64,
    /// The numbers of the questions that the service has. It answers them in this order.
    asked: VecDeque<u64>,
    /// The questions that were not asked yet.
    later: BTreeMap<Turn, RequestKey>,
    /// The index of `later` by request. Each request has at most one question there.
    turns: BTreeMap<RequestKey, Turn>,
}

impl Questions {
    /// Queues a question about a request, in place of an earlier one that was not asked yet. Returns the question's
    /// number.
    pub(crate) fn put(&mut self, key: RequestKey, purpose: Purpose) -> u64 {
        self.forget(&key);
        self.next += 1;
        self.later.insert((purpose, self.next), key);
        self.turns.insert(key, (purpose, self.next));
        self.next
    }

    /// Drops the question about this request, unless the service has it already.
    pub(crate) fn forget(&mut self, key: &RequestKey) {
        if let Some(turn) = self.turns.remove(key) {
            self.later.remove(&turn);
        }
    }

    /// The request that the service is to be asked about now, unless it has [`AT_ONCE`] questions already.
    pub(crate) fn ask(&mut self) -> Option<RequestKey> {
        if self.asked.len() == AT_ONCE {
            return None;
        }
        let ((_, number), key) = self.later.pop_first()?;
        self.turns.remove(&key);
        self.asked.push_back(number);
        Some(key)
    }

    /// The service has answered. Returns the number of the question.
    pub(crate) fn answered(&mut self) -> u64 {
        let number = self.asked.pop_front().unwrap_or_default();
        if self.asked.is_empty() && self.later.is_empty() {
            // Without open questions the state should be the same, however many were asked before.
            self.next = 0;
        }
        number
    }
}

#[cfg(test)]
mod tests;
