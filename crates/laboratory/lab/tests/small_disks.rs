//! Clusters whose disks are small: logs and checkpoints find no space, also after a restart, and idle primaries fill
//! their intervals. The checkers demand that nothing acknowledged is lost, and that all goes on when space is back.

use synod_lab::{Attack, Protocol, Setup, run_seed};
use synod_sim::{Count, Counters};

/// Seeds for each protocol. Every third one has states on disk.
const SEEDS: u64 = 3;

#[test]
fn nothing_is_lost_on_small_disks_and_the_cluster_goes_on_when_space_is_back() {
    let mut counters = Counters::default();
    for (protocol, first) in Protocol::ALL.into_iter().zip((0..).map(|position| position * SEEDS)) {
        for seed in first..first + SEEDS {
            let mut setup = Setup::draw(protocol, protocol.membership(4, 1).unwrap(), Attack::NONE, 0, seed);
            let options = &mut setup.options;
            (options.faults.disk_every, options.faults.small_disk) = (options.heal_at / 20, 16 << 10);
            let trial = run_seed(&setup);
            assert_eq!(trial.defect, None, "{protocol:?}, seed {seed}");
            assert!(trial.report.is_good(), "{protocol:?}: {}", trial.report);
            counters.merge(&trial.report.counters);
        }
    }
    let seen = [counters.rule("PostponeSave"), counters.get(Count::DiskFailures), counters.get(Count::NullRequests)];
    assert!(!seen.contains(&0), "{counters}");
}
