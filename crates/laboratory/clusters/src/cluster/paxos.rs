//! Paxos as it is tested, within its promises: replicas crash, restart and are slow, and none is Byzantine.

use super::weight::{DECISION, NAME, of_requests};
use crate::meanings;
use crate::protocol::Subject;
use crate::setup::Sizes;
use crate::words;
use std::sync::Arc;
use synod_kernel::process::{Message, Proof, Record, Shown};
use synod_kernel::{Membership, Seq, Signer};
use synod_protocols::paxos::{Accepted, Config, Fact, Replica, Rule, Timer, Vow, proofs};
use synod_sim::checkers::{Acceptance, Account, Prerequisite};
use synod_sim::transcript::Meaning;
use synod_sim::{Count, Setting};

/// Bytes of a ballot, a sequence number and a digest, with the keys under which they are kept.
const ACCEPTANCE: u64 = 80;

/// Ballots in a log, at most, and one more that is being written.
const BALLOTS: u64 = 9;

/// Paxos.
pub(crate) struct Paxos;

impl Subject for Paxos {
    type Process = Replica;

    /// Paxos executes nothing before it is chosen, and notices all damage to its disks. Its memory has no faults here,
    /// and no replica lies to clients.
    fn never(&self) -> &'static [Count] {
        &[
            Count::Beliefs,
            Count::PreparedBeliefs,
            Count::Rollbacks,
            Count::Damages,
            Count::OldDisks,
            Count::OldLogs,
            Count::Forgot,
            Count::Flips,
            Count::Repairs,
            Count::Needless,
            Count::FalseAnswers,
            Count::WrongAnswersNoticed,
        ]
    }

    fn rules(&self) -> Vec<&'static str> {
        // Only a Byzantine leader proposes two values in one ballot.
        Rule::NAMES.iter().copied().filter(|name| *name != "IgnoreConflict").collect()
    }

    fn catalogue(&self) -> Vec<synod_attacks::Attack<Replica>> {
        synod_attacks::paxos::catalogue()
    }

    fn lies() -> Vec<synod_attacks::Attack<Replica>> {
        synod_attacks::paxos::lies()
    }

    fn replica(&self, setting: &Setting, sizes: &Sizes, signer: Arc<dyn Signer>) -> Replica {
        Replica::new(Config::of(setting.scope, sizes.parameters, signer).with_caches(sizes.caches()))
    }

    fn proofs(shown: Shown<'_, Replica>) -> Vec<Proof> {
        proofs(shown)
    }

    fn acceptance(vow: &Vow) -> Option<Acceptance> {
        match vow {
            Vow::Accepted(accepted) => Some(acceptance(accepted)),
            Vow::Promise(_) => None,
        }
    }

    /// A promise reports, for each sequence number, the highest ballot in which its acceptor accepted a value.
    /// [PAXOS-01 §2.2]
    fn account(vow: &Vow) -> Option<Account> {
        Some(match vow {
            Vow::Accepted(accepted) => Account::Owes(acceptance(accepted)),
            Vow::Promise(promise) => Account::ViewChange {
                view: promise.ballot.view(),
                stable: promise.checkpoint,
                accepted: promise.accepted.iter().map(acceptance).collect(),
            },
        })
    }

    fn prerequisites(record: &Record<Replica>) -> Vec<Prerequisite> {
        match record {
            Record::Fact(fact) => prerequisite(fact).into_iter().collect(),
            Record::Vow(_) => Vec::new(),
        }
    }

    /// An acceptor must have the value that it accepts, so that what is chosen survives a power cut.
    fn needs(vow: &Vow) -> Vec<(Seq, Prerequisite)> {
        match vow {
            Vow::Accepted(accepted) => vec![(accepted.seq, Prerequisite::Batch(accepted.value))],
            Vow::Promise(_) => Vec::new(),
        }
    }

    /// The terms are those of docs/auditing/bounds.md, counted in entries and not in bytes of requests. They are
    /// repeated here, so that the check does not rely on the replica's own limits.
    fn weight_max(&self, setting: &Setting, sizes: &Sizes, asked: u64) -> u64 {
        let n = u64::from(setting.options.membership.size());
        let window = sizes.parameters.window;
        // The acceptors are named twice.
        let chosen = 2 * ACCEPTANCE + 2 * n * 8;
        let decisions = sizes.history_bytes as u64 / DECISION + 1;
        [
            3 * window * (ACCEPTANCE + chosen + 2 * NAME),
            // One promise of each replica, our own again, and values that were fetched.
            (n + 1) * 2 * window * ACCEPTANCE + 2 * window * NAME,
            decisions * (chosen + NAME),
            of_requests(setting, asked),
            // The progress reports of other replicas.
            (n + 4) * NAME,
        ]
        .into_iter()
        .sum()
    }

    /// One promise for each ballot, and in each ballot every sequence number accepted again.
    fn log_max(&self, _: &Setting, sizes: &Sizes) -> u64 {
        let slots = 2 * sizes.parameters.window;
        NAME + BALLOTS * slots * (2 * ACCEPTANCE + NAME)
    }

    /// Ballots of replicas that are down are skipped. And timeouts have to suit the slowest replica: it may be the only
    /// one that knows what is chosen, and then others cannot go on before they have it.
    fn views_each(members: &Membership) -> u64 {
        3 * u64::from(members.size())
    }

    fn describe(message: &Message<Replica>) -> String {
        words::paxos::message(message)
    }

    fn meaning(message: &Message<Replica>) -> Meaning {
        meanings::paxos::meaning(message)
    }

    fn describe_timer(timer: Timer) -> String {
        words::paxos::timer(timer)
    }
}

/// What a fact in the log provides for later vows.
pub(super) fn prerequisite(fact: &Fact) -> Option<Prerequisite> {
    match fact {
        Fact::Value(value) => Some(Prerequisite::Batch(value.digest())),
        Fact::Settled(seq) => Some(Prerequisite::Stable(*seq)),
        Fact::Joined(_) => None,
    }
}

fn acceptance(accepted: &Accepted) -> Acceptance {
    Acceptance { seq: accepted.seq, ballot: accepted.ballot.view(), value: accepted.value }
}
