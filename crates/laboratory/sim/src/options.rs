//! The options of one run: sizes, speeds and fault rates, all drawn from its seed.
//!
//! Every seed draws its own mix, and switches off whole kinds of fault at random: a run in which everything fails all
//! the time reaches fewer states than runs that each fail in their own way. Times are microseconds of virtual time,
//! chances are in 1000. An interval of zero means never.

mod numbers;
mod steady;

pub use numbers::{ADDED_LATER, Lower, Number, NumberError, TIME_MAX};

use crate::checkers::liars;
use crate::draw::{between, chance, pick};
use synod_kernel::{Membership, ReplicaId};
use synod_testkit::chooser::{Chooser, Seeded};

/// One second of virtual time.
pub const SECOND: u64 = 1_000_000;
/// Segments of a log that are used up often, and too small for parity.
pub const SEGMENT_BYTES: u64 = 16 << 10;
/// One millisecond of virtual time.
pub const MILLISECOND: u64 = 1_000;

/// Operations of one run, at least: shorter runs end before anything interesting happens.
pub const OPERATIONS_MIN: u64 = 200;

/// Programs that use one key after the first one, if any do: more than the sessions that replicas remember of a client.
const PROGRAMS: u64 = 80;

/// The factor by which the budget grows if disks are slow throughout the run.
const SLOWNESS: u64 = 5;

/// Everything about a run that is fixed before it starts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Options {
    /// The seed that these options were drawn from. It also decides the run.
    pub seed: u64,
    /// The members of the cluster.
    pub membership: Membership,
    /// The corrupted replicas, which the adversary controls.
    pub corrupt: Vec<ReplicaId>,
    /// Honest replicas whose disks may be damaged or replaced by old copies while they are down, or in whose memory
    /// bits may flip. Such a replica may have forgotten its vows, so it counts as faulty: corrupted and frail replicas
    /// together are no more than the cluster tolerates.
    pub frail: Vec<ReplicaId>,
    /// The workload.
    pub load: Load,
    /// How the network behaves until everything heals.
    pub network: Network,
    /// Which other faults happen until everything heals.
    pub faults: Faults,
    /// How slow the machines are.
    pub speed: Speed,
    /// When all faults end.
    pub heal_at: u64,
    /// Bytes of a segment of the logs. Seeds and traces have [`SEGMENT_BYTES`].
    pub segment_bytes: u64,
    /// After that the run ends when nothing was executed or fetched for this long, and in any case after four times as
    /// long. Everything has to be finished then.
    pub budget: u64,
    /// How often a client sends one more request after everything healed and was answered, as long as honest replicas
    /// have not converged. Protocols need not recover what nobody asks about; zero demands that they do.
    pub nudge_every: u64,
    /// Stable checkpoints that honest replicas have to reach together, counted at each of them. Clients send more
    /// requests, at the interval above, until they have: with large batches a fixed load ends too early.
    pub checkpoints: u64,
    /// Whether messages are encoded, decoded and verified.
    pub wire: bool,
    /// The disk is read back at every n-th vow that is sent. Zero means never.
    pub audit_every: u64,
    /// At every n-th vow that is sent, a copy of the replica is started from its disk, as after a power cut. Zero means
    /// never.
    pub trial_restart_every: u64,
    /// At every n-th vow that a replica receives, a copy of it is given again what it received. Zero means never.
    pub redeliver_every: u64,
    /// Whether steps are repeated on a copy: all of the first ones, and some of the later ones.
    pub repeat_steps: bool,
    /// Whether some replicas, as many as the cluster can do without, may stay down or cut off when everything else
    /// heals.
    pub outsiders: bool,
    /// Whether clients that have finished go on sending requests while another client still waits. This finds clients
    /// that are served only because the others are silent.
    pub restless: bool,
    /// How the network is partitioned round by round.
    pub rounds: Rounds,
}

/// Rounds from the start of the run, each with its own partition of all replicas. Clients reach every replica in all of
/// them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rounds {
    /// How many there are.
    pub count: u64,
    /// How long each lasts.
    pub length: u64,
    /// How many blocks a partition has, at most.
    pub blocks: usize,
}

/// The workload.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Load {
    /// How many clients there are.
    pub clients: usize,
    /// Requests of each client.
    pub requests: u64,
    /// Operations of a request, at most. A request has at least half as many.
    pub operations_max: u64,
    /// Pending requests of a client, at most.
    pub outstanding: usize,
    /// How long a client waits between two requests, at most.
    pub pause_max: u64,
    /// The chance that a request is sent to every replica at once.
    pub broadcast: u64,
    /// Whether clients choose the routes of their requests by what they measure, as real ones do, and not by chance.
    pub measures: bool,
    /// How long a client waits before it sends a request again, to every replica.
    pub widen: u64,
    /// How long a client waits before it reports the outcome as unknown, and asks again.
    pub deadline: u64,
    /// Whether clients that are done lose their memory once, and then send a few more requests.
    pub forgetful: bool,
    /// How many more programs use the key of the first client when it is done, one after the other, with clocks that
    /// jump forwards and back.
    pub programs: u64,
    /// Reads that each client asks for without having them ordered.
    pub queries: u64,
    /// How many lying clients there are besides. No seed draws any: the scenario says what they do.
    pub liars: usize,
}

/// How the network behaves.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Network {
    /// The chance that a message is lost.
    pub loss: u64,
    /// The chance that a message arrives twice.
    pub duplicate: u64,
    /// The shortest delay.
    pub delay_min: u64,
    /// The longest ordinary delay.
    pub delay_max: u64,
    /// The chance that a message takes much longer.
    pub spike: u64,
    /// How much longer, at most.
    pub spike_max: u64,
}

/// The other faults.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Faults {
    /// The average time between two crashes of a replica.
    pub crash_every: u64,
    /// The average time between two power cuts of all replicas.
    pub power_cut_every: u64,
    /// How long a replica is down, at most.
    pub outage_max: u64,
    /// The average time between two partitions.
    pub partition_every: u64,
    /// How long a partition lasts, at most.
    pub partition_max: u64,
    /// The average time between two pauses of a replica.
    pub pause_every: u64,
    /// How long a replica is paused, at most.
    pub pause_max: u64,
    /// The average time between two jumps of a clock.
    pub jump_every: u64,
    /// How far a clock jumps, at most.
    pub jump_max: u64,
    /// The average time between two periods in which a disk is slow.
    pub slow_every: u64,
    /// How long a disk is slow, at most.
    pub slow_max: u64,
    /// The longest that writing and syncing the log takes on a slow disk.
    pub slow_sync: u64,
    /// The average time between two disk failures: a failed sync, a failed read, or a full disk.
    pub disk_every: u64,
    /// If not zero, each disk failure is a small disk, with at most this many free bytes. It stays small when its
    /// replica restarts, and checkpoints wait for space. Campaigns set this in some of their seeds.
    pub small_disk: u64,
    /// The average time between two flipped bits in the memory of a frail replica.
    pub flip_every: u64,
    /// The average time between two periods in which view follows view while hardly a vote arrives.
    pub churn_every: u64,
    /// How long such a period lasts, at most.
    pub churn_max: u64,
    /// The chance that a replica which crashes in the middle of a step was told to shut down before.
    pub told: u64,
    /// The chance that an honest replica finds its log lost when it starts.
    pub lost_log: u64,
    /// The chance that an honest replica starts from an older copy of its disk, without being told.
    pub old_log: u64,
    /// The chance that the disk of a frail replica is damaged, or replaced by an older copy, after a crash. For other
    /// replicas: the chance that the log, or the checkpoints of one of them, are damaged in a way that it has to
    /// notice.
    pub damage: u64,
}

/// How slow the machines are.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Speed {
    /// The shortest time that writing and syncing the log takes.
    pub sync_min: u64,
    /// The longest time that writing and syncing the log takes.
    pub sync_max: u64,
    /// The longest time that a task of the service takes.
    pub task_max: u64,
    /// The longest time that making a state durable takes.
    pub save_max: u64,
    /// How much clocks deviate, in parts per million, at most.
    pub skew_ppm: u64,
    /// The time that each operation of a batch adds to its execution. No seed draws this.
    pub operation: u64,
    /// The bytes that a replica can send to the other replicas in a millisecond, or zero for any number. No seed draws
    /// this.
    pub bandwidth: u64,
}

impl Options {
    /// Draws the options of a run for these members, of which `corrupt` are corrupted.
    ///
    /// # Panics
    /// If more replicas are to be corrupted than there are.
    pub fn draw(seed: u64, membership: Membership, corrupt: u16) -> Self {
        assert!(corrupt <= membership.size(), "an adversary cannot own more replicas than there are");
        let choose = &mut Seeded::new(seed ^ 0x5D0D_1CE5_0F5E_ED00);
        let heal_at = between(choose, "heal at", SECOND / 5, 2 * SECOND);
        let load = Load::draw(choose, heal_at);
        // One seed in eight is gentle: the network delays messages, and nothing else goes wrong.
        let gentle = chance(choose, "gentle", 125);
        let network = if gentle { Network::calm() } else { Network::draw(choose) };
        let faults = if gentle { Faults::none() } else { Faults::draw(choose, heal_at) };
        let mut options = Self {
            seed,
            membership,
            frail: Vec::new(),
            corrupt: draw_coalition(choose, membership, corrupt),
            load,
            network,
            faults,
            speed: Speed::draw(choose),
            heal_at,
            segment_bytes: SEGMENT_BYTES,
            budget: 60 * SECOND,
            nudge_every: 2 * SECOND,
            checkpoints: 0,
            wire: true,
            audit_every: 16,
            trial_restart_every: if chance(choose, "rehearse", 10) { 4 } else { 0 },
            redeliver_every: 0,
            repeat_steps: chance(choose, "repeat steps", 10),
            outsiders: chance(choose, "outsiders", 500),
            restless: chance(choose, "restless", 200),
            rounds: Rounds::none(),
        };
        if options.faults.damage > 0 || options.faults.flip_every > 0 {
            options.draw_frail(choose);
        }
        options.redeliver_every = if chance(choose, "attend", 60) { 10 } else { 0 };
        options.load.forgetful = chance(choose, "forgetful", 250);
        if chance(choose, "slow throughout", 60) {
            options.speed.slow_down(choose);
            options.budget *= SLOWNESS;
        }
        if !gentle && chance(choose, "churn", 80) {
            options.draw_churn(choose);
        }
        if chance(choose, "programs", 60) {
            options.load.programs = PROGRAMS;
        }
        if !gentle && chance(choose, "told", 250) {
            options.faults.told = 500;
        }
        if !gentle && chance(choose, "lost logs", 500) {
            options.faults.lost_log = pick(choose, "lost log", &[100, 500]);
        }
        if !gentle {
            options.draw_recoveries(choose);
        }
        options
    }

    /// Draws older copies of logs. A cluster with more than 3f+1 replicas is there to see recoveries beside liars, so
    /// its replicas crash, and forget their votes, in every such run.
    fn draw_recoveries(&mut self, choose: &mut dyn Chooser) {
        let faults = &mut self.faults;
        let liars = liars(&self.membership);
        faults.old_log = pick(choose, "old log", &[0, 500]);
        if liars > 0 && self.membership.size() > 3 * liars + 1 {
            faults.lost_log = if faults.old_log == 0 { 500 } else { faults.lost_log.min(100) };
            faults.crash_every = self.heal_at / pick(choose, "crash_every", &[3, 10]);
            faults.outage_max = faults.outage_max.max(50 * MILLISECOND);
        }
    }

    /// Draws periods of repeated view changes. In half of such runs replicas have no other faults: what one view hands
    /// to the next then depends on what replicas report, and not on who crashed.
    fn draw_churn(&mut self, choose: &mut dyn Chooser) {
        if chance(choose, "churn alone", 500) {
            self.network = Network::calm();
            self.faults = Faults::none();
            self.frail.clear();
        }
        self.faults.churn_every = self.heal_at / pick(choose, "churn_every", &[1, 3, 5]);
        self.faults.churn_max = pick(choose, "churn_max", &[200, 800]) * MILLISECOND;
    }

    /// Draws as many frail replicas among the honest ones as may be faulty besides the corrupted ones.
    fn draw_frail(&mut self, choose: &mut dyn Chooser) {
        let count = usize::from(liars(&self.membership)).saturating_sub(self.corrupt.len());
        let mut others: Vec<ReplicaId> = self.membership.replicas().filter(|id| !self.corrupt.contains(id)).collect();
        self.frail = (0..count).map(|_| others.swap_remove(choose.choose("frail", others.len()))).collect();
        self.frail.sort_unstable();
    }
}

fn draw_coalition(choose: &mut dyn Chooser, membership: Membership, count: u16) -> Vec<ReplicaId> {
    let mut honest: Vec<ReplicaId> = membership.replicas().collect();
    let mut corrupt: Vec<ReplicaId> =
        (0..count).map(|_| honest.swap_remove(choose.choose("corrupt", honest.len()))).collect();
    corrupt.sort_unstable();
    corrupt
}

impl Load {
    fn draw(choose: &mut dyn Chooser, heal_at: u64) -> Self {
        let clients = pick(choose, "clients", &[1, 2, 3, 4, 6]);
        let operations_max: u64 = pick(choose, "operations", &[1, 4, 7, 7, 7, 7, 9, 9]);
        let enough = OPERATIONS_MIN.div_ceil(operations_max.div_ceil(2));
        let requests = between(choose, "requests", 60, 90).max(enough).div_ceil(clients);
        // Half of the runs spread the load over the time of the faults, the others send it as fast as they can.
        let spread = chance(choose, "spread", 500);
        Self {
            clients: usize::try_from(clients).expect("a handful"),
            requests,
            operations_max,
            outstanding: pick(choose, "outstanding", &[1, 1, 2, 4]),
            pause_max: if spread { 2 * heal_at / requests } else { 0 },
            broadcast: pick(choose, "broadcast", &[0, 0, 300, 1000]),
            widen: pick(choose, "widen", &[20, 100, 300]) * MILLISECOND,
            deadline: pick(choose, "deadline", &[200, 2_000, 30_000]) * MILLISECOND,
            forgetful: false,
            measures: false,
            programs: 0,
            queries: 8,
            liars: 0,
        }
    }
}

impl Rounds {
    /// No partitions.
    pub fn none() -> Self {
        Self { count: 0, length: 1, blocks: 1 }
    }
}

impl Network {
    /// Delivers everything within a millisecond.
    pub fn calm() -> Self {
        Self { loss: 0, duplicate: 0, delay_min: 50, delay_max: MILLISECOND, spike: 0, spike_max: 0 }
    }

    fn draw(choose: &mut dyn Chooser) -> Self {
        Self {
            loss: pick(choose, "loss", &[0, 0, 1, 10, 50, 100, 200]),
            duplicate: pick(choose, "duplicate", &[0, 0, 10, 100, 300]),
            delay_min: pick(choose, "delay_min", &[10, 50, 500]),
            delay_max: pick(choose, "delay_max", &[1, 1, 5, 20]) * MILLISECOND,
            spike: pick(choose, "spike", &[0, 0, 5, 50]),
            spike_max: pick(choose, "spike_max", &[20, 100, 500]) * MILLISECOND,
        }
    }
}

impl Faults {
    /// No faults.
    pub fn none() -> Self {
        Self {
            crash_every: 0,
            power_cut_every: 0,
            outage_max: 0,
            partition_every: 0,
            partition_max: 0,
            pause_every: 0,
            pause_max: 0,
            jump_every: 0,
            jump_max: 0,
            slow_every: 0,
            slow_max: 0,
            slow_sync: 0,
            disk_every: 0,
            small_disk: 0,
            flip_every: 0,
            churn_every: 0,
            churn_max: 0,
            told: 0,
            lost_log: 0,
            old_log: 0,
            damage: 0,
        }
    }

    fn draw(choose: &mut dyn Chooser, heal_at: u64) -> Self {
        let mut every = |question| heal_at / pick(choose, question, &[u64::MAX, u64::MAX, 1, 3, 10]);
        let [crash_every, power_cut_every, partition_every] =
            [every("crash_every"), every("power_cut_every"), every("partition_every")];
        let [pause_every, jump_every, slow_every] = [every("pause_every"), every("jump_every"), every("slow_every")];
        let [disk_every, flip_every] = [every("disk_every"), every("flip_every")];
        Self {
            crash_every,
            power_cut_every,
            partition_every,
            pause_every,
            jump_every,
            slow_every,
            disk_every,
            small_disk: 0,
            flip_every,
            outage_max: pick(choose, "outage_max", &[2, 50, 400]) * MILLISECOND,
            partition_max: pick(choose, "partition_max", &[20, 200, 800]) * MILLISECOND,
            pause_max: pick(choose, "pause_max", &[10, 100, 500]) * MILLISECOND,
            jump_max: pick(choose, "jump_max", &[10, 1_000, 60_000]) * MILLISECOND,
            slow_max: pick(choose, "slow_max", &[50, 400]) * MILLISECOND,
            slow_sync: pick(choose, "slow_sync", &[20, 100, 300]) * MILLISECOND,
            damage: pick(choose, "damage", &[0, 200, 700]),
            // Drawn after everything else, so that old seeds still give the same runs.
            churn_every: 0,
            churn_max: 0,
            told: 0,
            lost_log: 0,
            old_log: 0,
        }
    }
}

impl Speed {
    fn draw(choose: &mut dyn Chooser) -> Self {
        Self {
            sync_min: 1,
            sync_max: pick(choose, "sync_max", &[100, 1_000, 10_000]),
            task_max: pick(choose, "task_max", &[20, 200, 5_000]),
            save_max: pick(choose, "save_max", &[20, 1_000, 20_000]),
            skew_ppm: pick(choose, "skew_ppm", &[0, 200, 50_000]),
            operation: 0,
            bandwidth: 0,
        }
    }

    /// Makes disks slow throughout the run, without fast syncs in between: only timeouts that grow help then.
    fn slow_down(&mut self, choose: &mut dyn Chooser) {
        self.sync_min = pick(choose, "sync_min", &[20, 60]) * MILLISECOND;
        self.sync_max += self.sync_min;
    }
}

#[cfg(test)]
mod tests;
