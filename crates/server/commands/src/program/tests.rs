//! A program starts anew although its file was replaced or removed.
#![allow(clippy::unwrap_used)]

use super::installed;
use std::fs;
use std::path::Path;

#[test]
fn the_file_to_run_is_the_program_or_its_successor_or_else_the_removed_file() {
    let dir = tempfile::tempdir().unwrap();
    let program = dir.path().join("synod");
    let marked = dir.path().join("synod (deleted)");
    assert_eq!(installed(marked.clone()), Path::new("/proc/self/exe"));

    fs::write(&program, "").unwrap();
    assert_eq!(installed(program.clone()), program);
    assert_eq!(installed(marked.clone()), program);

    fs::write(&marked, "").unwrap();
    assert_eq!(installed(marked.clone()), marked, "a file may really have such a name");
}
