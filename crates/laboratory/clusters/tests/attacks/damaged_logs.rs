//! Four writes are acknowledged, the power of all replicas fails, and their logs are damaged in every combination.
//!
//! Each replica puts lost blocks right with the parity in its own log. Only for a whole log does it need the others.

use synod_clusters::setup::Stage;
use synod_clusters::store::{self, Store};
use synod_clusters::{Attack, Protocol, Setup};
use synod_kernel::ReplicaId;
use synod_sim::options::SECOND;
use synod_sim::world::{Action, Outage, World};
use synod_sim::{Rule, Scenario};
use synod_storage::Disk;
use synod_storage::log::BLOCK_BYTES;
use synod_testkit::chooser::Seeded;
use synod_testkit::disk::MemoryDisk;

const VALUES: [&str; 4] = ["first-value", "second-value", "third-value", "fourth-value"];
const LIES: [&str; 4] = ["equivocate", "lying-replies", "silent", "twins"];

/// What the honest replicas lose, in their order.
#[derive(Clone, Copy, Debug)]
enum Loss {
    /// Four bits for each: the blocks with these writes.
    Blocks(u16),
    /// One bit for each: its whole log.
    Logs(u16),
    /// One bit for each: a part of every checkpoint.
    States(u16),
}

impl Stage for Loss {
    /// The rules that were broken.
    type Outcome = Vec<Rule>;

    fn play<S: Scenario>(self, scenario: S, setup: &Setup) -> Vec<Rule> {
        let choose = &mut Seeded::new(0);
        let mut world = World::new(scenario, setup.options.clone(), [], choose).unwrap();
        for (key, value) in VALUES.iter().enumerate() {
            world.submit(0, vec![store::parse(&format!("put k{key} = {value}")).unwrap()], choose).unwrap();
            assert!(finish(&mut world, choose));
        }
        let honest = setup.options.membership.replicas().filter(|id| !setup.options.corrupt.contains(id));
        for (position, id) in honest.enumerate() {
            assert!(world.protect_log(id));
            world.take_down(id, Outage::Power, choose);
            match self {
                Self::Blocks(bits) => overwrite(world.disk(id).unwrap(), bits >> (4 * position)),
                Self::Logs(bits) => assert!(bits >> position & 1 == 0 || world.forget(id, false)),
                Self::States(bits) if bits >> position & 1 == 0 => {}
                Self::States(_) => spoil_checkpoints(world.disk(id).unwrap(), 60 * position),
            }
        }
        world.perform(Action::Heal, choose).unwrap();
        let reads = (0..VALUES.len()).map(|key| store::parse(&format!("get k{key}")).unwrap());
        world.submit(0, reads.collect(), choose).unwrap();
        finish(&mut world, choose);
        world.check_end().unwrap();
        world.violations().tolerated().keys().copied().collect()
    }
}

/// Runs until everything is answered and executed, or for five seconds. Returns whether it is.
fn finish<S: Scenario>(world: &mut World<S>, choose: &mut Seeded) -> bool {
    let until = world.now() + 5 * SECOND;
    while !world.is_complete() && world.now() < until && world.advance(choose).unwrap() {}
    world.is_complete()
}

/// Overwrites the block of the log that has each of these writes.
fn overwrite(disk: &MemoryDisk, writes: u16) {
    let newest = disk.list().unwrap().into_iter().rfind(|name| name.starts_with("log-0")).unwrap();
    disk.edit(&newest, |bytes| {
        let find = |value: &str| bytes.windows(value.len()).position(|found| found == value.as_bytes()).unwrap();
        for (_, offset) in VALUES.map(find).into_iter().enumerate().filter(|(write, _)| writes >> write & 1 == 1) {
            bytes[offset - offset % BLOCK_BYTES..][..BLOCK_BYTES].fill(0xa5);
        }
    });
}

fn spoil_checkpoints(disk: &MemoryDisk, offset: usize) {
    let names = disk.list().unwrap().into_iter().filter(|name| name.starts_with("checkpoint-"));
    assert!(names.filter(|name| disk.edit(name, |bytes| bytes[offset..][..30].fill(0xa5))).count() > 0);
}

/// `liar` has two bits for who lies, and two for how.
fn broken_by(loss: Loss, protocol: Protocol, liar: Option<u16>) -> Vec<Rule> {
    let mut setup = Setup::calm(protocol, protocol.membership(4, 1).unwrap());
    // The writes are where the damage is, and nowhere else.
    let interval = if let Loss::States(_) = loss { 2 } else { 32 };
    (setup.sizes.parameters.checkpoint_interval, setup.sizes.parameters.window) = (interval, 64);
    setup.options.audit_every = u64::MAX;
    if let Loss::Blocks(_) = loss {
        // With a quarter of the parity that real logs have.
        setup.options.segment_bytes = 4 << 20;
    }
    if let Some(liar) = liar {
        setup.attack = Attack::named(LIES[usize::from(liar / 4)], protocol).unwrap();
        setup.options.corrupt = vec![ReplicaId::new(liar % 4)];
    }
    setup.meet(&Store::service(), loss)
}

/// A liar has no log to lose, so the four bits that would be its own say who lies, and how.
fn lose_blocks(combinations: impl Iterator<Item = u16>) {
    for bits in combinations {
        for liar in [None, Some(bits >> 12)] {
            assert_eq!(broken_by(Loss::Blocks(bits), Protocol::Pbft, liar), [], "{bits:#06x}, liar {liar:?}");
        }
    }
}

#[test]
fn a_write_whose_block_is_lost_on_every_replica_is_still_there() {
    lose_blocks((0..16).map(|liar| liar << 12 | 0xfff));
}

#[test]
#[ignore = "131,072 clusters"]
fn no_combination_of_lost_blocks_does_harm() {
    let threads = std::thread::available_parallelism().unwrap().get();
    std::thread::scope(|scope| {
        for thread in 0..threads {
            scope.spawn(move || lose_blocks((0..=u16::MAX).skip(thread).step_by(threads)));
        }
    });
}

#[test]
fn a_state_whose_checkpoints_are_damaged_on_every_replica_is_still_there() {
    for states in 0..16 {
        assert_eq!(broken_by(Loss::States(states), Protocol::Pbft, None), [], "{states:#06b}");
        assert_eq!(broken_by(Loss::States(0b111), Protocol::Pbft, Some(states)), [], "liar {states}");
    }
}

#[test]
fn one_lost_log_does_no_harm_and_more_stop_the_cluster_rather_than_lose_a_write() {
    for protocol in [Protocol::Pbft, Protocol::ByzantinePaxos] {
        for logs in 0..16_u16 {
            let expected = if logs.count_ones() > 1 { &[Rule::Liveness][..] } else { &[] };
            assert_eq!(broken_by(Loss::Logs(logs), protocol, None), expected, "{protocol}, {logs:#06b}");
        }
        for (logs, liar) in (1..8).flat_map(|logs| (0..16).map(move |liar| (logs, liar))) {
            let broken = broken_by(Loss::Logs(logs), protocol, Some(liar));
            assert!(broken.iter().all(|rule| *rule == Rule::Liveness), "{protocol}, {logs:#05b}, {liar}: {broken:?}");
        }
    }
}
