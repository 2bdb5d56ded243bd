//! The checkers: each restates a rule with code of its own, and applies it to what can be observed in a run.
//!
//! A checker never asks the code under test whether a rule holds. It observes what honest replicas send, what their
//! services execute and what clients learn, and keeps its own records. What corrupted replicas do is never checked. The
//! caller decides which rules are expected to hold: with more faulty replicas than the cluster tolerates some rule must
//! break, and a run that shows this is worth as much as one in which nothing breaks.

mod agreement;
mod beliefs;
mod bypass;
mod certificate;
mod clients;
mod damage;
mod determinism;
mod disk;
mod evidence;
#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod fixture;
mod held_batches;
mod help;
mod history;
mod intervals;
mod late_offers;
mod latency;
mod memory;
mod old_copies;
mod prerequisites;
mod proofs;
mod proposals;
mod reference;
mod sessions;
mod specification;
mod states;
mod tenure;
mod turn;
mod view_changes;
mod views;
mod vows;
mod waits;

pub use agreement::{Agreement, Novelty};
pub use beliefs::{Belief, Beliefs};
pub use bypass::Bypass;
pub use certificate::{BelievedOutcome, convinces};
pub use clients::Clients;
pub use damage::Damage;
pub use determinism::repeats;
pub use disk::Disks;
pub use evidence::{HeardVow, Testimony, accuses};
pub use held_batches::HeldBatches;
pub use help::Help;
pub use history::History;
pub use intervals::{IntervalBounds, Intervals, bytes_of};
pub use late_offers::LateOffers;
pub use latency::Latency;
pub use memory::{Payloads, weigh, weight};
pub use old_copies::OldCopies;
pub use prerequisites::{Prerequisite, Prerequisites};
pub use proofs::Proofs;
pub use proposals::{Acceptance, Proposals};
pub use reference::{Effect, Model, Reference, Submission};
pub use specification::{Observation, ReadId, Validator};
pub use states::States;
pub use tenure::Tenure;
pub use turn::Turn;
pub use view_changes::{Account, ViewChanges};
pub use views::Views;
pub use vows::{Promise, Vows};
pub use waits::Waits;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use synod_kernel::{Faults, Membership};

/// A rule that a checker enforces.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Rule {
    /// Honest replicas execute the same batch at every sequence number, without gaps, across restarts.
    Agreement,
    /// Only requests that clients signed and submitted are executed, and each takes effect once.
    Validity,
    /// Honest replicas have the same state at the same sequence number.
    StateEquality,
    /// An honest replica never sends two different answers to one question, and never votes in a view that it left.
    NoContradiction,
    /// A vow is durable before it is sent, and so is everything that it or a report of progress depends on.
    PersistBeforeSend,
    /// A request that was acknowledged to a client stays at the sequence number that the client was told.
    AcknowledgedWrites,
    /// The certificate that a client holds for an outcome convinces anybody who knows the members' keys.
    Certificates,
    /// Results are those of an independent model that executes the agreed order.
    Results,
    /// After everything healed, every request completes and honest replicas converge.
    Liveness,
    /// What honest replicas and clients send decodes to what was sent, and verifies.
    Wire,
    /// A replica restarts from any disk that a crash can leave behind.
    Recovery,
    /// Nothing that runs in a world panics.
    Assertions,
    /// No two certificates prove different answers to one question.
    UniqueCertificates,
    /// No honest replica accuses an honest replica, and no client counts a wrong answer against one.
    SoundEvidence,
    /// A replica that sends two conflicting vows to one honest replica is accused by it, and at the end by all.
    CompleteEvidence,
    /// The agreed order respects the real time in which clients sent requests and received answers.
    RealTime,
    /// The same input in the same state has the same effects.
    Determinism,
    /// The memory of a replica is bounded by a formula over the parameters of its cluster.
    BoundedMemory,
    /// The disk usage of a replica is bounded by such a formula, too.
    BoundedDisk,
    /// After everything healed, views do not change again and again without anything being executed in between. And at
    /// no time does an honest replica enter a view far above all views of other honest replicas.
    ViewsTerminate,
    /// No certificate names an honest replica for a vow that it did not make.
    GenuineCertificates,
    /// The proposals at the start of a view follow from the vows of earlier views.
    ViewsFollow,
    /// A replica refuses a log that lost something which a crash cannot tear off, and none for one flipped bit.
    NoticedDamage,
    /// A replica loses no message that it received: receiving the same messages again causes no new vow.
    Attention,
    /// A replica that leaves a view reports everything that it accepted, until a stable checkpoint covers it.
    CompleteReports,
    /// An older copy of a log is noticed if an honest replica that answers holds a later vote, and gets back
    /// the acceptances that clients may rely on.
    NoticedOldCopy,
    /// A replica that may have forgotten what it prepared answers no read.
    SilentRecovery,
    /// No replica holds a read for long. After everything healed, no request waits long in one view. In a quiet
    /// run no belief waits long for its commit, a busy view ends, and a collector that withholds is bypassed.
    BoundedWaiting,
    /// The service changes only as real clients asked: the keys of a replica do a replica's job and nothing else.
    Authority,
    /// Honest replicas accept the same batches in a view whose primary is honest and has never crashed.
    SoleProposer,
    /// What honest replicas and clients do is a run of the specification that is proved.
    Specification,
    /// What an honest replica sends to a corrupted one is bounded by what was ordered, and an allowance.
    BoundedHelp,
}

impl Rule {
    /// All of them.
    pub const ALL: [Self; 32] = [
        Self::Agreement,
        Self::Validity,
        Self::StateEquality,
        Self::NoContradiction,
        Self::PersistBeforeSend,
        Self::AcknowledgedWrites,
        Self::Certificates,
        Self::Results,
        Self::Liveness,
        Self::Wire,
        Self::Recovery,
        Self::Assertions,
        Self::UniqueCertificates,
        Self::SoundEvidence,
        Self::CompleteEvidence,
        Self::RealTime,
        Self::Determinism,
        Self::BoundedMemory,
        Self::BoundedDisk,
        Self::ViewsTerminate,
        Self::GenuineCertificates,
        Self::ViewsFollow,
        Self::NoticedDamage,
        Self::Attention,
        Self::CompleteReports,
        Self::NoticedOldCopy,
        Self::SilentRecovery,
        Self::BoundedWaiting,
        Self::Authority,
        Self::SoleProposer,
        Self::Specification,
        Self::BoundedHelp,
    ];
}

/// The name of a rule, as it is printed and read.
impl fmt::Display for Rule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&format!("{self:?}"))
    }
}

/// How many members may be Byzantine: none in a cluster that only tolerates crashes.
pub(crate) fn liars(membership: &Membership) -> u16 {
    match membership.faults() {
        Faults::Crash(_) => 0,
        Faults::Byzantine(count) => count,
    }
}

/// A rule that was broken, and how.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The rule.
    pub rule: Rule,
    /// How, in a sentence.
    pub sentence: String,
}

impl Violation {
    /// A violation of a rule.
    pub fn of(rule: Rule, sentence: String) -> Self {
        Self { rule, sentence }
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}: {}", self.rule, self.sentence)
    }
}

/// Decides which violations end a run, and keeps the first one of every other rule.
#[derive(Clone, Debug)]
pub struct Violations {
    expected: BTreeSet<Rule>,
    tolerated: BTreeMap<Rule, String>,
}

impl Violations {
    /// Nothing was broken so far. The first violation of one of these rules ends the run.
    pub fn expecting(rules: impl IntoIterator<Item = Rule>) -> Self {
        Self { expected: rules.into_iter().collect(), tolerated: BTreeMap::new() }
    }

    /// Returns a violation if its rule was expected to hold, and otherwise keeps it.
    ///
    /// # Errors
    /// The violation, if it ends the run.
    pub fn record(&mut self, finding: Result<(), Violation>) -> Result<(), Violation> {
        match finding {
            Err(violation) if self.expected.contains(&violation.rule) => Err(violation),
            Err(Violation { rule, sentence }) => {
                self.tolerated.entry(rule).or_insert(sentence);
                Ok(())
            }
            Ok(()) => Ok(()),
        }
    }

    /// The first violation of each rule that was broken without ending the run.
    pub fn tolerated(&self) -> &BTreeMap<Rule, String> {
        &self.tolerated
    }
}

#[cfg(test)]
mod tests;
