//! The lean program has the server's commands, and nothing of the laboratory.
#![allow(clippy::unwrap_used)]

mod accounts;
mod automation;
mod carriers;
mod consent;
mod current;
mod defaults;
mod documents;
mod drills;
mod earlier;
mod earlier_values;
mod edition;
mod encryption;
mod erasure;
mod governance;
mod history;
mod import;
mod inspection;
mod interruptions;
mod kept_states;
mod leases;
mod long_keys;
mod mistakes;
mod one_file;
mod operators;
mod page;
mod predecessors;
mod proofs;
mod rare_keys;
mod readiness;
mod restore;
mod secrets;
mod sizing;
mod streams;
mod unseen;
mod votes;

use std::process::Command;

const PROGRAM: &str = env!("CARGO_BIN_EXE_synod-server");

/// A snapshot that this release of etcd has written.
fn etcd_snapshot(release: &str) -> Vec<u8> {
    synod_testkit::corpus::input("etcd_snapshot", &format!("valid-{release}"))
}

fn exit_code(arguments: &[&str]) -> Option<i32> {
    Command::new(PROGRAM).args(arguments).output().unwrap().status.code()
}

#[test]
fn it_has_the_commands_of_the_server_and_no_others() {
    for (commands, code) in [("genesis start recover kv gateway status", 0), ("demo bench sim lab attacks", 64)] {
        for command in commands.split(' ') {
            assert_eq!(exit_code(&[command, "--help"]), Some(code), "{command}");
        }
    }
}

#[test]
fn it_cannot_be_told_to_lie_and_has_no_code_for_that() {
    assert_eq!(exit_code(&["start", "--dir", "absent"]), Some(78));
    assert_eq!(exit_code(&["start", "--dir", "absent", "--attack", "silent"]), Some(64));
    let program = std::fs::read(PROGRAM).unwrap();
    let text = String::from_utf8_lossy(&program);
    assert!(text.contains("synod_protocols"), "the program has the names of its crates");
    assert!(!text.contains("synod_attacks") && !text.contains("synod_sim"));
}

#[test]
fn its_examples_name_it() {
    let help = Command::new(PROGRAM).args(["genesis", "dev", "--help"]).output().unwrap().stdout;
    assert!(String::from_utf8(help).unwrap().contains("  synod-server genesis dev"));
}
