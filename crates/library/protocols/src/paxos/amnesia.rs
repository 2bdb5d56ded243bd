//! A replica that has lost its log, and how it comes to vote again.
//!
//! # The rules
//! 1. **Silence.** It promises nothing and accepts nothing. It goes on learning.
//! 2. **Asking.** It asks *all* others for the highest ballot that they have heard of.
//! 3. **Leading.** It opens a higher ballot, and needs promises of a majority of *others*. As the leader it accepts
//!    the values that they report, and those that it has learned since its checkpoint. Then it is an ordinary replica.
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

/// The progress of a recovery from a lost log.
#[derive(Clone, Debug, Hash)]
pub(super) struct Amnesia {
    /// Names the questions of this start, so that answers to earlier ones do not count.
    nonce: u64,
    /// Who has not answered.
    missing: BTreeSet<ReplicaId>,
    /// Status intervals since this replica started, or was last a candidate.
    waited: u32,
}

impl Replica {
    /// Takes note of whether the log that comes with `Start` is whole. Returns false if the log is lost and the cluster
    /// is too small for a recovery.
    pub(super) fn resume_with(&mut self, memory: Memory, nonce: u64) -> bool {
        match memory {
            Memory::Kept => {
                self.amnesia = None;
                true
            }
            Memory::Lost => {
                let members = self.config.membership();
                let others: BTreeSet<ReplicaId> = members.replicas().filter(|id| *id != self.config.id()).collect();
                // This replica's own promise will not count, so the others have to form a majority alone.
                let can_recover = others.len() >= members.strong();
                self.amnesia = Some(Amnesia { nonce, missing: others, waited: 0 });
                can_recover
            }
        }
    }

    /// A peer tells the highest ballot that it has heard of.
    pub(super) fn on_latest(&mut self, from: ReplicaId, nonce: u64, ballot: Option<Ballot>, out: &mut Out) {
        match &mut self.amnesia {
            Some(amnesia) if amnesia.nonce == nonce => {
                amnesia.missing.remove(&from);
                if let Some(ballot) = ballot {
                    self.observe_ballot(ballot, out);
                }
            }
            // An answer to an earlier start may be older than a promise that this replica has lost since.
            Some(_) | None => out.applied(Rule::IgnoreUnwanted),
        }
    }

    /// A status interval has passed: asks the silent peers again, or starts the ballot that ends the recovery.
    pub(super) fn recover(&mut self, out: &mut Out) {
        let Some(amnesia) = &mut self.amnesia else { return };
        let waited = if self.role == Role::Follower { amnesia.waited.saturating_add(1) } else { 0 };
        amnesia.waited = waited;
        for &peer in &amnesia.missing {
            out.hint(Target::One(peer), Hint::AskLatest { nonce: amnesia.nonce });
            if waited.is_multiple_of(TELL_EVERY) {
                Self::tell_missing_answer(peer, out);
            }
        }
        // Only with all answers is the new ballot certain to lie above every lost promise.
        let have_all_answered = amnesia.missing.is_empty();
        // The new ballot deposes a working leader, so it should be likely to succeed, and must not come too often.
        let is_close = self.transfer.is_none() && !self.is_far_behind();
        let hears_majority = self.peers_heard() >= self.config.membership().strong();
        if have_all_answered && is_close && hears_majority && waited >= self.timeout_intervals() {
            self.start_ballot(out);
        }
    }

    /// Ends the recovery, if there is one. This replica leads by now, and has accepted the values that the promises
    /// report.
    pub(super) fn finish_recovery(&mut self, ballot: Ballot, out: &mut Out) {
        if self.amnesia.is_none() {
            return;
        }
        self.amnesia = None;
        // This replica may have been in the majority that accepted a chosen value, so its next promise must report it.
        for slot in self.slots.values_mut() {
            if let Some((_, value)) = &slot.chosen {
                slot.accepted = Some((ballot, value.clone()));
            }
        }
        // The replica has made no promise as a candidate. Rewriting the log makes the ballot and these votes durable.
        self.raise_promised(ballot);
        self.compact(out);
        Self::tell_recovered(ballot, out);
    }
}
