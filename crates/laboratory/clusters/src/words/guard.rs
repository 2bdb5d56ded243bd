//! The messages of guarded Paxos: those of Paxos, signed, with what proves that they are right.

use super::paxos::{self, accepted, promise};
use super::replicas;
use synod_kernel::Certificate;
use synod_kernel::process::Message;
use synod_protocols::guard::{Evidence, Guarded, Hint, Voted};
use synod_protocols::paxos::Replica;

/// A message as text.
pub fn message(message: &Message<Guarded<Replica>>) -> String {
    match message {
        Message::Vow(vow) => paxos::vow(&vow.plain()),
        Message::Hint(hint) => self::hint(hint),
    }
}

fn hint(hint: &Hint) -> String {
    match hint {
        Hint::Prepare(asked) => format!("prepare ballot {}", asked.statement().0),
        Hint::Mandate(mandate) => {
            let mandate = mandate.statement();
            let who = replicas(mandate.promises().iter().map(synod_kernel::Signed::signer));
            format!("mandate for ballot {}: the promises of {who}", mandate.ballot())
        }
        Hint::FetchMandate(ballot) => format!("fetch the mandate for ballot {ballot}"),
        Hint::Accept { proposal, .. } => format!("accept {}", accepted(&proposal.statement().0)),
        Hint::Echo(proposal) => {
            format!("echo of what r{} proposes: {}", proposal.signer(), accepted(&proposal.statement().0))
        }
        Hint::Chosen(votes) => format!("chosen {}", chosen(votes)),
        Hint::Learned { proof, .. } => format!("learned {}", chosen(proof)),
        Hint::Evidence(evidence) => self::evidence(evidence),
        Hint::Reached { seq, state } => format!("reached checkpoint {seq} with state {state}"),
        Hint::Plain(hint) => paxos::hint(hint),
    }
}

fn chosen(votes: &Certificate<Voted>) -> String {
    format!("{}, accepted by {}", accepted(&votes.statement().0), replicas(votes.signers()))
}

/// What a replica signed although no honest replica would.
fn evidence(evidence: &Evidence) -> String {
    let what = match evidence {
        Evidence::Proposals(pair) => {
            let [first, second] = [&pair.first, &pair.second].map(|signed| accepted(&signed.statement().0));
            format!("proposed {first}, and {second}")
        }
        Evidence::Votes(pair) => {
            let [first, second] = [&pair.first, &pair.second].map(|signed| accepted(&signed.statement().0));
            format!("accepted {first}, and {second}")
        }
        Evidence::Hidden { vote, promise: hiding } => {
            format!("accepted {}, and hid it: {}", accepted(&vote.statement().0), promise(&hiding.statement().0))
        }
        Evidence::Unfounded { proposal, .. } => {
            format!("proposed {}, which its promises do not allow", accepted(&proposal.statement().0))
        }
    };
    format!("evidence: r{} {what}", evidence.culprit())
}
