//! Which mutants are tried, and that those that are written down fit the sources of today.
#![allow(clippy::unwrap_used)]

use super::*;

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap()
}

#[test]
fn every_mutant_fits_the_sources_of_today() {
    let all = mutant::read_all(root()).unwrap();
    assert!(all.len() > 300, "{} mutants", all.len());
    let loom = Loom::of(root(), all.values()).unwrap_or_else(|misfits| panic!("{misfits}"));
    for (path, text) in loom.woven() {
        assert!(syn::parse_file(&text).is_ok(), "a mutant breaks the syntax of {path}");
    }
}

#[test]
fn one_or_some_can_be_chosen_and_others_are_named() {
    let all = mutant::read_all(root()).unwrap();
    let ids = |only: &[&str]| {
        let only: Vec<String> = only.iter().map(|&id| id.to_owned()).collect();
        choose(&all, &only).map(|chosen| chosen.iter().map(|mutant| mutant.id.clone()).collect::<Vec<_>>())
    };
    let chosen = ids(&["paxos/half-is-a-majority", "stalls", "stalls/debts-are-forgotten"]).unwrap();
    assert_eq!(
        chosen,
        [
            "paxos/half-is-a-majority",
            "stalls/debts-are-forgotten",
            "stalls/one-stop-is-forgiven",
            "stalls/waits-without-limit"
        ]
    );
    assert_eq!(ids(&[]).unwrap().len(), all.len());
    let error = ids(&["stalls", "paxos/half"]).unwrap_err().to_string();
    assert!(error.contains("no mutant paxos/half;"), "{error}");
}
