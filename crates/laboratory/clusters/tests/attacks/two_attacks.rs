//! Two attacks achieve nothing against a whole cluster with f corrupted replicas, and f+1 corrupted replicas stop
//! nothing unless they attack.

use super::cluster::{attack, run_seed, run_short};
use synod_clusters::Attack;
use synod_sim::{Count, Counters, Rule};

fn survives(seeds: u64, replicas: u16, corrupt: u16, name: &str) -> Counters {
    let mut counters = Counters::default();
    for seed in 0..seeds {
        let report = run_seed(seed, replicas, corrupt, attack(name));
        assert!(report.is_good(), "{report}");
        assert!(report.counters.get(Count::ViewChanges) > 0, "seed {seed}: the first primary was not replaced");
        counters.merge(&report.counters);
    }
    assert!(counters.get(Count::Operations) > 0, "nothing was done at all:\n{counters}");
    counters
}

#[test]
fn a_silent_primary_among_four_is_replaced() {
    assert_eq!(survives(8, 4, 1, "silent").rule("Accuse"), 0, "silence proves nothing");
}

#[test]
fn two_silent_replicas_among_seven_are_survived() {
    assert_eq!(survives(5, 7, 2, "silent").rule("Accuse"), 0, "silence proves nothing");
}

#[test]
fn a_primary_that_equivocates_among_four_is_replaced_and_convicted() {
    assert!(survives(12, 4, 1, "equivocate").rule("Accuse") > 0, "nobody has evidence");
}

#[test]
fn a_primary_that_equivocates_among_seven_with_an_accomplice_is_replaced_and_convicted() {
    assert!(survives(5, 7, 2, "equivocate").rule("Accuse") > 0, "nobody has evidence");
}

#[test]
fn replicas_that_could_lie_and_do_not_stop_nothing() {
    // Clients may believe two of them before anybody else has executed anything, which some checkers count as a
    // violation.
    for seed in 0..8 {
        let report = run_short(seed, 4, 2, Attack::NONE);
        assert!(report.is_good() && !report.tolerated.contains_key(&Rule::Liveness), "seed {seed}: {report}");
    }
}
