//! PBFT as it is tested, and Byzantine Paxos: the same replicas, whose leaders ask for their ballots.

mod holdings;
mod views;
mod weight;

use crate::meanings;
use crate::protocol::Subject;
use crate::setup::Sizes;
use crate::words;
use std::sync::Arc;
use synod_attacks::Attacker;
use synod_attacks::pbft::pattern::{Move, Pattern};
use synod_kernel::process::{Binding, Message, Proof, Question, Record, Shown, Status};
use synod_kernel::{Digest, Membership, Protocol, ReplicaId, Seq, Signer};
use synod_protocols::byzantine_paxos;
use synod_protocols::pbft::{Config, Fact, Hint, Inquiry, Replica, Rule, Timer, Vow, promises, proofs};
use synod_sim::checkers::{Acceptance, Account, IntervalBounds, Prerequisite};
use synod_sim::transcript::Meaning;
use synod_sim::{Count, Setting};

/// The protocols with replicas of PBFT.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Pbft {
    /// Practical Byzantine fault tolerance.
    Plain,
    /// Byzantine Paxos.
    ByzantinePaxos,
    /// PBFT with answers after one round.
    Speculative,
    /// PBFT with a collector.
    Linear,
}

/// The rules of speculation, and those of the collector.
const OF_SPECULATION: [&str; 7] =
    ["Offer", "Accept", "Speculate", "Undo", "StartRound", "AnswerPrepared", "TakeLateOffer"];
const OF_COLLECTOR: [&str; 2] = ["Collect", "Bypass"];

impl Pbft {
    fn protocol(self) -> Protocol {
        match self {
            Self::Plain => Protocol::Pbft,
            Self::ByzantinePaxos => Protocol::ByzantinePaxos,
            Self::Speculative => Protocol::SpeculativePbft,
            Self::Linear => Protocol::LinearPbft,
        }
    }
}

impl Subject for Pbft {
    type Process = Replica;

    const SHARES_EVIDENCE: bool = true;
    const NOTICES_OLD_COPIES: bool = true;
    const WATCHES_PACE: bool = true;
    /// Faulty replicas can use up the views that are granted on request. Then the next one comes after 600 intervals.
    const RECOVERY_INTERVALS: u64 = 700;

    /// Speculative states are kept apart, so the service never returns to an earlier one.
    fn never(&self) -> &'static [Count] {
        if self.speculates() {
            &[Count::Rollbacks]
        } else {
            &[Count::Rollbacks, Count::Beliefs, Count::PreparedBeliefs]
        }
    }

    /// In Byzantine Paxos, each faulty leader after the first can also keep the replicas waiting for its ballot.
    fn failing_views(&self, members: &Membership) -> u64 {
        let faulty = u64::from(members.tolerated());
        if *self == Self::ByzantinePaxos { (2 * faulty).max(1) } else { faulty + 1 }
    }

    fn specified(&self) -> Option<Protocol> {
        Some(self.protocol())
    }

    fn speculates(&self) -> bool {
        *self == Self::Speculative
    }

    fn rules(&self) -> Vec<&'static str> {
        let never: &[&str] = match self {
            // Leaders of PBFT need not ask for a ballot. And the simulator fires no timer that was disarmed.
            Self::Plain | Self::Speculative | Self::Linear => &["AwaitBallot", "IgnoreStaleTimer"],
            Self::ByzantinePaxos => &[],
        };
        let is_of_mode = |name: &&str| {
            (self.speculates() || !OF_SPECULATION.contains(name))
                && (*self == Self::Linear || !OF_COLLECTOR.contains(name))
        };
        Rule::NAMES.iter().copied().filter(|name| !never.contains(name)).filter(is_of_mode).collect()
    }

    fn catalogue(&self) -> Vec<synod_attacks::Attack<Replica>> {
        synod_attacks::pbft::catalogue_of(self.protocol())
    }

    fn repeating(moves: &[Move]) -> Option<Attacker<Replica>> {
        Some(Attacker::new(Pattern::new(moves.to_vec())))
    }

    fn replica(&self, setting: &Setting, sizes: &Sizes, signer: Arc<dyn Signer>) -> Replica {
        let config = match self {
            Self::Plain | Self::Speculative | Self::Linear => {
                Config::of(setting.scope, sizes.parameters, signer).in_mode(self.protocol())
            }
            Self::ByzantinePaxos => byzantine_paxos::config(setting.scope, sizes.parameters, signer),
        };
        let config = config.with_replica_clients(setting.hosted.iter().map(|(client, _)| *client));
        Replica::new(config.with_caches(sizes.caches()).within(sizes.byte_bounds()))
    }

    fn proofs(shown: Shown<'_, Replica>) -> Vec<Proof> {
        proofs(shown)
    }

    fn promises(vow: &Vow) -> Vec<(Question, Digest)> {
        promises(vow)
    }

    fn account(vow: &Vow) -> Option<Account> {
        holdings::account(vow)
    }

    fn speculative_account(record: &Record<Replica>) -> Option<Account> {
        holdings::speculative_account(record)
    }

    fn proved(record: &Record<Replica>) -> Option<Vec<Acceptance>> {
        holdings::proved(record)
    }

    fn answered_start(message: &Message<Replica>) -> Option<u64> {
        let Message::Hint(Hint::Inquiry(Inquiry::Tell { nonce, .. })) = message else { return None };
        Some(*nonce)
    }

    fn told_acceptances(message: &Message<Replica>) -> Option<(u64, Vec<Acceptance>)> {
        let Message::Hint(Hint::Accepted { nonce, accepted }) = message else { return None };
        Some((*nonce, accepted.iter().map(holdings::accepted).collect()))
    }

    fn prerequisites(record: &Record<Replica>) -> Vec<Prerequisite> {
        holdings::prerequisites(record)
    }

    fn needs(vow: &Vow) -> Vec<(Seq, Prerequisite)> {
        holdings::needs(vow)
    }

    fn reported_decision(message: &Message<Replica>) -> Option<Seq> {
        let Message::Hint(Hint::Progress(progress)) = message else { return None };
        Some(progress.ordered)
    }

    fn check(members: &Membership, shown: Shown<'_, Replica>) -> Result<(), String> {
        match shown {
            Shown::Record(Record::Fact(Fact::NewView(message)) | Record::Vow(Vow::NewView(message))) => {
                views::Claim::of(message, members).check()
            }
            Shown::Message(_) | Shown::Record(_) => Ok(()),
        }
    }

    fn weight_max(&self, setting: &Setting, sizes: &Sizes, asked: u64) -> u64 {
        weight::max(setting, sizes, asked) + u64::from(self.speculates()) * weight::of_speculation(setting, sizes)
    }

    fn interval_bounds(&self, sizes: &Sizes) -> Option<IntervalBounds> {
        let bounds = sizes.byte_bounds()?;
        let batches = sizes.parameters.checkpoint_interval;
        Some(IntervalBounds { batches, window: sizes.parameters.window, bytes: bounds.interval, reach: bounds.reach })
    }

    fn batch_in(record: &Record<Self::Process>) -> Option<&synod_kernel::Batch> {
        match record {
            Record::Vow(Vow::PrePrepare(message)) => Some(message.batch()),
            Record::Fact(Fact::Body(batch)) => Some(batch),
            Record::Vow(_) | Record::Fact(_) => None,
        }
    }

    fn log_max(&self, setting: &Setting, sizes: &Sizes) -> u64 {
        weight::log_max(setting, sizes) + u64::from(self.speculates()) * weight::log_of_speculation(setting, sizes)
    }

    /// These must be kept: votes within the window in the present view, votes for checkpoints, and view-change messages
    /// for the view that the replica waits for. [PBFT-OSDI99 §4.2, §4.3, §4.4]
    fn is_held(sizes: &Sizes, members: &Membership, status: &Status, from: ReplicaId, vow: &Vow) -> bool {
        let Question { view, seq, .. } = vow.question();
        let Some(seq) = seq else {
            let waits = view == Some(status.view) && status.state == "view-change";
            return waits && matches!(vow, Vow::ViewChange(_)) && vow.signer() == from;
        };
        let counts = match vow {
            // Only the primary proposes, and a batch with several requests may exceed the agreed size and be ignored.
            Vow::PrePrepare(message) => members.primary(status.view) == from && message.batch().requests().len() == 1,
            Vow::Prepare(_) | Vow::Commit(_) => true,
            Vow::Checkpoint(_) => seq.get().is_multiple_of(sizes.parameters.checkpoint_interval),
            Vow::ViewChange(_) | Vow::NewView(_) => false,
        };
        let is_near = status.checkpoint < seq && seq <= status.checkpoint.plus(sizes.parameters.window);
        let is_here = view.is_none_or(|view| view == status.view && status.is_in_view());
        // While it asks what the others hold of it, it takes nothing else, as if the network had lost it.
        let listens = status.state != "starting";
        counts && is_near && is_here && listens && vow.signer() == from
    }

    fn views_each(_: &Membership) -> u64 {
        1
    }

    fn describe(message: &Message<Replica>) -> String {
        words::pbft::message(message)
    }

    fn meaning(message: &Message<Replica>) -> Meaning {
        meanings::pbft::meaning(message)
    }

    fn describe_timer(timer: Timer) -> String {
        words::pbft::timer(timer)
    }
}
