//! A replica that has lost its log, and how it comes to vote again.
//!
//! # The rules
//! 1. **Silence.** It promises nothing and accepts nothing. It goes on learning.
//! 2. **Asking.** It asks *all* others for the highest ballot that they have heard of.
//! 3. **Leading.** It opens a higher ballot, and needs promises of a majority of *others*. As the leader it accepts
//!    what they tell of, and what it has learned since its checkpoint. Then it is a replica like any other.
//!
//! # Why it is safe
//! *It breaks no lost promise.* The owner of a ballot knows it before anybody promises it, and the owner was asked. A
//! majority of answers would not do: a candidate may hold a promise in a ballot of which nobody else has heard. An
//! owner that has lost its log has lost such promises with it. If it had led, a majority had promised, and one of them
//! is among those who promise now: so the new ballot is higher, and none is led twice.
//!
//! *Nothing that was chosen is lost.* A majority of others shares an acceptor with every majority. So the new ballot
//! is an ordinary one, and afterwards this replica has every value that can be chosen in a lower one.
//!
//! An older copy of a log is not noticed: the operator has to say that it is one.

use super::ballot::Ballot;
use super::message::Hint;
use super::replica::{Out, Replica, Role};
use super::rule::Rule;
use alloc::collections::BTreeSet;
use synod_kernel::process::Memory;
use synod_kernel::{ReplicaId, Target};

/// After so many status intervals a replica says again whose answers are missing: half a minute.
const TELL_EVERY: u32 = 120;

/// How far a replica is that has lost its log.
#[derive(Clone, Debug, Hash)]
pub(super) struct Amnesia {
    /// Names the questions of this start, so that answers to earlier ones do not count.
    nonce: u64,
    /// Who has not answered.
    missing: BTreeSet<ReplicaId>,
    /// Status intervals since it started, or was a candidate.
    waited: u32,
}

impl Replica {
    /// What is known of the log that comes with `Start`. False if this replica cannot start so.
    pub(super) fn resume_with(&mut self, memory: Memory, nonce: u64) -> bool {
        let members = self.config.membership();
        let missing: BTreeSet<ReplicaId> = members.replicas().filter(|id| *id != self.config.id()).collect();
        let can_recover = missing.len() >= members.strong();
        self.amnesia = (memory == Memory::Lost).then_some(Amnesia { nonce, missing, waited: 0 });
        memory == Memory::Kept || can_recover
    }

    /// A peer tells the highest ballot that it has heard of.
    pub(super) fn on_latest(&mut self, from: ReplicaId, nonce: u64, ballot: Option<Ballot>, out: &mut Out) {
        let Some(amnesia) = self.amnesia.as_mut().filter(|amnesia| amnesia.nonce == nonce) else {
            return out.applied(Rule::IgnoreUnwanted);
        };
        amnesia.missing.remove(&from);
        if let Some(ballot) = ballot {
            self.hear_of(ballot, out);
        }
    }

    /// A status interval has passed: asks again, or stands once that can succeed without holding the others up.
    pub(super) fn recover(&mut self, out: &mut Out) {
        let Some(amnesia) = &mut self.amnesia else { return };
        amnesia.waited = if self.role == Role::Follower { amnesia.waited.saturating_add(1) } else { 0 };
        let Amnesia { nonce, missing, waited } = amnesia.clone();
        for &peer in &missing {
            out.hint(Target::One(peer), Hint::AskLatest { nonce });
            if waited.is_multiple_of(TELL_EVERY) {
                Self::tell_missing_answer(peer, out);
            }
        }
        let is_close = self.transfer.is_none() && !self.is_far_behind();
        let hears_majority = self.peers_heard() >= self.config.membership().strong();
        if missing.is_empty() && is_close && hears_majority && waited >= self.timeout_intervals() {
            self.stand(out);
        }
    }

    /// This replica leads, and has accepted what the promises tell of. It accepts what it knows to be chosen, too: it
    /// may have been one of the majority that has to remember that.
    pub(super) fn make_up(&mut self, ballot: Ballot, out: &mut Out) {
        if self.amnesia.take().is_none() {
            return;
        }
        for slot in self.slots.values_mut() {
            if let Some((_, value)) = &slot.chosen {
                slot.accepted = Some((ballot, value.clone()));
            }
        }
        self.join(ballot);
        self.compact(out);
        Self::tell_made_up(ballot, out);
    }
}
