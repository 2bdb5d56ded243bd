//! The first state in an operator's folder stays from a signature until the replica has it, and at no other time.

use super::defaults::cards_at;
use super::edition::{develop_with, wait_for};
use super::operators::{NAMES, Site};
use super::secrets::end;
use rustix::process::Signal;
use std::fs;
use std::process::Stdio;
use synod_folders::ClusterFile;

const RESTORE: &str = "--restore nightly --descriptor client";
const JOIN: &str = "join draft alice.signature bob.signature carol.signature dave.signature";

/// Makes a backup, and two drafts that start from it: `draft` and `other`.
fn drafted() -> Site {
    let (site, _) = develop_with("", |_| ());
    site.run("snapshot save nightly --dir client");
    site.run("snapshot restore nightly --descriptor client --out first");
    let cards = cards_at(&site, "new", "127.0.0.1");
    site.run(&format!("genesis draft {cards} --from first --out draft"));
    site.run(&format!("genesis draft {cards} --from first --retention 1day --out other"));
    site
}

/// How many first states an operator's folder has.
fn states(site: &Site, name: &str) -> usize {
    let entries = fs::read_dir(site.path(&format!("new/{name}/operator"))).unwrap();
    entries.filter(|entry| entry.as_ref().unwrap().path().extension().is_some_and(|it| it == "state")).count()
}

/// Puts the state of a draft into Alice's folder, as a review does while it runs.
fn put_state(site: &Site, draft: &str) {
    let file = ClusterFile::read(&site.path(draft)).unwrap();
    let name = file.contents().digest_with(file.service());
    let path = format!("new/alice/operator/first-{}.state", hex::encode(&name.0[..4]));
    fs::copy(site.path("first"), site.path(&path)).unwrap();
}

/// Presses Ctrl-C during a review of Alice's that has made the state.
fn interrupt_review(site: &Site, draft: &str) {
    let review = format!("genesis sign {draft} --restore - --descriptor client --dry-run --dir new/alice");
    fs::create_dir_all(site.path("tmp")).unwrap();
    let process = site.command(&review).env("TMPDIR", site.path("tmp")).stdin(Stdio::piped()).spawn().unwrap();
    // The command makes its temporary folder when it begins the restore, and then waits for the backup.
    wait_for("1", || fs::read_dir(site.path("tmp")).unwrap().count().to_string());
    put_state(site, draft);
    assert_eq!(end(process, Signal::INT), Some(Signal::INT.as_raw()));
    fs::remove_dir_all(site.path("tmp")).unwrap();
}

#[test]
fn a_signal_removes_a_state_that_was_not_signed_for() {
    let site = drafted();
    interrupt_review(&site, "draft");
    assert_eq!(states(&site, "alice"), 0);

    site.agree(&format!("genesis sign draft {RESTORE} --dir new/alice"));
    for draft in ["draft", "other"] {
        interrupt_review(&site, draft);
        assert_eq!(states(&site, "alice"), 1, "{draft}");
    }
}

#[test]
fn the_next_review_removes_the_state_that_a_kill_has_left() {
    let site = drafted();
    for draft in ["draft", "other"] {
        put_state(&site, draft);
        site.run(&format!("genesis sign draft {RESTORE} --dry-run --dir new/alice"));
        assert_eq!(states(&site, "alice"), 0, "{draft}");
    }
}

#[test]
fn the_state_leaves_the_operator_only_for_the_replica_in_whichever_way_they_join() {
    let site = drafted();
    for name in &NAMES[..4] {
        site.agree(&format!("genesis sign draft {RESTORE} --dir new/{name}"));
    }
    site.run(&format!("{JOIN} --dir new/alice/replica"));
    site.run(&format!("{JOIN} --dir new/alice"));
    site.run("join new/alice/client/descriptor.toml --dir new/bob");
    // A replica that was started too early has a folder for its data, and no state in it.
    site.run(&format!("{JOIN} --dir new/carol/replica"));
    fs::create_dir_all(site.path("new/carol/replica/data")).unwrap();
    fs::write(site.path("new/carol/replica/data/checkpoint.lock"), "").unwrap();
    site.run(&format!("{JOIN} --dir new/carol"));
    // A replica that has fetched the state needs no copy of it.
    site.run(&format!("{JOIN} --dir new/dave/replica"));
    fs::create_dir_all(site.path("new/dave/replica/data")).unwrap();
    fs::write(site.path("new/dave/replica/data/checkpoint-00000000000000000001"), "").unwrap();
    site.run(&format!("{JOIN} --dir new/dave"));

    for (name, gets_state) in [("alice", true), ("bob", true), ("carol", true), ("dave", false)] {
        let has_state = site.path(&format!("new/{name}/replica/first.state")).exists();
        assert_eq!((states(&site, name), has_state), (0, gets_state), "{name}");
    }
}
