//! Only folders that killed commands have left behind are removed.
#![allow(clippy::unwrap_used)]

use super::*;
use std::os::unix::fs::symlink;

const PREFIX: &str = "synod-demo-";

/// A folder like that of a command that was killed.
fn folder(parent: &Path, name: &str) -> PathBuf {
    let folder = parent.join(name);
    fs::create_dir_all(folder.join("cluster/replica-0")).unwrap();
    fs::write(folder.join("records"), "a value").unwrap();
    fs::write(folder.join(OWNER), "").unwrap();
    folder
}

fn run_another_command(parent: &Path) {
    TemporaryFolder::inside(parent, PREFIX).unwrap();
}

#[test]
fn what_a_killed_command_left_is_removed() {
    let parent = tempfile::tempdir().unwrap();
    folder(parent.path(), "synod-demo-left");
    run_another_command(parent.path());
    assert_eq!(parent.path().read_dir().unwrap().count(), 0);
}

#[test]
fn a_command_that_runs_keeps_its_folder_to_itself() {
    let parent = tempfile::tempdir().unwrap();
    let running = TemporaryFolder::inside(parent.path(), PREFIX).unwrap();
    run_another_command(parent.path());
    assert!(running.path().join(OWNER).exists());
    assert_eq!(running.path().metadata().unwrap().mode() & 0o777, 0o700);
}

#[test]
fn a_folder_that_is_kept_or_not_ours_stays() {
    let parent = tempfile::tempdir().unwrap();
    let made = TemporaryFolder::inside(parent.path(), PREFIX).unwrap();
    let kept = made.path().to_owned();
    made.keep();
    let other = folder(parent.path(), "another-program");
    let elsewhere = tempfile::tempdir().unwrap();
    let target = folder(elsewhere.path(), "target");
    symlink(&target, parent.path().join("synod-demo-link")).unwrap();
    fs::write(parent.path().join("synod-demo-file"), "").unwrap();
    run_another_command(parent.path());
    for stays in [kept, other, target, parent.path().join("synod-demo-link"), parent.path().join("synod-demo-file")] {
        assert!(stays.exists(), "{}", stays.display());
    }
}

#[test]
fn another_user_s_folder_stays() {
    let parent = tempfile::tempdir().unwrap();
    let left = folder(parent.path(), "synod-demo-left");
    sweep(parent.path(), PREFIX, parent.path().metadata().unwrap().uid() + 1).unwrap();
    assert!(left.exists());
}
