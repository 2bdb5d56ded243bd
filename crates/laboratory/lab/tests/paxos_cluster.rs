//! Whole clusters of Paxos replicas with real clients, logs and the key-value store: a few seeds of each kind, for
//! every build. `synod sim --protocol paxos` runs any number.

use std::num::NonZero;
use std::thread;
use synod_lab::summary::Verdict;
use synod_lab::{Assault, Campaign, NamedService, Next, Protocol, Setup, Shard, Summary, Workload, run_seed};
use synod_sim::{Count, Counters, Rule};

fn run(replicas: u16, assault: &str, corrupt: u16, seeds: u64) -> Summary {
    let protocol = Protocol::Paxos;
    let campaign = Campaign {
        protocol,
        membership: protocol.membership(replicas, (replicas - 1) / 2).unwrap(),
        service: NamedService::DEFAULT,
        larger: None,
        assault: Assault::named(assault, protocol).unwrap(),
        clients: Assault::Any,
        workload: Workload::Dense,
        corrupt,
        first: 0,
        seeds: Some(seeds),
        shard: Shard::WHOLE,
    };
    let summary = campaign.run(thread::available_parallelism().unwrap_or(NonZero::<usize>::MIN), |_, _| Next::GoOn);
    assert_eq!(summary.verdict(), Verdict::AsExpected, "{:#?}\n{:#?}", summary.failures, summary.defects);
    summary
}

#[test]
fn three_replicas_survive_crashes_power_cuts_and_every_network() {
    let summary = run(3, "none", 0, 40);
    for name in ["crashes", "power cuts", "partitions", "lost", "view changes", "reboots", "certificates"] {
        assert!(summary.sometimes.get(name).is_some_and(|times| *times > 0), "no {name}: {:#?}", summary.sometimes);
    }
}

#[test]
fn one_of_three_and_two_of_five_may_behave_as_if_they_had_crashed() {
    run(3, "any", 1, 30);
    run(5, "any", 2, 10);
}

#[test]
fn four_replicas_need_three() {
    run(4, "none", 0, 10);
}

#[test]
fn one_silent_replica_too_many_stalls_the_service_and_does_no_other_harm() {
    let members = Protocol::Paxos.membership(3, 1).unwrap();
    let Assault::Only(silent) = Assault::named("silent", Protocol::Paxos).unwrap() else { unreachable!() };
    let mut counters = Counters::default();
    for seed in 0..10 {
        let report = run_seed(&Setup::draw(Protocol::Paxos, members, silent, 2, seed)).report;
        let broken: Vec<&Rule> = report.tolerated.keys().collect();
        assert_eq!(broken, [&Rule::Liveness], "seed {seed}");
        counters.merge(&report.counters);
    }
    assert_eq!(counters.get(Count::Operations), 0);
}
