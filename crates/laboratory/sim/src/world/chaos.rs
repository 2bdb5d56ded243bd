//! Faults of the whole world: crashes, power cuts and partitions happen at drawn times, until everything heals.

use super::{Action, World};
use crate::checkers::Violation;
use crate::counters::Count;
use crate::draw::{between, between_late};
use crate::scenario::Scenario;
use crate::transcript::{Event, Location};
use synod_kernel::ReplicaId;
use synod_testkit::chooser::Chooser;

impl<S: Scenario> World<S> {
    pub(super) fn plan_faults(&mut self, choose: &mut dyn Chooser) {
        let faults = self.setting.options.faults.clone();
        self.schedule.plan(self.setting.options.heal_at, Action::Heal);
        self.plan_next(faults.crash_every, Action::Crash, choose);
        self.plan_next(faults.power_cut_every, Action::PowerCut, choose);
        self.plan_next(faults.partition_every, Action::Partition, choose);
        self.plan_next(faults.pause_every, Action::Pause, choose);
        self.plan_next(faults.jump_every, Action::ClockJump, choose);
        self.plan_next(faults.slow_every, Action::SlowDisk, choose);
        self.plan_next(faults.disk_every, Action::DiskFailure, choose);
        self.plan_next(faults.flip_every, Action::Flip, choose);
        self.plan_next(faults.churn_every, Action::Churn, choose);
        self.plan_measurement();
    }

    /// Plans a fault that happens once in `every` on average, or never if `every` is zero.
    pub(super) fn plan_next(&mut self, every: u64, fault: Action<S::Process>, choose: &mut dyn Chooser) {
        if every > 0 && !self.healed {
            self.schedule.plan(self.now + between_late(choose, "fault", 1, 2 * every), fault);
        }
    }

    pub(super) fn on_crash(&mut self, choose: &mut dyn Chooser) -> Result<(), Violation> {
        self.plan_next(self.setting.options.faults.crash_every, Action::Crash, choose);
        let up = self.standing();
        if !self.healed && !up.is_empty() {
            let victim = up[choose.choose("victim", up.len())];
            self.doom(victim, choose)?;
        }
        Ok(())
    }

    pub(super) fn on_power_cut(&mut self, choose: &mut dyn Chooser) -> Result<(), Violation> {
        self.plan_next(self.setting.options.faults.power_cut_every, Action::PowerCut, choose);
        if self.healed {
            return Ok(());
        }
        self.counters.add(Count::PowerCuts);
        self.note(Location::World, Event::World("POWER CUT", String::new()));
        for victim in self.standing() {
            self.crash(victim, "with all others", choose);
        }
        Ok(())
    }

    pub(super) fn on_partition(&mut self, choose: &mut dyn Chooser) {
        self.plan_next(self.setting.options.faults.partition_every, Action::Partition, choose);
        if self.healed {
            return;
        }
        let until = self.now + between(choose, "partition", 1, self.setting.options.faults.partition_max.max(1));
        let what = self.network.partition(until, &mut self.counters, choose);
        self.counters.add(Count::Partitions);
        self.note(Location::World, Event::World("PARTITION", format!("{what} until {} ms", until / 1000)));
    }

    pub(super) fn on_heal(&mut self, choose: &mut dyn Chooser) -> Result<(), Violation> {
        self.healed = true;
        self.network.heal();
        let options = &self.setting.options;
        if options.load.measures {
            // Such a run is about the pace, for which the distance is no fault.
            self.network.set_delays(options.network.delay_min, options.network.delay_max);
        }
        self.checkers.views.heal();
        self.end_rounds(choose);
        self.note(Location::World, Event::World("HEAL", String::new()));
        self.plan_nudge();
        self.choose_core(choose);
        for id in self.setting.options.membership.replicas() {
            self.revive(id, choose)?;
        }
        Ok(())
    }

    /// The honest replicas that are up.
    pub(super) fn standing(&mut self) -> Vec<ReplicaId> {
        let members = self.setting.options.membership.replicas();
        members.filter(|id| self.nodes[id.index()].running().is_some()).collect()
    }
}
