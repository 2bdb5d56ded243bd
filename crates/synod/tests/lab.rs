//! `synod lab`: lessons, searches, quorums, and invalid arguments.

use crate::support::{Ended, command, synod};
use tempfile::TempDir;

/// Runs `synod lab` with these arguments.
fn lab(arguments: &[&str]) -> Ended {
    synod(&[&["lab"], arguments].concat())
}

#[test]
fn lessons_are_listed() {
    let ended = lab(&["lessons"]).expect(0, &[]);
    assert!(ended.output.contains("  all-answers ") && ended.output.contains("lab lesson all-answers"), "{ended:#?}");
    assert!(ended.output.lines().all(|line| line.chars().count() <= 80 || line.contains("To see one")), "{ended:#?}");
    let json = lab(&["lessons", "--json"]).expect(0, &[]).json();
    assert_eq!((&json[0]["id"], &json[0]["expected"]), (&"all-answers".into(), &"stuck".into()));
    let attacks = lab(&["lessons", "--attacks"]).expect(0, &[]).output;
    assert!(attacks.contains("lesson shared-liars, repaired: safe") && attacks.contains("largest-ballot"), "{attacks}");
}

#[test]
fn a_lesson_shows_what_breaks_and_what_repairs_it() {
    let ended = lab(&["lesson", "obey-primary"]).expect(0, &[]);
    for part in ["r0! r1", "  2  ✗───┼──▶●", "VIOLATED: r1 executed A, and r2 executed B", "Repaired: ", "Try it: "]
    {
        assert!(ended.output.contains(part), "no {part} in {ended:#?}");
    }
    assert!(!ended.output.contains('\x1b'), "colours are for terminals");
    let json = lab(&["lesson", "obey-primary", "--json"]).expect(0, &[]).json();
    assert_eq!((&json["found"]["verdict"], &json["repaired"]["verdict"]), (&"violated".into(), &"stuck".into()));
    assert_eq!(json["found"]["story"]["events"].as_array().unwrap().len(), 2);
}

#[test]
fn the_parts_of_pbft_are_played_by_simulated_replicas() {
    let ended = lab(&["lesson", "normal-case"]).expect(0, &[]);
    for part in
        ["PRE-PREPARE", "r0 r1 r2 r3 executes", "no rule was broken", "Without COMMIT", "VIOLATED: ", "Try it: "]
    {
        assert!(ended.output.contains(part), "no {part} in {ended:#?}");
    }
    assert!(!ended.output.contains("{ "), "nobody has to read Rust: {ended:#?}");
    let json = lab(&["lesson", "checkpoint", "--json"]).expect(0, &[]).json();
    assert_eq!((&json["found"]["verdict"], &json["broken"]["verdict"]), (&"safe".into(), &"violated".into()));
    lab(&["find", "--design", "normal-case"]).expect(64, &["--design no-commit"]);
}

#[test]
fn safe_is_not_said_to_be_more_than_it_is() {
    let safe = |more: &[&str]| {
        let text = lab(&[&["find", "--design", "no-commit"], more].concat()).expect(0, &[]).output;
        text.split_whitespace().collect::<Vec<_>>().join(" ")
    };
    let all = safe(&["--quorum", "4"]);
    assert!(all.contains("nobody lies in this model") && all.contains("Safe is not live"), "{all}");
    let most = safe(&["--repaired", "--quorum", "3"]);
    assert!(!most.contains("Safe is not live"), "{most}");
}

#[test]
fn a_search_ends_with_what_it_found() {
    let find = |more: &[&str]| lab(&[&["find", "--design", "shared-liars"], more].concat());
    assert!(find(&["--replicas", "4"]).expect(0, &[]).output.contains("SAFE: "));
    assert!(find(&["--replicas", "6", "--faults", "2", "--quorum", "4"]).expect(1, &[]).output.contains("VIOLATED: "));
    assert!(find(&["--states", "5", "--repaired"]).expect(2, &[]).output.contains("OPEN: "));
    let json = find(&["--json"]).expect(1, &[]).json();
    assert_eq!((&json["servers"], &json["quorum"], &json["verdict"]), (&3.into(), &2.into(), &"violated".into()));
}

#[test]
fn quorums_are_worked_out_and_drawn() {
    let ended = lab(&["quorums", "--replicas", "4", "--faults", "1"]).expect(0, &[]);
    assert!(ended.output.contains("one           ■  ✗  ■  ·") && ended.output.contains("2*3 - 4 = 2"), "{ended:#?}");
    let ended = lab(&["quorums", "--replicas", "3", "--faults", "1"]).expect(1, &[]);
    assert!(ended.output.replace("\n", " ").contains("n = 3f+1 = 4"), "{ended:#?}");
    assert_eq!(lab(&["quorums", "--replicas", "5", "--faults", "1", "--json"]).expect(0, &[]).json()["smallest"], 4);
}

#[test]
fn what_makes_no_sense_is_refused() {
    lab(&["lesson", "all-answer"]).expect(64, &["no lesson `all-answer`", "did you mean `all-answers`?"]);
    lab(&["find", "--design", "obey"]).expect(64, &["--design", "no lesson `obey`"]);
    lab(&["find", "--design", "lie-2b-refuse", "--repaired"]).expect(64, &["nothing is wrong with lie-2b-refuse"]);
    lab(&["find", "--design", "all-answers", "--quorum", "9"]).expect(64, &["--quorum 9", "4 replicas"]);
    lab(&["find", "--design", "all-answers", "--faults", "4"]).expect(64, &["--faults 4"]);
    lab(&["quorums", "--replicas", "3", "--faults", "3"]).expect(64, &["--faults 3"]);
}

#[test]
fn an_attack_on_paxos_is_shown_and_what_a_guard_makes_of_it() {
    let folder = TempDir::new().unwrap();
    let here = |arguments: &[&str]| -> Ended { command(arguments).current_dir(folder.path()).output().unwrap().into() };
    let run = |more: &[&str]| here(&[&["lab", "run", "--attack", "SAFETY", "--seeds", "0"], more].concat());
    let ended = run(&[]).expect(1, &[]);
    for part in ["BROKEN    Agreement: ", "violated: Agreement is broken: at 1 replica ", "one too many", "--guard"] {
        assert!(ended.output.contains(part), "no {part} in {ended:#?}");
    }
    let ended = run(&["--guard"]).expect(0, &[]);
    assert!(!ended.output.contains("one too many"), "nothing came of it: {ended:#?}");
    let json = run(&["--guard", "--json"]).expect(0, &[]).json();
    assert_eq!((&json["verdict"], &json["accused"]), (&"detected".into(), &json["liars"]), "{json:#}");
    here(&["sim", "replay", json["trace"].as_str().unwrap()]).expect(0, &[]);
    let ended = run(&["--replicas", "4"]).expect(1, &[]);
    assert!(ended.output.contains("--replicas 4 --guard"), "the next command is about another cluster: {ended:#?}");
    run(&["--replicas", "1"]).expect(64, &["--replicas 1"]);
    here(&["lab", "run", "--attack", "clmb"]).expect(64, &["did you mean `climb`?"]);
}
