//! Which replicas can be reached.
//!
//! A replica that says nothing is away. So is one that speaks and does not hear: it neither catches up nor sends a
//! piece of its state. Only questions show that, and a replica asks them while it lags and gets nowhere.

use alloc::collections::BTreeMap;
use synod_kernel::{Membership, ReplicaId};

/// Status intervals after which a replica that says nothing is not waited for.
const THERE: u32 = 3;
/// Questions in a row, one in each status interval, that a replica may leave unanswered.
const UNANSWERED_MAX: u32 = 32;

/// When each replica was heard, and when it answered.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Presence {
    /// Status intervals since each replica was heard.
    silence: BTreeMap<ReplicaId, u32>,
    /// Status intervals since the start: whoever has not been heard for so long may be about to say something.
    uptime: u32,
    /// Questions since the last answer of each replica.
    unanswered: BTreeMap<ReplicaId, u32>,
}

impl Presence {
    /// A message has come.
    pub(super) fn hear(&mut self, from: ReplicaId) {
        self.silence.insert(from, 0);
    }

    /// A question goes out.
    pub(super) fn ask(&mut self, whom: ReplicaId) {
        let unanswered = self.unanswered.entry(whom).or_default();
        *unanswered = unanswered.saturating_add(1);
    }

    /// An answer has come.
    pub(super) fn hear_answer(&mut self, from: ReplicaId) {
        self.unanswered.remove(&from);
    }

    /// This replica has no more questions.
    pub(super) fn stop_asking(&mut self) {
        self.unanswered.clear();
    }

    /// A status interval has passed.
    pub(super) fn grow_old(&mut self) {
        self.uptime = self.uptime.saturating_add(1);
        self.silence.values_mut().for_each(|silence| *silence = silence.saturating_add(1));
    }

    /// Whether a replica was heard lately.
    pub(super) fn is_there(&self, id: ReplicaId) -> bool {
        self.silence.get(&id).is_some_and(|silence| *silence < THERE)
    }

    /// Whether a replica has had time to speak, and said nothing.
    pub(super) fn is_silent(&self, id: ReplicaId) -> bool {
        self.silence.get(&id).copied().unwrap_or(self.uptime) >= THERE
    }

    /// Whether a replica does not hear. If more than f seem not to, it is the questions that do not get out.
    pub(super) fn is_deaf(&self, id: ReplicaId, members: &Membership) -> bool {
        let is_overdue = |unanswered: &&u32| **unanswered > UNANSWERED_MAX;
        self.unanswered.get(&id).filter(is_overdue).is_some()
            && self.unanswered.values().filter(is_overdue).count() <= usize::from(members.tolerated())
    }
}
