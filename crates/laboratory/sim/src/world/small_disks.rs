//! Small disks, on which honest replicas run the [policy](synod_driver::disk) of real ones.
//!
//! Corrupted replicas say all the time that their disks are full, also after everything has healed. The checker of
//! liveness demands that writes go on all the same. A checkpoint that finds no space gets the reserve or waits, while a
//! log that finds none stops its replica. No replica here has a client of its own, so all ask the primary for
//! checkpoints.

use super::node::Node;
use super::{Action, World};
use crate::checkers::{Violation, liars};
use crate::counters::Count;
use crate::draw::{between_late, chance};
use crate::scenario::{Engine, Scenario, Setting};
use crate::transcript::{Event, Location};
use std::time::Duration;
use synod_driver::disk::{self, DiskEffect, DiskInput, DiskPolicy, FillRequests, MEASURE_INTERVAL, Measured};
use synod_kernel::{ReplicaId, Request, Seq};
use synod_testkit::chooser::Chooser;

/// The policy's clock runs this many times as fast as the world's, whose faults last for a second or two.
const SPEED_UP: u32 = 25;
/// The free bytes of a disk while it is not small.
const PLENTY: u64 = 64 << 20;

/// What a running replica knows about disks.
pub(crate) struct Space {
    policy: DiskPolicy,
    requests: FillRequests,
    /// The stable checkpoint at the last measurement, if the replica has asked for a later one then.
    asked_after: Option<Seq>,
}

impl Space {
    pub(super) fn new(setting: &Setting, reserve: Option<u64>, now: u64) -> Self {
        let weak_quorum = usize::from(setting.options.membership.tolerated()) + 1;
        let setting = disk::Setting { weak_quorum, log_bytes_max: u64::MAX, has_retention: false };
        let policy = DiskPolicy::new(setting, reserve.is_some());
        Self { requests: FillRequests::new(policy_time(now), &policy), policy, asked_after: None }
    }
}

fn policy_time(now: u64) -> Duration {
    Duration::from_micros(now) * SPEED_UP
}

impl<S: Scenario> World<S> {
    pub(super) fn has_small_disks(&self) -> bool {
        self.setting.options.faults.small_disk > 0
    }

    /// Other files take or give back the free space of one disk or of all, and every replica is asked for a checkpoint.
    pub(super) fn on_small_disk(&mut self, choose: &mut dyn Chooser) -> Result<(), Violation> {
        if self.healed {
            return Ok(());
        }
        self.plan_next(self.setting.options.faults.disk_every, Action::DiskFailure, choose);
        let membership = self.setting.options.membership;
        let victim = membership.replicas().nth(choose.choose("victim", usize::from(membership.size()) + 1));
        let free = between_late(choose, "room", 0, self.setting.options.faults.small_disk);
        for at in membership.replicas() {
            let Node::Honest(honest) = &mut self.nodes[at.index()] else { continue };
            if victim.is_none_or(|victim| victim == at) {
                honest.disk.set_capacity(Some(honest.disk.used() + free));
                self.note(Location::Replica(at), Event::World("DISK", format!("it has {free} free bytes")));
            }
            self.fill_interval(at, choose)?;
        }
        Ok(())
    }

    pub(super) fn plan_measurement(&mut self) {
        if self.has_small_disks() {
            let pause = (MEASURE_INTERVAL / SPEED_UP).subsec_micros();
            self.schedule.plan(self.now + u64::from(pause), Action::MeasureDisks);
        }
    }

    /// Each replica measures its disk, tells the others, and asks for a checkpoint if that would help.
    pub(super) fn on_measure_disks(&mut self, choose: &mut dyn Chooser) -> Result<(), Violation> {
        self.plan_measurement();
        let membership = self.setting.options.membership;
        for at in membership.replicas() {
            self.measure_disk(at);
            let says_full = match &self.nodes[at.index()] {
                Node::Byzantine(_) => liars(&membership) > 0,
                Node::Honest(honest) => match &honest.running {
                    Some(running) => running.space.policy.needs_help(),
                    None => continue,
                },
            };
            let said = if says_full { DiskInput::PeerIsFull(at) } else { DiskInput::PeerHasSpace(at) };
            let asks = self.asks_for_checkpoint(at);
            if !self.healed && chance(choose, "lost news of a disk", 200) {
                continue;
            }
            for peer in membership.replicas() {
                if peer != at {
                    self.step_disk(peer, said);
                }
                if asks {
                    self.fill_interval(peer, choose)?;
                }
            }
        }
        Ok(())
    }

    /// Whether a replica passes a request to its protocol, as far as disks are concerned.
    pub(super) fn has_room_for(&mut self, at: ReplicaId, request: &Request) -> bool {
        let Some(running) = self.nodes[at.index()].running() else { return true };
        running.body.engine.takes(running.space.policy.intake(), request)
    }

    /// Says which honest replica still takes its disk for full. All disks have space after everything has healed.
    pub(super) fn still_full(&self) -> Option<String> {
        let is_full = |id: &ReplicaId| {
            let Node::Honest(honest) = &self.nodes[id.index()] else { return false };
            honest.running.as_ref().is_some_and(|running| running.space.policy.report().is_full)
        };
        let id = self.core().find(is_full)?;
        Some(format!("replica {id} takes its disk for full, although it has space again"))
    }

    /// A checkpoint has found no space.
    pub(super) fn find_space(&mut self, at: ReplicaId) {
        let Node::Honest(honest) = &mut self.nodes[at.index()] else { return };
        match honest.reserve.take() {
            Some(bytes) => {
                honest.disk.set_capacity(honest.disk.capacity().map(|capacity| capacity + bytes));
                self.step_disk(at, DiskInput::ReserveFreed);
            }
            None => self.step_disk(at, DiskInput::WriteWaits),
        }
    }

    /// Tells a replica's policy what the checkpoints will have to hold after the last task.
    pub(super) fn note_demand(&mut self, at: ReplicaId) {
        let demand = self.nodes[at.index()].running().and_then(|running| running.body.engine.demand());
        if let Some(demand) = demand {
            self.step_disk(at, DiskInput::Demand(demand));
        }
    }

    fn measure_disk(&mut self, at: ReplicaId) {
        let Node::Honest(honest) = &self.nodes[at.index()] else { return };
        let data = honest.disk.used();
        let total = honest.disk.capacity().unwrap_or(data + PLENTY);
        let free = total.saturating_sub(data);
        self.step_disk(at, DiskInput::Measured(Measured { total, free, data, ..Measured::default() }));
    }

    fn step_disk(&mut self, at: ReplicaId, input: DiskInput) {
        let Node::Honest(honest) = &mut self.nodes[at.index()] else { return };
        let Some(running) = &mut honest.running else { return };
        match running.space.policy.step(policy_time(self.now), input) {
            Some(DiskEffect::Measure) => self.measure_disk(at),
            Some(DiskEffect::MakeReserve(bytes)) => {
                honest.reserve = Some(bytes);
                honest.disk.set_capacity(honest.disk.capacity().map(|capacity| capacity - bytes));
                self.step_disk(at, DiskInput::ReserveMade);
            }
            Some(DiskEffect::Tell(news)) => self.note(Location::Replica(at), Event::World("DISK", format!("{news:?}"))),
            None => {}
        }
    }

    fn asks_for_checkpoint(&mut self, at: ReplicaId) -> bool {
        let Some(running) = self.nodes[at.index()].running() else { return false };
        let now = policy_time(self.now);
        let status = running.driver.status();
        let Space { policy, requests, asked_after } = &mut running.space;
        if asked_after.is_some_and(|before| before < status.checkpoint) {
            requests.count_checkpoint();
        }
        let is_overdue = requests.is_overdue(now, status.executed) && running.body.tasks.is_empty();
        policy.step(now, DiskInput::Overdue(is_overdue));
        let asks = requests.step(now, status.executed, policy);
        *asked_after = asks.then_some(status.checkpoint);
        // A replica that stays cut off asks in vain for ever.
        asks && !self.outsiders.contains(&at)
    }

    fn fill_interval(&mut self, at: ReplicaId, choose: &mut dyn Chooser) -> Result<(), Violation> {
        let Some(running) = self.nodes[at.index()].running() else { return Ok(()) };
        running.driver.fill_interval(&mut self.outbox);
        if !self.outbox.effects().is_empty() {
            self.counters.add(Count::FilledIntervals);
        }
        self.follow(at, choose)
    }
}
