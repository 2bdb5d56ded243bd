//! Commands that inspect the folder of a replica change nothing in it, and call no state good that they have not read.

use super::operators::Site;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use synod_folders::ReplicaFolder;
use synod_kernel::Seq;
use synod_state::map::MerkleMap;
use synod_state::{Context, Space, StateMachine};
use synod_storage::{Executor, Opened, RealDisk, StateOptions};

const DIFF: &str = "state diff cluster/replica-0 cluster/replica-1";

struct Idle;

impl StateMachine for Idle {
    fn apply(&self, _: &mut Space<'_>, _: &Context, _: &Bytes) -> Bytes {
        Bytes::new()
    }
}

/// Two replicas that have never run, each with an empty folder `data`.
fn without_states() -> Site {
    let site = Site::new();
    site.run("genesis dev --dir cluster");
    (0..2).for_each(|replica| fs::create_dir(site.path(&format!("cluster/replica-{replica}/data"))).unwrap());
    site
}

/// The same with equal states on disk, which have no parity. Also returns the file with the records of replica 1.
fn with_records() -> (Site, PathBuf) {
    let (site, mut map) = (without_states(), MerkleMap::new());
    (0..2000).for_each(|key| drop(map.insert(format!("z{key}").as_bytes(), format!("value {key:100}").as_bytes())));
    for replica in 0..2 {
        let folder = ReplicaFolder::open(&site.path(&format!("cluster/replica-{replica}"))).unwrap();
        let (disk, options) = (RealDisk::open(&folder.data()).unwrap(), StateOptions::within(1 << 16, 0));
        let Opened { mut executor, mut saver, .. } =
            Executor::open_within(disk, folder.identity(), Arc::new(Idle), options).unwrap();
        executor.adopt(&mut saver, Seq::new(8), map.seal()).unwrap();
    }
    let is_records = |path: &PathBuf| path.to_string_lossy().contains("data/records-");
    let records = files(&site.path("cluster/replica-1")).into_keys().find(is_records).unwrap();
    (site, records)
}

/// All files below a folder, with their contents.
fn files(path: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    match fs::read_dir(path) {
        Ok(entries) => entries.flat_map(|entry| files(&entry.unwrap().path())).collect(),
        Err(_) => BTreeMap::from([(path.to_owned(), fs::read(path).unwrap())]),
    }
}

/// Runs a command that has to leave all files as they are, and returns what it has printed.
#[track_caller]
fn inspect(site: &Site, code: i32, line: &str) -> String {
    let before = files(&site.path("cluster"));
    let (text, after) = (site.ends_with(code, line), files(&site.path("cluster")));
    assert!(before == after, "`{line}` has changed files, and has left {:?}", after.keys());
    text
}

#[test]
fn states_with_equal_digests_are_the_same_only_if_all_their_records_can_be_read() {
    let (site, records) = with_records();
    assert!(inspect(&site, 0, DIFF).contains("The states are the same."));
    let (mut bytes, value) = (fs::read(&records).unwrap(), format!("value {:100}", 999));
    let at = bytes.windows(value.len()).position(|window| window == value.as_bytes()).unwrap();
    bytes[at] ^= 1;
    fs::write(&records, bytes).unwrap();
    let text = inspect(&site, 74, DIFF);
    assert!(text.contains("replica-1") && text.contains("records-") && !text.contains("the same"), "{text}");
}

#[test]
fn folders_without_checkpoints_have_no_states_to_compare_and_stay_empty() {
    assert!(inspect(&without_states(), 78, DIFF).contains("no checkpoint"));
}

#[test]
fn the_question_for_a_closed_state_names_a_damaged_record() {
    let ((site, records), line) = (with_records(), "recover --dir cluster/replica-1 --undo-switch");
    assert!(inspect(&site, 78, line).contains("not stuck in a switch"));
    fs::write(records, []).unwrap();
    assert!(inspect(&site, 74, line).contains("records-"));
}
