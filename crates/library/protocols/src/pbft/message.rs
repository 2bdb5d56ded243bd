//! The messages and log records of the protocol: vows, which bind their signer, facts, which are logged, and hints.

use super::evidence::{Evidence, Members};
use super::speculation::round::{Certified, Round};
use super::statement::{Acceptance, Checkpoint, Commit, NewView, Prepare, Suspect, ViewChange};
use super::view_change::justified::JustifiedViewChange;
use alloc::boxed::Box;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::process::{Binding, KeyRange, Question};
use synod_kernel::{Batch, Certificate, Digest, Encode, Malformed, ReplicaId, Seq, Signed, Statement, View, wire};

/// Bytes of one piece of state, at most.
pub(crate) const CHUNK_MAX: usize = 8 << 20;

/// Statements in one answer to a replica that has started: two votes for each number in two windows, its last
/// checkpoint, and its view-change message, alone and in a NEW-VIEW message.
pub(crate) const HELD_MAX: usize = 4 * 4096 + 3;

/// The maximum number of acceptances in a `Hint::Accepted`: one for each number in a window.
const ACCEPTED_MAX: usize = 4096;

/// `<<PRE-PREPARE, v, n, d>, m>`: the primary's vote with the batch it names. [PBFT-OSDI99 §4.2]
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PrePrepare {
    vote: Signed<Prepare>,
    batch: Batch,
}

impl PrePrepare {
    /// Joins a vote to the batch it names.
    ///
    /// # Panics
    /// If it names another: whoever proposes has computed the digest.
    pub fn new(vote: Signed<Prepare>, batch: Batch) -> Self {
        assert!(vote.statement().digest == batch.digest(), "a proposal names its batch");
        Self { vote, batch }
    }
    /// The signed part.
    pub fn vote(&self) -> &Signed<Prepare> {
        &self.vote
    }
    /// m
    pub fn batch(&self) -> &Batch {
        &self.batch
    }
}

/// What a replica may never contradict.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Vow {
    /// The primary's proposal.
    PrePrepare(PrePrepare),
    /// A backup's vote for it.
    Prepare(Signed<Prepare>),
    /// "I hold a prepared certificate, durably."
    Commit(Signed<Commit>),
    /// "This is my state, durably."
    Checkpoint(Signed<Checkpoint>),
    /// "I left every view below this one, and this is what prepared."
    ViewChange(JustifiedViewChange),
    /// "The view starts with these."
    NewView(Signed<NewView>),
}

/// What a replica must not forget.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[allow(clippy::large_enum_variant, reason = "evidence is rare, and facts are not kept in numbers")]
pub enum Fact {
    /// A batch that votes name.
    Body(Batch),
    /// What the primary of the view proposed.
    Proposal(Signed<Prepare>),
    /// prepared(m, v, n)
    Prepared(Certificate<Prepare>),
    /// A stable checkpoint whose state is durable here.
    Stable(Certificate<Checkpoint>),
    /// The proof of the view this replica is in.
    NewView(Signed<NewView>),
    /// A replica contradicted itself: two statements with its signatures.
    Evidence(Evidence),
    /// committed-local(m, v, n) of a batch that is part of a durable checkpoint: others may need the proof.
    Decided(Certificate<Commit>),
    /// This replica has accepted a batch, and may have answered its clients.
    Accepted(Acceptance),
    /// The batches on which a round votes.
    Round {
        /// The view of the round.
        view: View,
        /// The round.
        round: Round,
    },
    /// As [`Fact::Prepared`], for a batch of a round.
    PreparedInRound(Certified<Prepare>),
    /// As [`Fact::Decided`], for a batch of a round.
    DecidedInRound(Certified<Commit>),
}

impl From<Certified<Prepare>> for Fact {
    fn from(proof: Certified<Prepare>) -> Self {
        match proof.round() {
            Some(_) => Self::PreparedInRound(proof),
            None => Self::Prepared(proof.certificate().clone()),
        }
    }
}

impl From<Certified<Commit>> for Fact {
    fn from(proof: Certified<Commit>) -> Self {
        match proof.round() {
            Some(_) => Self::DecidedInRound(proof),
            None => Self::Decided(proof.certificate().clone()),
        }
    }
}

/// What costs only time if it is lost.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Hint {
    /// How far the sender is; others send what it lacks. [PBFT-TOCS02]
    Progress(Progress),
    /// What the primary signed, shown to somebody who voted for something else or lacks it.
    Proposal(Signed<Prepare>),
    /// Asks for a batch, and for the proposal or the round that has this digest.
    Fetch(Digest),
    /// A batch.
    Body(Batch),
    /// Proof that a batch committed, and the batch.
    Decided {
        /// The proof.
        certificate: Certificate<Commit>,
        /// The batch it names.
        batch: Batch,
        /// The sender has stopped here and may have more: ask again.
        more: bool,
    },
    /// Proof of a stable checkpoint.
    Stable(Certificate<Checkpoint>),
    /// Proof of the sender's view.
    NewView(Signed<NewView>),
    /// The sender suspects the primary of its view.
    Suspect(Signed<Suspect>),
    /// Asks for a piece of the state at a checkpoint.
    FetchChunk {
        /// The checkpoint.
        seq: Seq,
        /// The keys wanted.
        range: KeyRange,
    },
    /// A piece of state; none if the sender does not have that checkpoint.
    Chunk {
        /// The checkpoint.
        seq: Seq,
        /// The keys that were asked for: the piece begins with the first, and need not reach the last.
        range: KeyRange,
        /// The piece, which proves itself against the certified root.
        chunk: Option<Bytes>,
    },
    /// Evidence against a replica, for a receiver that may lack it.
    Evidence(Box<Evidence>),
    /// What replicas ask each other when one of them has started.
    Inquiry(Inquiry),
    /// The primary proposes a batch without a signature, to be executed before anybody votes.
    Offer {
        /// v
        view: View,
        /// n
        seq: Seq,
        /// m
        batch: Batch,
    },
    /// The primary's vote for the batches that it has offered.
    Round {
        /// The vote.
        vote: Signed<Prepare>,
        /// The round that it names.
        round: Round,
    },
    /// As [`Hint::Decided`], for a batch of a round.
    DecidedInRound {
        /// The proof.
        proof: Certified<Commit>,
        /// The batch it names.
        batch: Batch,
        /// The sender has stopped here and may have more: ask again.
        more: bool,
    },
    /// The PREPAREs that the primary has collected.
    Prepares(Certificate<Prepare>),
    /// The COMMITs that the primary has collected.
    Commits(Certificate<Commit>),
    /// The sender waits for the collector in vain, and asks to be sent votes directly.
    Bypass,
    /// The second answer to an [`Inquiry`], where replicas speculate.
    Accepted {
        /// The nonce of the inquiry that this answers.
        nonce: u64,
        /// What the sender has accepted last at each number that is not committed.
        accepted: Vec<Acceptance>,
    },
    /// Asks for a [`Hint::Pong`] with this number.
    Ping(u64),
    /// The answer to a [`Hint::Ping`].
    Pong {
        /// The number of the question.
        ping: u64,
        /// The microseconds that a sync of the sender's log has taken lately.
        sync: u64,
    },
}

impl Hint {
    /// The proof of a decision with its batch, in the form that the proof needs.
    pub(crate) fn decided(proof: Certified<Commit>, batch: Batch, more: bool) -> Self {
        match proof.round() {
            Some(_) => Self::DecidedInRound { proof, batch, more },
            None => Self::Decided { certificate: proof.certificate().clone(), batch, more },
        }
    }
}

/// A replica that has started asks which of its votes the others hold, because its log may be an older copy.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Inquiry {
    /// The question.
    Ask {
        /// Names this start.
        nonce: u64,
        /// The view that the sender is in, as far as it knows.
        view: View,
        /// The sender has forgotten votes, and can vote again from this view on; 0 if it does not ask for one.
        wanted: View,
    },
    /// The answer.
    Tell {
        /// The nonce of the inquiry that this answers.
        nonce: u64,
        /// The view that the sender is in or wants to be in.
        view: View,
        /// The sender has forgotten no vote, as far as it can know.
        is_sure: bool,
        /// The statements of the receiver that the sender holds.
        held: Vec<Vow>,
    },
}

/// How far a replica is. By default, at the beginning of everything, and not in its view.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Progress {
    /// The view that the replica is in or wants to be in.
    pub view: View,
    /// Whether the replica has entered that view.
    pub active: bool,
    /// The replica's stable checkpoint.
    pub stable: Seq,
    /// The last batch that the replica has ordered without gaps.
    pub ordered: Seq,
    /// The replica asks for help: whoever has more may send it.
    pub stuck: bool,
    /// The peers against which the replica holds evidence. Whoever has evidence against others may send it.
    pub accused: Members,
}

impl Binding for Vow {
    fn question(&self) -> Question {
        let (statement, view, seq) = match self {
            Self::PrePrepare(PrePrepare { vote, .. }) | Self::Prepare(vote) => {
                (Prepare::KIND, Some(vote.statement().view), Some(vote.statement().seq))
            }
            Self::Commit(vote) => (Commit::KIND, Some(vote.statement().view), Some(vote.statement().seq)),
            Self::Checkpoint(vote) => (Checkpoint::KIND, None, Some(vote.statement().seq)),
            Self::ViewChange(justified) => (ViewChange::KIND, Some(justified.view()), None),
            Self::NewView(message) => (NewView::KIND, Some(message.statement().view()), None),
        };
        Question { statement: statement.statement, view, seq }
    }

    fn answer(&self) -> Digest {
        match self {
            Self::PrePrepare(PrePrepare { vote, .. }) | Self::Prepare(vote) => vote.statement().digest,
            Self::Commit(vote) => vote.statement().digest,
            Self::Checkpoint(vote) => vote.statement().state,
            Self::ViewChange(justified) => answer_of_view_change(justified.vote().statement()),
            Self::NewView(message) => Digest::of("synod answer", &message.statement().to_bytes()),
        }
    }

    fn leaves(&self) -> Option<View> {
        match self {
            Self::ViewChange(justified) => Some(justified.view()),
            Self::NewView(message) => Some(message.statement().view()),
            Self::PrePrepare(_) | Self::Prepare(_) | Self::Commit(_) | Self::Checkpoint(_) => None,
        }
    }
}

/// What a view-change message answers, whether it comes by itself or in a NEW-VIEW message.
pub(crate) fn answer_of_view_change(view_change: &ViewChange) -> Digest {
    Digest::of("synod answer", &view_change.to_bytes())
}

impl Vow {
    /// Whose statement this is.
    pub fn signer(&self) -> ReplicaId {
        match self {
            Self::PrePrepare(PrePrepare { vote, .. }) | Self::Prepare(vote) => vote.signer(),
            Self::Commit(vote) => vote.signer(),
            Self::Checkpoint(vote) => vote.signer(),
            Self::ViewChange(justified) => justified.vote().signer(),
            Self::NewView(message) => message.signer(),
        }
    }

    /// The view and the sequence number that it is about, if it is a vote of one of the three phases.
    pub(crate) fn view_and_seq(&self) -> Option<(View, Seq)> {
        match self {
            Self::PrePrepare(PrePrepare { vote, .. }) | Self::Prepare(vote) => {
                Some((vote.statement().view, vote.statement().seq))
            }
            Self::Commit(vote) => Some((vote.statement().view, vote.statement().seq)),
            Self::Checkpoint(_) | Self::ViewChange(_) | Self::NewView(_) => None,
        }
    }
}

wire!(struct PrePrepare { vote, batch => names_batch(&vote, &batch) });

fn names_batch(vote: &Signed<Prepare>, batch: &Batch) -> Result<(), Malformed> {
    if vote.statement().digest != batch.digest() {
        return Err(Malformed::Inconsistent("a proposal that names another batch"));
    }
    Ok(())
}

wire!(enum Vow("vow") {
    1 => PrePrepare(message),
    2 => Prepare(vote),
    3 => Commit(vote),
    4 => Checkpoint(vote),
    5 => ViewChange(justified),
    6 => NewView(message),
});
wire!(enum Fact("fact") {
    1 => Body(batch),
    2 => Proposal(vote),
    3 => Prepared(certificate),
    4 => Stable(certificate),
    5 => NewView(message),
    6 => Evidence(evidence),
    7 => Decided(certificate),
    8 => Accepted(acceptance),
    9 => Round { view, round },
    10 => PreparedInRound(proof),
    11 => DecidedInRound(proof),
});
wire!(struct Progress { view, active, stable, ordered, stuck, accused });

wire!(enum Hint("hint") {
    1 => Progress(progress),
    2 => Proposal(vote),
    3 => Fetch(digest),
    4 => Body(batch),
    5 => Decided {
        certificate,
        batch => is_decided(Certificate::<Commit>::statement(&certificate).digest, &batch),
        more
    },
    6 => Stable(certificate),
    7 => NewView(message),
    8 => FetchChunk { seq, range },
    9 => Chunk { seq, range, chunk: optional_bytes("chunk", CHUNK_MAX) },
    10 => Suspect(vote),
    11 => Evidence(evidence),
    12 => Inquiry(inquiry),
    13 => Offer { view, seq, batch },
    14 => Round { vote, round => names_round(&vote, &round) },
    15 => DecidedInRound { proof, batch => is_decided(Certified::<Commit>::batch(&proof), &batch), more },
    16 => Prepares(certificate),
    17 => Commits(certificate),
    18 => Bypass,
    19 => Accepted { nonce, accepted: list("acceptances", ACCEPTED_MAX) },
    20 => Ping(ping),
    21 => Pong { ping, sync },
});
wire!(enum Inquiry("inquiry") {
    1 => Ask { nonce, view, wanted },
    2 => Tell { nonce, view, is_sure, held: list("statements held", HELD_MAX) },
});

fn names_round(vote: &Signed<Prepare>, round: &Round) -> Result<(), Malformed> {
    if vote.statement().seq != round.last() || vote.statement().digest != round.digest() {
        return Err(Malformed::Inconsistent("a vote that names another round"));
    }
    Ok(())
}

fn is_decided(named: Digest, batch: &Batch) -> Result<(), Malformed> {
    if named != batch.digest() {
        return Err(Malformed::Inconsistent("a decision that names another batch"));
    }
    Ok(())
}
