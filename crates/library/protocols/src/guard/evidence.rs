//! Evidence: two statements of one replica that exclude each other. Anybody can check it, and no correct replica ever
//! signs such a pair.

use super::statement::{Mandate, Promised, Proposed, Voted};
use synod_kernel::{Equivocation, Malformed, ReplicaId, Signed, wire};

/// Proof that a replica is faulty.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Evidence {
    /// Two values proposed in one slot in one ballot.
    Proposals(Equivocation<Proposed>),
    /// Two values accepted there.
    Votes(Equivocation<Voted>),
    /// A promise that does not tell of a vote that its author had cast.
    Hidden {
        /// The vote.
        vote: Signed<Voted>,
        /// The promise.
        promise: Signed<Promised>,
    },
    /// A proposal that the promises on which it rests do not allow.
    Unfounded {
        /// The proposal.
        proposal: Signed<Proposed>,
        /// What its author rests it on.
        mandate: Signed<Mandate>,
    },
}

/// Whether a promise hides a vote: it is for a later ballot, does not say that its checkpoint covers the slot, and
/// tells neither of that vote nor of something that was accepted there in a later ballot. [PAXOS-01 §2.2] Phase 1(b)
pub(super) fn hides(promise: &Promised, vote: &Voted) -> bool {
    let (promise, vote) = (&promise.0, &vote.0);
    let told = promise.accepted.iter().find(|accepted| accepted.seq == vote.seq);
    let is_told = told.is_some_and(|told| told == vote || told.ballot > vote.ballot);
    vote.ballot < promise.ballot && promise.checkpoint < vote.seq && !is_told
}

impl Evidence {
    /// A promise against a vote, if the one hides the other.
    pub(super) fn hidden(vote: &Signed<Voted>, promise: &Signed<Promised>) -> Option<Self> {
        let is_proof = vote.signer() == promise.signer() && hides(promise.statement(), vote.statement());
        is_proof.then(|| Self::Hidden { vote: vote.clone(), promise: promise.clone() })
    }

    /// A proposal against its mandate, if that does not allow it.
    pub(super) fn unfounded(proposal: &Signed<Proposed>, mandate: &Signed<Mandate>) -> Option<Self> {
        let accepted = &proposal.statement().0;
        let is_proof = proposal.signer() == mandate.signer()
            && accepted.ballot == mandate.statement().ballot()
            && !mandate.statement().allows(accepted.seq, accepted.value);
        is_proof.then(|| Self::Unfounded { proposal: proposal.clone(), mandate: mandate.clone() })
    }

    /// Whose key signed it.
    pub fn culprit(&self) -> ReplicaId {
        match self {
            Self::Proposals(pair) => pair.culprit(),
            Self::Votes(pair) => pair.culprit(),
            Self::Hidden { vote, .. } => vote.signer(),
            Self::Unfounded { proposal, .. } => proposal.signer(),
        }
    }
}

wire!(enum Evidence("evidence") {
    1 => Proposals(pair),
    2 => Votes(pair),
    3 => Hidden { vote, promise => check(Self::hidden(&vote, &promise)) },
    4 => Unfounded { proposal, mandate => check(Self::unfounded(&proposal, &mandate)) },
});

fn check(proof: Option<Evidence>) -> Result<(), Malformed> {
    proof.map(drop).ok_or(Malformed::Inconsistent("two statements that do not exclude each other"))
}

#[cfg(test)]
mod tests;
