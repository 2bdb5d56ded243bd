//! Older copies: the disk of an honest replica is replaced by a copy of itself while it is down, and nobody tells it.
//!
//! It has to notice if it can: see [`OldCopies`](crate::checkers::OldCopies). If it cannot, its operator restarts it
//! and says so, before it has signed anything. So it stays honest, and every rule applies to it.
//!
//! In such runs peers queue their messages for a replica that is down, as real ones do, and it gets them as it starts.

use super::node::Node;
use super::replica::Survival;
use super::{Action, World};
use crate::checkers::{Acceptance, Violation};
use crate::counters::Count;
use crate::draw::chance;
use crate::scenario::Scenario;
use crate::transcript::{Event, Location};
use std::sync::Arc;
use synod_kernel::process::Memory;
use synod_kernel::process::{Binding, Message, Outbox, Process, ReplicaState};
use synod_kernel::{AnswerKind, ReplicaId, Reply};
use synod_testkit::chooser::Chooser;
use synod_testkit::disk::MemoryDisk;

/// Messages that are queued for a replica, at most.
const QUEUED_MAX: usize = 256;

/// A copy of the disk of a replica, and the messages queued for the replica while it is down.
pub(crate) struct Backup<P: Process> {
    copy: Option<MemoryDisk>,
    /// Syncs of its log since it started.
    syncs: u64,
    queued: Vec<(ReplicaId, Arc<Message<P>>)>,
}

impl<P: Process> Default for Backup<P> {
    fn default() -> Self {
        Self { copy: None, syncs: 0, queued: Vec::new() }
    }
}

impl<S: Scenario> World<S> {
    fn has_old_copies(&self) -> bool {
        self.setting.options.faults.old_log > 0 && self.scenario.notices_old_copies()
    }

    /// The log of a replica was synced. Its disk is copied ever more rarely, so that copies are of every age.
    pub(super) fn perhaps_back_up(&mut self, at: ReplicaId) {
        if !self.has_old_copies() || self.healed || self.has_forgotten(at) {
            return;
        }
        let Node::Honest(honest) = &mut self.nodes[at.index()] else { return };
        honest.backup.syncs += 1;
        if honest.backup.syncs.is_power_of_two() {
            honest.backup.copy.insert(honest.disk.fork()).power_cut(|_, _| false);
            self.checkers.old_copies.copied(at);
        }
    }

    /// Perhaps puts a copy in the place of the disk of an honest replica that is about to start.
    pub(super) fn perhaps_put_back(&mut self, at: ReplicaId, choose: &mut dyn Chooser) {
        let is_spare = self.may_forget(at) && self.may_lose_state(at) && !self.has_forgotten(at);
        let Node::Honest(honest) = &mut self.nodes[at.index()] else { return };
        let is_time = |_: &mut MemoryDisk| is_spare && chance(choose, "old log", self.setting.options.faults.old_log);
        let Some(copy) = honest.backup.copy.take_if(is_time) else { return };
        honest.failures = copy.failures();
        honest.disk = copy;
        self.without_state = Some(at);
        self.checkers.old_copies.put_back(at);
        // How the copy was synced is not known, and the start that would say so may fail.
        self.checkers.damage.recovered(at, 0);
        self.note_forgotten(at);
        self.counters.add(Count::OldLogs);
        self.note(Location::Replica(at), Event::World("FORGETS", "an older copy of its disk is put back".to_owned()));
    }

    /// Keeps a message for a replica that is down, if this run has queues and its queue is not full. Returns whether it
    /// has.
    pub(super) fn queue(&mut self, from: ReplicaId, to: ReplicaId, message: Arc<Message<S::Process>>) -> bool {
        let has_queues = self.has_old_copies();
        let Node::Honest(honest) = &mut self.nodes[to.index()] else { return false };
        let has_space = has_queues && honest.backup.queued.len() < QUEUED_MAX;
        honest.backup.queued.extend(has_space.then_some((from, message)));
        has_space
    }

    /// A replica starts: what was queued for it arrives before anything else.
    pub(super) fn reconnect(&mut self, to: ReplicaId) {
        self.checkers.old_copies.started(to);
        self.checkers.late_offers.started(to);
        let Node::Honest(honest) = &mut self.nodes[to.index()] else { return };
        honest.backup.syncs = 0;
        for (from, message) in honest.backup.queued.drain(..) {
            self.schedule.plan(self.now, Action::Deliver { from, to, message });
        }
    }

    /// A replica is about to process a message: a vote that it will hold, or an answer to the question of its start.
    pub(super) fn note_held(&mut self, from: ReplicaId, to: ReplicaId, message: &Message<S::Process>) {
        let life = self.nodes[to.index()].life();
        let their_life = self.nodes[from.index()].life();
        if let Some((nonce, accepted)) = self.scenario.told_acceptances(message)
            && nonce == life
            && self.is_honest(from)
        {
            self.checkers.late_offers.told(to, from, accepted);
        }
        if !self.has_old_copies() || !self.is_honest(to) {
            return;
        }
        if self.scenario.answered_start(message) == Some(life) {
            self.checkers.old_copies.answered(to, from, their_life);
        }
        if let (Message::Vow(vow), Some(running)) = (message, self.nodes[to.index()].running())
            && self.scenario.is_held(&self.setting, &running.driver.status(), from, vow)
        {
            self.checkers.old_copies.received(from, to, life, &vow.question());
        }
    }

    /// An honest replica has taken a step. If it has begun to take part in that step, it must have taken its late
    /// offers. Only a faulty primary could have given it a reason not to.
    pub(super) fn check_late_offers(&mut self, at: ReplicaId) -> Result<(), Violation> {
        let is_starting = self.scenario.speculates() && self.checkers.late_offers.is_starting(at);
        if !is_starting {
            return Ok(());
        }
        let Some(running) = self.nodes[at.index()].running() else { return Ok(()) };
        let status = running.driver.process().status();
        let frontier = running.driver.process().frontier();
        if status.replica_state() == Some(ReplicaState::Starting) {
            return Ok(());
        }
        let is_normal = status.is_in_view() && self.is_honest(self.setting.scope.membership.primary(status.view));
        let high = status.checkpoint.plus(self.setting.scope.window);
        let is_open = |it: &Acceptance| is_normal && it.ballot == status.view && it.seq <= high;
        let finding = self.checkers.late_offers.begun(at, frontier.unwrap_or(high), is_open);
        self.violations.record(finding)
    }

    /// A replica gives an answer.
    pub(super) fn check_speculative_answer(&mut self, at: ReplicaId, reply: &Reply) -> Result<(), Violation> {
        if reply.kind() != AnswerKind::Speculative || !self.is_honest(at) {
            return Ok(());
        }
        self.violations.record(self.checkers.late_offers.answered(at, reply.view()))
    }

    /// A replica has taken a step, whose effects are not performed yet. If it begins with an older copy of its log
    /// without knowing, its operator restarts it instead.
    pub(super) fn check_old_copy(&mut self, at: ReplicaId, choose: &mut dyn Chooser) -> Result<(), Violation> {
        let copies = &mut self.checkers.old_copies;
        let Node::Honest(honest) = &mut self.nodes[at.index()] else { return Ok(()) };
        let Some(running) = &honest.running else { return Ok(()) };
        if !copies.is_unaware(at) {
            return Ok(());
        }
        if running.driver.process().has_forgotten() {
            copies.told(at);
            return Ok(());
        }
        self.violations.record(copies.unnoticed(at))?;
        if running.driver.status().replica_state() == Some(ReplicaState::Starting) {
            return Ok(());
        }
        self.violations.record(copies.begun(at))?;
        copies.told(at);
        honest.memory = Memory::Lost;
        self.outbox = Outbox::default();
        self.go_down(at, Survival::Everything, 1, "its operator says that its log is an older copy", choose);
        Ok(())
    }
}
