//! Which mutants are tried, and that those that are written down fit the sources of today.
#![allow(clippy::unwrap_used)]

use super::*;

fn root() -> std::path::PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap().to_owned()
}

#[test]
fn every_mutant_fits_the_sources_of_today() {
    let all = patch::read_all(&root()).unwrap();
    assert!(all.len() > 40, "{} mutants", all.len());
    let misfits: Vec<_> = all.values().filter_map(|patch| patch.apply(&root()).err()).collect();
    assert!(misfits.is_empty(), "{misfits:#?}");
}

#[test]
fn a_mutant_is_noticed_only_by_a_violation_that_the_unchanged_sources_do_not_show() {
    let failure = json!({ "seed": 7, "rule": "Agreement", "sentence": "they differ", "replay": "synod sim --seed 7" });
    let noticed = outcome(&json!({ "seeds": 8, "cpu_seconds": 1.5, "failure": failure, "defect": null }));
    assert!(line(&noticed).contains("noticed   1.5 s, seed 7") && line(&noticed).contains("Agreement: they differ"));
    let defect = json!({ "seed": 7, "sentence": "two runs" });
    for report in [json!({ "failure": null, "defect": null }), json!({ "failure": null, "defect": defect }), json!({})]
    {
        assert!(line(&outcome(&report)).contains("UNNOTICED"), "{report}");
    }
    assert_eq!(beside(noticed.clone(), &json!({ "seed": 8 })), noticed);
    assert_eq!(beside(noticed.clone(), &json!({ "seeds": 9 })), noticed);
    assert_eq!(beside(noticed, &json!({ "seed": 7 }))["noticed"], false);
}

#[test]
fn one_or_some_can_be_chosen_and_others_are_named() {
    let all = patch::read_all(&root()).unwrap();
    let ids = |only: &[&str]| {
        let only: Vec<String> = only.iter().map(|&id| id.to_owned()).collect();
        choose(&all, &only).map(|chosen| chosen.iter().map(|patch| patch.id.clone()).collect::<Vec<_>>())
    };
    let chosen = ids(&["paxos/half-is-a-majority", "stalls"]).unwrap();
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
    let error = ids(&["paxos/half"]).unwrap_err().to_string();
    assert!(error.contains("no mutant paxos/half;"), "{error}");
}

#[test]
fn a_failed_control_names_its_seed() {
    let failed = outcome(&json!({ "seeds": 1, "failure": { "seed": 7, "sentence": "they differ" } }));
    assert_eq!(control_line("epochs", &failed), "the unchanged sources are BAD in seed 7 with epochs: they differ");
}
