//! The pace in both directions, with the parameters of a real cluster and clients that choose their routes as real ones
//! do: under attack each mode keeps a share of its own peaceful rate, and without faults no view ends.

use std::sync::LazyLock;
use synod_clusters::{Attack, Protocol, Report, Rule, Setup};
use synod_kernel::ReplicaId;
use synod_kernel::descriptor::Parameters;
use synod_sim::options::{MILLISECOND, SECOND};
use synod_testkit::chooser::Seeded;

const MODES: [Protocol; 3] = [Protocol::SpeculativePbft, Protocol::Pbft, Protocol::LinearPbft];

/// A run of two clients over links of 10 ms, each with one request after the other.
fn setup(protocol: Protocol, requests: u64) -> Setup {
    let mut setup = Setup::calm(protocol, protocol.membership(4, 1).unwrap());
    setup.sizes.parameters = Parameters::default();
    let options = &mut setup.options;
    (options.load.clients, options.load.requests, options.load.outstanding) = (2, requests, 1);
    (options.load.measures, options.load.widen) = (true, 300 * MILLISECOND);
    (options.network.delay_min, options.network.delay_max) = (10 * MILLISECOND, 11 * MILLISECOND);
    (options.speed.sync_min, options.speed.sync_max, options.speed.task_max) = (500, MILLISECOND, 200);
    (options.heal_at, options.budget, options.audit_every, options.wire) = (0, 3600 * SECOND, 0, false);
    setup
}

fn run(setup: &Setup) -> Report {
    let rules = [Rule::Agreement, Rule::Liveness, Rule::BoundedWaiting, Rule::BoundedHelp, Rule::ViewsTerminate];
    let report = setup.run(&rules, &mut Seeded::new(0));
    assert!(report.is_good(), "{report}");
    report
}

/// A run in which the first primary tells this lie.
fn attacked(mut setup: Setup, attack: Attack) -> Report {
    (setup.attack, setup.options.corrupt) = (attack, vec![ReplicaId::new(0)]);
    if attack.takes_clients() {
        // The only lying client is the accomplice, which does not run its own attack.
        setup = setup.with_lying_clients(Attack::named_by_clients("flood").unwrap(), 1);
    }
    run(&setup)
}

/// Each mode that has this attack keeps so many percent of its rate, over a run that takes about 40 s in peace. The
/// time until a slow primary is replaced is part of the loss.
fn keeps(name: &str, percent: u64) {
    static PEACEFUL: LazyLock<[u64; 3]> = LazyLock::new(|| MODES.map(|mode| run(&setup(mode, 1000)).ended_at));
    for (protocol, peaceful) in MODES.into_iter().zip(*PEACEFUL) {
        let Ok(attack) = Attack::named(name, protocol) else { continue };
        assert!(peaceful > 30 * SECOND, "the links of {protocol} are not slow");
        let report = attacked(setup(protocol, 1000), attack);
        let share = 100 * peaceful / report.ended_at;
        println!("{name} leaves {protocol} {share} %, in {} views", report.counters.rule("EnterView") / 3 + 1);
        assert!(share >= percent, "{name} leaves {protocol} {share} % of its rate");
    }
}

#[test]
fn primaries_that_are_slow_beyond_the_thresholds_leave_half_of_the_rate() {
    for name in ["slow-primary", "rare-rounds", "late-commits", "busy-work", "ask-for-views"] {
        keeps(name, 50);
    }
}

#[test]
fn primaries_that_withhold_messages_leave_half_of_the_rate() {
    for name in ["starve-backup", "answer-and-hide", "withhold-certificates"] {
        keeps(name, 50);
    }
}

#[test]
fn primaries_that_stay_below_the_thresholds_leave_nearly_half_of_the_rate() {
    for (name, percent) in [("just-in-time", 45), ("stutter", 50), ("serve-forwarded", 50), ("slow-and-mute", 30)] {
        keeps(name, percent);
    }
}

#[test]
fn primaries_that_hide_their_delays_among_other_requests_are_replaced() {
    for (name, protocol) in ["dilute", "decoy"].into_iter().flat_map(|name| MODES.map(|mode| (name, mode))) {
        let report = attacked(setup(protocol, 400), Attack::named(name, protocol).unwrap());
        assert!(report.counters.rule("EnterView") > 0, "{name} stays the primary of {protocol}");
    }
}

#[test]
fn a_primary_that_stalls_for_a_tenth_of_the_time_keeps_its_view_in_a_busy_cluster() {
    for protocol in [Protocol::SpeculativePbft, Protocol::Pbft] {
        let mut setup = setup(protocol, 200);
        setup.options.load.clients = 40;
        let report = attacked(setup, Attack::named("stutter", protocol).unwrap());
        assert_eq!(report.counters.rule("EnterView"), 0, "{protocol}");
    }
}

#[test]
fn large_requests_of_an_accomplice_excuse_no_delay() {
    let mut setup = setup(Protocol::SpeculativePbft, 100);
    let attack = Attack::named("pad-batches", setup.protocol).unwrap();
    setup.options.load.clients = 20;
    setup.options.network.delay_min = 200;
    setup.options.network.delay_max = 220;
    assert!(attacked(setup, attack).counters.rule("EnterView") > 0);
}

/// The rule `BoundedWaiting` also checks that no request has waited beyond the bound.
#[test]
fn primaries_that_keep_the_backups_busy_and_serve_nobody_are_replaced_at_the_limit() {
    for protocol in MODES.into_iter().chain([Protocol::ByzantinePaxos]) {
        for name in ["invented-clients", "lag-in-turn"] {
            let report = attacked(setup(protocol, 5), Attack::named(name, protocol).unwrap());
            assert_eq!(report.counters.rule("EnterView"), 3, "{name} on {protocol}");
            assert!(report.ended_at < 7 * SECOND, "{name} on {protocol}: {}", report.ended_at);
        }
    }
}

#[test]
fn without_faults_nobody_suspects_a_primary_of_a_cluster_that_is_not_overloaded_whatever_requests_cost() {
    for protocol in MODES {
        for (clients, pause_max, task_max) in [(1, SECOND, 200), (20, 0, 200), (2, 8 * SECOND, 400 * MILLISECOND)] {
            let mut setup = setup(protocol, 40);
            let options = &mut setup.options;
            (options.load.clients, options.load.pause_max, options.speed.task_max) = (clients, pause_max, task_max);
            assert_eq!(run(&setup).counters.rule("Suspect"), 0, "{protocol}, {clients} clients");
        }
    }
}

/// A run on links of 100 Mbit/s, in which the last backup tells this lie.
fn with_faulty_backup(mut setup: Setup, name: &str) -> Report {
    setup.options.speed.bandwidth = 12_500;
    setup.attack = Attack::named(name, setup.protocol).unwrap();
    setup.options.corrupt = vec![ReplicaId::new(3)];
    run(&setup)
}

#[test]
fn a_backup_that_asks_for_help_without_end_costs_little_more_than_a_silent_one() {
    let took = |name| with_faulty_backup(setup(Protocol::SpeculativePbft, 300), name).ended_at;
    let silent = took("silent");
    for name in ["ask-for-help", "amnesia"] {
        let share = 100 * silent / took(name);
        assert!(share >= 80, "{name} leaves {share} %");
    }
}
