//! PBFT as it is tested, and Byzantine Paxos: the same replicas, whose leaders ask for their ballots.

mod holdings;
mod views;
mod weight;

use crate::protocol::Subject;
use crate::setup::Sizes;
use crate::words;
use std::sync::Arc;
use synod_kernel::process::{Binding, Message, Proof, Question, Record, Shown, Status};
use synod_kernel::{Digest, Membership, ReplicaId, Seq, Signer};
use synod_protocols::byzantine_paxos;
use synod_protocols::pbft::{Config, Fact, Hint, Inquiry, Replica, Rule, Timer, Vow, promises, proofs};
use synod_sim::checkers::{Acceptance, Account, Prerequisite};
use synod_sim::{Count, Setting};

/// The protocols with replicas of PBFT.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Pbft {
    /// Practical Byzantine fault tolerance.
    Pbft,
    /// Byzantine Paxos.
    ByzantinePaxos,
}

impl Subject for Pbft {
    type Process = Replica;

    /// Nothing is executed before it is decided.
    const NEVER: &[Count] = &[Count::Rollbacks];
    const SHARES_EVIDENCE: bool = true;
    const NOTICES_OLD_COPIES: bool = true;
    /// Faulty replicas can use up the favours. Then the next one comes after 600 intervals.
    const RECOVERY_INTERVALS: u64 = 700;

    fn rules(&self) -> Vec<&'static str> {
        let never: &[&str] = match self {
            // Leaders of PBFT need not ask for a ballot. And the simulator fires no timer that was disarmed.
            Self::Pbft => &["AwaitBallot", "IgnoreStaleTimer"],
            Self::ByzantinePaxos => &[],
        };
        Rule::NAMES.iter().copied().filter(|name| !never.contains(name)).collect()
    }

    fn catalogue() -> Vec<synod_attacks::Attack<Replica>> {
        synod_attacks::pbft::catalogue()
    }

    fn replica(&self, setting: &Setting, sizes: &Sizes, signer: Arc<dyn Signer>) -> Replica {
        let config = match self {
            Self::Pbft => Config::of(setting.scope, sizes.parameters, signer),
            Self::ByzantinePaxos => byzantine_paxos::config(setting.scope, sizes.parameters, signer),
        };
        let of_replicas: Vec<_> = setting.hosted.iter().map(|(client, _)| *client).collect();
        Replica::new(config.with_history(sizes.history_bytes).with_replica_clients(&of_replicas))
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

    fn proved(record: &Record<Replica>) -> Option<Vec<Acceptance>> {
        holdings::proved(record)
    }

    fn answered_start(message: &Message<Replica>) -> Option<u64> {
        let Message::Hint(Hint::Inquiry(Inquiry::Tell { nonce, .. })) = message else { return None };
        Some(*nonce)
    }

    fn prerequisites(record: &Record<Replica>) -> Vec<Prerequisite> {
        holdings::prerequisites(record)
    }

    fn needs(vow: &Vow) -> Vec<(Seq, Prerequisite)> {
        holdings::needs(vow)
    }

    fn check(members: &Membership, shown: Shown<'_, Replica>) -> Result<(), String> {
        match shown {
            Shown::Record(Record::Fact(Fact::NewView(message)) | Record::Vow(Vow::NewView(message))) => {
                views::Claim::of(message, members).check()
            }
            Shown::Message(_) | Shown::Record(_) => Ok(()),
        }
    }

    fn weight_max(setting: &Setting, sizes: &Sizes, asked: u64) -> u64 {
        weight::max(setting, sizes, asked)
    }

    fn log_max(setting: &Setting, sizes: &Sizes) -> u64 {
        weight::log_max(setting, sizes)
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
        let is_here = view.is_none_or(|view| view == status.view && status.state == "normal");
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

    fn describe_timer(timer: Timer) -> String {
        words::pbft::timer(timer)
    }
}
