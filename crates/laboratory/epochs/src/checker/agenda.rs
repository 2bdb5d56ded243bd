//! When a proposal has to be carried out: once, when g+1 operators of the epoch have a live ballot for it.
//!
//! A ballot lives until its operator withdraws it, f+1 members say that its time has come, a rival is decided, or the
//! epoch ends. Each answer is compared with that, so the faulty operator can neither force a decision nor prevent one.

use super::roster::Roster;
use super::{Verdict, Violation, ensure};
use crate::plan::{ACCOMPLICE, Plan, Shape, TRAITOR};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use synod_governance::{Action, MAX_BALLOTS, MAX_SHORT_ACTION_BYTES, Proposal, SystemAnswer};
use synod_kernel::{ClientId, Digest, Encode};

/// The proposals after the last request.
#[derive(Default)]
pub(crate) struct Agenda {
    /// The epoch and the proposal that each digest has stood for when an operator first saw it.
    pub(crate) names: BTreeMap<Digest, (usize, Proposal)>,
    /// The open proposals, by number.
    open: BTreeMap<u64, Motion>,
    /// For each proposal that has ended, what a vote for it counts as.
    ended: BTreeMap<u64, &'static str>,
    /// What has happened, for the counts of a run.
    pub(super) events: Vec<&'static str>,
}

/// An open proposal.
struct Motion {
    proposer: u16,
    action: Action,
    /// By operator: when its ballot expires, and the clients of the replicas that have said so.
    ballots: BTreeMap<usize, (u64, BTreeSet<ClientId>)>,
}

/// A vote of an operator, and what the replicas have answered.
pub(super) struct Cast<'a> {
    pub(super) shape: &'a Shape,
    pub(super) roster: &'a Roster,
    pub(super) operator: usize,
    pub(super) expires_ms: u64,
    pub(super) answer: &'a SystemAnswer,
}

/// The action that was carried out, if any.
type Decision = Result<Option<Action>, Violation>;

impl Agenda {
    /// Whether a ballot lives although its time has come.
    pub(crate) fn is_overdue(&self, now_ms: u64) -> bool {
        self.open.values().flat_map(|motion| motion.ballots.values()).any(|(expires_ms, _)| *expires_ms <= now_ms)
    }

    /// Checks the numbers of the proposals that are open in the state. Nobody may happen to vote for a stale one.
    pub(super) fn compare(&self, found: &BTreeSet<u64>) -> Verdict {
        let expected: BTreeSet<u64> = self.open.keys().copied().collect();
        ensure!(*found == expected, Ballots, "the proposals {found:?} are open, and not {expected:?}");
        Ok(())
    }

    pub(super) fn propose(&mut self, cast: &Cast<'_>, action: Action) -> Decision {
        if let Some((&number, _)) = self.open.iter().find(|(_, motion)| motion.action == action) {
            return self.count(cast, number);
        }
        let &Cast { shape, operator, answer, .. } = cast;
        let is_full = is_long(shape, &action) && self.long_ballots_of(shape, operator) >= MAX_BALLOTS;
        let is_due = if is_full { Some(false) } else { cast.roster.allows(shape, &action) };
        let SystemAnswer::Pending(Proposal { number, .. }) = *answer else {
            let is_right = is_due != Some(true) && matches!(answer, SystemAnswer::Denied(_));
            ensure!(is_right, Ballots, "operator {operator} is the first to propose {action:?}, with {answer:?}");
            self.events.extend(is_full.then_some("proposals beyond an operator's share"));
            return Ok(None);
        };
        ensure!(is_due != Some(false), Ballots, "operator {operator} opens a proposal for {action:?}");
        let is_new = !self.open.contains_key(&number) && !self.ended.contains_key(&number);
        ensure!(is_new, Ballots, "two proposals have the number {number}");
        if self.long_ballots_of(shape, TRAITOR) >= MAX_BALLOTS {
            self.events.push("proposals opened while the faulty operator's share is full");
        }
        let proposer = shape.government.position(operator).unwrap_or_default();
        self.open.insert(number, Motion { proposer, action, ballots: BTreeMap::new() });
        self.count(cast, number)
    }

    pub(super) fn vote(&mut self, cast: &Cast<'_>, epoch: usize, digest: &Digest) -> Decision {
        if let Some(number) = self.find(epoch, digest) {
            return self.count(cast, number);
        }
        let Cast { operator, answer, .. } = cast;
        let number = self.names[digest].1.number;
        let is_denied = matches!(answer, SystemAnswer::Denied(_));
        ensure!(is_denied, Ballots, "operator {operator} votes for the ended proposal {number}, with {answer:?}");
        self.events.extend(self.ended.get(&number));
        Ok(None)
    }

    pub(super) fn withdraw(&mut self, operator: usize, epoch: usize, digest: &Digest) {
        if let Some(motion) = self.find(epoch, digest).and_then(|number| self.open.get_mut(&number)) {
            let is_own = motion.ballots.remove(&operator).is_some();
            self.events.push(if is_own { "ballots withdrawn" } else { "withdrawals without a ballot" });
        }
        self.end_unsupported("votes after a withdrawal");
    }

    /// The client of a member says what time it is.
    pub(super) fn expire(&mut self, shape: &Shape, clock: ClientId, now_ms: u64) {
        for motion in self.open.values_mut() {
            motion.ballots.retain(|_, (expires_ms, clocks)| {
                let is_news = *expires_ms <= now_ms && clocks.insert(clock);
                let lives = clocks.len() < shape.weak();
                if !lives {
                    self.events.push("ballots expired");
                } else if is_news && now_ms == u64::MAX {
                    self.events.push("ballots that outlive a false time");
                }
                lives
            });
        }
        self.end_unsupported("votes after an expiry");
    }

    /// Under the newest edition, a decision ends the proposals that would set the same thing otherwise.
    pub(super) fn end_rivals(&mut self, plan: &Plan, decided: &Action) {
        for motion in self.open.values_mut().filter(|motion| are_rivals(plan, [decided, &motion.action])) {
            motion.ballots.clear();
            self.events.push("proposals overtaken by a decision");
        }
        self.end_unsupported("votes after a rival's decision");
    }

    pub(super) fn end_epoch(&mut self) {
        for motion in self.open.values_mut() {
            motion.ballots.clear();
        }
        self.end_unsupported("votes after the end of an epoch");
    }

    /// Counts a ballot for an open proposal.
    fn count(&mut self, cast: &Cast<'_>, number: u64) -> Decision {
        let &Cast { shape, operator, answer, .. } = cast;
        let before = self.long_ballots_of(shape, operator);
        let motion = self.open.get_mut(&number).expect("it is open");
        let is_repeated = motion.ballots.insert(operator, (cast.expires_ms, BTreeSet::new())).is_some();
        let voters: Vec<usize> = motion.ballots.keys().copied().collect();
        if voters.len() > usize::from(shape.government.faulty) {
            let Motion { action, .. } = self.open.remove(&number).expect("it is open");
            self.ended.insert(number, "votes after a decision");
            let is_done = matches!(answer, SystemAnswer::Done | SystemAnswer::Executed { .. });
            let is_right = cast.roster.allows(shape, &action).is_none_or(|is_due| is_due == is_done)
                && !matches!(answer, SystemAnswer::Pending(_));
            ensure!(is_right, Ballots, "operators {voters:?} have voted for {action:?}, with {answer:?}");
            let is_without = shape.government.has_traitor() && !voters.contains(&TRAITOR);
            self.events.push(if is_without { "decisions without the faulty operator" } else { "other decisions" });
            return Ok(is_done.then_some(action));
        }
        if !is_repeated && is_long(shape, &motion.action) && before >= MAX_BALLOTS {
            motion.ballots.remove(&operator);
            ensure!(matches!(answer, SystemAnswer::Denied(_)), Ballots, "operator {operator} exceeds its share");
            return Ok(None);
        }
        self.events.extend(is_repeated.then_some("votes repeated"));
        self.events.extend((voters == [TRAITOR, ACCOMPLICE]).then_some("proposals of two faulty operators left open"));
        check_pending(shape, number, &voters, answer).map(|()| None)
    }

    fn find(&self, epoch: usize, digest: &Digest) -> Option<u64> {
        let (named_in, Proposal { number, proposer, action, .. }) = &self.names[digest];
        let is_meant = |motion: &Motion| *named_in == epoch && (&motion.proposer, &motion.action) == (proposer, action);
        self.open.get(number).is_some_and(is_meant).then_some(*number)
    }

    fn long_ballots_of(&self, shape: &Shape, operator: usize) -> usize {
        let voted = self.open.values().filter(|motion| motion.ballots.contains_key(&operator));
        voted.filter(|motion| is_long(shape, &motion.action)).count()
    }

    fn end_unsupported(&mut self, late_vote: &'static str) {
        let ended = self.open.iter().filter(|(_, motion)| motion.ballots.is_empty());
        self.ended.extend(ended.map(|(number, _)| (*number, late_vote)));
        self.open.retain(|_, motion| !motion.ballots.is_empty());
    }
}

/// Whether a proposal counts against the bound of long ones. No run has enough short ones to reach theirs.
fn is_long(shape: &Shape, action: &Action) -> bool {
    !shape.government.has_newest_edition() || action.to_bytes().len() > MAX_SHORT_ACTION_BYTES
}

/// Whether a proposal that is open sets something that a decision has set.
fn are_rivals(plan: &Plan, [decided, open]: [&Action; 2]) -> bool {
    let shares = |one: &ClientId, other: &ClientId| plan.account_of(*one) == plan.account_of(*other);
    let settings = |operations: &[Bytes]| Vec::from_iter(operations.iter().filter_map(synod_etcd::setting_of));
    match (decided, open) {
        (Action::Grant { client, .. }, Action::Grant { client: other, .. } | Action::Budget { client: other, .. }) => {
            client == other
        }
        (Action::Budget { client, .. }, Action::Grant { client: other, .. }) => shares(client, other),
        (Action::Budget { client, change }, Action::Budget { client: other, change: theirs }) => {
            let overlaps = change.live_bytes.and(theirs.live_bytes).or(change.history_bytes.and(theirs.history_bytes));
            shares(client, other) && overlaps.is_some() && change != theirs
        }
        (Action::Execute { operations }, Action::Execute { operations: theirs }) => {
            settings(operations).iter().any(|setting| settings(theirs).contains(setting))
        }
        _ => false,
    }
}

/// Checks that an answer shows an open proposal with just these voters.
fn check_pending(shape: &Shape, number: u64, voters: &[usize], answer: &SystemAnswer) -> Verdict {
    let is_right = matches!(answer, SystemAnswer::Pending(it) if it.number == number
        && it.ballots.len() == voters.len()
        && voters.iter().all(|voter| shape.government.position(*voter).is_some_and(|at| it.has_ballot_of(at))));
    ensure!(
        is_right,
        Ballots,
        "only operators {voters:?} have a live ballot for proposal {number}, and get {answer:?}"
    );
    Ok(())
}
