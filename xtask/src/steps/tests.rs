//! What the steps run, and how a run of them ends. Lines of the shell stand for real ones, so nothing is built here.
#![allow(clippy::unwrap_used)]

use std::path::Path;

use super::{Missing, Runner, Step, Tool, all, fuzz, run, run_one, step};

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
    assert!(text.ends_with("ci: test failed; to run it again: exit 3\n"), "{text}");
    assert!(run_all(&steps[..1], Missing::Fails).0);
}

#[test]
fn a_missing_tool_is_mentioned_and_fails_only_where_that_is_wanted() {
    let steps = [step("deny", Some(ABSENT), ["false"]), step("doc", None, ["true"])];
    let (passed, text) = run_all(&steps, Missing::IsSkipped);
    assert!(passed && text.contains("skipped deny        no such tool\nok      doc"), "{text}");
    let (passed, text) = run_all(&steps, Missing::Fails);
    assert!(!passed && text.ends_with("ci: deny cannot be done here: no such tool\n"), "{text}");
    assert!(!run_one(root(), &steps[0], &mut Vec::new()).unwrap());
}

#[test]
fn warnings_are_errors_in_all_workspaces() {
    let steps = all(Runner::Cargo);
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
