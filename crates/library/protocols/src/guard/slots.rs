//! What is known of each slot of the log: who signed what, and which proposals wait to be confirmed.

use super::statement::{Proposed, Voted};
use crate::paxos::{Accepted, Ballot};
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use synod_kernel::{Batch, Certificate, Equivocation, Membership, ReplicaId, Seq, Signed, Tally};

/// Ballots about which something is kept of each replica in one slot, at most: its latest. Nobody can push out what is
/// kept of others.
pub(super) const BALLOTS_MAX: usize = 4;
/// Status intervals for which a proposal waits to be confirmed, at most.
const CONFIRMATION_TIMEOUT: u32 = 2;

/// A proposal that was seen.
#[derive(Clone, Debug, Hash)]
struct Seen {
    proposal: Signed<Proposed>,
    /// Who showed us the same one.
    seen_by: BTreeSet<ReplicaId>,
    /// The value, if its proposer sent it and it waits: one in each slot, that of the highest ballot.
    held: Option<Batch>,
    /// Status intervals since then.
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

    /// Makes space for a ballot of a proposer: forgets its lowest one beyond the bound. False if that is this one.
    fn make_space(&mut self, proposer: ReplicaId, ballot: Ballot) -> bool {
        let mut ballots = self.proposals.iter().filter(|(_, seen)| seen.proposal.signer() == proposer);
        let lowest = ballots.next().map(|(&lowest, _)| lowest);
        let Some(lowest) = lowest.filter(|_| ballots.count() + 1 >= BALLOTS_MAX) else { return true };
        if lowest < ballot {
            self.proposals.remove(&lowest);
        }
        lowest < ballot
    }

    /// Forgets the lowest ballot of a voter beyond the bound.
    fn trim_votes(&mut self, voter: ReplicaId) {
        let mut votes = self.votes_of(voter);
        let lowest = votes.next().map(|vote| vote.statement().0.ballot);
        if let Some(lowest) = lowest.filter(|_| votes.count() >= BALLOTS_MAX) {
            self.votes.remove(&(voter, lowest));
        }
    }
}

/// The slots around those in flight: at most four windows.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Slots {
    slots: BTreeMap<Seq, Slot>,
    /// The last that was executed here.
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
        is_near.then(|| self.slots.entry(seq).or_default())
    }

    /// Notes a proposal that somebody shows. True if it is the first time that it is seen here, or that this replica
    /// shows it.
    ///
    /// # Errors
    /// If its author proposed something else there.
    #[allow(clippy::result_large_err, reason = "evidence is rare, and it is what the error is for")]
    pub(super) fn see(
        &mut self,
        by: ReplicaId,
        proposal: Signed<Proposed>,
        window: u64,
    ) -> Result<Sight, Equivocation<Proposed>> {
        let Accepted { ballot, seq, value } = proposal.statement().0;
        let Some(slot) = self.slot(seq, window) else { return Ok(Sight::Nowhere) };
        let Some(seen) = slot.proposals.get_mut(&ballot) else {
            if !slot.make_space(proposal.signer(), ballot) {
                // Not as if it were new: those who show each other what they forget at once would never end.
                return Ok(Sight::Nowhere);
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
        if slot.proposals.range(ballot..).any(|(&later, seen)| later > ballot && seen.held.is_some()) {
            return;
        }
        slot.proposals.values_mut().for_each(|seen| seen.held = None);
        if let Some(seen) = slot.proposals.get_mut(&ballot) {
            seen.held = Some(value);
        }
    }

    /// Takes out what need not wait any more, in order: because all of these have seen the same, apart from its
    /// proposer, or because it has waited long enough.
    pub(super) fn release(&mut self, others: &BTreeSet<ReplicaId>) -> Vec<(Signed<Proposed>, Batch)> {
        let mut released = Vec::new();
        for seen in self.slots.values_mut().flat_map(|slot| slot.proposals.values_mut()) {
            let proposer = seen.proposal.signer();
            let is_confirmed = others.iter().all(|id| *id == proposer || seen.seen_by.contains(id));
            if is_confirmed || seen.age >= CONFIRMATION_TIMEOUT {
                released.extend(seen.held.take().map(|value| (seen.proposal.clone(), value)));
            }
        }
        released
    }

    /// Forgets what waits of a replica that lied.
    pub(super) fn drop_held(&mut self, proposer: ReplicaId) {
        let seen = self.slots.values_mut().flat_map(|slot| slot.proposals.values_mut());
        seen.filter(|seen| seen.proposal.signer() == proposer).for_each(|seen| seen.held = None);
    }

    /// A status interval has passed.
    pub(super) fn grow_old(&mut self) {
        let seen = self.slots.values_mut().flat_map(|slot| slot.proposals.values_mut());
        seen.filter(|seen| seen.held.is_some()).for_each(|seen| seen.age += 1);
    }

    /// Notes a vote.
    ///
    /// # Errors
    /// If its author accepted another value in that ballot.
    #[allow(clippy::result_large_err, reason = "evidence is rare, and it is what the error is for")]
    pub(super) fn vote(&mut self, vote: Signed<Voted>, window: u64) -> Result<(), Equivocation<Voted>> {
        let (voter, Accepted { ballot, seq, value }) = (vote.signer(), vote.statement().0);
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
        let known = slot.chosen.as_ref().filter(|proof| proof.statement().0.value == accepted.value).cloned();
        known.or_else(|| {
            let mut tally: Tally<Voted> = Tally::default();
            for vote in slot.votes.values().filter(|vote| vote.statement().0 == accepted) {
                tally.cast(vote.clone()).ok()?;
            }
            tally.certificate(&Voted(accepted), members)
        })
    }

    /// Keeps the proof that something is chosen, to show it to those who lag.
    pub(super) fn keep(&mut self, proof: Certificate<Voted>, window: u64) {
        if let Some(slot) = self.slot(proof.statement().0.seq, window) {
            slot.chosen.get_or_insert(proof);
        }
    }
}

/// What a proposal was when it came.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Sight {
    /// New.
    First,
    /// Known.
    Again,
    /// Too far away to be kept, or older than all that is kept of its proposer.
    Nowhere,
}

#[cfg(test)]
mod tests;
