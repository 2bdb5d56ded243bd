//! Electing a leader: noticing that there is none, and beginning a ballot when it is our turn. Safety never depends on
//! any of this. [PAXOS-01 §2.4]
//!
//! The owner of the latest ballot counts as alive as long as messages from it arrive, and it announces at least once in
//! a status interval that it leads. A replica stands for election, which is to begin a ballot, only when a majority
//! misses the leader. So a replica that is cut off neither uses up ballots nor disturbs the others. The replica whose
//! ballot comes next stands first; the one after it waits that much longer.
//!
//! The time that a replica waits for a leader doubles with each ballot of its own in which nothing was chosen, not even
//! a no-op. This timeout is halved with each batch that is chosen in the latest ballot, and after a whole timeout with
//! a leader and no requests. It shrinks only step by step, because slow disks stay slow. Ballots of others do not
//! count: a replica that outbids all others would make them wait ever longer, and be the only one that stands.
//!
//! A leader resigns if it hears no majority, if its proposals are not chosen for a timeout, or if it hears of a higher
//! ballot. A replica that restarts leads only in ballots that it has begun since.

use super::ballot::Ballot;
use super::message::{Hint, Progress};
use super::replica::{Out, Replica, Role};
use super::rule::{Rule, Timer};
use alloc::vec::Vec;
use synod_kernel::{ReplicaId, Target, Task};

/// Status intervals after which a checkpoint is no longer kept for a peer that has stopped fetching it.
const SERVED_MAX: u32 = 12;

/// Whether this replica learned anything in a status interval.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Interval {
    WithProgress,
    WithoutProgress,
}

/// What a peer said last.
#[derive(Clone, Copy, Debug, Hash)]
pub(super) struct Peer {
    pub(super) progress: Progress,
    /// Status intervals since then.
    age: u32,
}

impl Replica {
    /// Status intervals of silence after which a replica is missed: at least two, as one may always be late.
    pub(super) fn timeout_intervals(&self) -> u32 {
        let timeout = self.config.view_timeout(self.attempts);
        let interval = self.config.status_interval();
        let intervals = timeout.as_millis().div_ceil(interval.as_millis().max(1));
        u32::try_from(intervals).unwrap_or(u32::MAX / 2).saturating_add(1)
    }

    /// Whether nobody leads, as far as this replica can tell.
    pub(super) fn misses_leader(&self) -> bool {
        self.role == Role::Follower && self.silence >= self.timeout_intervals()
    }

    /// Assumes that nobody leads, without waiting for the timeout, until the owner of the latest ballot is heard.
    pub(super) fn give_up_on_leader(&mut self) {
        self.silence = self.silence.max(self.timeout_intervals());
    }

    /// Notes that a ballot exists. If it is higher than a ballot of our own, this replica resigns.
    pub(super) fn observe_ballot(&mut self, ballot: Ballot, out: &mut Out) {
        if Some(ballot) <= self.latest {
            return;
        }
        if self.role != Role::Follower {
            self.resign(out);
        }
        // A ballot of our own counts as failed until it chooses a value, unless no ballot was known before it.
        let is_own = ballot.owner(self.config.membership()) == self.config.id();
        if is_own && self.latest.is_some() {
            self.attempts = self.attempts.saturating_add(1);
        }
        self.latest = Some(ballot);
        // The owner of the new ballot gets a whole timeout.
        self.silence = 0;
    }

    /// A message has come from a replica. If that replica owns the latest ballot, the leader counts as alive.
    pub(super) fn note_message_from(&mut self, from: ReplicaId) {
        if self.owner() == Some(from) {
            self.silence = 0;
        }
    }

    /// Leads no more, and will not again in this ballot.
    fn resign(&mut self, out: &mut Out) {
        out.applied(Rule::Resign);
        self.role = Role::Follower;
        self.give_up_on_leader();
        // The waiting requests may never be chosen in this ballot, so they have to go to the next leader.
        self.requests.restart();
    }

    /// This replica is about to shut down. If it leads, it resigns and says so, which spares the others their timeout.
    /// Returns true once it does not own the latest ballot, or if no other replica could take over.
    pub(super) fn transfer_leadership(&mut self, out: &mut Out) -> bool {
        if self.config.membership().size() == 1 {
            return true;
        }
        if self.role != Role::Follower {
            self.resign(out);
            self.send_progress(Target::Others, out);
        }
        if let Some(leader) = self.leader() {
            self.requests.forward_all(leader, out);
        }
        self.owner() != Some(self.config.id())
    }

    /// Sends a progress message, which is also the leader's heartbeat.
    pub(super) fn send_progress(&self, to: Target, out: &mut Out) {
        let progress = Progress {
            ballot: self.latest,
            leads: self.role != Role::Follower,
            misses: self.misses_leader(),
            learned: self.learned,
            checkpoint: self.checkpoint,
            state: self.state,
        };
        out.hint(to, Hint::Progress(progress));
    }

    /// A peer says how far it is.
    pub(super) fn on_progress(&mut self, from: ReplicaId, theirs: Progress, out: &mut Out) {
        self.peers.insert(from, Peer { progress: theirs, age: 0 });
        if let Some(ballot) = theirs.ballot {
            self.observe_ballot(ballot, out);
        }
        if self.owner() == Some(from) && theirs.ballot == self.latest {
            if theirs.leads {
                self.silence = 0;
            } else {
                // An owner that has resigned or restarted never leads in this ballot again, so waiting is useless.
                self.give_up_on_leader();
            }
        }
        self.start_ballot_if_due(out);
    }

    /// Starts a ballot if a majority misses the leader and it is our turn.
    pub(super) fn start_ballot_if_due(&mut self, out: &mut Out) {
        // A replica that has lost its log may start a ballot only by the rules of its recovery.
        if self.amnesia.is_some() || !self.majority_misses_leader() {
            return;
        }
        let members = self.config.membership();
        let turn = Ballot::turn(self.latest, self.config.id(), members);
        let mut timeouts = u32::try_from(turn).unwrap_or(u32::MAX);
        // A replica that would have to catch up before it could lead lets all the others go first.
        if self.is_far_behind() || self.lacks_checkpoint_of_peer() {
            timeouts += u32::from(members.size());
        }
        if self.silence >= self.timeout_intervals().saturating_mul(timeouts) {
            self.start_ballot(out);
        }
    }

    /// Whether this replica misses the leader, and enough peers have lately said the same to make a majority with it.
    fn majority_misses_leader(&self) -> bool {
        let timeout_intervals = self.timeout_intervals();
        let agrees = |peer: &&Peer| {
            let is_recent = peer.age < timeout_intervals;
            is_recent && peer.progress.misses && peer.progress.ballot <= self.latest
        };
        let agreeing_peers = self.peers.values().filter(agrees).count();
        self.misses_leader() && agreeing_peers + 1 >= self.config.membership().strong()
    }

    /// Whether a peer has lately announced a checkpoint beyond what this replica has learned. This replica could not
    /// count the promise of that peer.
    fn lacks_checkpoint_of_peer(&self) -> bool {
        let timeout_intervals = self.timeout_intervals();
        self.peers.values().any(|peer| peer.age < timeout_intervals && peer.progress.checkpoint > self.learned)
    }

    /// Whether a peer has learned more than a window beyond this replica.
    pub(super) fn is_far_behind(&self) -> bool {
        self.peers.values().any(|peer| peer.progress.learned > self.learned.plus(self.config.window()))
    }

    /// How many peers have sent a progress message within the timeout.
    pub(super) fn peers_heard(&self) -> usize {
        self.peers.values().filter(|peer| peer.age <= self.timeout_intervals()).count()
    }

    /// The backoff shrinks while there is a leader and no request waits. A leader that leaves requests waiting does not
    /// shrink it.
    fn shrink_backoff_if_calm(&mut self) {
        // The caller has just counted this interval, so a leader that was heard in it has a silence of 1.
        let has_leader = self.is_leader() || (self.role == Role::Follower && self.silence <= 1);
        let is_calm = has_leader && self.requests.count() == 0 && self.attempts > 0;
        self.calm_intervals = if is_calm { self.calm_intervals + 1 } else { 0 };
        if self.calm_intervals > self.timeout_intervals() {
            self.attempts -= 1;
            self.calm_intervals = 0;
        }
    }

    /// Advances the counters of status intervals, and returns whether the one that has ended brought progress.
    fn end_interval(&mut self) -> Interval {
        self.silence = self.silence.saturating_add(1);
        self.shrink_backoff_if_calm();
        for peer in self.peers.values_mut() {
            peer.age = peer.age.saturating_add(1);
        }
        let has_learned = self.learned != self.learned_before_interval;
        self.learned_before_interval = self.learned;
        self.has_requested_decisions = false;
        if has_learned { Interval::WithProgress } else { Interval::WithoutProgress }
    }

    /// A status interval has passed.
    pub(super) fn on_status_timeout(&mut self, out: &mut Out) {
        let interval = self.end_interval();
        self.answers.repeat_deferred(self.view(), &self.config, out);
        self.release_checkpoints(out);
        if self.role != Role::Follower {
            self.resign_if_stalled(interval, out);
        }
        // Messages are repeated only when nothing was learned, which suggests that some of them were lost.
        if interval == Interval::WithoutProgress {
            self.repeat_prepare(out);
            self.repeat_proposals(out);
        }
        self.catch_up(interval, out);
        self.remind_leader(out);
        self.send_progress(Target::Others, out);
        self.start_ballot_if_due(out);
        self.recover(out);
        out.arm(Timer::Status, self.config.status_interval());
    }

    /// The leader or candidate resigns if it hears no majority, or has had work and learned nothing for a timeout.
    fn resign_if_stalled(&mut self, interval: Interval, out: &mut Out) {
        let has_work = match self.role {
            Role::Leader { proposed } => proposed > self.learned,
            Role::Candidate(_) => true,
            Role::Follower => false,
        };
        let is_stalled = has_work && interval == Interval::WithoutProgress;
        self.stalled_intervals = if is_stalled { self.stalled_intervals.saturating_add(1) } else { 0 };
        // The followers wait for as long as they hear this replica, even if their own messages do not reach it.
        let hears_majority = self.peers_heard() + 1 >= self.config.membership().strong();
        if !hears_majority || self.stalled_intervals > self.timeout_intervals() {
            self.resign(out);
        }
    }

    /// Keeps no checkpoints for peers that have stopped reading.
    fn release_checkpoints(&mut self, out: &mut Out) {
        for idle in self.served.values_mut() {
            *idle += 1;
        }
        let gone: Vec<ReplicaId> =
            self.served.iter().filter(|(_, idle)| **idle > SERVED_MAX).map(|(&id, _)| id).collect();
        for peer in gone {
            self.served.remove(&peer);
            out.assign(Task::Release { to: peer });
        }
    }

    /// While peers are ahead and this replica learns nothing, asks one of them after the other for decisions. If that
    /// does not help, fetches a state.
    fn catch_up(&mut self, interval: Interval, out: &mut Out) {
        self.watch_transfer(out);
        if interval == Interval::WithProgress {
            self.transfer_timeouts = 0;
        }
        let ahead = self.peers.iter().filter(|(_, peer)| peer.progress.learned > self.learned);
        let ahead: Vec<ReplicaId> = ahead.map(|(&id, _)| id).collect();
        if interval == Interval::WithProgress || ahead.is_empty() {
            self.lagging_intervals = 0;
            return;
        }
        self.lagging_intervals = self.lagging_intervals.saturating_add(1);
        let turn = usize::try_from(self.lagging_intervals).unwrap_or_default() % ahead.len();
        self.request_decisions(ahead[turn], out);
        // The question of the last interval has brought nothing, so the peers may have forgotten these decisions.
        if self.lagging_intervals > 1 {
            self.start_transfer(out);
        }
    }
}
