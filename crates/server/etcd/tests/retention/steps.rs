//! An undo and an expiry go in small steps, and the expiry keeps up with the clients all the same.

use crate::cluster::{Cluster, HONEST, RETENTION, THIEF, undo_of};
use crate::governed::id;
use crate::joint::CLOCKS;
use synod_etcd::history::HistoryRequest;
use synod_governance::SystemOperation;
use synod_kernel::descriptor::Edition;

impl Cluster {
    /// The entries of the records of the audit log, and those of the changes of the store.
    fn entries(&self) -> [usize; 2] {
        let state = self.service.seal();
        [[0, 17], [1, 3]].map(|table| state.map().scan_prefix(&table).count())
    }
}

#[test]
fn a_step_of_an_undo_writes_64_keys() {
    let mut it = Cluster::ample(Edition::NEWEST);
    (0..200).for_each(|key| assert!(it.put(THIEF, &format!("{key}"), "junk")));
    it.begin(HistoryRequest::Undo(undo_of(id(THIEF), 1)));
    assert_eq!(it.contents_at(0).unwrap().len(), 200 - 64);
    it.finish_work();
    assert!(it.contents_at(0).unwrap().is_empty());
}

#[test]
fn a_step_of_an_expiry_removes_little_and_each_put_removes_more_than_it_adds() {
    let mut it = Cluster::ample(Edition::NEWEST);
    (0..1000).for_each(|_| assert!(it.put(HONEST, "key", "value")));
    let before = it.entries();
    it.pass(RETENTION);
    assert_eq!(it.entries(), before);
    let report = SystemOperation::Tick(it.tick_report(60_000, 0));
    CLOCKS[..3].iter().for_each(|clock| drop(it.answer(*clock, &report)));
    assert_eq!(it.entries(), [before[0] - 128, before[1] - 127]);

    // No replica reports any more.
    (0..450).for_each(|_| assert!(it.put(HONEST, "key", "value")));
    assert_eq!(it.entries(), [450, 452]);
}

#[test]
fn a_step_of_an_undo_ends_after_half_a_mebibyte_of_values() {
    let mut it = Cluster::ample(Edition::NEWEST);
    for key in 0..8 {
        assert!(it.put(HONEST, &format!("{key}"), &"x".repeat(100 << 10)));
        assert!(it.delete(THIEF, &format!("{key}")));
    }
    it.begin(HistoryRequest::Undo(undo_of(id(THIEF), 1)));
    assert_eq!(it.contents_at(0).unwrap().len(), 6);
}

#[test]
fn a_step_of_an_undo_passes_only_so_many_keys_that_it_leaves_alone() {
    let mut it = Cluster::ample(Edition::NEWEST);
    for key in 0..510 {
        assert!(it.put(HONEST, &format!("{key}"), ""));
    }
    let good = it.revision();
    it.put(THIEF, "last", "junk");
    it.begin(HistoryRequest::Undo(undo_of(id(THIEF), good)));
    assert!(it.get("last").is_some());
    it.finish_work();
    assert_eq!(it.get("last"), None);
}

#[test]
fn a_step_of_an_expiry_ends_after_half_a_mebibyte_of_values() {
    let mut it = Cluster::ample(Edition::NEWEST);
    for letter in 'a'..='h' {
        assert!(it.put(HONEST, "key", &letter.to_string().repeat(100 << 10)));
    }
    it.pass(RETENTION);
    let report = SystemOperation::Tick(it.tick_report(60_000, 0));
    for clock in &CLOCKS[..3] {
        it.answer(*clock, &report);
    }
    // It has read four values, and has removed the three that these have replaced.
    assert_eq!(it.entries()[1], 8 - 3);
}
