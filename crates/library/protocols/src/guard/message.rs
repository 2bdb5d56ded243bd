//! What guarded replicas say: the messages of Paxos, signed where a third replica may have to be shown them.

use super::evidence::Evidence;
use super::statement::{Asked, Mandate, Promised, Proposed, Voted};
use crate::paxos::{self, Ballot};
use synod_kernel::process::{Binding, Question};
use synod_kernel::{Batch, Certificate, Digest, Malformed, Seq, Signed, View, wire};

/// What a replica may never contradict.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Vow {
    /// 1b
    Promise(Signed<Promised>),
    /// 2b
    Accepted(Signed<Voted>),
}

impl Vow {
    /// The vow without its signature, as Paxos knows it.
    pub fn plain(&self) -> paxos::Vow {
        match self {
            Self::Promise(promise) => paxos::Vow::Promise(promise.statement().0.clone()),
            Self::Accepted(vote) => paxos::Vow::Accepted(vote.statement().0),
        }
    }
}

/// What a replica must not forget besides its vows.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[allow(clippy::large_enum_variant, reason = "evidence is rare, and facts are not kept in numbers")]
pub enum Fact {
    /// What Paxos remembers.
    Core(paxos::Fact),
    /// Evidence against a faulty replica.
    Evidence(Evidence),
}

/// What costs only time if it is lost.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Hint {
    /// 1a
    Prepare(Signed<Asked>),
    /// "1c": the promises that justify the proposals of a ballot. The leader sends it before its first proposal.
    Mandate(Signed<Mandate>),
    /// Asks for the mandate of this ballot.
    FetchMandate(Ballot),
    /// 2a, with the value.
    Accept {
        /// What is proposed.
        proposal: Signed<Proposed>,
        /// The value it names.
        value: Batch,
    },
    /// A leader's proposal, which a replica that has seen it shows to the others, so that they can compare.
    Echo(Signed<Proposed>),
    /// A value is chosen: the votes of a majority.
    Chosen(Certificate<Voted>),
    /// A chosen value with the votes for it, for a replica that lags.
    Learned {
        /// The votes.
        proof: Certificate<Voted>,
        /// The value.
        value: Batch,
        /// The sender has more and stopped here: ask again.
        more: bool,
    },
    /// Evidence against a faulty replica, shown to others.
    Evidence(Evidence),
    /// The sender has the state at a checkpoint, durably. A state that only one replica has is not fetched.
    Reached {
        /// The checkpoint.
        seq: Seq,
        /// The digest of that state.
        state: Digest,
    },
    /// Any other message of Paxos. It is not signed, because no third replica ever has to be shown it.
    Plain(paxos::Hint),
}

/// Whether a hint of Paxos may be sent without a signature.
fn is_plain(hint: &paxos::Hint) -> bool {
    use paxos::Hint as Core;
    match hint {
        Core::Prepare(_) | Core::Accept { .. } | Core::Chosen(_) | Core::Learned { .. } => false,
        Core::Progress(_)
        | Core::AskLatest { .. }
        | Core::Latest { .. }
        | Core::Learn { .. }
        | Core::FetchValue(_)
        | Core::Value(_)
        | Core::FetchChunk { .. }
        | Core::Chunk { .. } => true,
    }
}

impl Binding for Vow {
    fn question(&self) -> Question {
        self.plain().question()
    }

    fn answer(&self) -> Digest {
        self.plain().answer()
    }

    fn leaves(&self) -> Option<View> {
        self.plain().leaves()
    }
}

wire!(enum Vow("vow") { 1 => Promise(promise), 2 => Accepted(vote) });

wire!(enum Fact("fact") { 1 => Core(fact), 2 => Evidence(evidence) });

wire!(enum Hint("hint") {
    1 => Prepare(asked),
    2 => Mandate(mandate),
    3 => FetchMandate(ballot),
    4 => Accept { proposal, value => check_proposed(&value, &proposal) },
    5 => Echo(proposal),
    6 => Chosen(proof),
    7 => Learned { proof, value => check_voted(&value, &proof), more },
    8 => Plain(hint => check_plain(&hint)),
    9 => Evidence(evidence),
    10 => Reached { seq, state },
});

fn check_proposed(value: &Batch, proposal: &Signed<Proposed>) -> Result<(), Malformed> {
    check_named(value, proposal.statement().0.value)
}

fn check_voted(value: &Batch, proof: &Certificate<Voted>) -> Result<(), Malformed> {
    check_named(value, proof.statement().0.value)
}

fn check_named(value: &Batch, digest: Digest) -> Result<(), Malformed> {
    if value.digest() == digest { Ok(()) } else { Err(Malformed::Inconsistent("another value than the one named")) }
}

fn check_plain(hint: &paxos::Hint) -> Result<(), Malformed> {
    if is_plain(hint) { Ok(()) } else { Err(Malformed::Inconsistent("said without a signature")) }
}
