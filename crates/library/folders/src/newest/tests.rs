//! What the file keeps for the programs that share it.
#![allow(clippy::unwrap_used)]

use super::*;

fn file(dir: &Path, cluster: &str) -> NewestFile {
    NewestFile { path: dir.join(FILE), cluster: cluster.to_owned() }
}

fn proved(seq: u64, revision: u64) -> Proved {
    Proved::new(Seq::new(seq), revision)
}

#[test]
fn no_program_takes_back_what_another_has_written() {
    let folder = tempfile::tempdir().unwrap();
    let ours = file(folder.path(), "ab12");
    for added in [proved(5, 9), proved(7, 0), proved(6, 3).found_behind(), proved(4, 4)] {
        ours.add(added);
    }
    assert_eq!(ours.read(), proved(7, 9).found_behind());
    assert_eq!(file(folder.path(), "cd34").read(), Proved::default(), "another cluster's");
}

#[test]
fn files_without_a_revision_are_read() {
    let folder = tempfile::tempdir().unwrap();
    let ours = file(folder.path(), "ab12");
    for (text, expected) in [("# a\nab12 5 \n", proved(5, 0)), ("ab12 5 behind\n", proved(5, 0).found_behind())] {
        fs::write(ours.path(), text).unwrap();
        assert_eq!(ours.read(), expected);
    }
}

#[test]
fn a_folder_that_cannot_be_written_to_costs_nothing_else() {
    assert_eq!(file(Path::new("/nowhere/at/all"), "ab12").add(proved(1, 2)), proved(1, 2));
}
