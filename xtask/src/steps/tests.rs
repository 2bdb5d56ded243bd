//! What the steps run, and how a run of them ends. Lines of the shell stand for real ones, so nothing is built here.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;

use super::{Missing, Runner, Step, Tool, beside, fuzz, in_background, rest, run, run_one, step};
use super::{core_packages, other_packages};

const ABSENT: Tool = Tool { probe: "false", missing: "no such tool" };

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap()
}

fn run_all(steps: &[Step], missing: Missing) -> (bool, String) {
    let mut output = Vec::new();
    let passed = run(root(), steps, missing, &mut output).unwrap();
    (passed, String::from_utf8(output).unwrap())
}

#[test]
fn the_first_failure_ends_the_run_and_is_named() {
    let steps = [step("fmt", None, ["true"]), step("test", None, ["exit 3"]), step("doc", None, ["true"])];
    let (passed, text) = run_all(&steps, Missing::IsSkipped);
    assert!(!passed);
    assert!(text.contains("\nFAILED  test") && text.contains("\nnot run doc\n"), "{text}");
    assert!(text.ends_with("\ntest failed; to run it again: exit 3\n"), "{text}");
    assert!(run_all(&steps[..1], Missing::Fails).0);
}

#[test]
fn a_missing_tool_is_mentioned_and_fails_only_a_step_that_was_asked_for() {
    let steps = [step("deny", Some(ABSENT), ["false"]), step("doc", None, ["true"])];
    let (passed, text) = run_all(&steps, Missing::IsSkipped);
    assert!(passed && text.contains("skipped deny        no such tool\nok      doc"), "{text}");
    assert!(text.ends_with(" s, but skipped deny\n"), "{text}");
    assert!(!run_one(root(), &steps[0], &mut Vec::new()).unwrap());
}

#[test]
fn a_strict_run_names_all_missing_tools_before_its_first_step() {
    let steps = [step("doc", None, ["true"]), step("deny", Some(ABSENT), ["true"]), step("go", Some(ABSENT), ["true"])];
    let (passed, text) = run_all(&steps, Missing::Fails);
    assert!(!passed);
    assert_eq!(text, "deny cannot be done here: no such tool\ngo cannot be done here: no such tool\n");
}

#[test]
fn the_lines_of_a_strict_run_learn_that_it_is_strict() {
    let is_strict = || step("test", None, ["test \"$SYNOD_STRICT\" = 1"]);
    assert!(run_all(&[is_strict(), in_background(is_strict())], Missing::Fails).0);
}

#[test]
fn the_background_runs_beside_the_later_steps() {
    let pipe = std::env::temp_dir().join(format!("synod-xtask-{}", std::process::id()));
    let pipe = pipe.display();
    // Either end of a named pipe waits for the other.
    let steps = [
        step("build", None, [format!("mkfifo '{pipe}'")]),
        in_background(step("doc", None, [format!("timeout 60 cat '{pipe}' >&2")])),
        step("manual", None, [format!("echo met | tr a-z A-Z | timeout 60 tee '{pipe}' >/dev/null && rm '{pipe}'")]),
    ];
    let (passed, text) = run_all(&steps, Missing::Fails);
    assert!(passed && text.contains("\nMET\n") && text.contains(" s, in the background\n"), "{text}");
}

#[test]
fn a_failure_in_the_background_fails_the_run_and_one_before_it_starts_nothing() {
    let (good, bad) = (step("etcd", None, ["true"]), step("doc", None, ["exit 3"]));
    let (passed, text) = run_all(&[in_background(bad.clone()), good.clone()], Missing::Fails);
    assert!(!passed && text.ends_with("\ndoc failed; to run it again: exit 3\n"), "{text}");
    assert!(!run_all(&[beside(bad.clone()), good.clone()], Missing::Fails).0);
    let (passed, text) = run_all(&[bad, in_background(good)], Missing::Fails);
    assert!(!passed && text.contains("\nnot run etcd\n"), "{text}");
}

#[test]
fn warnings_are_errors_in_all_workspaces() {
    let steps = rest(Runner::Cargo);
    let lines: Vec<&String> = steps.iter().flat_map(|step| &step.lines).collect();
    let lints: Vec<_> = lines.iter().filter(|line| line.contains("cargo clippy ")).collect();
    assert_eq!(lints.len(), 3);
    assert!(lints.iter().all(|line| line.ends_with(" --all-targets --all-features --locked -- -D warnings")));
}

#[test]
fn whole_clusters_are_fuzzed_only_if_they_are_named() {
    let targets = fuzz(root(), 60, None).unwrap().lines;
    assert!(targets.len() > 20 && !targets.iter().any(|line| line.contains("lab_world")), "{targets:?}");
    let named = fuzz(root(), 60, Some("lab_world")).unwrap().lines;
    assert!(named.len() == 1 && named[0].contains(" --features lab lab_world "), "{named:?}");
    let error = fuzz(root(), 60, Some("lab")).unwrap_err().to_string();
    assert!(error.contains("kernel_batch, ") && error.contains("lab_world"), "{error}");
}

/// The features with which cargo builds each crate for the target, given these arguments.
fn features(arguments: &str) -> BTreeMap<String, String> {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["tree", "--locked", "--prefix", "none", "--format", "{p}|{f}"]).args(arguments.split_whitespace());
    let output = cargo.current_dir(root()).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let text = String::from_utf8(output.stdout).unwrap();
    let lines = text.lines().filter_map(|line| line.trim_end_matches(" (*)").split_once('|'));
    lines.map(|(package, features)| (package.to_owned(), features.to_owned())).collect()
}

/// The crates that both selections need, but with different features.
fn built_twice(first: &str, second: &str) -> Vec<String> {
    let second = features(second);
    let differs = |(package, features): &(String, String)| second.get(package).is_some_and(|other| other != features);
    features(first).into_iter().filter(differs).map(|(package, features)| format!("{package}: {features}")).collect()
}

#[test]
fn no_step_builds_a_crate_again_that_an_earlier_step_has_built() {
    let edges = "--edges normal,dev,no-proc-macro";
    for packages in [core_packages(), other_packages()] {
        assert_eq!(built_twice(&format!("{edges} {packages}"), edges), [""; 0], "with {packages}");
    }
}

#[test]
fn the_tests_of_an_embedder_change_the_features_of_no_other_crate() {
    let plain = "--edges normal,no-proc-macro --package synod --no-default-features";
    let again = built_twice(plain, &format!("{plain} --features testing"));
    assert!(again.len() == 1 && again[0].starts_with("synod v"), "{again:?}");
}
