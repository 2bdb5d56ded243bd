//! Paxos behind its guard as it is tested. With a Byzantine replica no rule has to hold: the guard notices
//! much, but not everything.

use super::paxos::{Paxos, prerequisite};
use crate::meanings;
use crate::protocol::Subject;
use crate::setup::Sizes;
use crate::words;
use std::sync::Arc;
use synod_kernel::process::{Binding, Message, Proof, Question, Quorum, Record, Shown};
use synod_kernel::{Certificate, Membership, Seq, Signer};
use synod_protocols::guard::{self, Fact, Guarded, Hint, Rule, Stance, Voted};
use synod_protocols::paxos::{Config, Replica, Timer, Vow};
use synod_sim::checkers::{Account, Prerequisite};
use synod_sim::transcript::Meaning;
use synod_sim::{Count, Setting};

const CHOSEN: u8 = 3;
/// The state of the guard is smaller than this many times that of Paxos: it adds signatures, and votes by ballot.
const FACTOR: u64 = 8;

/// Paxos behind its guard.
pub(crate) struct GuardedPaxos;

impl Subject for GuardedPaxos {
    type Process = Guarded<Replica>;

    /// As for Paxos. Besides, if one of three replicas lost its state, the other two could not vouch for it.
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
            Count::LostStates,
        ]
    }

    const SHARES_EVIDENCE: bool = true;

    /// Nothing proves a state, and as many replicas as are tolerated may lie about it.
    fn vouchers(members: &Membership) -> usize {
        usize::from(members.tolerated()) + 1
    }

    fn rules(&self) -> Vec<&'static str> {
        // These rules need a Byzantine replica, or the guard drops the message before.
        let of_lies = ["IgnoreConflict", "RefuseDistantBallot", "Accuse", "IgnoreConvicted", "IgnoreNotOwner"];
        Rule::names().filter(|name| !of_lies.contains(name)).collect()
    }

    fn catalogue(&self) -> Vec<synod_attacks::Attack<Self::Process>> {
        synod_attacks::like_crashes()
    }

    fn lies() -> Vec<synod_attacks::Attack<Self::Process>> {
        synod_attacks::paxos::lies_to_guarded()
    }

    fn replica(&self, setting: &Setting, sizes: &Sizes, signer: Arc<dyn Signer>) -> Self::Process {
        let config = Config::of(setting.scope, sizes.parameters, signer).with_caches(sizes.caches());
        Guarded::new(Replica::new(config.clone()), config, Stance::Guarding)
    }

    fn proofs(shown: Shown<'_, Self::Process>) -> Vec<Proof> {
        match shown {
            Shown::Message(Message::Hint(Hint::Chosen(votes) | Hint::Learned { proof: votes, .. })) => {
                vec![proof(votes)]
            }
            Shown::Message(_) | Shown::Record(_) => Vec::new(),
        }
    }

    fn account(vow: &guard::Vow) -> Option<Account> {
        Paxos::account(&vow.plain())
    }

    fn prerequisites(record: &Record<Self::Process>) -> Vec<Prerequisite> {
        match record {
            Record::Fact(Fact::Core(fact)) => prerequisite(fact).into_iter().collect(),
            Record::Fact(Fact::Evidence(_)) | Record::Vow(_) => Vec::new(),
        }
    }

    fn needs(vow: &guard::Vow) -> Vec<(Seq, Prerequisite)> {
        Paxos::needs(&vow.plain())
    }

    fn log_max(&self, setting: &Setting, sizes: &Sizes) -> u64 {
        FACTOR * Paxos.log_max(setting, sizes)
    }

    fn weight_max(&self, setting: &Setting, sizes: &Sizes, asked: u64) -> u64 {
        FACTOR * Paxos.weight_max(setting, sizes, asked)
    }

    fn views_each(members: &Membership) -> u64 {
        Paxos::views_each(members)
    }

    fn describe(message: &Message<Self::Process>) -> String {
        words::guard::message(message)
    }

    fn meaning(message: &Message<Self::Process>) -> Meaning {
        meanings::guard::meaning(message)
    }

    fn describe_timer(timer: Timer) -> String {
        words::paxos::timer(timer)
    }
}

fn proof(votes: &Certificate<Voted>) -> Proof {
    let accepted = votes.statement().0;
    Proof {
        question: Question { statement: CHOSEN, view: None, seq: Some(accepted.seq) },
        answer: accepted.value,
        signers: votes.signers().collect(),
        promised: Some(Vow::Accepted(accepted).question()),
        quorum: Quorum::Strong,
    }
}
