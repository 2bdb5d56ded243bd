//! Which answers show that the cluster has fallen behind, and who else learns of it.
#![allow(clippy::unwrap_used)]

use super::*;
use synod_etcd::{Error, Revision};
use synod_folders::ClientFolder;
use synod_folders::genesis::{self, DevOptions};
use synod_kernel::Protocol;
use tempfile::TempDir;

fn at(revision: i64) -> Answer {
    Answer::Compact { revision: Revision::new(revision) }
}

/// One to which batch 10 and revision 5 were proved.
fn history() -> (TempDir, History) {
    let (dir, options) = (TempDir::new().unwrap(), DevOptions::on_free_ports(Protocol::Pbft, 4, 1).unwrap().unwrap());
    let client = genesis::Ungoverned::default().create(&dir.path().join("cluster"), &options).unwrap().client;
    let history = History::new(NewestFile::of(&ClientFolder::open(&client).unwrap()));
    history.executed(Proved::default(), Seq::new(10), [&at(5)]).unwrap();
    (dir, history)
}

#[test]
fn an_earlier_batch_or_revision_is_refused_and_everything_after_it() {
    type Take = fn(&History, Proved, Seq, &Answer) -> Result<(), BackendError>;
    let executed: Take = |history, before, seq, answer| history.executed(before, seq, [answer]);
    let read: Take = |history, before, seq, answer| history.read(before, seq, [answer]);
    for (take, seq, answer, is_good) in [
        (read, 10, at(5), true),
        (executed, 11, at(5), true),
        (executed, 11, Answer::Refused(Error::LeaseNotFound), true),
        (read, 9, at(5), false),
        (executed, 10, at(6), false),
        (read, 99, at(4), false),
    ] {
        let (_dir, history) = history();
        let before = history.begin().unwrap();
        assert_eq!(take(&history, before, Seq::new(seq), &answer).is_ok(), is_good, "{seq} {answer:?}");
        assert_eq!(history.read(before, Seq::new(100), [&at(100)]).is_ok(), is_good);
        assert_eq!(History::new(history.file.clone()).check().is_ok(), is_good, "after a start");
    }
}

#[test]
fn the_newest_answer_of_a_request_raises_the_mark_and_any_old_one_fails_all() {
    let (_dir, history) = history();
    history.executed(history.begin().unwrap(), Seq::new(11), &[at(6), at(8), at(7)]).unwrap();
    let before = history.begin().unwrap();
    assert_eq!(before, Proved::new(Seq::new(11), 8));
    assert_eq!(history.executed(before, Seq::new(12), &[at(9), at(7), at(10)]), Err(BackendError::Behind));
}

#[test]
fn answers_to_questions_that_overlap_may_come_in_any_order() {
    let (_dir, history) = history();
    let before = history.begin().unwrap();
    history.executed(before, Seq::new(12), [&at(7)]).unwrap();
    history.executed(before, Seq::new(11), [&at(6)]).unwrap();
    assert_eq!(history.begin(), Ok(Proved::new(Seq::new(12), 7)));
}

#[test]
fn programs_of_one_folder_tell_each_other_and_a_removed_file_stays_away() {
    let (_dir, history) = history();
    history.save();
    assert_eq!(history.file.read(), Proved::new(Seq::new(10), 5));
    history.file.add(Proved::new(Seq::new(20), 0).found_behind());
    history.save();
    assert_eq!(history.begin(), Err(BackendError::Behind));
    std::fs::remove_file(history.file.path()).unwrap();
    history.read(Proved::new(Seq::new(10), 5), Seq::new(1), [&at(1)]).unwrap_err();
    history.save();
    assert!(!history.file.path().exists());
}
