//! The evidence of guarded Paxos in plain words. Such a cluster has one epoch, so its slots are the cluster's numbers.

use super::contradiction::{Contradiction, Row, digits};
use synod_kernel::ReplicaId;
use synod_protocols::guard::{Evidence, Mandate};
use synod_protocols::paxos::{Accepted, Promise};

const PROPOSAL: &str = "proposal (2a)";
const VOTE: &str = "vote (2b)";

/// The culprit, and what it has signed.
pub(super) fn describe(evidence: &Evidence) -> (ReplicaId, Contradiction) {
    let contradiction = match evidence {
        Evidence::Proposals(pair) => {
            batches("two-proposals", PROPOSAL, "proposed", [pair.first.statement().0, pair.second.statement().0])
        }
        Evidence::Votes(pair) => {
            batches("two-votes", VOTE, "voted for", [pair.first.statement().0, pair.second.statement().0])
        }
        Evidence::Hidden { vote, promise } => hidden(vote.statement().0, &promise.statement().0),
        Evidence::Unfounded { proposal, mandate } => unfounded(proposal.statement().0, mandate.statement()),
    };
    (evidence.culprit(), contradiction)
}

fn batches(kind: &'static str, message: &'static str, verb: &str, pair: [Accepted; 2]) -> Contradiction {
    let ballot = pair[0].ballot.get();
    let seq = pair[0].seq;
    let rows = vec![
        Row::context("message", [message; 2]),
        Row::context("ballot", [ballot; 2]),
        Row::context("number", [seq; 2]),
        Row::compared("batch", pair.map(|accepted| digits(accepted.value))),
    ];
    Contradiction { kind, deed: format!("{verb} two different batches as number {seq} in ballot {ballot}"), rows }
}

fn hidden(vote: Accepted, promise: &Promise) -> Contradiction {
    let ballot = vote.ballot.get();
    let later = promise.ballot.get();
    let seq = vote.seq;
    let told = promise.accepted.iter().find(|accepted| accepted.seq == seq);
    let rows = vec![
        Row::context("message", [VOTE, "promise (1b)"]),
        Row::context("ballot", [ballot, later]),
        Row::context("number", [seq; 2]),
        Row::compared("batch", [in_ballot(&vote), told.map_or("not reported".to_owned(), in_ballot)]),
    ];
    let deed =
        format!("voted for a batch as number {seq} in ballot {ballot}, and hid that in its promise for ballot {later}");
    Contradiction { kind: "hidden-vote", deed, rows }
}

fn unfounded(proposal: Accepted, mandate: &Mandate) -> Contradiction {
    let ballot = proposal.ballot.get();
    let seq = proposal.seq;
    let promises = || mandate.promises().iter().map(|promise| &promise.statement().0);
    let reported = promises().flat_map(|promise| &promise.accepted).filter(|accepted| accepted.seq == seq);
    let allowed = match reported.max_by_key(|accepted| accepted.ballot) {
        Some(newest) if promises().all(|promise| promise.checkpoint < seq) => in_ballot(newest),
        Some(_) | None => "none, because a checkpoint covers this number".to_owned(),
    };
    let rows = vec![
        Row::context("message", [PROPOSAL, "the promises it rests on (1c)"]),
        Row::context("ballot", [ballot; 2]),
        Row::context("number", [seq; 2]),
        Row::compared("batch", [digits(proposal.value), allowed]),
    ];
    let deed = format!("proposed a batch as number {seq} in ballot {ballot} that the promises it showed do not allow");
    Contradiction { kind: "unfounded-proposal", deed, rows }
}

fn in_ballot(accepted: &Accepted) -> String {
    format!("{} in ballot {}", digits(accepted.value), accepted.ballot.get())
}
