//! The attacks on speculation and on the collector: each is withstood and has a visible effect, and what it is said to
//! break with one corrupted replica too many is broken then.

use crate::cluster::run_mode;
use synod_clusters::{Attack, Protocol};
use synod_sim::{Count, Counters};

/// Runs of each attack, and runs within which an attack with one corrupted replica too many succeeds.
const SEEDS: u64 = 8;
const SEEDS_BEYOND: u64 = 200;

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
    for rule in attack.description().unwrap().breaks {
        let is_broken =
            |seed| run_mode(protocol, seed, 2, attack).tolerated.keys().any(|it| format!("{it:?}") == *rule);
        assert!((0..SEEDS_BEYOND).any(is_broken), "{name} did not break {rule}");
    }
    (figure(&counters(protocol, attack)), figure(&counters(protocol, Attack::NONE)))
}

#[test]
fn batches_that_only_some_replicas_were_offered_are_undone() {
    let (with, without) = withstood(Protocol::SpeculativePbft, "split-offers", |counters| counters.rule("Undo"));
    assert!(with > without, "{with} and {without}");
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
fn a_collector_that_withholds_is_bypassed() {
    let (with, without) = withstood(Protocol::LinearPbft, "withhold-certificates", |it| it.rule("Bypass"));
    assert!(with > without, "{with} and {without}");
}
