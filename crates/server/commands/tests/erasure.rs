//! An erased value leaves the folders of real replicas, in a cluster that nobody uses.

use super::edition::{develop_with, wait_for};
use super::governance::json;
use super::history::{decide, flowed};
use super::operators::{NAMES, Site};
use std::fs::{self, File};
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

const SECRET: &str = "the-password-is-swordfish";
/// A file of parity has a header, and the exclusive or of the stripes of its owner.
const PARITY_HEADER_BYTES: usize = 40;
const STRIPE_BYTES: usize = 136 << 10;

/// All files below a folder.
fn files(folder: PathBuf) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    paths.flat_map(|path| if path.is_dir() { files(path) } else { vec![path] }).collect()
}

/// The kinds of a replica's files that have the secret, or from which it can be computed with the file that they cover.
fn traces(site: &Site, replica: usize) -> Vec<String> {
    let mut kinds = Vec::new();
    for path in files(site.path(&format!("replica-{replica}"))) {
        // A replica that runs may have removed the file.
        let (name, mut bytes) = (path.file_name().unwrap().to_str().unwrap(), fs::read(&path).unwrap_or_default());
        let has_secret = |bytes: &[u8]| String::from_utf8_lossy(bytes).contains(SECRET);
        let is_plain = has_secret(&bytes);
        if let Some(sum) = bytes.get_mut(PARITY_HEADER_BYTES..).filter(|_| name.contains("parity")) {
            let owner = name.replace("records-parity", "records").replace("parity", "checkpoint");
            for stripe in fs::read(path.with_file_name(owner)).unwrap_or_default().chunks(STRIPE_BYTES) {
                sum.iter_mut().zip(stripe).for_each(|(sum, byte)| *sum ^= byte);
            }
        }
        if is_plain || name.contains("parity") && has_secret(&bytes) {
            kinds.extend(name.split('-').next().map(str::to_owned));
        }
    }
    kinds
}

/// The segments, checkpoints and records of a replica with their parity. They stay open, whatever becomes of their
/// names.
fn open_data(site: &Site, replica: usize) -> Vec<(PathBuf, File)> {
    let paths = files(site.path(&format!("replica-{replica}/data"))).into_iter();
    let numbered = paths.filter(|path| path.to_str().unwrap().ends_with(|last: char| last.is_ascii_digit()));
    numbered.filter_map(|path| Some((path.clone(), File::open(path).ok()?))).collect()
}

#[test]
fn an_erased_value_leaves_the_folders_with_either_kind_of_state_and_that_of_a_replica_that_was_down() {
    let (mut site, _) = develop_with("--window 8", |site| {
        for replica in [0, 3] {
            let path = site.path(&format!("replica-{replica}/replica.toml"));
            fs::write(&path, format!("memory = \"16MiB\"\n{}", fs::read_to_string(&path).unwrap())).unwrap();
        }
    });
    let revision = json(&site, &format!("kv --dir client --json put password {SECRET}"))["revision"].clone();
    site.run("kv --dir client get password");
    fs::write(site.path("large"), "x".repeat(1_000_000)).unwrap();
    (0..10).for_each(|number| drop(site.run(&format!("kv --dir client put large-{number} --file large --timeout 1m"))));
    for (replica, kind) in [(0, "records"), (1, "checkpoint"), (3, "records")] {
        wait_for(kind, || site.run("kv --dir client put password changed") + &traces(&site, replica).join(" "));
    }
    site.stop(NAMES[3]);
    let earlier: Vec<_> = (0..4).flat_map(|replica| open_data(&site, replica)).collect();

    assert!(decide(&site, &format!("erase password --revision {revision}")).contains("`synod status` names"));
    wait_for("ERASING: replicas 0, 1 and 2 ", || flowed(&site.run("status --dir carol")));
    let await_end = |site: &Site, replica: usize| {
        let log = site.path(&format!("{}.log", NAMES[replica]));
        wait_for("the erasure is finished", || fs::read_to_string(&log).unwrap());
        assert_eq!(traces(site, replica), [""; 0], "replica {replica}");
    };
    (0..3).for_each(|replica| await_end(&site, replica));
    site.start_in(NAMES[3], "replica-3");
    await_end(&site, 3);
    // So neither a reused segment nor its parity can have anything of the value.
    let left: Vec<_> = earlier.iter().filter(|(_, file)| file.metadata().unwrap().nlink() > 0).collect();
    assert!(left.is_empty(), "{left:?}");
    assert_eq!(json(&site, "status --json --dir carol")["erasing"], serde_json::json!([]));
    assert_eq!(site.run("kv --dir client get password"), "changed\n");
}
