//! The states that replicas say they have, and when one of them may be fetched.
//!
//! The pieces of a state are checked against its root, and nothing proves the root. So a correct replica has to vouch
//! for it: there is one among f+1, and among fewer if some of the f faulty ones are unreachable. What those said does
//! not count, so a liar gains nothing by seeming unreachable. Two replicas have to believe less: one that accepted
//! something in a slot without learning what became of it, because it may be the only one that can vouch for the state
//! to others that lag more; and one that lags for a while and hears of no state from enough, because the others may be
//! unable to reach each other.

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

/// What each replica said.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct States {
    told: BTreeMap<ReplicaId, BTreeMap<Seq, Digest>>,
    /// What was executed here when the last status interval ended, and how many have ended there while others were
    /// ahead, and no state beyond had enough to tell of it.
    stuck: (Seq, u32),
}

impl States {
    /// A replica says that it has this state.
    pub(super) fn tell(&mut self, by: ReplicaId, seq: Seq, state: Digest) {
        let told = self.told.entry(by).or_default();
        told.insert(seq, state);
        if told.len() > STATES_MAX {
            told.pop_first();
        }
    }

    /// Forgets what a replica said that counts as faulty.
    pub(super) fn forget(&mut self, faulty: ReplicaId) {
        self.told.remove(&faulty);
    }

    /// How many replicas announce a state beyond this sequence number.
    fn ahead_of(&self, ours: Seq) -> usize {
        self.told.values().filter(|told| told.last_key_value().is_some_and(|(seq, _)| *seq > ours)).count()
    }

    /// Whether nothing was executed here in this status interval, although somebody says that there is more.
    fn stands_still(&self, executed: Seq) -> bool {
        executed == self.stuck.0 && self.ahead_of(executed) > 0
    }

    /// A status interval has passed. So much is executed here, and so many are to be believed.
    pub(super) fn grow_old(&mut self, executed: Seq, needed: usize) {
        let lags = self.ahead_of(executed) >= needed;
        let mut states = self.told.values().flatten().filter(|(seq, _)| **seq > executed);
        let is_stuck =
            lags && executed == self.stuck.0 && !states.any(|(seq, state)| self.words(*seq, *state) >= needed);
        self.stuck = (executed, if is_stuck { self.stuck.1.saturating_add(1) } else { 0 });
    }

    /// How many tell of this state.
    fn words(&self, seq: Seq, state: Digest) -> usize {
        self.told.values().filter(|told| told.get(&seq) == Some(&state)).count()
    }

    /// The newest state of a replica that so many tell of, or that lies where this one knows that something was
    /// accepted, or any, if this one has been stuck for long.
    pub(super) fn vouched(
        &self,
        by: ReplicaId,
        needed: usize,
        is_accepted: impl Fn(Seq) -> bool,
    ) -> Option<(Seq, Digest)> {
        let mut newest_first = self.told.get(&by)?.iter().rev();
        let is_stuck = self.stuck.1 >= STUCK_TIMEOUT;
        let (seq, state) =
            newest_first.find(|(seq, state)| is_stuck || self.words(**seq, **state) >= needed || is_accepted(**seq))?;
        Some((*seq, *state))
    }
}

impl<P: PaxosLike> Guarded<P> {
    /// What a replica says of itself, without a ballot whose time has not come, as it would make a leader resign, and
    /// without a state for which nobody else stands.
    pub(super) fn believable(&mut self, from: ReplicaId, progress: Progress) -> Progress {
        if self.stance == Stance::Trusting {
            return progress;
        }
        self.states.tell(from, progress.checkpoint, progress.state);
        self.forget_gone();
        let members = self.config.membership();
        let is_accepted = |seq| self.slots.has_vote(self.config.id(), seq);
        let vouched = self.states.vouched(from, self.words_needed(), is_accepted);
        let (checkpoint, state) = vouched.unwrap_or((Seq::default(), Digest::ZERO));
        let progress = Progress { checkpoint, state, ..progress };
        match progress.ballot.map(|ballot| self.ballots.ask(from, ballot, members)) {
            None | Some(Ok(())) => progress,
            Some(Err(_)) => Progress { ballot: None, leads: false, ..progress },
        }
    }

    /// Forgets what those said who are gone. Fewer words are needed without them, so this comes before any are counted.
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

    /// Of how many that are not gone an honest one is among them.
    fn words_needed(&self) -> usize {
        let members = self.config.membership();
        usize::from(members.tolerated()).saturating_sub(members.replicas().filter(|id| self.is_gone(*id)).count()) + 1
    }

    /// A status interval has passed. A replica that lags and gets nowhere finds out who hears it.
    pub(super) fn watch_states(&mut self, out: &mut Out<P>) {
        let (members, executed) = (*self.config.membership(), self.core.status().executed);
        if self.stance == Stance::Guarding && self.states.stands_still(executed) {
            members.replicas().filter(|id| *id != self.config.id()).for_each(|id| self.presence.ask(id));
            // Any question would do that every replica answers.
            out.hint(Target::Others, Hint::Plain(paxos::Hint::AskLatest { nonce: 0 }));
        } else {
            self.presence.stop_asking();
        }
        self.forget_gone();
        self.states.grow_old(executed, self.words_needed());
    }

    /// The service has another state, or has one durably.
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
