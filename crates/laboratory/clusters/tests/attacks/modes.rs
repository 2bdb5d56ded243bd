//! The attacks on speculation and on the collector: each is withstood and has a visible effect. The tests of
//! `synod-lab` have scripts for their rare effects, and for what they break with one corrupted replica too many.

use super::cluster::run_mode;
use synod_clusters::{Attack, Protocol, Report, Rule, Setup};
use synod_sim::options::{MILLISECOND, SECOND};
use synod_sim::{Count, Counters};
use synod_testkit::chooser::Seeded;

/// Runs of each attack.
const SEEDS: u64 = 8;

fn counters(protocol: Protocol, attack: Attack) -> Counters {
    let mut counters = Counters::default();
    for seed in 0..SEEDS {
        let report = run_mode(protocol, seed, 1, attack);
        assert!(report.is_good(), "{report}");
        counters.merge(&report.counters);
    }
    counters
}

/// Some figure of the runs with this attack, and without any.
fn withstood(protocol: Protocol, name: &str, figure: impl Fn(&Counters) -> u64) -> (u64, u64) {
    let attack = Attack::named(name, protocol).unwrap();
    (figure(&counters(protocol, attack)), figure(&counters(protocol, Attack::NONE)))
}

#[test]
fn split_offers_are_withstood_and_nothing_is_undone_without_them() {
    let (_, without) = withstood(Protocol::SpeculativePbft, "split-offers", |counters| counters.rule("Undo"));
    assert_eq!(without, 0);
}

#[test]
fn false_reports_of_acceptances_undo_nothing_that_was_believed() {
    let (with, without) = withstood(Protocol::SpeculativePbft, "false-acceptances", |it| it.get(Count::ViewChanges));
    assert!(with > without, "{with} and {without}");
}

#[test]
fn odd_rounds_are_ignored() {
    let (with, without) = withstood(Protocol::SpeculativePbft, "odd-rounds", |it| it.rule("IgnoreNotPrimary"));
    assert!(with > without, "{with} and {without}");
}

#[test]
fn clients_do_without_answers_that_come_late() {
    let (with, without) = withstood(Protocol::SpeculativePbft, "late-answers", |it| it.get(Count::Beliefs));
    assert!(with < without, "{with} and {without}");
}

#[test]
fn a_liar_that_answers_and_hides_is_withstood() {
    let attack = Attack::named("answer-and-hide", Protocol::SpeculativePbft).unwrap();
    assert!(counters(Protocol::SpeculativePbft, attack).get(Count::Operations) > 0);
}

#[test]
fn a_collector_that_withholds_is_bypassed() {
    let (with, without) = withstood(Protocol::LinearPbft, "withhold-certificates", |it| it.rule("Bypass"));
    assert!(with > without, "{with} and {without}");
}

/// A quiet run with the parameters of a real cluster, in which the checkers of the pace look at the first primary.
fn paced(protocol: Protocol, name: &str) -> Setup {
    Setup::draw(protocol, protocol.membership(4, 1).unwrap(), Attack::named(name, protocol).unwrap(), 1, 2)
}

fn run(setup: &Setup) -> Report {
    let report = setup.run(&Rule::ALL, &mut Seeded::new(0));
    assert!(report.is_good(), "{report}");
    report
}

#[test]
fn a_slow_primary_with_rare_rounds_delays_a_client_for_some_seconds_only() {
    // It holds each of 400 batches back for 100 ms. It is replaced, or the client's requests go to all and are prompt.
    let report = run(&paced(Protocol::SpeculativePbft, "rare-rounds"));
    assert!((6 * SECOND..12 * SECOND).contains(&report.ended_at), "{report}");
}

#[test]
fn a_contest_of_reports_is_withstood_through_dozens_of_views() {
    let setup = paced(Protocol::SpeculativePbft, "false-acceptances");
    // Three in four runs have a contest.
    let entries = (0..3).map(|seed| {
        let report = setup.run(&Rule::ALL, &mut Seeded::new(seed));
        assert!(report.is_good(), "{report}");
        report.counters.rule("EnterView")
    });
    assert!(entries.max() > Some(3 * 24));
}

#[test]
fn a_correct_primary_with_a_slow_service_keeps_its_view() {
    // This seed gets the slow service, and would also get small bounds in bytes.
    let setup = Setup::draw(Protocol::Pbft, Protocol::Pbft.membership(6, 1).unwrap(), Attack::NONE, 0, 401_309);
    assert!(setup.options.load.measures);
    let report = run(&setup);
    assert_eq!(report.counters.rule("EnterView"), 0);
}

#[test]
fn a_primary_whose_commits_fall_behind_is_replaced_within_seconds() {
    let mut setup = paced(Protocol::SpeculativePbft, "late-commits");
    (setup.options.load.requests, setup.options.checkpoints) = (60, 0);
    let report = run(&setup);
    assert_eq!(report.counters.rule("EnterView"), 3);
    assert!(report.counters.get(Count::Beliefs) > 50 && report.ended_at < 12 * SECOND, "{report}");
}

#[test]
fn a_collector_that_always_withholds_costs_little_time_and_keeps_its_view() {
    let mut setup = paced(Protocol::LinearPbft, "withhold-certificates");
    (setup.options.load.requests, setup.options.checkpoints) = (200, 0);
    let report = run(&setup);
    assert!(report.counters.rule("Bypass") > 0 && report.ended_at < 3 * SECOND, "{report}");
    assert_eq!(report.counters.rule("EnterView"), 0);
}

/// With syncs of 300 ms a round follows the one before it just within the view timeout.
#[test]
fn a_correct_primary_with_slow_disks_meets_its_deadlines() {
    for sync in [1, 100, 200, 300] {
        let mut setup = paced(Protocol::SpeculativePbft, "rare-rounds");
        let options = &mut setup.options;
        (setup.attack, options.corrupt, options.checkpoints) = (Attack::NONE, Vec::new(), 0);
        options.load.measures = false;
        (options.load.requests, options.load.outstanding, options.load.widen) = (60, 4, 10 * SECOND);
        (options.speed.sync_min, options.speed.sync_max) = (sync * MILLISECOND, sync * MILLISECOND);
        let report = run(&setup);
        assert_eq!((report.counters.get(Count::Beliefs), report.counters.rule("Suspect")), (60, 0), "{sync} ms");
    }
}
