//! Clusters whose disks are small: logs and checkpoints find no space, also after a restart, and idle primaries fill
//! their intervals. The checkers demand that nothing acknowledged is lost, and that all goes on when space is back.

use synod_lab::{Attack, Protocol, Setup, run_seed};
use synod_sim::{Count, Counters};

/// Seeds for each protocol. Every third one has states on disk.
const SEEDS: u64 = 3;

/// Performs these runs on small disks, and returns what has happened in them.
fn survive(setups: impl Iterator<Item = Setup>) -> Counters {
    let mut counters = Counters::default();
    for setup in setups.map(Setup::on_small_disks) {
        let (trial, Setup { protocol, attack, .. }) = (run_seed(&setup), setup);
        assert_eq!(trial.defect, None, "{protocol}, {attack}, seed {}", trial.seed());
        assert!(trial.report.is_good(), "{protocol}, {attack}: {}", trial.report);
        counters.merge(&trial.report.counters);
    }
    let seen = [Count::PostponedSaves, Count::RequestsWithoutRoom, Count::DiskFailures, Count::NullRequests]
        .map(|count| counters.get(count));
    assert!(!seen.contains(&0), "{counters}");
    counters
}

#[test]
fn nothing_is_lost_on_small_disks_and_the_cluster_goes_on_when_space_is_back() {
    let protocols = Protocol::ALL.into_iter().flat_map(|protocol| (0..SEEDS).map(move |_| protocol));
    survive(protocols.zip(0..).map(|(it, seed)| Setup::draw(it, it.membership(4, 1).unwrap(), Attack::NONE, 0, seed)));
}

#[test]
fn the_same_holds_while_a_replica_hoards_or_lies_and_a_client_floods() {
    let attacks = ["flood-later-views", "hoard-suspicions", "ask-for-views", "equivocate", "leave-gap", "poison-state"];
    let (protocols, flood) = ([Protocol::Pbft, Protocol::SpeculativePbft], Attack::named_by_clients("flood").unwrap());
    // In these seeds the window is bounded in bytes.
    let runs = attacks.into_iter().zip(protocols.into_iter().cycle()).zip((5..).step_by(8));
    let counters = survive(runs.map(|((attack, protocol), seed)| {
        let (members, attack) = (protocol.membership(4, 1).unwrap(), Attack::named(attack, protocol).unwrap());
        Setup::draw(protocol, members, attack, 1, seed).with_lying_clients(flood, 1)
    }));
    assert!(counters.rule("Accuse") > 0 && counters.rule("IgnoreFlood") > 0, "{counters}");
}
