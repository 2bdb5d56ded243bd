//! What the messages of guarded Paxos mean.

use super::{evidence, paxos, routine};
use synod_kernel::process::Message;
use synod_protocols::guard::{Guarded, Hint};
use synod_protocols::paxos::Replica;
use synod_sim::transcript::{Meaning, Phase};

pub(crate) fn meaning(message: &Message<Guarded<Replica>>) -> Meaning {
    match message {
        Message::Vow(vow) => paxos::vow(&vow.plain()),
        Message::Hint(hint) => self::hint(hint),
    }
}

fn hint(hint: &Hint) -> Meaning {
    match hint {
        Hint::Prepare(asked) => paxos::prepare(asked.statement().0),
        Hint::Mandate(_) => Meaning::new(Phase::View, "mandate")
            .told("show the promises", "With the guard, a leader has to prove that a majority has promised."),
        Hint::FetchMandate(_) => Meaning::new(Phase::View, "fetch mandate"),
        Hint::Accept { proposal, .. } => paxos::propose(&proposal.statement().0),
        Hint::Echo(proposal) => Meaning::new(Phase::Prepare, "I was told").of(proposal.statement().0.value).told(
            format!("show that the leader has signed {}", proposal.statement().0.value),
            "With the guard, replicas compare the leader's proposals before they accept one.",
        ),
        Hint::Chosen(votes) | Hint::Learned { proof: votes, .. } => {
            paxos::chosen(&votes.statement().0, votes.signers())
        }
        Hint::Evidence(found) => evidence(found.culprit()),
        Hint::Reached { .. } => routine(),
        Hint::Plain(hint) => paxos::hint(hint),
    }
}
