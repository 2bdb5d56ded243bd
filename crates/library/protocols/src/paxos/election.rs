//! Electing a leader: noticing that there is none, and beginning a ballot when it is our turn. Safety never depends on
//! any of this. [PAXOS-01 §2.4]
//!
//! The owner of the latest ballot counts as alive as long as messages from it arrive, and it announces at least once in
//! a status interval that it leads. A replica stands for election, which is to begin a ballot, only when a majority
//! misses the leader. So a replica that is cut off neither uses up ballots nor disturbs the others. The replica whose
//! ballot comes next stands first; the one after it waits that much longer.
//!
//! The time that a replica waits for a leader doubles with each ballot of its own in which nothing was chosen, not even
//! a no-op. It is halved with each batch that is chosen in the latest ballot, or when there was a leader for as long as
//! that and nothing to do: it returns slowly, because slow disks stay slow. Ballots of others do not count: a replica
//! that outbids all others would make them wait ever longer, and be the only one that stands.
//!
//! A leader that hears no majority, or has something in flight and gets nowhere, resigns. So does one that hears of a
//! higher ballot, and one that restarts: it leads in no ballot that it did not open itself since.

use super::ballot::Ballot;
use super::message::{Hint, Progress};
use super::replica::{Out, Replica, Role};
use super::rule::{Rule, Timer};
use alloc::vec::Vec;
use synod_kernel::{ReplicaId, Target, Task};

/// Status intervals after which a checkpoint is not kept any more for a peer that did not read of it.
const SERVED_MAX: u32 = 12;

/// Whether this replica learned anything in a status interval.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Interval {
    Fruitful,
    Fruitless,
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
        let (timeout, interval) = (self.config.view_timeout(self.attempts), self.config.status_interval());
        let intervals = timeout.as_millis().div_ceil(interval.as_millis().max(1));
        u32::try_from(intervals).unwrap_or(u32::MAX / 2).saturating_add(1)
    }

    /// Whether nobody leads, as far as this replica can tell.
    pub(super) fn misses_leader(&self) -> bool {
        self.role == Role::Follower && self.silence >= self.timeout_intervals()
    }

    /// Takes it that nobody leads, until the owner of the latest ballot is heard.
    pub(super) fn miss_leader(&mut self) {
        self.silence = self.silence.max(self.timeout_intervals());
    }

    /// Notes that there is a ballot. If it is higher than ours, ours is over.
    pub(super) fn hear_of(&mut self, ballot: Ballot, out: &mut Out) {
        if Some(ballot) <= self.latest {
            return;
        }
        if self.role != Role::Follower {
            self.resign(out);
        }
        if self.latest.is_some() && ballot.owner(self.config.membership()) == self.config.id() {
            self.attempts = self.attempts.saturating_add(1);
        }
        (self.latest, self.silence) = (Some(ballot), 0);
    }

    /// Something came from a replica: if it owns the latest ballot, it is there.
    pub(super) fn hear_owner(&mut self, from: ReplicaId) {
        if self.owner() == Some(from) {
            self.silence = 0;
        }
    }

    /// Leads no more, and will not again in this ballot.
    fn resign(&mut self, out: &mut Out) {
        out.applied(Rule::Resign);
        self.role = Role::Follower;
        self.miss_leader();
        // What waits is up to the next leader.
        self.requests.restart();
    }

    /// This replica is about to end. If it leads, it resigns and says so, and goes on until another one leads. True
    /// when nobody waits for this replica.
    pub(super) fn transfer_leadership(&mut self, out: &mut Out) -> bool {
        if self.config.membership().size() == 1 {
            return true;
        }
        if self.role != Role::Follower {
            self.resign(out);
            self.tell_progress(Target::Others, out);
        }
        if let Some(leader) = self.leader() {
            self.requests.forward_all(leader, out);
        }
        self.owner() != Some(self.config.id())
    }

    /// Says how far we are.
    pub(super) fn tell_progress(&self, to: Target, out: &mut Out) {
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
            self.hear_of(ballot, out);
        }
        if self.owner() == Some(from) && theirs.ballot == self.latest {
            // It never says that it does not lead, and then leads.
            match theirs.leads {
                true => self.silence = 0,
                false => self.miss_leader(),
            }
        }
        self.stand_if_due(out);
    }

    /// Stands if a majority misses the leader and it is our turn. Whoever is far behind lets the others go first, and
    /// so does who lacks a checkpoint that somebody has: no promise of theirs counts for it. [`super::proposer`]
    pub(super) fn stand_if_due(&mut self, out: &mut Out) {
        let (members, timeout_intervals) = (*self.config.membership(), self.timeout_intervals());
        let misses =
            |peer: &&Peer| peer.progress.misses && peer.progress.ballot <= self.latest && peer.age < timeout_intervals;
        let missing = self.peers.values().filter(misses).count() + 1;
        if !self.misses_leader() || missing < members.strong() || self.amnesia.is_some() {
            return;
        }
        let lacks = |peer: &Peer| peer.age < timeout_intervals && peer.progress.checkpoint > self.learned;
        let is_behind = self.is_far_behind() || self.peers.values().any(lacks);
        let turn = Ballot::turn(self.latest, self.config.id(), &members);
        let turn = u32::try_from(turn).unwrap_or(u32::MAX) + if is_behind { u32::from(members.size()) } else { 0 };
        if self.silence >= timeout_intervals.saturating_mul(turn) {
            self.stand(out);
        }
    }

    /// Whether a peer has learned more than a window beyond this replica.
    pub(super) fn is_far_behind(&self) -> bool {
        self.peers.values().any(|peer| peer.progress.learned > self.learned.plus(self.config.window()))
    }

    /// How many peers were heard of lately.
    pub(super) fn peers_heard(&self) -> usize {
        self.peers.values().filter(|peer| peer.age <= self.timeout_intervals()).count()
    }

    /// The backoff shrinks while there is a leader and no request waits. A leader that leaves requests waiting does not
    /// shrink it.
    fn grow_calm(&mut self) {
        let is_led = self.is_leader() || (self.role == Role::Follower && self.silence <= 1);
        let is_calm = is_led && self.requests.count() == 0 && self.attempts > 0;
        self.calm = if is_calm { self.calm + 1 } else { 0 };
        if self.calm > self.timeout_intervals() {
            (self.attempts, self.calm) = (self.attempts - 1, 0);
        }
    }

    /// A status interval has passed.
    pub(super) fn on_status_timeout(&mut self, out: &mut Out) {
        self.silence = self.silence.saturating_add(1);
        self.grow_calm();
        self.peers.values_mut().for_each(|peer| peer.age = peer.age.saturating_add(1));
        let interval = if self.learned == self.reported { Interval::Fruitless } else { Interval::Fruitful };
        (self.reported, self.asked) = (self.learned, false);
        self.answers.repeat_deferred(self.view(), &self.config, out);
        self.release_checkpoints(out);
        if self.role != Role::Follower {
            self.watch_ourselves(interval, out);
        }
        if interval == Interval::Fruitless {
            self.repeat_prepare(out);
            self.repeat_proposals(out);
        }
        self.catch_up(interval, out);
        self.remind_leader(out);
        self.tell_progress(Target::Others, out);
        self.stand_if_due(out);
        self.recover(out);
        out.arm(Timer::Status, self.config.status_interval());
    }

    /// Gives up if we hear no majority, or get nowhere.
    fn watch_ourselves(&mut self, interval: Interval, out: &mut Out) {
        let timeout_intervals = self.timeout_intervals();
        let heard = self.peers_heard() + 1;
        let has_work = match self.role {
            Role::Leader { proposed } => proposed > self.learned,
            Role::Candidate(_) => true,
            Role::Follower => false,
        };
        self.idle = if interval == Interval::Fruitless && has_work { self.idle.saturating_add(1) } else { 0 };
        if heard < self.config.membership().strong() || self.idle > timeout_intervals {
            self.resign(out);
        }
    }

    /// Keeps no checkpoints for peers that have stopped reading.
    fn release_checkpoints(&mut self, out: &mut Out) {
        self.served.values_mut().for_each(|idle| *idle += 1);
        let gone: Vec<ReplicaId> =
            self.served.iter().filter(|(_, idle)| **idle > SERVED_MAX).map(|(&id, _)| id).collect();
        for peer in gone {
            self.served.remove(&peer);
            out.assign(Task::Release { to: peer });
        }
    }

    /// Somebody is ahead and nothing has come for a while: asks one peer after the other, and if that does not help,
    /// fetches a state.
    fn catch_up(&mut self, interval: Interval, out: &mut Out) {
        self.watch_transfer(out);
        if interval == Interval::Fruitful {
            self.left = 0;
        }
        let learned = self.learned;
        let ahead = self.peers.iter().filter(|(_, peer)| peer.progress.learned > learned).map(|(&id, _)| id);
        let ahead: Vec<ReplicaId> = ahead.collect();
        if interval == Interval::Fruitful || ahead.is_empty() {
            self.behind = 0;
            return;
        }
        self.behind = self.behind.saturating_add(1);
        let turn = usize::try_from(self.behind).unwrap_or_default() % ahead.len();
        self.ask(ahead[turn], out);
        if self.behind > 1 {
            self.start_transfer(out);
        }
    }
}
