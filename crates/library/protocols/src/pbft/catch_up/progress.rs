//! Replicas tell each other how far they are, and whoever is stuck asks for help. [PBFT-TOCS02]
//!
//! This is the whole of retransmission: the network may lose anything, and nothing else repeats a message. A replica
//! that is ahead answers a progress report with a bounded number of votes, decisions and proofs
//! ([`super::retransmission`]). The answer depends on the report alone, not on what was sent before, so it can be lost,
//! too. A replica that lags asks for more as soon as it has processed an answer, so the time to catch up depends on the
//! work and not on timers.

use super::goal::Goal;
use crate::pbft::message::{Hint, Progress};
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::Timer;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use synod_kernel::{ReplicaId, Seq, Target};

/// Sequence numbers for which a missing batch is asked for in one status interval, at most: they are those in flight.
const MISSING_MAX: usize = 32;

/// How far others say that they are, and who of them helps this replica.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Peers {
    /// What each last said that it has ordered: at most n.
    ordered: BTreeMap<ReplicaId, Seq>,
    /// How far this replica was when it last told the others.
    told: Seq,
    /// How far it should have come since.
    pub(crate) goal: Goal,
    /// How often one peer alone was asked for what others have.
    turn: usize,
    /// Who has more decisions for us, after this one.
    helper: Option<(ReplicaId, Seq)>,
}

impl Peers {
    /// The others know that this replica is so far. Returns whether it had told them the same before.
    pub(crate) fn note_told(&mut self, ordered: Seq) -> bool {
        core::mem::replace(&mut self.told, ordered) == ordered
    }

    /// A peer stopped after this decision, and has more of them.
    pub(crate) fn note_helper(&mut self, helper: ReplicaId, last: Seq) {
        self.helper = Some((helper, last));
    }

    /// Who is asked next among those who say that they have ordered more than `seq`, in turns.
    fn next_ahead_of(&self, seq: Seq) -> Option<ReplicaId> {
        let ahead: Vec<ReplicaId> =
            self.ordered.iter().filter(|(_, ordered)| **ordered > seq).map(|(&id, _)| id).collect();
        ahead.get(self.turn % ahead.len().max(1)).copied()
    }
}

impl Replica {
    fn progress(&self) -> Progress {
        Progress {
            view: self.view(),
            active: self.is_active(),
            stable: self.slots.low(),
            ordered: self.execution.ordered(),
            stuck: false,
            accused: self.evidence.accused().collect(),
        }
    }

    /// Says how far we are.
    fn tell_progress(&self, to: Target, out: &mut Out) {
        out.hint(to, Hint::Progress(self.progress()));
    }

    /// Says how far we are, and that whoever has more may help.
    pub(crate) fn ask_for_help(&self, to: Target, out: &mut Out) {
        out.hint(to, Hint::Progress(Progress { stuck: true, ..self.progress() }));
    }

    /// Asks who helped last for more, once everything that it gave is taken in, and the window has space for more. Its
    /// messages may have overtaken each other, and there may be no space before the next checkpoint is stable.
    pub(crate) fn ask_helper_on(&mut self, out: &mut Out) {
        if let Some((helper, last)) = self.peers.helper
            && self.execution.ordered() >= last
            && self.slots.keep(self.execution.ordered().next())
        {
            self.peers.helper = None;
            self.ask_for_help(Target::One(helper), out);
        }
    }

    /// A status interval has passed: says again how far we are, and looks whether we need more than that.
    pub(crate) fn on_status_timeout(&mut self, out: &mut Out) {
        let ordered = self.execution.ordered();
        let stands_still = self.peers.note_told(ordered);
        // No faulty replica can make up the batches that the view has begun with, or those that f+1 peers have ordered.
        let due = self.view.max_s().max(ordered.plus(self.lag()));
        let behind_for = self.peers.goal.review(self.config.status_interval(), ordered, due);
        let is_stuck = stands_still || !behind_for.is_zero();
        self.observe_interval();
        self.renew_shares(out);
        self.watch_collector(out);
        self.answers.repeat_deferred(self.view.number(), &self.config, out);
        self.abandon_transfer(out);
        // A state costs far more than decisions do, so it is fetched only if those do not come, or come too slowly.
        if stands_still || behind_for >= self.monitor.limit() {
            self.fetch_target(out);
        }
        // This asks all peers, whose copies would only add to the lag of a replica with a slow link.
        if stands_still {
            let missing: Vec<Seq> = self.slots.range(ordered.next()..).map(|(seq, _)| seq).take(MISSING_MAX).collect();
            missing.into_iter().for_each(|seq| self.fetch_missing(seq, out));
        }
        self.try_new_view(out);
        self.repeat_suspicion(out);
        self.fetch_for_new_view(out);
        self.drop_abandoned_requests();
        self.remind_primary(out);
        self.repeat_rollback_check(out);
        self.repeat_inquiry(out);
        let helper = self.peers.next_ahead_of(self.execution.ordered());
        match helper.filter(|_| self.lag() > self.config.pipeline()) {
            // One peer can prove decisions as well as all of them can.
            Some(helper) if is_stuck => {
                self.peers.turn += 1;
                self.tell_progress(Target::Others, out);
                self.ask_for_help(Target::One(helper), out);
            }
            None if is_stuck => self.ask_for_help(Target::Others, out),
            Some(_) | None => self.tell_progress(Target::Others, out),
        }
        out.arm(Timer::Status, self.config.status_interval());
    }

    /// By how much some correct replica has ordered more than this one, by the progress reports of others.
    pub(crate) fn lag(&self) -> u64 {
        let mut ahead: Vec<u64> = self.peers.ordered.values().map(|seq| seq.get()).collect();
        ahead.sort_unstable_by(|a, b| b.cmp(a));
        let vouched = ahead.get(self.config.membership().weak() - 1).copied().unwrap_or_default();
        vouched.saturating_sub(self.execution.ordered().get())
    }

    /// A peer says how far it is.
    pub(crate) fn on_progress(&mut self, from: ReplicaId, theirs: Progress, out: &mut Out) {
        self.peers.ordered.insert(from, theirs.ordered);
        self.help_peer(from, theirs, out);
    }
}
