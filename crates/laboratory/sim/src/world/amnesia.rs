//! Lost logs: an honest replica starts without the log that it had, and is told so. Perhaps its checkpoints are gone,
//! too.
//!
//! It has to follow every rule all the same: the checkers remember what it promised. Only one replica may have
//! forgotten something at a time, and only if enough others are there from whom it can learn how far it may have voted.

use super::World;
use super::node::Node;
use super::state_loss::{checkpoints, is_parity, remove_durably};
use crate::checkers::liars;
use crate::counters::Count;
use crate::draw::chance;
use crate::scenario::Scenario;
use crate::transcript::{Event, Location};
use std::sync::Arc;
use synod_kernel::process::{Memory, Process};
use synod_kernel::signature::Author;
use synod_kernel::{Batch, ReplicaId};
use synod_storage::{Disk, RECORDS_PREFIX};
use synod_testkit::chooser::Chooser;
use synod_testkit::disk::MemoryDisk;

/// The files of a log, with those that are kept for later use.
fn log_files(disk: &MemoryDisk) -> Vec<String> {
    let is_state = |name: &str| name.starts_with("checkpoint-") || name.starts_with(RECORDS_PREFIX) || is_parity(name);
    disk.list().unwrap_or_default().into_iter().filter(|name| !is_state(name)).collect()
}

impl<S: Scenario> World<S> {
    /// How many others have to tell a replica that has forgotten its votes how far they are.
    fn witnesses(&self) -> usize {
        let members = &self.setting.options.membership;
        // Where no certificate proves how far the others are, each of them has to say it.
        if liars(members) > 0 { members.strong() } else { members.strong().max(usize::from(members.size()) - 1) }
    }

    /// How many more replicas may stay down while one has forgotten its votes. None if already that is one too many.
    pub(super) fn spare_voters(&self) -> Option<usize> {
        let options = &self.setting.options;
        let others = usize::from(options.membership.size()) - 1;
        others.checked_sub(options.corrupt.len() + options.frail.len() + self.witnesses())
    }

    /// Whether a replica has forgotten its votes, knowingly or not, and has not recovered yet.
    pub(super) fn has_forgotten(&self, at: ReplicaId) -> bool {
        self.checkers.old_copies.is_unaware(at)
            || matches!(&self.nodes[at.index()], Node::Honest(honest) if honest.memory == Memory::Lost)
    }

    /// A replica that has not recovered from the loss of its votes, although enough honest others are there.
    pub(super) fn unrecovered(&self) -> Option<ReplicaId> {
        let has_enough = self.core().count() > self.witnesses();
        self.core().find(|id| has_enough && self.has_forgotten(*id))
    }

    /// Describes such a replica in a sentence, if its time to recover since everything healed is over.
    pub(super) fn overdue_recovery(&self) -> Option<String> {
        let due = self.setting.options.heal_at.saturating_add(self.scenario.recovery_max());
        if self.now < due {
            return None;
        }
        let at = self.unrecovered()?;
        Some(format!("replica {at} has forgotten its votes, and never votes again"))
    }

    /// Whether a replica may forget its votes now, without being one too many.
    pub(super) fn may_forget(&self, at: ReplicaId) -> bool {
        let mut members = self.setting.options.membership.replicas();
        let is_alone = !members.any(|id| id != at && self.has_forgotten(id));
        !self.healed && self.is_honest(at) && is_alone && self.spare_voters().is_some() && !self.must_stay_whole(at)
    }

    /// Whether a replica may lose its state now, without being one too many.
    pub(super) fn may_lose_state(&self, at: ReplicaId) -> bool {
        self.without_state.is_none_or(|without_state| without_state == at) && self.spare_states().is_some()
    }

    /// Tells the checkers that the log of a replica no longer holds what it has signed.
    pub(super) fn note_forgotten(&mut self, at: ReplicaId) {
        let agreement = &self.checkers.agreement;
        self.checkers.vows.forgot(at);
        self.checkers.beliefs.forgot(at);
        self.checkers.view_changes.forgot(at, |seq| agreement.batch(seq).map(Batch::digest));
    }

    /// Whether this replica has to keep its log and its state because another one lacks either. That is so where only
    /// crashes are tolerated: what both had accepted is proved by nothing then, and the cluster has to stop.
    pub(super) fn must_stay_whole(&self, at: ReplicaId) -> bool {
        let members = &self.setting.options.membership;
        let lacks = |id| self.without_state == Some(id) || self.has_forgotten(id);
        liars(members) == 0 && members.replicas().any(|id| id != at && lacks(id))
    }

    /// Perhaps loses the log of an honest replica that is down and about to start.
    pub(super) fn perhaps_forget(&mut self, at: ReplicaId, choose: &mut dyn Chooser) {
        if self.may_forget(at) && chance(choose, "lost log", self.setting.options.faults.lost_log) {
            self.forget(at, self.may_lose_state(at) && choose.choose("lost disk", 2) == 1);
        }
    }

    /// Removes the log of an honest replica that is down, and perhaps its checkpoints, if its protocol has rules for
    /// that. Returns whether it has.
    ///
    /// # Panics
    /// If its disk fails, which no fault plans at this time.
    pub fn forget(&mut self, at: ReplicaId, loses_state: bool) -> bool {
        let signer = Arc::new(self.referee.signer(Author::Replica(at)));
        let can_start = self.scenario.process(&self.setting, at, signer).resume(Memory::Lost, 0);
        let Node::Honest(honest) = &mut self.nodes[at.index()] else { return false };
        if honest.running.is_some() || !can_start {
            return false;
        }
        let mut names = log_files(&honest.disk);
        if loses_state {
            names.extend(checkpoints(&honest.disk));
            self.without_state = Some(at);
        }
        remove_durably(&honest.disk, &names);
        honest.memory = Memory::Lost;
        self.checkers.old_copies.told(at);
        self.note_forgotten(at);
        self.counters.add(Count::LostLogs);
        let what = if loses_state { "its disk is empty" } else { "its log is gone" };
        self.note(Location::Replica(at), Event::World("FORGETS", what.to_owned()));
        true
    }

    /// A sync of the log has completed the recovery of a replica that had forgotten its votes.
    pub(super) fn remove_marker(&mut self, at: ReplicaId) {
        if let Node::Honest(honest) = &mut self.nodes[at.index()] {
            honest.memory = Memory::Kept;
            self.counters.add(Count::Remembered);
        }
    }
}
