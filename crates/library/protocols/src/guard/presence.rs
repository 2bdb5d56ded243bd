//! Which replicas can be reached.
//!
//! A peer that sends nothing is *silent*. A peer that sends but does not receive is *deaf*: it neither catches up nor
//! sends a piece of its state. Only unanswered questions reveal a deaf peer, and a replica asks such questions while it
//! lags and makes no progress.

use alloc::collections::BTreeMap;
use synod_kernel::{Membership, ReplicaId};

/// Status intervals after which a replica that says nothing is not waited for.
const SILENT_AFTER: u32 = 3;
/// Questions in a row, one in each status interval, that a replica may leave unanswered.
const UNANSWERED_MAX: u32 = 32;

/// When each replica was heard, and when it answered.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Presence {
    /// Status intervals since each replica was heard.
    silence: BTreeMap<ReplicaId, u32>,
    /// Status intervals since the start, which is the silence of a replica that was never heard.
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
    pub(super) fn on_status_interval(&mut self) {
        self.uptime = self.uptime.saturating_add(1);
        for silence in self.silence.values_mut() {
            *silence = silence.saturating_add(1);
        }
    }

    /// Whether a replica was heard lately.
    pub(super) fn is_reachable(&self, id: ReplicaId) -> bool {
        self.silence.get(&id).is_some_and(|silence| *silence < SILENT_AFTER)
    }

    /// Whether a replica has had time to speak, and said nothing.
    pub(super) fn is_silent(&self, id: ReplicaId) -> bool {
        self.silence.get(&id).copied().unwrap_or(self.uptime) >= SILENT_AFTER
    }

    /// Whether a replica has left too many questions unanswered.
    pub(super) fn is_deaf(&self, id: ReplicaId, members: &Membership) -> bool {
        let unanswered = self.unanswered.get(&id).copied().unwrap_or_default();
        if unanswered <= UNANSWERED_MAX {
            return false;
        }
        // If more than f replicas seem to be deaf, the fault is ours: the questions do not get out.
        let overdue = self.unanswered.values().filter(|unanswered| **unanswered > UNANSWERED_MAX).count();
        overdue <= usize::from(members.tolerated())
    }
}
