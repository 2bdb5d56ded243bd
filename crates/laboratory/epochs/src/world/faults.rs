//! The faults of a run: those of the network, crashes, lost logs, and long sleeps. All end when the world heals.

use super::{End, Event, MILLISECOND, SECOND, World, epoch_of};
use crate::checker::Verdict;
use crate::dice::Dice;
use crate::plan::{CLIENTS, ROGUE};
use synod_kernel::ReplicaId;
use synod_sim::network::Network;
use synod_sim::{Counters, options};
use synod_testkit::disk::MemoryDisk;

/// How bad the network and the machines are in a run.
pub(super) struct Weather {
    pub(super) heals_at: u64,
    /// The network, whose endpoints are the clients, and then the hosts.
    pub(super) network: Network,
    pub(super) counters: Counters,
    pub(super) sync_max: u64,
    pub(super) save_max: u64,
    /// The mean time between two faults.
    pause: u64,
    /// Whether replicas take requests of any key, as they do when their directories lag behind the state.
    pub(super) admits_any_key: bool,
}

impl End {
    /// The endpoint of this end in the network. The client of a clock has the endpoint of its host.
    fn endpoint(self) -> usize {
        match self {
            Self::Host(host) => CLIENTS + host,
            Self::Client(client) => client,
        }
    }
}

impl Weather {
    pub(super) fn draw(hosts: usize, dice: &mut Dice) -> Self {
        let permille = dice.pick(&[0, 0, 10, 50]);
        let rates = options::Network {
            loss: permille,
            duplicate: permille,
            delay_min: 50,
            delay_max: dice.pick(&[1, 3, 10]) * MILLISECOND,
            spike: permille,
            spike_max: 400 * MILLISECOND,
        };
        Self {
            heals_at: dice.between(2 * SECOND, 7 * SECOND),
            network: Network::new(rates, CLIENTS + hosts - 1),
            counters: Counters::default(),
            sync_max: dice.pick(&[1, 3, 10]) * MILLISECOND,
            save_max: dice.pick(&[1, 10, 50]) * MILLISECOND,
            pause: dice.pick(&[200, 500, 1500]) * MILLISECOND,
            admits_any_key: dice.percent(30),
        }
    }

    /// Whether two ends cannot keep a connection.
    pub(super) fn is_cut(&self, now: u64, one: End, other: End) -> bool {
        let one = one.endpoint();
        let other = other.endpoint();
        self.network.is_cut(now, one, other) || self.network.is_cut(now, other, one)
    }

    /// When the copies of a frame arrive.
    pub(super) fn arrivals(
        &mut self,
        now: u64,
        from: End,
        to: End,
        dice: &mut Dice,
    ) -> impl Iterator<Item = u64> + use<> {
        self.network.arrivals(now, from.endpoint(), to.endpoint(), &mut self.counters, dice.chooser())
    }
}

impl World {
    pub(super) fn on_fault(&mut self) -> Verdict {
        if self.is_healed() {
            return Ok(());
        }
        let host = self.dice.below(self.hosts.len());
        let until = self.now + self.dice.between(0, SECOND);
        match self.dice.below(10) {
            0 | 1 => {
                let how = self.weather.network.partition(until, &mut self.weather.counters, self.dice.chooser());
                self.note(End::Host(host), "partitions", format_args!("{how} until {} ms", until / MILLISECOND));
            }
            2 => self.isolate(End::Host(host), until),
            3 => {
                let client = End::Client(ROGUE + self.dice.below(CLIENTS - ROGUE));
                let sleeper = self.dice.pick(&[End::Host(host), client, client]);
                self.isolate(sleeper, self.weather.heals_at);
            }
            4 | 5 => self.doom(self.plan.forgetful.unwrap_or(host)),
            _ => self.doom(host),
        }
        let pause = self.dice.between(0, 2 * self.weather.pause);
        self.after(pause, Event::Fault);
        Ok(())
    }

    /// Makes a fault likely at a moment that matters to a handover.
    pub(super) fn tempt_fate(&mut self, host: usize) {
        if !self.is_healed() && self.dice.percent(12) {
            let until = self.now + self.dice.between(0, SECOND);
            if self.dice.percent(30) { self.isolate(End::Host(host), until) } else { self.doom(host) }
        }
    }

    fn isolate(&mut self, who: End, until: u64) {
        self.note(who, "isolations", format_args!("until {} ms", until / MILLISECOND));
        self.weather.network.part(until, |endpoint| Some((endpoint == who.endpoint()).into()));
    }

    /// Plans the crash of a correct replica: after a few more effects, or in the middle of a write to its disk.
    fn doom(&mut self, host: usize) {
        if self.is_correct(host) && self.hosts[host].process.is_some() {
            let is_running = self.hosts[host].running().is_some();
            let machine = &mut self.hosts[host];
            if self.dice.percent(25) {
                machine.disk.stop_after(self.dice.between(0, 10));
                machine.is_disk_doomed = true;
            } else {
                machine.fuse = Some(self.dice.between(0, if is_running { 25 } else { 4 }));
            }
        }
    }

    /// Counts an effect towards a planned crash. Returns whether the host is still up.
    pub(super) fn survives_effect(&mut self, host: usize) -> bool {
        match &mut self.hosts[host].fuse {
            Some(0) if self.now < self.weather.heals_at => self.crash(host),
            Some(left) => *left = left.saturating_sub(1),
            None => {}
        }
        self.hosts[host].process.is_some()
    }

    /// The host loses power, and with it some of what was not durable.
    pub(super) fn crash(&mut self, host: usize) {
        let machine = &mut self.hosts[host];
        machine.process = None;
        machine.fuse = None;
        machine.is_disk_doomed = false;
        machine.disk.power_cut(|_, _| self.dice.percent(50));
        self.note(End::Host(host), "crashes", "");
        if self.is_correct(host) {
            self.count_during_undo("crashes during an undo");
        }
        if !self.is_correct(host) {
            // A liar's log holds lies, from which no replica can start.
            self.hosts[host].lose_log();
            self.hosts[host].entered = None;
        } else if self.plan.forgetful == Some(host) && !self.is_healed() && self.dice.percent(50) {
            self.hosts[host].lose_log();
            for (epoch, vows) in self.checker.vows.iter_mut().enumerate() {
                if let Some((position, _)) = self.plan.seat(epoch, host) {
                    vows.forgot(ReplicaId::new(position));
                }
            }
            self.note(End::Host(host), "lost logs", "");
            if self.dice.percent(40) {
                self.hosts[host].disk = MemoryDisk::new();
                self.note(End::Host(host), "lost disks", "");
            }
        }
        self.perhaps_set_marker_back(host);
        let outage = self.dice.between(0, 400 * MILLISECOND);
        self.after(outage, Event::Boot(host));
    }

    /// Gives the chain to those who know the address of no correct replica that is left, as their operators have to.
    pub(super) fn help_the_stranded(&mut self) -> Verdict {
        let is_stranded = |world: &Self, who: End, epoch: usize| {
            let is_lost = |member: &crate::plan::Member| {
                let has_moved =
                    world.hosts[member.host].process.is_some() && world.listener(&member.address()).is_none();
                End::Host(member.host) == who
                    || !world.is_correct(member.host)
                    || world.hosts[member.host].has_left
                    || has_moved
            };
            epoch < epoch_of(&world.longest) && world.plan.shapes[epoch].members.iter().all(is_lost)
        };
        for host in 0..self.hosts.len() {
            if self.hosts[host].process.is_some()
                && is_stranded(self, End::Host(host), epoch_of(&self.hosts[host].chain))
            {
                self.crash(host);
                self.hosts[host].chain = self.longest.clone();
                self.note(End::Host(host), "chains copied by an operator", "");
            }
        }
        for client in 0..CLIENTS {
            if is_stranded(self, End::Client(client), epoch_of(&self.users[client].chain)) {
                self.users[client].chain = self.longest.clone();
                self.note(End::Client(client), "chains copied by an operator", "");
                self.enter(client)?;
            }
        }
        Ok(())
    }
}
