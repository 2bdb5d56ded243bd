//! Lost logs: an honest replica starts without the log that it had, and is told so. Perhaps its checkpoints are gone,
//! too.
//!
//! It has to follow every rule all the same: the checkers remember what it promised. Only one replica may have
//! forgotten something at a time, and only if enough others are there from whom it can learn how far that reaches.

use super::World;
use super::loss::{checkpoints, is_parity};
use super::seat::Seat;
use crate::checkers::liars;
use crate::counters::Count;
use crate::draw::chance;
use crate::scenario::Scenario;
use crate::transcript::{Event, Place};
use std::sync::Arc;
use synod_kernel::ReplicaId;
use synod_kernel::chooser::Chooser;
use synod_kernel::process::{Memory, Process};
use synod_kernel::signature::Author;
use synod_storage::{Disk, MemoryDisk};

/// The files of a log, with those that are kept for later use.
fn log_files(disk: &MemoryDisk) -> Vec<String> {
    let is_state = |name: &str| name.starts_with("checkpoint-") || is_parity(name);
    disk.list().unwrap_or_default().into_iter().filter(|name| !is_state(name)).collect()
}

impl<S: Scenario> World<S> {
    /// How many more replicas may stay down while one has forgotten its votes. None if already that is one too many.
    pub(super) fn spare_voters(&self) -> Option<usize> {
        let options = &self.setting.options;
        let (members, all) = (&options.membership, usize::from(options.membership.size()) - 1);
        // Where no certificate proves how far the others are, each of them has to say it.
        let needed = if liars(members) > 0 { members.strong() } else { members.strong().max(all) };
        all.checked_sub(options.corrupt.len() + options.frail.len() + needed)
    }

    /// Whether a replica has forgotten its votes, and has not made up for that yet.
    pub(super) fn has_forgotten(&self, at: ReplicaId) -> bool {
        matches!(&self.seats[at.index()], Seat::Honest(honest) if honest.memory.memory() == Memory::Lost)
    }

    /// Whether this replica has to keep its log and its state because another one lacks either. That is so where only
    /// crashes are tolerated: what both had accepted is proved by nothing then, and the cluster has to stop.
    pub(super) fn must_stay_whole(&self, at: ReplicaId) -> bool {
        let members = &self.setting.options.membership;
        let lacks = |id| self.hollow == Some(id) || self.has_forgotten(id);
        liars(members) == 0 && members.replicas().any(|id| id != at && lacks(id))
    }

    /// Perhaps loses the log of an honest replica that is down and about to start.
    pub(super) fn perhaps_forget(&mut self, at: ReplicaId, choose: &mut dyn Chooser) {
        let mut members = self.setting.options.membership.replicas();
        if self.healed || !self.is_honest(at) || members.any(|id| id != at && self.has_forgotten(id)) {
            return;
        }
        let is_spare = self.spare_voters().is_some() && !self.must_stay_whole(at);
        if !is_spare || !chance(choose, "lost log", self.setting.options.faults.lost_log) {
            return;
        }
        let loses_state = self.hollow.is_none_or(|hollow| hollow == at) && self.spare_states().is_some();
        self.forget(at, loses_state && choose.choose("lost disk", 2) == 1);
    }

    /// Removes the log of an honest replica that is down, and perhaps its checkpoints, if its protocol has rules for
    /// that. Returns whether it has.
    ///
    /// # Panics
    /// If its disk fails, which no fault plans at this time.
    pub fn forget(&mut self, at: ReplicaId, loses_state: bool) -> bool {
        let signer = Arc::new(self.referee.signer(Author::Replica(at)));
        let can_start = self.scenario.process(&self.setting, at, signer).resume(Memory::Lost, 0);
        let Seat::Honest(honest) = &mut self.seats[at.index()] else { return false };
        if honest.running.is_some() || !can_start {
            return false;
        }
        let mut names = log_files(&honest.disk);
        if loses_state {
            names.extend(checkpoints(&honest.disk));
            self.hollow = Some(at);
        }
        let removed = names.iter().try_for_each(|name| honest.disk.remove(name)).and_then(|()| honest.disk.sync_dir());
        removed.expect("a disk that is not in use does as it is told");
        honest.memory.must_write(true);
        self.checkers.vows.forgot(at);
        self.checkers.reports.forgot(at);
        self.counters.add(Count::LostLogs);
        let what = if loses_state { "its disk is empty" } else { "its log is gone" };
        self.note(Place::Replica(at), Event::World("FORGETS", what.to_owned()));
        true
    }

    /// The log is durable up to here: perhaps the replica has made up for what it had forgotten.
    pub(super) fn note_memory(&mut self, at: ReplicaId, durable: u64) {
        if let Seat::Honest(honest) = &mut self.seats[at.index()]
            && honest.memory.is_over(durable)
        {
            self.counters.add(Count::Remembered);
        }
    }
}
