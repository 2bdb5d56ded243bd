//! Which backup in a folder a drill takes.
#![allow(clippy::unwrap_used)]

use super::*;

#[test]
fn the_snapshot_that_was_written_last_is_taken_whatever_its_name_and_no_unfinished_one() {
    let folder = tempfile::tempdir().unwrap();
    for (day, name) in (1..).zip(["Wed.snapshot", "Fri.snapshot", "Sat.snapshot.partial"]) {
        let file = File::create(folder.path().join(name)).unwrap();
        file.set_modified(SystemTime::UNIX_EPOCH + Duration::from_secs(day * 24 * 3600)).unwrap();
    }
    assert_eq!(newest(folder.path()), Ok(folder.path().join("Fri.snapshot")));
}
