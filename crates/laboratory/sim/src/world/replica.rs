//! How honest replicas start, crash, and restart from their disks.

use super::node::{Body, Node, Running, open_log};
use super::queries::Reads;
use super::records::RecordSummary;
use super::small_disks::Space;
use super::{Action, World};
use crate::checkers::{Acceptance, Violation};
use crate::counters::Count;
use crate::draw::{between, between_late, chance, pick};
use crate::scenario::{Booted, Scenario};
use crate::transcript::{Event, Location};
use std::sync::Arc;
use synod_driver::{Driver, Recovered};
use synod_kernel::process::{Input, Process, Record, Shown};
use synod_kernel::signature::Author;
use synod_kernel::{Digest, ReplicaId, Seq};
use synod_testkit::chooser::Chooser;

/// A disk that is set to stop does so after this many operations, at most. A recovery takes about as many.
const DISK_OPERATIONS_MAX: u64 = 24;
/// A replica that is set to crash does so after this many effects, at most.
const FUSE_MAX: u64 = 40;

/// Reads that succeed in a recovery before one fails, at most.
const READS_MAX: u64 = 12;

/// The point at which a replica crashes.
#[derive(Clone, Copy)]
enum CrashPoint {
    /// At once, between two inputs.
    Now,
    /// After a few more effects, perhaps in the middle of a step.
    InStep,
    /// In the middle of one of the next operations of its disk.
    InDisk,
}

/// What survives of unsynced writes.
#[derive(Clone, Copy)]
pub(super) enum Survival {
    /// Everything: the process died, the machine did not.
    Everything,
    /// Nothing: the power failed.
    Nothing,
    /// Some of it: the power failed in the middle of writing.
    Some,
}

impl<S: Scenario> World<S> {
    /// Starts an honest replica from its disk.
    pub(super) fn boot(&mut self, at: ReplicaId, choose: &mut dyn Chooser) -> Result<(), Violation> {
        let Node::Honest(honest) = &mut self.nodes[at.index()] else { return Ok(()) };
        let disk = honest.disk.clone();
        let opened = open_log::<S::Process>(&self.setting, at, &disk)
            .and_then(|opened| Ok((opened, self.scenario.engine(&self.setting, at, disk)?)));
        let (opened, booted) = match opened {
            Ok(parts) => parts,
            Err(error) => return self.broken(at, error, choose),
        };
        self.counters.add_many(Count::TornLogs, u64::from(opened.torn));
        let Booted { engine, executed, state } = booted;
        let signer = Arc::new(self.referee.signer(Author::Replica(at)));
        let mut process = self.scenario.process(&self.setting, at, signer);
        // At first nobody can have voted. Afterwards its life numbers its starts.
        if honest.life > 0 {
            process.resume(honest.memory, honest.life);
        }
        let recovered = Recovered { records: &opened.records, executed, memory: honest.memory };
        let mut driver = Driver::new(process, Seq::default(), &recovered);
        if self.checkers.specification.is_some() {
            driver.begin_trace();
        }
        honest.running = Some(Running {
            driver,
            log: opened.log,
            body: Body::new(engine),
            syncing: false,
            written: Vec::new(),
            accepted: Vec::new(),
            accounts: Vec::new(),
            executed: Vec::new(),
            proved: Vec::new(),
            reads: Reads::new(executed),
            space: Space::new(&self.setting, honest.reserve, self.now),
        });
        if self.is_honest(at) {
            self.check_boot(at, executed, state, &opened.raw)?;
            let RecordSummary { weight, batches, accounts, prerequisites } = self.summarize(&opened.records);
            self.checkers.held_batches.recovered(at, &batches);
            self.checkers.disks.recovered(at, opened.records.len(), weight);
            self.checkers.prerequisites.recovered(at, prerequisites);
            for record in &opened.records {
                self.show(at, Shown::Record(record))?;
            }
            let accepted: Vec<Acceptance> =
                opened.records.iter().filter_map(|record| self.acceptance_in(record)).collect();
            self.check_accepted(at, &accepted)?;
            self.check_accounts(at, &accounts)?;
        }
        self.reconnect(at);
        self.start(at, opened.records, executed, state, choose)
    }

    /// Gives a replica its first input.
    pub(super) fn start(
        &mut self,
        at: ReplicaId,
        records: Vec<Record<S::Process>>,
        executed: Seq,
        state: Digest,
        choose: &mut dyn Chooser,
    ) -> Result<(), Violation> {
        self.note(Location::Replica(at), Event::Started(records.len(), executed, state));
        self.step(at, Input::Start { records, executed, state }, choose)
    }

    fn check_boot(&mut self, at: ReplicaId, seq: Seq, state: Digest, raw: &[Vec<u8>]) -> Result<(), Violation> {
        let checkers = &mut self.checkers;
        let recovered = checkers.vows.recovered(at, raw.iter().map(Vec::as_slice));
        checkers.damage.recovered(at, raw.len());
        // Perhaps a crash interrupted a checkpoint that is complete: then the replica computed this state without
        // reporting it.
        let computed = seq > Seq::default() && checkers.agreement.executed(at) >= seq;
        let known =
            if computed { checkers.states.computed(at, seq, state) } else { checkers.states.adopted(at, seq, state) };
        let resumed = checkers.agreement.resume(at, seq);
        self.violations.record(recovered)?;
        self.violations.record(known)?;
        self.violations.record(resumed)
    }

    /// An honest replica that is up goes down at once.
    pub(super) fn crash(&mut self, at: ReplicaId, how: &'static str, choose: &mut dyn Chooser) {
        let outage_max = self.setting.options.faults.outage_max.max(1);
        let outage = if self.healed { 1 } else { between(choose, "outage", 1, outage_max) };
        let Node::Honest(honest) = &self.nodes[at.index()] else { return };
        // A disk keeps part of the unsynced writes if the machine stops while it writes.
        let everything = if honest.disk_armed { Survival::Some } else { Survival::Everything };
        let survival = pick(choose, "survival", &[everything, Survival::Nothing, Survival::Some]);
        self.go_down(at, survival, outage, how, choose);
    }

    /// A replica goes down for `outage`.
    #[inline(never)]
    pub(super) fn go_down(
        &mut self,
        at: ReplicaId,
        survival: Survival,
        outage: u64,
        how: &'static str,
        choose: &mut dyn Chooser,
    ) {
        let Node::Honest(honest) = &mut self.nodes[at.index()] else { return };
        honest.running = None;
        match survival {
            Survival::Everything => honest.disk.restart(),
            Survival::Nothing => honest.disk.power_cut(|_, _| false),
            Survival::Some => honest.disk.power_cut(|_, _| choose.choose("sector", 2) == 0),
        }
        let life = honest.life;
        honest.life = life + 1;
        honest.fuse = None;
        honest.disk_armed = false;
        self.machine_faults.crashed(at);
        self.perhaps_damage(at, choose);
        self.counters.add(Count::Crashes);
        self.note(Location::Replica(at), Event::Crashed(how));
        self.schedule.plan(self.now + outage, Action::Reboot { at, life: life + 1 });
    }

    /// Decides how and when an honest replica that is up goes down.
    pub(super) fn doom(&mut self, at: ReplicaId, choose: &mut dyn Chooser) -> Result<(), Violation> {
        match pick(choose, "fate", &[CrashPoint::Now, CrashPoint::InStep, CrashPoint::InStep, CrashPoint::InDisk]) {
            CrashPoint::Now => self.crash(at, "between two inputs", choose),
            CrashPoint::InStep => {
                let fuse = between(choose, "fuse", 0, FUSE_MAX);
                if let Node::Honest(honest) = &mut self.nodes[at.index()] {
                    honest.fuse = Some(fuse);
                }
                if chance(choose, "told", self.setting.options.faults.told) {
                    self.transfer_leadership(at, choose)?;
                }
            }
            CrashPoint::InDisk => self.arm_disk(at, choose),
        }
        Ok(())
    }

    fn arm_disk(&mut self, at: ReplicaId, choose: &mut dyn Chooser) {
        if let Node::Honest(honest) = &mut self.nodes[at.index()] {
            honest.disk_armed = true;
            honest.disk.stop_after(between(choose, "disk operations", 0, DISK_OPERATIONS_MAX));
        }
    }

    pub(super) fn on_reboot(&mut self, at: ReplicaId, life: u64, choose: &mut dyn Chooser) -> Result<(), Violation> {
        let Node::Honest(honest) = &self.nodes[at.index()] else { return Ok(()) };
        if honest.life != life || honest.running.is_some() || self.is_away(at) {
            return Ok(());
        }
        if self.try_damaged_log(at, choose)? && self.perhaps_refuse(at, choose) {
            return Ok(());
        }
        self.try_damaged_records(at)?;
        self.perhaps_lose_state(at, choose)?;
        self.perhaps_put_back(at, choose);
        self.perhaps_forget(at, choose);
        let Node::Honest(honest) = &self.nodes[at.index()] else { return Ok(()) };
        if !self.has_small_disks() {
            // Its operator has freed disk space before the restart.
            honest.disk.set_capacity(None);
        }
        let fails = self.setting.options.faults.disk_every > 0 && !self.healed;
        if fails && chance(choose, "read failure", 200) {
            honest.disk.fail_read_after(between_late(choose, "reads", 0, READS_MAX));
        }
        // A recovery may be interrupted, too.
        if !self.healed && chance(choose, "crash in recovery", 100) {
            self.arm_disk(at, choose);
        }
        self.boot(at, choose)?;
        self.counters.add_many(Count::Reboots, u64::from(self.nodes[at.index()].running().is_some()));
        Ok(())
    }

    /// Whether the disk of a replica failed since the last call.
    pub(super) fn disk_failed(&mut self, at: ReplicaId) -> bool {
        let Node::Honest(honest) = &mut self.nodes[at.index()] else { return false };
        let failures = honest.disk.failures();
        std::mem::replace(&mut honest.failures, failures) < failures
    }

    /// A replica notices that its disk is not as it left it, and does not start.
    pub(super) fn refuse(&mut self, at: ReplicaId, why: String) {
        let Node::Honest(honest) = &mut self.nodes[at.index()] else { return };
        honest.running = None;
        honest.life += 1;
        self.counters.add(Count::Refusals);
        self.note(Location::Replica(at), Event::World("REFUSES", why));
    }

    /// Cancels the planned crashes of a replica, and restarts it if it is down.
    pub(super) fn revive(&mut self, at: ReplicaId, choose: &mut dyn Chooser) -> Result<(), Violation> {
        let Node::Honest(honest) = &mut self.nodes[at.index()] else { return Ok(()) };
        honest.fuse = None;
        honest.flip = None;
        honest.disk.set_capacity(None);
        honest.disk.fail_sync_after(u64::MAX);
        if std::mem::replace(&mut honest.disk_armed, false) {
            honest.disk.stop_after(u64::MAX);
        }
        let life = honest.life;
        self.on_reboot(at, life, choose)
    }
}
