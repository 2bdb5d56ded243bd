//! Replicas tell each other how far they are, and whoever is stuck asks for help. [PBFT-TOCS02]
//!
//! This is the whole of retransmission: the network may lose anything, and nothing else repeats a message. A replica
//! that is ahead answers a progress report with a bounded number of votes, decisions and proofs
//! ([`super::retransmission`]). An answer can be lost, too, so it is repeated as far as the peer's
//! [allowances](super::help) go. A replica that lags asks for more as soon as it has processed an answer, so the time
//! to catch up depends on the work and not on timers.
//!
//! A replica logs its decisions before it reports them. So it never needs a decision again that it has reported, and a
//! restart uses up none of its allowances.

use super::goal::Goal;
use super::lag::RecentProgress;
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
    /// The last batch that each peer says it has ordered: at most n entries.
    ordered: BTreeMap<ReplicaId, Seq>,
    /// The last batch that this replica had ordered at its last progress report.
    reported: Seq,
    /// How far this replica should have come since.
    pub(crate) goal: Goal,
    /// How far the others were in the last status intervals.
    recent: RecentProgress,
    /// How often a single peer was asked for help, which decides whose turn is next.
    turn: usize,
    /// A peer that has more decisions for this replica, and the last decision that it has sent.
    helper: Option<(ReplicaId, Seq)>,
}

impl Peers {
    /// Notes how far this replica reports to have ordered.
    pub(crate) fn note_reported(&mut self, ordered: Seq) {
        self.reported = ordered;
    }

    /// Notes how far a peer says that it has ordered.
    pub(super) fn note_ordered(&mut self, peer: ReplicaId, ordered: Seq) {
        self.ordered.insert(peer, ordered);
    }

    /// A peer stopped after this decision, and has more of them.
    pub(crate) fn note_helper(&mut self, helper: ReplicaId, last: Seq) {
        self.helper = Some((helper, last));
    }

    /// Who is asked next among those who say that they have ordered more than `seq`, in turns.
    fn next_ahead_of(&self, seq: Seq) -> Option<ReplicaId> {
        let ahead: Vec<ReplicaId> =
            self.ordered.iter().filter(|(_, ordered)| **ordered > seq).map(|(&id, _)| id).collect();
        if ahead.is_empty() {
            return None;
        }
        Some(ahead[self.turn % ahead.len()])
    }
}

impl Replica {
    /// The next report. The gate holds it back until the decisions that it covers are durable.
    pub(super) fn progress(&mut self, out: &mut Out) -> Progress {
        self.remember_decisions(out);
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
    fn send_progress(&mut self, to: Target, out: &mut Out) {
        let progress = self.progress(out);
        out.hint(to, Hint::Progress(progress));
    }

    /// Says how far we are, and that whoever has more may help.
    pub(crate) fn ask_for_help(&mut self, to: Target, out: &mut Out) {
        let progress = self.progress(out);
        out.hint(to, Hint::Progress(Progress { stuck: true, ..progress }));
    }

    /// Asks the last helper for more, once all that it has sent is ordered and the window has space. To ask sooner
    /// would be in vain: its messages may have overtaken each other, and there may be no space before the next
    /// checkpoint is stable.
    pub(crate) fn ask_helper_for_more(&mut self, out: &mut Out) {
        if let Some((helper, last)) = self.peers.helper
            && self.execution.ordered() >= last
            && self.slots.keeps(self.execution.ordered().next())
        {
            self.peers.helper = None;
            self.ask_for_help(Target::One(helper), out);
        }
    }

    /// A status interval has passed: says again how far we are, and looks whether we need more than that.
    pub(crate) fn on_status_timeout(&mut self, out: &mut Out) {
        let ordered = self.execution.ordered();
        let stands_still = self.peers.reported == ordered;
        self.peers.note_reported(ordered);
        // No faulty replica can make up the batches that the view has begun with, or those that f+1 peers have ordered.
        let due = self.view.max_s().max(ordered.plus(self.lag()));
        let behind_for = self.peers.goal.review(self.config.status_interval(), ordered, due);
        if let Some(vouched) = self.vouched_progress() {
            self.peers.recent.note(vouched);
        }
        self.observe_interval();
        self.renew_allowances(out);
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
            for seq in missing {
                self.fetch_missing(seq, out);
            }
        }
        // V can become usable without a further message, when h passes the number of a batch that is missing.
        self.try_new_view(out);
        self.repeat_suspicion(out);
        self.fetch_for_new_view(out);
        self.drop_abandoned_requests();
        self.remind_primary(out);
        self.repeat_rollback_check(out);
        self.repeat_inquiry(out);
        // A replica cannot tell an idle cluster from lost messages, so it asks whenever it has ordered nothing.
        let is_stuck = stands_still || !behind_for.is_zero();
        if is_stuck {
            self.report_stuck(out);
        } else {
            self.send_progress(Target::Others, out);
        }
        out.arm(Timer::Status, self.config.status_interval());
    }

    /// Reports this replica's progress to all peers, and asks all of them or one of them for help.
    fn report_stuck(&mut self, out: &mut Out) {
        // A replica that lags by more than the pipeline needs decisions, which one peer can prove as well as all can.
        // The peers take turns, because the one that is asked may be faulty.
        if self.lag() > self.config.pipeline()
            && let Some(helper) = self.peers.next_ahead_of(self.execution.ordered())
        {
            self.peers.turn += 1;
            self.send_progress(Target::Others, out);
            self.ask_for_help(Target::One(helper), out);
        } else {
            self.ask_for_help(Target::Others, out);
        }
    }

    /// How far some correct replica has ordered, by the progress reports of others. None if too few have reported.
    fn vouched_progress(&self) -> Option<Seq> {
        let mut descending: Vec<Seq> = self.peers.ordered.values().copied().collect();
        descending.sort_unstable_by(|a, b| b.cmp(a));
        // The f highest reports may be lies, but a correct replica has come at least as far as the next one says.
        descending.get(self.config.membership().weak() - 1).copied()
    }

    /// By how much some correct replica has ordered more than this one.
    pub(crate) fn lag(&self) -> u64 {
        self.vouched_progress().unwrap_or_default().get().saturating_sub(self.execution.ordered().get())
    }

    /// Whether this replica is so far behind that the others should not count on it.
    pub(crate) fn is_catching_up(&self) -> bool {
        self.vouched_progress().is_some_and(|vouched| self.execution.ordered() < self.peers.recent.due(vouched))
    }

    /// A peer says how far it is.
    pub(crate) fn on_progress(&mut self, from: ReplicaId, theirs: Progress, out: &mut Out) {
        self.peers.note_ordered(from, theirs.ordered);
        self.help_peer(from, theirs, out);
    }
}
