//! Evidence: two statements of one replica that exclude each other. Anybody can check it, and no correct replica ever
//! signs such a pair.

use super::statement::{Mandate, Promised, Proposed, Voted};
use synod_kernel::{Equivocation, Malformed, ReplicaId, Signed, wire};

/// Proof that a replica is faulty.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Evidence {
    /// Two values proposed in one slot in one ballot.
    Proposals(Equivocation<Proposed>),
    /// Two values accepted in one slot in one ballot.
    Votes(Equivocation<Voted>),
    /// A promise that does not report a vote that its author had cast.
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
        /// The promises with which its author has justified the ballot.
        mandate: Signed<Mandate>,
    },
}

/// Whether a promise hides a vote of the same acceptor, which it would have had to report. [PAXOS-01 §2.2] Phase 1(b)
pub(super) fn hides(Promised(promise): &Promised, Voted(vote): &Voted) -> bool {
    // A correct acceptor casts no vote in a lower ballot after its promise, so such a vote came first.
    let is_earlier = vote.ballot < promise.ballot;
    let is_above_checkpoint = vote.seq > promise.checkpoint;
    // A promise reports only the last vote in each slot, so a vote in a later ballot stands for this one.
    let reported = promise.accepted.iter().find(|accepted| accepted.seq == vote.seq);
    let is_reported = reported.is_some_and(|reported| reported == vote || reported.ballot > vote.ballot);
    is_earlier && is_above_checkpoint && !is_reported
}

impl Evidence {
    /// The evidence that a promise hides a vote, if it does.
    pub(super) fn hidden(vote: &Signed<Voted>, promise: &Signed<Promised>) -> Option<Self> {
        let is_proof = vote.signer() == promise.signer() && hides(promise.statement(), vote.statement());
        if is_proof { Some(Self::Hidden { vote: vote.clone(), promise: promise.clone() }) } else { None }
    }

    /// The evidence that a leader's own mandate does not allow its proposal, if that is so.
    pub(super) fn unfounded(proposal: &Signed<Proposed>, mandate: &Signed<Mandate>) -> Option<Self> {
        let accepted = &proposal.statement().0;
        let is_proof = proposal.signer() == mandate.signer()
            && accepted.ballot == mandate.statement().ballot()
            && !mandate.statement().allows(accepted.seq, accepted.value);
        if is_proof { Some(Self::Unfounded { proposal: proposal.clone(), mandate: mandate.clone() }) } else { None }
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
    match proof {
        Some(_) => Ok(()),
        None => Err(Malformed::Inconsistent("two statements that do not exclude each other")),
    }
}

#[cfg(test)]
mod tests;
