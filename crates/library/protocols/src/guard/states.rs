//! The states that replicas say they have, and when one of them may be fetched.
//!
//! The pieces of a state are checked against its root, but nothing proves the root. So a correct replica has to vouch
//! for the root. There is a correct one among f+1 replicas, and among fewer if some of the f faulty ones are
//! unreachable. The announcements of unreachable replicas do not count, so a liar gains nothing by seeming unreachable.
//!
//! In two cases a replica believes a single announcement:
//!
//! * It has accepted a value in that slot without learning what became of it. It may then be the only replica that can
//!   vouch for the state to others that lag more.
//! * It has lagged for a while, and no state has enough announcements. The others may be unable to reach each other.

use super::message::Hint;
use super::replica::{Guarded, Out, PaxosLike, Stance};
use crate::paxos::{self, Progress};
use alloc::collections::BTreeMap;
use synod_kernel::{Completion, Digest, ReplicaId, Seq, Target};

/// States remembered of each replica, at most: the latest. Replicas reach the same ones, and not at the same time.
pub(super) const STATES_MAX: usize = 8;

/// Status intervals for which a replica that lags, and makes no progress, waits for a second replica to vouch for a
/// state.
const STUCK_TIMEOUT: u32 = 32;

/// The states that peers have announced, and for how long this replica has waited for one that it can believe.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct States {
    announced: BTreeMap<ReplicaId, BTreeMap<Seq, Digest>>,
    /// The last slot that was executed here when the current status interval began.
    executed_before_interval: Seq,
    /// Consecutive status intervals in which this replica has executed nothing while enough peers were ahead, and no
    /// later state had enough announcements.
    stuck_intervals: u32,
}

impl States {
    /// A replica says that it has this state.
    pub(super) fn note_announced(&mut self, by: ReplicaId, seq: Seq, state: Digest) {
        let states = self.announced.entry(by).or_default();
        states.insert(seq, state);
        if states.len() > STATES_MAX {
            states.pop_first();
        }
    }

    /// Forgets the announcements of a replica that counts as faulty.
    pub(super) fn forget(&mut self, faulty: ReplicaId) {
        self.announced.remove(&faulty);
    }

    /// How many replicas announce a state beyond this sequence number.
    fn ahead_of(&self, ours: Seq) -> usize {
        self.announced.values().filter(|states| states.last_key_value().is_some_and(|(seq, _)| *seq > ours)).count()
    }

    /// Whether nothing was executed here in this status interval, although a peer announces a later state.
    fn stands_still(&self, executed: Seq) -> bool {
        executed == self.executed_before_interval && self.ahead_of(executed) > 0
    }

    /// A status interval has passed. `needed` is the number of announcements that make a state credible.
    pub(super) fn on_status_interval(&mut self, executed: Seq, needed: usize) {
        // Faulty replicas alone cannot make this replica seem to lag, and so lower its demands.
        let lags = self.ahead_of(executed) >= needed;
        let has_progressed = executed != self.executed_before_interval;
        // Fetching a credible state may take long, and is no reason to believe another one.
        let is_stuck = lags && !has_progressed && !self.has_credible_state_after(executed, needed);
        self.stuck_intervals = if is_stuck { self.stuck_intervals.saturating_add(1) } else { 0 };
        self.executed_before_interval = executed;
    }

    /// Whether `needed` replicas announce the same state beyond `executed`.
    fn has_credible_state_after(&self, executed: Seq, needed: usize) -> bool {
        let mut states = self.announced.values().flatten();
        states.any(|(&seq, &state)| seq > executed && self.announcers(seq, state) >= needed)
    }

    /// How many replicas announce this state.
    fn announcers(&self, seq: Seq, state: Digest) -> usize {
        self.announced.values().filter(|states| states.get(&seq) == Some(&state)).count()
    }

    /// The newest state that the replica `by` announces and that may be fetched. `is_accepted` says whether this
    /// replica has accepted a value in a slot.
    pub(super) fn vouched(
        &self,
        by: ReplicaId,
        needed: usize,
        is_accepted: impl Fn(Seq) -> bool,
    ) -> Option<(Seq, Digest)> {
        let is_stuck = self.stuck_intervals >= STUCK_TIMEOUT;
        for (&seq, &state) in self.announced.get(&by)?.iter().rev() {
            if is_stuck || self.announcers(seq, state) >= needed || is_accepted(seq) {
                return Some((seq, state));
            }
        }
        None
    }
}

impl<P: PaxosLike> Guarded<P> {
    /// Returns a peer's progress message without the claims that the core must not act on.
    pub(super) fn check_progress(&mut self, from: ReplicaId, mut progress: Progress) -> Progress {
        if self.stance == Stance::Trusting {
            return progress;
        }
        self.states.note_announced(from, progress.checkpoint, progress.state);
        self.forget_gone();
        // The core fetches any checkpoint that it hears of, so it hears only of one that enough replicas vouch for.
        let is_accepted = |seq| self.slots.has_vote(self.config.id(), seq);
        let vouched = self.states.vouched(from, self.announcers_needed(), is_accepted);
        let (checkpoint, state) = vouched.unwrap_or((Seq::default(), Digest::ZERO));
        progress.checkpoint = checkpoint;
        progress.state = state;
        // A higher ballot makes a leader resign, so a mention of it is checked like a *prepare* message.
        if let Some(ballot) = progress.ballot
            && self.ballots.admit(from, ballot, self.config.membership()).is_err()
        {
            progress.ballot = None;
            progress.leads = false;
        }
        progress
    }

    /// Forgets the announcements of replicas that are gone. Fewer announcements are needed without those replicas, so
    /// this has to come before any are counted.
    fn forget_gone(&mut self) {
        for id in self.config.membership().replicas() {
            if self.is_gone(id) {
                self.states.forget(id);
            }
        }
    }

    /// Whether another replica has used up one of the f faults: it is unreachable, or convicted.
    fn is_gone(&self, id: ReplicaId) -> bool {
        let is_away = self.presence.is_silent(id) || self.presence.is_deaf(id, self.config.membership());
        id != self.config.id() && (is_away || self.is_convicted(id))
    }

    /// How many of the replicas that are not gone have to announce a state, so that a correct one is among them.
    fn announcers_needed(&self) -> usize {
        let members = self.config.membership();
        let gone = members.replicas().filter(|id| self.is_gone(*id)).count();
        let faults_left = usize::from(members.tolerated()).saturating_sub(gone);
        faults_left + 1
    }

    /// A status interval has passed. A replica that lags and makes no progress finds out which peers hear it.
    pub(super) fn watch_states(&mut self, out: &mut Out<P>) {
        let executed = self.core.status().executed;
        if self.stance == Stance::Guarding && self.states.stands_still(executed) {
            for id in self.config.membership().replicas() {
                if id != self.config.id() {
                    self.presence.ask(id);
                }
            }
            // Any question would do that every replica answers.
            out.hint(Target::Others, Hint::Plain(paxos::Hint::AskLatest { nonce: 0 }));
        } else {
            self.presence.stop_asking();
        }
        self.forget_gone();
        self.states.on_status_interval(executed, self.announcers_needed());
    }

    /// Follows a state that the service has installed, and announces a checkpoint that it has made durable.
    pub(super) fn note_state(&mut self, completion: &Completion, out: &mut Out<P>) {
        match *completion {
            Completion::Installed { seq, .. } => self.slots.execute(seq, self.config.window()),
            Completion::CheckpointTaken { seq, state } => out.hint(Target::Others, Hint::Reached { seq, state }),
            Completion::Executed { .. }
            | Completion::Recalled { .. }
            | Completion::ChunkRead { .. }
            | Completion::TransferBegun { .. }
            | Completion::ChunkStored { .. }
            | Completion::RolledBack { .. } => {}
        }
    }
}

#[cfg(test)]
mod tests;
