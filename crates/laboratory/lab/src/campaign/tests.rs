//! Seeds are divided among shards, and a campaign is the sum of its shards.
#![allow(clippy::unwrap_used)]

use super::{Campaign, Next, Shard};
use crate::attack::{Assault, Attack};
use crate::protocol::Protocol;
use crate::service::NamedService;
use crate::setup::{Setup, Sizes};
use crate::summary::Summary;
use crate::workload::Workload;
use std::collections::BTreeSet;
use std::num::NonZero;
use synod_kernel::{Faults, Membership};
use synod_sim::Count;

fn campaign(first: u64, seeds: u64, shard: Shard) -> Campaign {
    Campaign {
        protocol: Protocol::Pbft,
        membership: Membership::new(4, Faults::Byzantine(1)).unwrap(),
        service: NamedService::DEFAULT,
        larger: None,
        assault: Assault::Any,
        clients: Assault::Any,
        workload: Workload::Dense,
        corrupt: 1,
        first,
        seeds: Some(seeds),
        shard,
    }
}

fn seeds(campaign: &Campaign) -> Vec<u64> {
    (0..).map_while(|number| campaign.seed(number)).collect()
}

fn run(campaign: &Campaign, jobs: usize) -> Summary {
    campaign.run(NonZero::new(jobs).unwrap(), |_, _| Next::GoOn)
}

#[test]
fn every_seed_belongs_to_one_shard() {
    for (first, count, of) in [(0, 10, 1), (0, 10, 3), (7, 20, 4), (5, 2, 4), (3, 0, 2)] {
        let shards: Vec<Campaign> =
            (0..of).map(|index| campaign(first, count, Shard::new(index, of).unwrap())).collect();
        let mut all = BTreeSet::new();
        for (index, shard) in shards.iter().enumerate() {
            let ours = seeds(shard);
            assert_eq!(shard.len(), Some(ours.len() as u64));
            assert_eq!(shard.is_empty(), ours.is_empty());
            assert!(ours.iter().all(|seed| seed % of == index as u64));
            assert!(ours.into_iter().all(|seed| all.insert(seed)));
        }
        assert!(all.into_iter().eq(first..first + count));
    }
}

#[test]
fn a_shard_is_written_like_0_of_4() {
    assert_eq!("0/1".parse(), Ok(Shard::WHOLE));
    assert_eq!("2/3".parse(), Ok(Shard::new(2, 3).unwrap()));
    for bad in ["", "1", "3/3", "0/0", "-1/2", "1/2/3", "a/b"] {
        assert!(bad.parse::<Shard>().is_err(), "{bad}");
    }
}

#[test]
fn a_seed_draws_its_attack_itself_and_all_have_their_turn() {
    let campaign = campaign(0, 60, Shard::WHOLE);
    let drawn: Vec<&str> = (0..60).map(|seed| campaign.setup(seed).attack.name()).collect();
    assert!((0..60).map(|seed| campaign.setup(seed).attack.name()).eq(drawn.iter().copied()));
    let kinds: BTreeSet<&str> = drawn.into_iter().collect();
    assert!(kinds.contains("none") && kinds.len() > Attack::against(Protocol::Pbft).len() / 2);
    let beyond = Campaign { corrupt: 2, ..campaign };
    assert!((0..60).all(|seed| beyond.setup(seed).attack != Attack::NONE));
}

#[test]
fn clients_lie_in_a_third_of_the_seeds_and_a_name_makes_them_lie_in_each() {
    let campaign = campaign(0, 300, Shard::WHOLE);
    let setups: Vec<Setup> = (0..300).map(|seed| campaign.setup(seed)).collect();
    let lying: Vec<&Setup> = setups.iter().filter(|setup| setup.clients != Attack::NONE).collect();
    assert!((70..130).contains(&lying.len()), "{}", lying.len());
    let kinds: BTreeSet<&str> = lying.iter().map(|setup| setup.clients.name()).collect();
    assert_eq!(kinds.len(), Attack::by_clients().len(), "{kinds:?}");
    for setup in setups {
        assert_eq!(setup.clients == Attack::NONE, setup.options.load.liars == 0);
        let named = Campaign { clients: Assault::Only(setup.clients), ..campaign.clone() };
        assert_eq!(named.setup(setup.options.seed), setup, "who names what clients do sees the same run");
    }
    let beyond = Campaign { corrupt: 2, ..campaign.clone() };
    let needless = |setup: &Setup| setup.clients != Attack::NONE && !setup.attack.takes_clients();
    assert!(!(0..60).any(|seed| needless(&beyond.setup(seed))), "replicas do harm enough");
    let flood = Attack::named_by_clients("flood").unwrap();
    let flooded = Campaign { clients: Assault::Only(flood), ..beyond };
    assert!((0..60).all(|seed| flooded.setup(seed).clients == flood && flooded.setup(seed).options.load.liars > 0));
}

#[test]
fn clients_lie_wherever_an_attack_takes_them() {
    let conspire = Attack::named("conspire", Protocol::Pbft).unwrap();
    let campaign = Campaign { assault: Assault::Only(conspire), ..campaign(0, 60, Shard::WHOLE) };
    assert!((0..60).all(|seed| campaign.setup(seed).options.load.liars > 0));
    let alone = Campaign { clients: Assault::Only(Attack::NONE), ..campaign };
    assert!((0..60).all(|seed| alone.setup(seed).options.load.liars == 0), "somebody wants it otherwise");
}

#[test]
fn some_seeds_have_small_disks_on_which_saves_wait_and_idle_primaries_fill_their_intervals() {
    let campaign = campaign(0, 500, Shard::WHOLE);
    let setups = (0..500).map(|seed| campaign.setup(seed));
    let mut missing = vec![Count::PostponedSaves, Count::RequestsWithoutRoom, Count::FilledIntervals];
    for setup in setups.filter(|setup| setup.options.faults.small_disk > 0) {
        let report = crate::run_seed(&setup).report;
        assert!(report.is_good(), "{report}");
        missing.retain(|count| report.counters.get(*count) == 0);
        if missing.is_empty() {
            return;
        }
    }
    panic!("no seed has {missing:?}");
}

#[test]
fn no_attack_switches_the_bounds_in_bytes_off() {
    let protocol = Protocol::SpeculativePbft;
    for attack in Attack::against(protocol) {
        let campaign = Campaign { protocol, assault: Assault::Only(attack), ..campaign(0, 24, Shard::WHOLE) };
        for seed in 0..24 {
            let is_bounded = Sizes::draw(seed).pipeline_bytes > 0;
            assert_eq!(campaign.setup(seed).sizes.pipeline_bytes > 0, is_bounded, "{attack}, seed {seed}");
        }
    }
}

#[test]
fn two_shards_on_other_numbers_of_threads_come_to_the_same_as_one_run() {
    let whole = run(&campaign(3, 8, Shard::WHOLE), 1);
    let [mut sum, other] = [0, 1].map(|index| run(&campaign(3, 8, Shard::new(index, 2).unwrap()), 2));
    sum.merge(&other).unwrap();
    assert_eq!(sum, whole);
    assert_eq!((whole.seeds, whole.violations), (8, 0));
    assert!(whole.messages > 1000 && whole.simulated_microseconds > 1000);
}

#[test]
fn a_campaign_stops_when_it_is_told() {
    let summary = campaign(0, 1_000_000, Shard::WHOLE)
        .run(NonZero::new(2).unwrap(), |_, summary| if summary.seeds >= 3 { Next::Stop } else { Next::GoOn });
    assert!((3..=5).contains(&summary.seeds));
}

#[test]
fn a_primary_cannot_hide_its_censorship_behind_slow_checkpoints() {
    let assault = Assault::named("censor", Protocol::Pbft).unwrap();
    let campaign = Campaign { assault, ..campaign(1592, 1, Shard::WHOLE) };
    let summary = run(&campaign, 1);
    assert!(summary.failures.is_empty(), "{:?}", summary.failures);
}

#[test]
fn the_checkers_allow_what_is_rare_and_right() {
    for (seed, attack) in [
        (11, "late-commits"), // A lease ends before its grant is committed.
        (39, "last-numbers"), // The run is quiet before its last commit.
        (229, "own-keys"),    // The requests of a liar pile up.
        (407, "busy-work"),   // A liar votes on a lease and tries to write, in one request.
        (799, "odd-rounds"),  // Power cuts keep a new base of the checkpoints from being finished.
        (899, "none"),        // With a slow service, the clocks and the watches take seconds to come to rest.
    ] {
        let (protocol, service) = (Protocol::SpeculativePbft, crate::service::ETCD);
        let assault = Assault::named(attack, protocol).unwrap();
        let campaign = Campaign { protocol, service, assault, ..campaign(seed, 1, Shard::WHOLE) };
        let summary = run(&campaign, 1);
        assert!(summary.failures.is_empty(), "{:?}", summary.failures);
    }
}
