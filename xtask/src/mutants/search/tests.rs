//! A mutant is found only by a violation that the unchanged sources do not show.
#![allow(clippy::unwrap_used)]

use serde_json::json;

use super::*;

const WHOLE: Bound = Bound::Search { seconds: 3, jobs: NonZero::<usize>::MIN };

/// Searches in a simulator in which `fails` says for a mutant's id and one of ten seeds whether a rule is broken.
fn search_where(known: Option<u64>, fails: impl Fn(&str, u64) -> bool) -> Result<Finding, String> {
    let hunt = |active: &str, bound| {
        let mut seeds = match bound {
            Bound::Seed(seed) => seed..seed + 1,
            Bound::Search { .. } => 0..10,
        };
        let failure = seeds.find(|seed| fails(active, *seed));
        let failure = failure.map(|seed| json!({ "seed": seed, "rule": "Agreement", "sentence": "they differ" }));
        Ok(json!({ "seeds": 10, "cpu_seconds": 3.0, "failure": failure, "defect": null }))
    };
    search("a", known, WHOLE, hunt).unwrap()
}

#[test]
fn the_known_seed_comes_first_and_the_search_follows_if_it_passes() {
    let fails = |active: &str, seed| active == "a" && seed >= 7;
    assert_eq!(search_where(Some(70), fails).unwrap().seed, 70);
    assert_eq!(search_where(Some(2), fails).unwrap().line, "seed 7 after 3.0 s, Agreement: they differ");
    assert_eq!(search_where(None, fails).unwrap().seed, 7);
    assert_eq!(search_where(Some(2), |_, _| false).unwrap_err(), "no rule is broken in 10 seeds and 3 s");
}

#[test]
fn a_seed_that_also_fails_without_the_mutant_finds_nothing() {
    let error = search_where(None, |_, seed| seed == 7).unwrap_err();
    assert!(error.starts_with("the unchanged sources are BAD in seed 7"), "{error}");
}

#[test]
fn a_crash_of_the_simulator_finds_nothing() {
    let error = search("a", None, WHOLE, |_, _| Ok(Value::Null)).unwrap().unwrap_err();
    assert!(error.starts_with("the simulator has crashed"), "{error}");
}

#[test]
fn a_program_that_computes_for_ever_is_ended() {
    let output = within_processor_time(Path::new("sh"), 1).args(["-c", "echo begun; while :; do :; done"]).output();
    let output = output.unwrap();
    assert_eq!(output.stdout, b"begun\n");
    assert_eq!(output.status.code(), None, "a signal has ended it");
}
