//! What is known of each slot of the log: who signed what, and which proposals wait to be confirmed.

use super::statement::{Proposed, Voted};
use crate::paxos::{Accepted, Ballot};
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use synod_kernel::{Batch, Certificate, Equivocation, Membership, ReplicaId, Seq, Signed, Tally};

/// The most proposals, and the most votes, that are kept of one replica in one slot: those of its highest ballots. The
/// bound is for each replica, so that no replica can push out the statements of others.
pub(super) const BALLOTS_MAX: usize = 4;
/// Status intervals for which a proposal waits to be confirmed, at most.
const CONFIRMATION_TIMEOUT: u32 = 2;

/// A proposal that was seen.
#[derive(Clone, Debug, Hash)]
struct Seen {
    proposal: Signed<Proposed>,
    /// The replicas that have sent or echoed this proposal.
    seen_by: BTreeSet<ReplicaId>,
    /// The value, while it is held back from the core. Each slot holds at most one, that of the highest ballot.
    held: Option<Batch>,
    /// Status intervals for which the value has been held.
    age: u32,
}

#[derive(Clone, Debug, Default, Hash)]
struct Slot {
    proposals: BTreeMap<Ballot, Seen>,
    /// By voter and ballot.
    votes: BTreeMap<(ReplicaId, Ballot), Signed<Voted>>,
    chosen: Option<Certificate<Voted>>,
}

impl Slot {
    fn votes_of(&self, id: ReplicaId) -> impl Iterator<Item = &Signed<Voted>> {
        self.votes.range((id, Ballot::new(0))..=(id, Ballot::new(u64::MAX))).map(|(_, vote)| vote)
    }

    /// Makes space for a further proposal of a proposer, if need be by forgetting the one with its lowest ballot.
    /// Returns false if there is no space, because the new proposal would be that one.
    fn make_space(&mut self, proposer: ReplicaId, ballot: Ballot) -> bool {
        let kept = || self.proposals.iter().filter(|(_, seen)| seen.proposal.signer() == proposer);
        if kept().count() < BALLOTS_MAX {
            return true;
        }
        match kept().next() {
            Some((&lowest, _)) if lowest < ballot => {
                self.proposals.remove(&lowest);
                true
            }
            Some(_) | None => false,
        }
    }

    /// Forgets a voter's vote with the lowest ballot, if the voter has too many.
    fn trim_votes(&mut self, voter: ReplicaId) {
        if self.votes_of(voter).count() <= BALLOTS_MAX {
            return;
        }
        let Some(lowest) = self.votes_of(voter).next() else { return };
        let ballot = lowest.statement().0.ballot;
        self.votes.remove(&(voter, ballot));
    }
}

/// The slots around those in flight: at most four windows.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Slots {
    slots: BTreeMap<Seq, Slot>,
    /// The last slot that the core has handed to its service, or that an installed state includes.
    executed: Seq,
}

impl Slots {
    /// Everything up to a slot was executed, here or elsewhere: forgets what lies more than a window behind.
    pub(super) fn execute(&mut self, seq: Seq, window: u64) {
        self.executed = self.executed.max(seq);
        let oldest = Seq::new(self.executed.get().saturating_sub(window));
        self.slots = self.slots.split_off(&oldest);
    }

    /// The slot of this sequence number, if it is near enough to be kept.
    fn slot(&mut self, seq: Seq, window: u64) -> Option<&mut Slot> {
        let is_near = seq.plus(window) >= self.executed && seq <= self.executed.plus(3 * window);
        if is_near { Some(self.slots.entry(seq).or_default()) } else { None }
    }

    /// Notes a proposal that the replica `by` has sent or echoed, and returns whether the proposal is new here.
    ///
    /// # Errors
    /// If its author has proposed another value in that slot and ballot.
    #[allow(clippy::result_large_err, reason = "evidence is rare, and it is what the error is for")]
    pub(super) fn see(
        &mut self,
        by: ReplicaId,
        proposal: Signed<Proposed>,
        window: u64,
    ) -> Result<Sight, Equivocation<Proposed>> {
        let Accepted { ballot, seq, value } = proposal.statement().0;
        let Some(slot) = self.slot(seq, window) else { return Ok(Sight::NotKept) };
        let Some(seen) = slot.proposals.get_mut(&ballot) else {
            if !slot.make_space(proposal.signer(), ballot) {
                // A proposal that is not kept must not count as new, or replicas would echo it to each other for ever.
                return Ok(Sight::NotKept);
            }
            let seen = Seen { proposal, seen_by: BTreeSet::from([by]), held: None, age: 0 };
            slot.proposals.insert(ballot, seen);
            return Ok(Sight::First);
        };
        if seen.proposal.statement().0.value != value {
            return Err(Equivocation { first: seen.proposal.clone(), second: proposal });
        }
        seen.seen_by.insert(by);
        Ok(Sight::Again)
    }

    /// Keeps the value of a proposal that was seen until others have confirmed it. A later ballot, which a majority
    /// has promised, replaces those before.
    pub(super) fn hold(&mut self, Accepted { ballot, seq, .. }: Accepted, value: Batch) {
        let Some(slot) = self.slots.get_mut(&seq) else { return };
        let holds_later = slot.proposals.range(ballot..).any(|(&other, seen)| other > ballot && seen.held.is_some());
        if holds_later {
            return;
        }
        for seen in slot.proposals.values_mut() {
            seen.held = None;
        }
        if let Some(seen) = slot.proposals.get_mut(&ballot) {
            seen.held = Some(value);
        }
    }

    /// Takes out the held values that need not wait any more, in the order of their slots: those whose proposal all
    /// `others` have seen, and those that have waited long enough.
    pub(super) fn release(&mut self, others: &BTreeSet<ReplicaId>) -> Vec<(Signed<Proposed>, Batch)> {
        let mut released = Vec::new();
        for seen in self.proposals_mut() {
            let proposer = seen.proposal.signer();
            let is_confirmed = others.iter().all(|id| *id == proposer || seen.seen_by.contains(id));
            // Without the timeout, a replica that is heard but never echoes could stop all progress.
            let may_pass = is_confirmed || seen.age >= CONFIRMATION_TIMEOUT;
            if may_pass && let Some(value) = seen.held.take() {
                released.push((seen.proposal.clone(), value));
            }
        }
        released
    }

    /// Forgets the held values of a convicted proposer.
    pub(super) fn drop_held(&mut self, proposer: ReplicaId) {
        for seen in self.proposals_mut() {
            if seen.proposal.signer() == proposer {
                seen.held = None;
            }
        }
    }

    /// A status interval has passed.
    pub(super) fn on_status_interval(&mut self) {
        for seen in self.proposals_mut() {
            if seen.held.is_some() {
                seen.age += 1;
            }
        }
    }

    /// All proposals, in the order of their slots and ballots.
    fn proposals_mut(&mut self) -> impl Iterator<Item = &mut Seen> {
        self.slots.values_mut().flat_map(|slot| slot.proposals.values_mut())
    }

    /// Notes a vote.
    ///
    /// # Errors
    /// If its author accepted another value in that ballot.
    #[allow(clippy::result_large_err, reason = "evidence is rare, and it is what the error is for")]
    pub(super) fn vote(&mut self, vote: Signed<Voted>, window: u64) -> Result<(), Equivocation<Voted>> {
        let voter = vote.signer();
        let Accepted { ballot, seq, value } = vote.statement().0;
        let Some(slot) = self.slot(seq, window) else { return Ok(()) };
        if let Some(first) = slot.votes.get(&(voter, ballot)) {
            let is_same = first.statement().0.value == value;
            return if is_same { Ok(()) } else { Err(Equivocation { first: first.clone(), second: vote }) };
        }
        slot.votes.insert((voter, ballot), vote);
        slot.trim_votes(voter);
        Ok(())
    }

    /// The votes of a replica that are known.
    pub(super) fn votes_of(&self, id: ReplicaId) -> impl Iterator<Item = &Signed<Voted>> {
        self.slots.values().flat_map(move |slot| slot.votes_of(id))
    }

    /// Whether a vote of this replica in a slot is known.
    pub(super) fn has_vote(&self, id: ReplicaId, seq: Seq) -> bool {
        self.slots.get(&seq).is_some_and(|slot| slot.votes_of(id).next().is_some())
    }

    /// The proof that a value is chosen, if a majority voted for it here or elsewhere.
    pub(super) fn proof(&self, accepted: Accepted, members: &Membership) -> Option<Certificate<Voted>> {
        let slot = self.slots.get(&accepted.seq)?;
        // A certificate of any ballot proves that its value is chosen, so the ballots need not be the same.
        if let Some(kept) = &slot.chosen
            && kept.statement().0.value == accepted.value
        {
            return Some(kept.clone());
        }
        let mut tally: Tally<Voted> = Tally::default();
        for vote in slot.votes.values().filter(|vote| vote.statement().0 == accepted) {
            tally.cast(vote.clone()).ok()?;
        }
        tally.certificate(&Voted(accepted), members)
    }

    /// Keeps the proof that something is chosen, to show it to those who lag.
    pub(super) fn keep(&mut self, proof: Certificate<Voted>, window: u64) {
        if let Some(slot) = self.slot(proof.statement().0.seq, window) {
            slot.chosen.get_or_insert(proof);
        }
    }
}

/// Whether a proposal was known when it came.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Sight {
    /// New.
    First,
    /// Known.
    Again,
    /// Too far away to be kept, or older than all that is kept of its proposer.
    NotKept,
}

#[cfg(test)]
mod tests;
