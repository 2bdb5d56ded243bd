//! Options of a cluster that runs for a long time: clients send about one request a second, and about once a minute
//! something fails.
//!
//! The faults and the checkers are the same as in other runs. Only the times are longer, so that what grows slowly or
//! breaks late has time to show.

use super::{Faults, Load, MILLISECOND, Network, Options, SECOND};
use crate::draw::{between, pick};
use synod_kernel::Membership;
use synod_testkit::chooser::{Chooser, Seeded};

/// One minute of virtual time.
const MINUTE: u64 = 60 * SECOND;
/// The average time between two faults of one kind, of which there are seven.
const FAULT_EVERY: u64 = 5 * MINUTE;

impl Options {
    /// Draws a steady run for these members, of which `corrupt` are corrupted. Corrupted and frail replicas, speeds,
    /// and how often the expensive checks run are drawn as in [`Options::draw`].
    ///
    /// # Panics
    /// If more replicas are to be corrupted than there are.
    pub fn draw_steady(seed: u64, membership: Membership, corrupt: u16) -> Self {
        let hasty = Self::draw(seed, membership, corrupt);
        let choose = &mut Seeded::new(seed ^ 0x57EA_D1E5_0F5E_ED00);
        let heal_at = between(choose, "heal at", 20 * MINUTE, 40 * MINUTE);
        Self {
            load: Load { forgetful: hasty.load.forgetful, ..Load::draw_steady(choose, heal_at) },
            network: Network::draw_steady(choose),
            faults: Faults::draw_steady(choose, &hasty.faults),
            heal_at,
            budget: 30 * MINUTE,
            nudge_every: 5 * MINUTE,
            // Restless clients send every few milliseconds, which is no steady load.
            restless: false,
            ..hasty
        }
    }
}

impl Load {
    /// One or a few operations a second, by all clients together, until everything heals.
    fn draw_steady(choose: &mut dyn Chooser, heal_at: u64) -> Self {
        let clients = pick(choose, "clients", &[1, 2, 4]);
        Self {
            clients: usize::try_from(clients).expect("a handful"),
            requests: (heal_at / SECOND * 11 / 10).div_ceil(clients),
            operations_max: 1,
            outstanding: pick(choose, "outstanding", &[1, 2, 4]),
            // The average pause is half of this. It leaves time for answers and for faults.
            pause_max: 2 * clients * 850 * MILLISECOND,
            broadcast: pick(choose, "broadcast", &[0, 0, 0, 100]),
            widen: pick(choose, "widen", &[300, 1_000]) * MILLISECOND,
            deadline: pick(choose, "deadline", &[5, 30]) * SECOND,
            forgetful: false,
            measures: false,
            programs: 0,
            queries: 20,
            liars: 0,
        }
    }
}

impl Network {
    fn draw_steady(choose: &mut dyn Chooser) -> Self {
        Self {
            loss: pick(choose, "loss", &[0, 0, 1, 5]),
            duplicate: pick(choose, "duplicate", &[0, 0, 5]),
            delay_min: pick(choose, "delay_min", &[50, 500]),
            delay_max: pick(choose, "delay_max", &[1, 5, 20]) * MILLISECOND,
            spike: pick(choose, "spike", &[0, 1]),
            spike_max: pick(choose, "spike_max", &[100, 1_000]) * MILLISECOND,
        }
    }
}

impl Faults {
    /// Every kind of fault, now and then. Those of frail replicas happen only if the ordinary run has them.
    fn draw_steady(choose: &mut dyn Chooser, hasty: &Self) -> Self {
        Self {
            crash_every: FAULT_EVERY,
            power_cut_every: FAULT_EVERY,
            partition_every: FAULT_EVERY,
            pause_every: FAULT_EVERY,
            jump_every: FAULT_EVERY,
            slow_every: FAULT_EVERY,
            disk_every: FAULT_EVERY,
            small_disk: hasty.small_disk,
            flip_every: if hasty.flip_every > 0 { FAULT_EVERY } else { 0 },
            outage_max: pick(choose, "outage_max", &[400, 5_000, 60_000]) * MILLISECOND,
            partition_max: pick(choose, "partition_max", &[800, 10_000, 60_000]) * MILLISECOND,
            pause_max: pick(choose, "pause_max", &[500, 10_000]) * MILLISECOND,
            jump_max: pick(choose, "jump_max", &[1, 60]) * SECOND,
            slow_max: pick(choose, "slow_max", &[1, 20]) * SECOND,
            slow_sync: pick(choose, "slow_sync", &[20, 300]) * MILLISECOND,
            churn_every: if hasty.churn_every > 0 { FAULT_EVERY } else { 0 },
            churn_max: if hasty.churn_every > 0 { MINUTE } else { 0 },
            told: hasty.told,
            lost_log: hasty.lost_log,
            old_log: hasty.old_log,
            damage: hasty.damage,
        }
    }
}
