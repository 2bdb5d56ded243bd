//! The specification says where each rule is described and implemented, and the prover refuses what is false.
#![allow(clippy::unwrap_used)]

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use synod_spec::{Specification, fragment};

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..")
}

#[test]
fn the_specification_lies_in_the_decidable_fragment() {
    assert_eq!(fragment::check(&Specification::built_in()), Ok(()));
}

#[test]
fn each_action_names_a_section_of_the_manual_and_a_function_that_exist() {
    let anchor = |heading: &str| heading.trim_start_matches(['#', ' ']).to_lowercase().replace(' ', "-");
    for action in Specification::built_in().actions {
        let places = |kind: &str| action.comment.iter().filter_map(|line| line.strip_prefix(kind)).collect::<Vec<_>>();
        assert!(!places("Manual: ").is_empty() && !places("Code: ").is_empty(), "{}", action.name);
        for (file, section) in places("Manual: ").into_iter().map(|place| place.split_once('#').unwrap()) {
            let text = fs::read_to_string(root().join(file)).unwrap();
            assert!(text.lines().any(|line| line.starts_with('#') && anchor(line) == section), "{file}#{section}");
        }
        for (file, function) in places("Code: ").into_iter().map(|place| place.split_once(' ').unwrap()) {
            let text = fs::read_to_string(root().join(file)).unwrap();
            assert!(
                [format!("fn {function}("), format!("fn {function}<")].iter().any(|it| text.contains(it)),
                "{function}"
            );
        }
        assert!(action.guards.iter().all(|guard| guard.description().ends_with('.')), "{}", action.name);
    }
}

/// Runs the prover on a text, and returns whether it has succeeded and what it has printed. None without Z3.
fn prove(name: &str, text: &str, options: &[&str]) -> Option<(bool, String)> {
    if Command::new("z3").arg("--version").output().is_err() {
        assert!(std::env::var_os("SYNOD_STRICT").is_none(), "SYNOD_STRICT forbids leaving out the tests that need Z3");
        eprintln!("skipped: Z3 is not installed; `pip install z3-solver` installs it");
        return None;
    }
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("prove").join(name);
    fs::create_dir_all(&folder).unwrap();
    fs::write(folder.join("synod.ivy"), text).unwrap();
    fs::copy(root().join("spec/quorums.smt2"), folder.join("quorums.smt2")).unwrap();
    let output = Command::new(env!("CARGO_BIN_EXE_prove")).arg("--folder").arg(folder).args(options).output().unwrap();
    Some((output.status.success(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap()))
}

const LOCK: &str = "
type client
relation owns(C:client)
relation free
after init { owns(C) := false; free := true; }
action lock(c:client) = { require [is_free] free; owns(c) := true; free := false; }
action unlock(c:client) = { require [is_owner] owns(c); owns(c) := false; free := true; }
invariant [not_both] ~(free & owns(C))
invariant [one_owner] owns(C) & owns(D) -> C = D
";

#[test]
fn the_prover_proves_what_is_true_and_nothing_else() {
    let changed = |old: &str, new: &str| LOCK.replace(old, new);
    for (name, text, options, is_good, line) in [
        ("true", LOCK.to_owned(), &[][..], true, "proved: all 2 actions keep all 2 invariants"),
        ("needed", LOCK.to_owned(), &["--guards"], true, "any one of the 2 guards"),
        ("example", LOCK.to_owned(), &["--without", "lock.is_free"], true, "one_owner (synod.ivy:9) is false"),
        ("step", changed("free := false;", ""), &[], false, "FAILED: lock does not keep not_both"),
        ("init", changed("owns(C) := false;", ""), &[], false, "FAILED: init does not keep not_both"),
        ("logic", changed("invariant [one", "# Follows from: not_both\ninvariant [one"), &[], false, "FAILED: logic"),
        ("empty", format!("{LOCK} axiom [absurd] false"), &[], false, "no state is found in which lock can happen"),
        (
            "needless",
            changed("[is_free] free;", "[is_free] free; require [more] ~owns(c);"),
            &["--guards"],
            false,
            "NOT NEEDED",
        ),
    ] {
        let Some((has_succeeded, printed)) = prove(name, &text, options) else { return };
        assert!(has_succeeded == is_good && printed.contains(line), "{name}: {printed}");
    }
}

#[cfg(unix)]
#[test]
fn unknown_is_a_failure() {
    use std::os::unix::fs::PermissionsExt;
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("prove/unknown");
    fs::create_dir_all(&folder).unwrap();
    fs::write(folder.join("synod.ivy"), LOCK).unwrap();
    fs::write(folder.join("z3"), "#!/bin/sh\necho unknown\n").unwrap();
    fs::set_permissions(folder.join("z3"), fs::Permissions::from_mode(0o755)).unwrap();
    let output =
        Command::new(env!("CARGO_BIN_EXE_prove")).env("PATH", &folder).arg("--folder").arg(&folder).output().unwrap();
    assert!(!output.status.success() && String::from_utf8_lossy(&output.stdout).contains("UNKNOWN whether lock keeps"));
}
