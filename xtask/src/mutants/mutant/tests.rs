//! The file of a mutant is read strictly, so that a slip of the pen cannot leave a mutant without its killer.
#![allow(clippy::unwrap_used)]

use super::*;

const CHANGE: &str = "[[change]]\nfile = 'a.rs'\nfunction = 'f'\nreplace = '1'\nwith = '2'";
const TEST: &str = "package = 'synod-map'\ntarget = 'lib'\ntest = 'tests::a'";

fn parse(id: &str, killer: &str) -> Result<Mutant, String> {
    Mutant::parse(id, &format!("weakens = 'A rule'\nharm = 'A fork.'\n[killer]\n{killer}\n{CHANGE}"))
}

#[test]
fn a_killer_is_a_test_or_a_script_or_seed_with_its_rule() {
    let killer = |text| parse("etcd/a", text).unwrap().killer.to_string();
    assert_eq!(killer(TEST), "the test tests::a of synod-map");
    assert_eq!(killer("script = 'a.txt'\nrule = 'Agreement'"), "the rule Agreement in the script a.txt");
    assert_eq!(
        killer("seed = 7\nrule = 'Agreement'"),
        "the rule Agreement in seed 7 of `synod sim --protocol pbft --service etcd`"
    );
}

#[test]
fn a_killer_that_is_incomplete_or_of_two_kinds_is_refused() {
    let error = |text: &str| parse("pbft/a", text).unwrap_err();
    assert_eq!(error(""), "`test` is missing");
    assert_eq!(error("seed = 7"), "`rule` is missing");
    assert_eq!(error("script = 'a.txt'"), "`rule` is missing");
    assert_eq!(error("seed = -7\nrule = 'Agreement'"), "`seed` is no seed");
    assert_eq!(error(&format!("{TEST}\nrule = 'Agreement'")), "`rule` does not belong there");
}

#[test]
fn a_folder_without_a_simulator_has_no_seeds() {
    assert_eq!(parse("pbft-like/a", TEST).unwrap().simulator(), None);
    assert!(parse("gateway/a", "seed = 7\nrule = 'Agreement'").unwrap_err().contains("no simulator"));
}

#[test]
fn a_mutant_has_a_killer_and_a_change() {
    let error = |text: &str| Mutant::parse("pbft/a", &format!("weakens = 'A rule'\n{text}")).unwrap_err();
    assert_eq!(error(CHANGE), "`killer` is missing");
    assert_eq!(error(&format!("[killer]\n{TEST}")), "`change` is missing");
    assert_eq!(error(&format!("change = []\n[killer]\n{TEST}")), "write each change below `[[change]]`");
}
