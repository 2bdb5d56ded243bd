//! A small campaign for every build: each seed draws an attack or none, and all kinds of faults.

use std::num::NonZero;
use std::thread;
use synod_kernel::{Faults, Membership};
use synod_lab::summary::Verdict;
use synod_lab::{
    Assault, Attack, Campaign, NamedService, Next, Protocol, Setup, Shard, Summary, Workload, run_seed, service,
};
use synod_sim::Count;

fn run(replicas: u16, service: NamedService, seeds: u64) -> Summary {
    let campaign = Campaign {
        protocol: Protocol::Pbft,
        membership: Membership::new(replicas, Faults::Byzantine((replicas - 1) / 3)).unwrap(),
        service,
        larger: None,
        assault: Assault::Any,
        clients: Assault::Any,
        workload: Workload::Dense,
        corrupt: (replicas - 1) / 3,
        // Seeds that other tests do not use.
        first: 10_000,
        seeds: Some(seeds),
        shard: Shard::WHOLE,
    };
    let summary = campaign.run(thread::available_parallelism().unwrap_or(NonZero::<usize>::MIN), |_, _| Next::GoOn);
    assert_eq!(summary.verdict(), Verdict::AsExpected, "{:#?}\n{:#?}", summary.failures, summary.defects);
    summary
}

#[test]
fn four_replicas_survive_every_attack_among_every_fault() {
    let summary = run(4, NamedService::DEFAULT, 20);
    assert_eq!(summary.seeds, 20);
    for (name, times) in &summary.sometimes {
        let is_common = ["crashes", "power cuts", "partitions", "lost", "view changes", "reboots", "rule Accuse"];
        assert!(*times > 0 || !is_common.contains(&name.as_str()), "no {name}");
    }
}

#[test]
fn seven_replicas_survive_two_liars_of_every_kind() {
    assert_eq!(run(7, NamedService::DEFAULT, 8).seeds, 8);
}

#[test]
fn transactions_watches_and_leases_of_etcd_keep_their_promises_under_every_attack() {
    assert_eq!(run(4, service::ETCD, 8).seeds, 8);
}

#[test]
fn in_a_steady_run_a_second_has_an_operation_and_a_minute_a_fault() {
    let membership = Membership::new(4, Faults::Byzantine(1)).unwrap();
    let mut setup = Setup::draw_steady(Protocol::Pbft, membership, Attack::NONE, 0, 1);
    // Ten minutes are enough for a test.
    let clients = setup.options.load.clients as u64;
    for (name, value) in [("heal at", 600_000_000), ("requests", 660 / clients), ("checkpoint interval", 16)] {
        setup.set(name, value).unwrap();
    }
    let trial = run_seed(&setup);
    assert_eq!((trial.broken(), trial.defect.as_ref()), (None, None));
    let counters = &trial.report.counters;
    let seconds = trial.report.ended_at / 1_000_000;
    // Clients draw their pauses at random, so the load takes a little more or less time.
    assert!((600..900).contains(&seconds), "{seconds}");
    assert!(counters.get(Count::Operations) >= seconds, "{}", counters.get(Count::Operations));
    let faults =
        [Count::Crashes, Count::PowerCuts, Count::Partitions, Count::Pauses, Count::ClockJumps, Count::SlowDisks];
    let faults: u64 = faults.into_iter().map(|fault| counters.get(fault)).sum();
    assert!(faults >= seconds / 60, "{faults}");
}
