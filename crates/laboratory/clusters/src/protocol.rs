//! The protocols that can be tested, and what the simulator and its checkers need to know about each.

use crate::cluster::{GuardedPaxos, Paxos, Pbft};
use crate::names::UnknownName;
use crate::setup::Sizes;
use std::sync::Arc;
use synod_attacks::Attacker;
use synod_attacks::pbft::pattern::Move;
use synod_kernel::process::{Binding, Message, Process, Proof, Question, Record, Shown, Status};
use synod_kernel::{Digest, Membership, ReplicaId, Seq, Signer};
use synod_sim::checkers::{Acceptance, Account, Prerequisite};
use synod_sim::transcript::Meaning;
use synod_sim::{Count, Setting};

pub use synod_kernel::Protocol;

/// The rule that makes a checkpoint stable. Every protocol has it under this name.
pub const STABLE_CHECKPOINT: &str = "StableCheckpoint";

/// The protocol with this name.
///
/// # Errors
/// If there is no such protocol.
pub fn parse(name: &str) -> Result<Protocol, UnknownName> {
    Protocol::named(name).ok_or_else(|| UnknownName {
        kind: "protocol",
        name: name.to_owned(),
        known: Protocol::ALL.map(Protocol::name).to_vec(),
    })
}

/// A protocol under test: how its replicas are made, and what checkers cannot know by themselves.
///
/// Protocols with the same replicas are values of one type, because the simulator is compiled for each type.
pub(crate) trait Subject {
    /// A replica.
    type Process: Process;

    /// Whether replicas share their evidence of faulty replicas until all have it.
    const SHARES_EVIDENCE: bool = false;

    /// Whether a replica that starts asks the others if its log is an older copy.
    const NOTICES_OLD_COPIES: bool = false;

    /// Whether replicas replace a primary that is slow.
    const WATCHES_PACE: bool = false;

    /// Status intervals for which a replica that has forgotten its votes may be kept waiting.
    const RECOVERY_INTERVALS: u64 = 0;

    /// How many replicas must have a state before one that lags behind fetches it: one, if a certificate proves the
    /// state.
    fn vouchers(_: &Membership) -> usize {
        1
    }

    /// How many view timers can run out in a timely network before a request is executed.
    fn failing_views(&self, members: &Membership) -> u64 {
        u64::from(members.tolerated()) + 1
    }

    /// Counts that are always zero for this protocol, so that a summary does not report them as missing.
    fn never(&self) -> &'static [Count];

    /// The protocol, if the specification covers it.
    fn specified(&self) -> Option<Protocol> {
        None
    }

    /// Whether clients may ask for speculative answers.
    fn speculates(&self) -> bool {
        false
    }

    /// The names of the rules that it can apply.
    fn rules(&self) -> Vec<&'static str>;

    /// The attacks that it has to tolerate.
    fn catalogue(&self) -> Vec<synod_attacks::Attack<Self::Process>>;

    /// The adversary that repeats these moves, if the protocol has the messages that they name.
    fn repeating(_: &[Move]) -> Option<Attacker<Self::Process>> {
        None
    }

    /// The attacks with which a single replica breaks it.
    fn lies() -> Vec<synod_attacks::Attack<Self::Process>> {
        Vec::new()
    }

    /// A replica that has not started.
    fn replica(&self, setting: &Setting, sizes: &Sizes, signer: Arc<dyn Signer>) -> Self::Process;

    /// The certificates in what a replica sends or records.
    fn proofs(shown: Shown<'_, Self::Process>) -> Vec<Proof>;

    /// The questions that a vow answers, with the answers.
    fn promises(vow: &<Self::Process as Process>::Vow) -> Vec<(Question, Digest)> {
        vec![(vow.question(), vow.answer())]
    }

    /// The value that a replica accepts with a vow, if later proposals depend on accepted values alone.
    fn acceptance(_: &<Self::Process as Process>::Vow) -> Option<Acceptance> {
        None
    }

    /// How a vow relates to the view-change messages of its author.
    fn account(vow: &<Self::Process as Process>::Vow) -> Option<Account>;

    /// The same for what only replicas that speculate record.
    fn speculative_account(_: &Record<Self::Process>) -> Option<Account> {
        None
    }

    /// What was proved to have been accepted before a view began, if this is the record of its beginning.
    fn proved(_: &Record<Self::Process>) -> Option<Vec<Acceptance>> {
        None
    }

    /// The start that a message answers, by its nonce, if it tells a replica what its sender holds of it.
    fn answered_start(_: &Message<Self::Process>) -> Option<u64> {
        None
    }

    /// The nonce of the start that is answered, and the acceptances, if a message tells a replica what its sender has
    /// accepted speculatively.
    fn told_acceptances(_: &Message<Self::Process>) -> Option<(u64, Vec<Acceptance>)> {
        None
    }

    /// The parts of a log record that later vows depend on.
    fn prerequisites(record: &Record<Self::Process>) -> Vec<Prerequisite>;

    /// What has to be durable when a vow is sent, besides the vow itself, each with its sequence number.
    fn needs(vow: &<Self::Process as Process>::Vow) -> Vec<(Seq, Prerequisite)>;

    /// The last decision that a message claims its sender to have logged, if it is a report of progress.
    fn reported_decision(_: &Message<Self::Process>) -> Option<Seq> {
        None
    }

    /// Recomputes whether what a replica sends or records follows from its parts by the rules of the protocol.
    ///
    /// # Errors
    /// What is wrong, as the end of a sentence.
    fn check(_: &Membership, _: Shown<'_, Self::Process>) -> Result<(), String> {
        Ok(())
    }

    /// The largest size of a replica's state after `asked` requests.
    fn weight_max(&self, setting: &Setting, sizes: &Sizes, asked: u64) -> u64;

    /// What the batches of one checkpoint interval may take, if the window is bounded in bytes.
    fn interval_bounds(&self, _: &Sizes) -> Option<synod_sim::checkers::IntervalBounds> {
        None
    }

    /// The batch that a record holds, where the window can be bounded in bytes.
    fn batch_in(_: &Record<Self::Process>) -> Option<&synod_kernel::Batch> {
        None
    }

    /// The largest size of its log.
    fn log_max(&self, setting: &Setting, sizes: &Sizes) -> u64;

    /// Whether a replica with this status has to notice a later vow of the same author that conflicts with this one.
    /// Never, for protocols without evidence.
    fn is_held(_: &Sizes, _: &Membership, _: &Status, _from: ReplicaId, _: &<Self::Process as Process>::Vow) -> bool {
        false
    }

    /// How many views one change of leader can use up.
    fn views_each(members: &Membership) -> u64;

    /// A message in the words of the protocol's paper.
    fn describe(message: &Message<Self::Process>) -> String;

    /// What a message means, for pictures.
    fn meaning(message: &Message<Self::Process>) -> Meaning;

    /// A timer as text: what takes too long, or what is due.
    fn describe_timer(timer: <Self::Process as Process>::Timer) -> String;
}

/// Something that can be done with every protocol, whatever its types are.
pub(crate) trait Visitor {
    /// The result.
    type Output;

    /// Does it with this protocol.
    fn visit<S: Subject>(self, subject: S) -> Self::Output;
}

/// Does something with the protocol of this name.
pub(crate) fn visit<V: Visitor>(protocol: Protocol, visitor: V) -> V::Output {
    match protocol {
        Protocol::Pbft => visitor.visit(Pbft::Plain),
        Protocol::SpeculativePbft => visitor.visit(Pbft::Speculative),
        Protocol::LinearPbft => visitor.visit(Pbft::Linear),
        Protocol::Paxos => visitor.visit(Paxos),
        Protocol::ByzantinePaxos => visitor.visit(Pbft::ByzantinePaxos),
        Protocol::GuardedPaxos => visitor.visit(GuardedPaxos),
    }
}

/// Counts that are always zero for a protocol.
pub fn never(protocol: Protocol) -> &'static [Count] {
    struct Never;
    impl Visitor for Never {
        type Output = &'static [Count];
        fn visit<S: Subject>(self, subject: S) -> Self::Output {
            subject.never()
        }
    }
    visit(protocol, Never)
}

/// A rule that no simulated run applies, because it takes more large answers than runs have.
const OF_LARGE_ANSWERS: &str = "DeferReply";

/// The names of the rules that a protocol can apply in a simulated run.
pub fn rules(protocol: Protocol) -> Vec<&'static str> {
    struct Rules;
    impl Visitor for Rules {
        type Output = Vec<&'static str>;
        fn visit<S: Subject>(self, subject: S) -> Self::Output {
            subject.rules().into_iter().filter(|rule| *rule != OF_LARGE_ANSWERS).collect()
        }
    }
    visit(protocol, Rules)
}
