//! Real git stages nothing that synod has had it ignore, and all else.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::{read_key, write_key};
use std::os::unix::fs::symlink;
use std::process::Command;
use tempfile::TempDir;
use zeroize::Zeroizing;

fn git(folder: &Path, line: &str) -> String {
    let mut git = Command::new("git");
    // The user's settings could ignore further files, and a hook's variables would lead to another repository.
    git.env_clear().env("PATH", std::env::var_os("PATH").unwrap());
    let ended = git.args(line.split(' ')).current_dir(folder).output().unwrap();
    assert!(ended.status.success(), "{ended:?}");
    String::from_utf8(ended.stdout).unwrap()
}

fn repository() -> TempDir {
    let folder = TempDir::new().unwrap();
    git(folder.path(), "init");
    folder
}

fn staged(folder: &Path) -> Vec<String> {
    git(folder, "add -A");
    git(folder, "ls-files -z").split_terminator('\0').map(str::to_owned).collect()
}

fn make_files(folder: &Path, names: &[&str]) {
    for name in names {
        fs::write(folder.join(name), "content").unwrap();
    }
}

#[test]
fn a_repository_that_is_made_later_gets_only_the_public_files_beside_a_key() {
    let site = TempDir::new().unwrap();
    let folder = site.path().join("replica");
    fs::create_dir_all(folder.join("data")).unwrap();
    write_key(&folder.join("voting.key"), "a key", &Zeroizing::new([7; 32])).unwrap();
    make_files(&folder, &["data/log-1", "keyring.next", "own.card", "a.approval", "a.card", "a.signature"]);
    git(site.path(), "init");
    assert_eq!(staged(site.path()), ["replica/a.approval", "replica/a.card", "replica/a.signature"]);
}

#[test]
fn a_folder_of_an_earlier_release_is_ignored_once_its_key_is_read() {
    let site = repository();
    let key = site.path().join("client.key");
    write_key(&key, "a key", &Zeroizing::new([7; 32])).unwrap();
    fs::remove_file(site.path().join(FILE)).unwrap();
    read_key(&key).unwrap();
    read_key(&key).unwrap();
    assert_eq!(staged(site.path()), [""; 0]);
    assert_eq!(fs::read_to_string(site.path().join(FILE)).unwrap(), FOLDER_RULES);
}

#[test]
fn a_file_is_ignored_whatever_its_name_and_the_rules_of_the_user_stay() {
    let site = repository();
    fs::write(site.path().join(FILE), "!cluster\n*.log").unwrap();
    let names = ["cluster", "#a", "!b", "c*", "[d]", "e\\", "f ", "g\nh", "i\r", "j?"];
    for name in names {
        ignore_file(&site.path().join(name)).unwrap();
    }
    make_files(site.path(), &names);
    make_files(site.path(), &["cluster.partial", "cluster.partial.earlier", "a.log", "cluster.toml", "d", "h", "jj"]);
    assert_eq!(staged(site.path()), [FILE, "cluster.toml", "d", "h", "jj"]);
}

#[test]
fn a_link_into_a_work_tree_counts_and_other_folders_of_the_user_stay_as_they_are() {
    let site = repository();
    let outside = TempDir::new().unwrap();
    ignore_file(&outside.path().join("snapshot")).unwrap();
    assert_eq!(outside.path().read_dir().unwrap().count(), 0);

    fs::create_dir(site.path().join("backups")).unwrap();
    symlink(site.path().join("backups"), outside.path().join("link")).unwrap();
    ignore_file(&outside.path().join("link/snapshot")).unwrap();
    make_files(outside.path(), &["link/snapshot"]);
    assert_eq!(staged(site.path()), ["backups/.gitignore"]);
}

#[test]
fn a_file_stays_ignored_through_checkouts_stashes_and_cleaning_in_any_work_tree() {
    let site = repository();
    let commit = "-c user.name=alice -c user.email=alice@localhost commit --allow-empty -m first";
    git(site.path(), commit);
    let outside = TempDir::new().unwrap();
    let linked = outside.path().join("linked");
    git(site.path(), &format!("worktree add --detach {}", linked.display()));
    for (work_tree, name) in [(site.path(), "one"), (&linked, "two")] {
        git(work_tree, &format!("checkout -b {name}"));
        ignore_file(&work_tree.join(name)).unwrap();
        make_files(work_tree, &[name]);
        for line in ["add -A", commit, "checkout --detach HEAD~1", "clean -fd"] {
            git(work_tree, line);
        }
        assert!(work_tree.join(name).exists());
        assert_eq!(staged(work_tree), [""; 0]);
    }
}

#[test]
fn a_link_in_place_of_the_rules_is_refused() {
    let site = repository();
    make_files(site.path(), &["other"]);
    symlink("other", site.path().join(FILE)).unwrap();
    ignore_folder(site.path()).unwrap_err();
    assert_eq!(fs::read_to_string(site.path().join("other")).unwrap(), "content");
}

#[test]
fn the_innermost_repository_ignores_a_file_in_a_subfolder_without_the_rules_beside_it() {
    let outer = repository();
    git(outer.path(), "init inner");
    let inner = outer.path().join("inner");
    let backups = inner.join("backups");
    fs::create_dir(&backups).unwrap();
    ignore_file(&backups.join("snapshot")).unwrap();
    fs::remove_file(backups.join(FILE)).unwrap();
    make_files(&inner, &["backups/snapshot", "snapshot"]);
    assert_eq!(staged(&inner), ["snapshot"]);
}

#[test]
fn no_key_is_written_where_git_cannot_be_told_to_ignore_it() {
    let site = repository();
    fs::create_dir(site.path().join(FILE)).unwrap();
    let key = site.path().join("client.key");
    write_key(&key, "a key", &Zeroizing::new([7; 32])).unwrap_err();
    assert!(!key.exists());
}

#[test]
fn a_folder_that_is_only_named_like_that_of_waiting_keys_hides_nothing_around_it() {
    let site = repository();
    let folder = site.path().join(crate::NEXT_FOLDER);
    fs::create_dir(&folder).unwrap();
    write_key(&folder.join("client.key"), "a key", &Zeroizing::new([7; 32])).unwrap();
    make_files(site.path(), &["cluster.toml"]);
    assert_eq!(staged(site.path()), ["cluster.toml"]);
}
