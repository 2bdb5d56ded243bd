//! An output destroys nothing that has appeared while its command ran.
#![allow(clippy::unwrap_used)]

use super::*;

#[test]
fn a_file_that_was_made_or_filled_after_the_check_stays() {
    let folder = tempfile::tempdir().unwrap();
    let free = folder.path().join("free");
    let empty = folder.path().join("empty");
    fs::write(&empty, "").unwrap();
    for path in [free, empty] {
        let target = Target::unused(&path).unwrap();
        fs::write(&path, "theirs").unwrap();
        target.write(b"ours").unwrap_err();
        assert_eq!(fs::read(&path).unwrap(), b"theirs");
    }
}
