//! An operator checks the first state that somebody else has made from an etcd.

use super::{PROGRAM, etcd_snapshot};
use std::fs;
use std::path::Path;
use std::process::Command;
use synod_client::snapshot::{self, FirstState, Header};
use synod_kernel::Seq;
use synod_state::Space;
use synod_state::map::MerkleMap;

/// Runs an import in a folder, checks its exit code, and returns all that it has printed, on one line.
fn ends_with(code: i32, folder: &Path, options: &str) -> String {
    let mut command = Command::new(PROGRAM);
    let ended = command.args(["snapshot", "import"]).args(options.split(' ')).current_dir(folder).output().unwrap();
    let text = String::from_utf8([ended.stdout, ended.stderr].concat()).unwrap();
    assert_eq!(ended.status.code(), Some(code), "{options}\n{text}");
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Writes a whole file of a first state that differs from `first.state`.
fn forge(folder: &Path, change: fn(&mut FirstState, &mut MerkleMap)) {
    let reader = snapshot::open(&folder.join("first.state")).unwrap().unwrap();
    let Header::First(mut about) = reader.header().clone() else { panic!("it is a backup") };
    let mut map = reader.load().unwrap().to_map();
    change(&mut about, &mut map);
    let state = map.seal();
    about.origin.state = state.root();
    let bytes: Vec<u8> = snapshot::encode(&Header::First(about), &state).flatten().collect();
    fs::write(folder.join("forged.state"), bytes).unwrap();
}

#[test]
fn nothing_can_hide_in_a_state_that_is_checked() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    fs::write(folder.join("etcd.db"), etcd_snapshot("3.5")).unwrap();
    assert!(ends_with(0, folder, "--file etcd.db --out first.state").contains("2 leases, 3 users and 2 roles"));
    assert!(ends_with(0, folder, "--file etcd.db --check first.state").contains("the same state"));
    let forgeries: [fn(&mut FirstState, &mut MerkleMap); 5] = [
        |_, map| Space::new(map).set(b"\x63hidden", b""),
        |_, map| Space::new(map).set(b"\x09root", b"no user"),
        |_, map| drop(map.insert(b"\xff", b"").unwrap()),
        |about, _| about.origin.seq = Seq::new(1 << 62),
        |about, _| about.service = None,
    ];
    for forgery in forgeries {
        forge(folder, forgery);
        assert!(ends_with(1, folder, "--file etcd.db --check forged.state").contains("do not sign"));
    }
}

#[test]
fn a_loss_is_listed_and_has_to_be_accepted() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let mut file = etcd_snapshot("3.6");
    while let Some(at) = file.windows(7).position(|name| name == b"machine") {
        file[at + 5..at + 7].copy_from_slice(b"\x1b\xff");
    }
    fs::write(folder.join("damaged.db"), &file).unwrap();
    assert!(ends_with(4, folder, "--file damaged.db --out first.state").contains("checksum"));
    fs::write(folder.join("db"), &file[..file.len() - 32]).unwrap();
    let loss = r#"user "machi\u{1b}\xff": left out"#;
    assert!(ends_with(1, folder, "--file db --out first.state").contains(loss));
    assert!(!folder.join("first.state").exists());
    assert!(ends_with(0, folder, "--file db --out first.state --accept-losses").contains(loss));
}

#[test]
fn the_database_of_a_member_may_lack_writes_so_it_neither_makes_nor_confirms_a_state_unasked() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let snapshot = etcd_snapshot("3.6");
    fs::write(folder.join("db"), &snapshot[..snapshot.len() - 32]).unwrap();
    let said = ends_with(1, folder, "--file db --out first.state");
    assert!(said.contains("lacks the latest writes") && said.contains("etcdctl snapshot save"), "{said}");
    assert!(!folder.join("first.state").exists());

    ends_with(0, folder, "--file db --out first.state --accept-losses");
    assert!(!ends_with(1, folder, "--file db --check first.state").contains("the same state"));
    ends_with(0, folder, "--file db --check first.state --accept-losses");
}

#[test]
fn other_hashes_of_passwords_fail_the_check_with_their_cause_and_hide_no_other_difference() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    // Two etcds were given the same keys and passwords, and each has drawn its own salts, as the members of 3.4 do.
    fs::write(folder.join("one.db"), etcd_snapshot("3.4")).unwrap();
    fs::write(folder.join("other.db"), etcd_snapshot("3.7")).unwrap();
    ends_with(0, folder, "--file one.db --out first.state");
    let said = ends_with(1, folder, "--file other.db --check first.state");
    assert!(said.contains("for: ann, root. Each member of etcd 3.4") && said.contains("--endpoint"), "{said}");
    forge(folder, |_, map| Space::new(map).set(b"\x63hidden", b""));
    let said = ends_with(1, folder, "--file other.db --check forged.state");
    assert!(said.contains("do not sign") && !said.contains("3.4"), "{said}");
}
