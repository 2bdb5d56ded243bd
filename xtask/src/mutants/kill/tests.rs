//! What counts as a kill, and all that does not.
#![allow(clippy::unwrap_used)]

use super::*;

/// The verdict on the mutant `a`, whose function the killer calls, and on `b`, whose function it does not call.
fn verdicts(control: &Ending, mutated: &Ending) -> Vec<Result<(), String>> {
    let run = |active: &str| {
        Ok(match active {
            UNCHANGED => Run { ending: control.clone(), printed: String::new() },
            // The reports make a test fail that reads what a program prints.
            REPORT_REACHED => Run { ending: Ending::Failed, printed: "reached [\"a\", \"ab\"]".to_owned() },
            _ => Run { ending: mutated.clone(), printed: String::new() },
        })
    };
    judge(&["a", "b"], run).unwrap()
}

#[test]
fn a_killer_has_to_fail_with_the_mutant_and_to_pass_without() {
    let endings = [Ending::Passed, Ending::Failed, Ending::Void("it has crashed".to_owned())];
    for control in &endings {
        for mutated in &endings {
            let is_kill = *control == Ending::Passed && *mutated == Ending::Failed;
            assert_eq!(verdicts(control, mutated)[0].is_ok(), is_kill, "{control:?} and {mutated:?}");
        }
    }
}

#[test]
fn a_survivor_is_told_whether_its_killer_calls_the_function() {
    let sentences = ["The mutant survives it.", "The mutant survives it, because it never calls the changed function."];
    assert_eq!(verdicts(&Ending::Passed, &Ending::Passed), sentences.map(|sentence| Err(sentence.to_owned())));
}

/// Runs the tests of this very program that have this name.
fn ending_of_own_test(name: &str) -> Ending {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args(["--exact", name]);
    ending_of_test(&output_within(command, "a", TIME_MAX).unwrap().unwrap())
}

#[test]
fn a_test_that_does_not_exist_neither_passes_nor_fails() {
    let name = "mutants::kill::tests::a_survivor_is_told_whether_its_killer_calls_the_function";
    assert_eq!(ending_of_own_test(name), Ending::Passed);
    assert_eq!(ending_of_own_test("gone"), Ending::Void("no test has this full name, or it is ignored".to_owned()));
    assert_eq!(ending_of_test("test result: FAILED. 0 passed; 1 failed; 0 ignored\n\n"), Ending::Failed);
    assert!(matches!(ending_of_test("running 1 test\nfatal runtime error: stack overflow"), Ending::Void(_)));
}

#[test]
fn a_program_learns_its_mutant_and_is_ended_when_its_time_is_up() {
    let shell = |line: &str| {
        let mut command = Command::new("sh");
        command.args(["-c", line]);
        command
    };
    assert_eq!(output_within(shell("echo $SYNOD_MUTANT; echo b >&2"), "a", TIME_MAX).unwrap().unwrap(), "a\nb\n");
    assert_eq!(output_within(shell("while :; do :; done"), "a", Duration::from_millis(1)).unwrap(), None);
}

#[test]
fn only_the_named_rule_kills_in_a_seed_or_a_script() {
    let ending = |printed| ending_of_hunt(printed, "Agreement");
    assert_eq!(ending(r#"{"failure":{"rule":"Agreement"},"defect":null}"#), Ending::Failed);
    assert_eq!(ending(r#"{"broken":["Progress","Agreement"]}"#), Ending::Failed);
    assert_eq!(ending("reached [\"a\"]\n{\"failure\":null,\"defect\":null}"), Ending::Passed);
    assert_eq!(ending(r#"{"broken":[]}"#), Ending::Passed);
    for void in [r#"{"failure":{"rule":"Progress"}}"#, r#"{"broken":["Progress"]}"#, r#"{"defect":{}}"#, "line 3", ""] {
        assert!(matches!(ending(void), Ending::Void(_)), "{void}");
    }
}
