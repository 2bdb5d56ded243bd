//! What becomes of the files that a snapshot is pointed at.
#![allow(clippy::unwrap_used)]

use super::*;
use rights::ACCESS_LIST;
use rustix::fs::{XattrFlags, getxattr};
use std::fs::Permissions;
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown, symlink};
use synod_client::snapshot::{FirstState, Header, encode};
use synod_kernel::Seq;
use synod_kernel::descriptor::Origin;
use synod_state::map::MerkleMap;

/// A snapshot with one value of so many bytes.
fn snapshot(bytes: usize) -> Vec<u8> {
    let mut map = MerkleMap::new();
    map.insert(b"key", &vec![7; bytes]).unwrap();
    let state = map.seal();
    let origin = Origin { seq: Seq::new(1), state: state.root() };
    encode(&Header::First(FirstState { origin, service: None, source: String::new(), old_cluster: None }), &state)
        .flatten()
        .collect()
}

fn create(path: &Path) -> Result<Output, Failure> {
    Output::create(&Target::of(path)?)
}

fn begin(path: &Path, content: &[u8]) -> Output {
    let mut output = create(path).unwrap();
    output.write(content).unwrap();
    output
}

fn save(path: &Path, content: &[u8]) {
    begin(path, content).finish().unwrap();
    assert_eq!(fs::read(path).unwrap(), content);
}

fn rights(path: &Path) -> (u32, u32, u32) {
    fs::metadata(path).map(|it| (it.uid(), it.gid(), it.mode() & 0o777)).unwrap()
}

#[test]
fn an_interrupted_attempt_has_no_name_and_is_kept_for_the_next() {
    let (folder, content) = (tempfile::tempdir().unwrap(), snapshot(1000));
    let path = folder.path().join("nightly");
    let resume = || Output::resume(&Target::of(&path).unwrap()).unwrap();
    let mut interrupted = resume();
    interrupted.write(&content[..content.len() - 1]).unwrap();
    assert!(create(&path).is_err(), "it is still being written");
    // A child of another test may have inherited the lock for a moment.
    let Way::Renamed(successor) = &interrupted.way else { panic!("it has an unfinished file") };
    successor.partial.file().unlock().unwrap();
    drop(interrupted);
    // An attempt that fails at once loses nothing.
    drop(resume());
    let mut output = resume();
    output.write(&content).unwrap();
    assert!(output.earlier().is_some() && !path.exists());
    output.finish().unwrap();
    assert_eq!((fs::read_dir(folder.path()).unwrap().count(), rights(&path).2), (1, 0o600));
}

#[test]
fn a_file_that_is_no_snapshot_is_never_replaced() {
    let folder = tempfile::tempdir().unwrap();
    let [key, link] = ["key", "link"].map(|name| folder.path().join(name));
    fs::write(&key, "the only copy of a key, which somebody has named by mistake").unwrap();
    symlink("key", &link).unwrap();
    assert!(create(&key).is_err() && create(&link).is_err() && create(folder.path()).is_err());
}

#[test]
fn an_empty_file_is_filled_for_whoever_has_it_open_and_is_empty_again_after_a_failure() {
    let (mut file, content) = (tempfile::NamedTempFile::new().unwrap(), snapshot(1000));
    drop(begin(file.path(), &content[..100]));
    assert_eq!(fs::read(file.path()).unwrap(), b"");
    save(file.path(), &content);
    let mut seen = Vec::new();
    file.read_to_end(&mut seen).unwrap();
    assert_eq!(seen, content);
}

#[test]
fn symbolic_links_stay_and_lead_to_the_snapshot() {
    let folder = tempfile::tempdir().unwrap();
    let path = |name| folder.path().join(name);
    fs::create_dir(path("disk")).unwrap();
    symlink("disk/latest", path("link")).unwrap();
    symlink("monday", path("disk/latest")).unwrap();
    for content in [snapshot(1000), snapshot(2000)] {
        save(&path("link"), &content);
        assert_eq!(fs::read(path("disk/monday")).unwrap(), content);
        assert!(path("link").is_symlink() && path("disk/latest").is_symlink());
    }
    symlink("circle", path("circle")).unwrap();
    symlink("unmounted/monday", path("astray")).unwrap();
    assert!(create(&path("circle")).is_err() && create(&path("astray")).is_err());
}

#[test]
fn a_snapshot_keeps_the_owner_and_mode_of_the_one_before_which_is_whole_until_then() {
    let folder = tempfile::tempdir().unwrap();
    let [path, kept] = ["nightly", "kept"].map(|name| folder.path().join(name));
    save(&path, &snapshot(1000));
    fs::hard_link(&path, &kept).unwrap();
    // Only root may give a file away.
    let _ = chown(&path, Some(4711), Some(4712));
    fs::set_permissions(&path, Permissions::from_mode(0o440)).unwrap();
    let chosen = rights(&path);
    let unfinished = begin(&path, &snapshot(2000));
    assert_eq!(rights(&Partial::path_for(&path)).2, 0o600);
    drop(unfinished);
    assert_eq!(fs::read(&path).unwrap(), snapshot(1000));
    save(&path, &snapshot(3000));
    assert_eq!((rights(&path), fs::read(kept).unwrap()), (chosen, snapshot(1000)));
}

#[test]
fn a_snapshot_keeps_the_access_control_list_of_the_one_before() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("nightly");
    save(&path, &snapshot(1000));
    // Version 2, and the tag, rights and id of each entry: the owner, the user 4711, the group, the mask, and others.
    let entries = [(1, 6, u32::MAX), (2, 4, 4711), (4, 0, u32::MAX), (16, 4, u32::MAX), (32, 0, u32::MAX)];
    let words = entries.into_iter().flat_map(|(tag, rights, id)| [tag | rights << 16, id]);
    let list: Vec<u8> = std::iter::once(2).chain(words).flat_map(u32::to_le_bytes).collect();
    match rustix::fs::setxattr(&path, ACCESS_LIST, &list, XattrFlags::empty()) {
        Err(rustix::io::Errno::NOTSUP) => return,
        set => set.unwrap(),
    }
    save(&path, &snapshot(2000));
    let mut found = [0; 100];
    let bytes = getxattr(&path, ACCESS_LIST, &mut found[..]).unwrap();
    assert_eq!(found[..bytes], list);
}

/// A folder that is closed to writes would not stop root, but a name without room for an ending does.
#[test]
fn a_snapshot_beside_which_no_file_can_be_made_is_left_alone() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("n".repeat(255));
    fs::write(&path, snapshot(2000)).unwrap();
    assert!(create(&path).is_err());
    assert_eq!(fs::read(&path).unwrap(), snapshot(2000));
}

#[test]
fn a_whole_snapshot_that_cannot_get_its_name_is_kept() {
    let folder = tempfile::tempdir().unwrap();
    // This name has room for the ending of an unfinished file, but not for that of a snapshot that is kept.
    let path = folder.path().join("n".repeat(255 - ".partial".len()));
    save(&path, &snapshot(2000));
    let failure = begin(&path, &snapshot(1000)).finish().unwrap_err();
    let partial = Partial::path_for(&path);
    assert!(failure.message().unwrap().ends_with(&format!("is whole, and is {}", typed(&partial))), "{failure:?}");
    assert_eq!([path, partial].map(|path| fs::read(path).unwrap()), [snapshot(2000), snapshot(1000)]);
}

#[test]
fn the_unfinished_file_of_another_command_does_not_get_the_name() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("nightly");
    save(&path, &snapshot(1000));
    let first = begin(&path, &snapshot(1000));
    // This is what a second command does on a file system without locks.
    fs::remove_file(Partial::path_for(&path)).unwrap();
    let second = begin(&path, &snapshot(1000)[..500]);
    assert!(first.finish().is_err());
    assert_eq!(fs::read(&path).unwrap(), snapshot(1000));
    drop(second);
}

#[test]
fn other_states_and_unknown_formats_are_kept_and_nothing_else_stays() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("nightly");
    let later_format = b"synod snapshot 9\n".to_vec();
    fs::write(&path, &later_format).unwrap();
    fs::write(beside(&path, "earlier"), "the user's own").unwrap();
    for bytes in [1000, 1000, 2000, 1000, 3000] {
        save(&path, &snapshot(bytes));
    }
    drop(begin(&path, &snapshot(4000)));
    let files = fs::read_dir(folder.path()).unwrap().map(|entry| fs::read(entry.unwrap().path()).unwrap());
    let mut found: Vec<Vec<u8>> = files.collect();
    found.sort_by_key(Vec::len);
    assert_eq!(found[..2], [b"the user's own".to_vec(), later_format]);
    assert_eq!(found[2..], [1000, 1000, 2000, 3000].map(snapshot));
}
