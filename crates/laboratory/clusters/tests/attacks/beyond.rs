//! Each attack that should break something does so with one corrupted replica too many. This shows that the checkers
//! would notice it with fewer as well.

use super::cluster::{attack, run_short};
use std::ops::Range;
use synod_attacks::pbft::catalogue;
use synod_clusters::Attack;
use synod_sim::Rule;

/// Seeds within which an attack with one corrupted replica too many succeeds.
const SEEDS: Range<u64> = 0..100;
/// Chance hardly ever gives these attacks what they need, so the tests of `synod-lab` have scripts for them.
const SCRIPTED: [&str; 2] = ["votes-for-all", "amnesia"];

/// Each rule that the description says is broken is broken in some run.
fn breaks(name: &str) {
    let attack = attack(name);
    let mut missing: Vec<&str> = attack.description().unwrap().breaks.to_vec();
    assert!(!missing.is_empty(), "{name} is not said to break anything");
    for seed in SEEDS {
        let report = run_short(seed, 4, 2, attack);
        missing.retain(|missing| !report.tolerated.keys().any(|rule| format!("{rule:?}") == **missing));
        if missing.is_empty() {
            return;
        }
    }
    panic!("{name} did not break {missing:?} in the seeds {SEEDS:?}");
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

#[test]
fn every_attack_that_is_said_to_break_something_is_here() {
    let tests = include_str!("beyond.rs");
    for attack in catalogue().iter().filter(|attack| !attack.description().breaks.is_empty()) {
        if SCRIPTED.contains(&attack.description().name) {
            continue;
        }
        let call = format!("breaks(\"{}\");", attack.description().name);
        assert_eq!(tests.matches(&call).count(), 1, "{} is not run, or twice", attack.description().name);
    }
}

#[test]
fn the_silent_stop_the_service() {
    breaks("silent");
}

#[test]
fn those_who_fall_silent_stop_the_service() {
    breaks("mute-after");
}

#[test]
fn those_who_talk_to_one_each_stop_the_service() {
    breaks("selective");
}

#[test]
fn two_pairs_of_copies_fork_the_service() {
    breaks("twins");
}

#[test]
fn clients_believe_f_plus_1_liars() {
    breaks("lying-replies");
}

#[test]
fn two_proposals_are_both_decided() {
    breaks("equivocate");
}

#[test]
fn two_proposals_are_both_decided_before_anybody_hears_of_the_other() {
    breaks("keep-apart");
}

#[test]
fn two_liars_among_the_replicas_need_no_clients() {
    breaks("conspire");
}

#[test]
fn views_are_left_without_end() {
    breaks("suspect-always");
}

#[test]
fn what_was_decided_is_hidden_and_decided_again() {
    breaks("shade-reports");
}

#[test]
fn a_view_that_begins_twice_decides_twice() {
    breaks("two-new-views");
}

#[test]
fn no_checkpoint_gets_stable_any_more() {
    breaks("false-checkpoints");
}

#[test]
fn votes_that_are_off_by_one_prove_two_things() {
    breaks("nudge");
}

#[test]
fn a_state_that_only_liars_have_is_never_fetched() {
    breaks("poison-state");
}

#[test]
fn batches_that_only_liars_have_are_never_executed() {
    breaks("withhold-proposals");
}
