//! What is said in the corpora of guarded Paxos: as in those of Paxos, signed. Replica 2 lies in the evidence.

use super::super::paxos::samples::{accepted, progress, promise};
use super::super::samples::{batch, certificate, signed, two};
use crate::checker;
use synod_kernel::{Batch, Digest, Message, Record, Seq, Signed};
use synod_protocols::guard::{Asked, Evidence, Fact, Guarded, Hint, Mandate, Promised, Proposed, Voted, Vow};
use synod_protocols::paxos::{self, Accepted, Ballot, Replica};

/// Nothing at 130.
pub(crate) fn promised(signer: u16, told: &[Accepted]) -> Signed<Promised> {
    signed(signer, Promised(promise(told)))
}

/// Three promises for ballot 5. One tells of the batch at 129.
pub(crate) fn promises() -> Vec<Signed<Promised>> {
    vec![promised(0, &[accepted(4, 129)]), promised(1, &[]), promised(3, &[])]
}

pub(crate) fn mandate() -> Mandate {
    Mandate::new(Ballot::new(5), promises(), &checker::scope().membership).expect("promises of a majority")
}

/// At 129, where something else was accepted.
pub(crate) fn no_op() -> Accepted {
    Accepted { value: Batch::null().digest(), ..accepted(5, 129) }
}

/// Every kind of evidence.
fn evidence() -> Vec<(&'static str, Evidence)> {
    let (one, other) = (accepted(5, 129), no_op());
    let hidden =
        Evidence::Hidden { vote: signed(2, Voted(accepted(4, 129))), promise: promised(2, &[accepted(4, 130)]) };
    let unfounded = Evidence::Unfounded { proposal: signed(1, Proposed(other)), mandate: signed(1, mandate()) };
    vec![
        ("two-proposals", Evidence::Proposals(two(1, Proposed(one), Proposed(other)))),
        ("two-votes", Evidence::Votes(two(2, Voted(one), Voted(other)))),
        ("hidden-vote", hidden),
        ("unfounded-proposal", unfounded),
    ]
}

/// Every kind of message; of evidence, and of what Paxos says, one is enough.
pub(crate) fn messages() -> Vec<(&'static str, Message<Guarded<Replica>>)> {
    let (proposal, proof) = (signed(1, Proposed(accepted(5, 129))), certificate(&Voted(accepted(5, 129)), [0, 1, 3]));
    let two_votes = evidence().swap_remove(1).1;
    let vows = [
        ("promise", Vow::Promise(promised(2, &[accepted(4, 129), accepted(1, 131)]))),
        ("accepted", Vow::Accepted(signed(2, Voted(accepted(5, 129))))),
    ];
    let hints = [
        ("prepare", Hint::Prepare(signed(1, Asked(Ballot::new(5))))),
        ("mandate", Hint::Mandate(signed(1, mandate()))),
        ("fetch-mandate", Hint::FetchMandate(Ballot::new(5))),
        ("accept", Hint::Accept { proposal: proposal.clone(), value: batch() }),
        ("echo", Hint::Echo(proposal)),
        ("reached", Hint::Reached { seq: Seq::new(128), state: Digest::of("test", b"state") }),
        ("chosen", Hint::Chosen(proof.clone())),
        ("learned", Hint::Learned { proof, value: batch(), more: true }),
        ("plain", Hint::Plain(paxos::Hint::Progress(progress(131, 128)))),
        ("evidence", Hint::Evidence(two_votes)),
    ];
    let vows = vows.into_iter().map(|(name, vow)| (name, Message::Vow(vow)));
    vows.chain(hints.into_iter().map(|(name, hint)| (name, Message::Hint(hint)))).collect()
}

/// Every kind of record; of vows one is enough, as messages have the others.
pub(crate) fn records() -> Vec<(&'static str, Record<Guarded<Replica>>)> {
    let vote = Record::Vow(Vow::Accepted(signed(2, Voted(accepted(5, 129)))));
    let joined = Record::Fact(Fact::Core(paxos::Fact::Joined(Ballot::new(5))));
    let evidence = evidence().into_iter().map(|(name, evidence)| (name, Record::Fact(Fact::Evidence(evidence))));
    [("accepted", vote), ("joined", joined)].into_iter().chain(evidence).collect()
}
