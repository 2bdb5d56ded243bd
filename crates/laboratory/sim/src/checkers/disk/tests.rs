//! Logs and folders that grow.
#![allow(clippy::unwrap_used)]

use super::Disks;
use crate::checkers::Rule;
use crate::checkers::fixture::replica;

#[test]
fn a_log_that_is_never_written_anew_is_flagged() {
    let mut disks = Disks::new(2);
    (0..10).for_each(|_| disks.written(replica(1), 8));
    disks.weigh(replica(1), 80).unwrap();
    disks.weigh(replica(0), 0).unwrap();
    disks.replaced(replica(1), 8);
    disks.weigh(replica(1), 8).unwrap();
    (0..10).for_each(|_| disks.written(replica(1), 8));
    let violation = disks.weigh(replica(1), 80).unwrap_err();
    assert_eq!(violation.rule, Rule::BoundedDisk);
    assert!(violation.sentence.contains("88 bytes") && violation.sentence.contains("at most 80"), "{violation}");
}

#[test]
fn files_that_nothing_needs_are_violations() {
    let mut disks = Disks::new(1);
    disks.recovered(replica(0), 2, 16);
    disks.written(replica(0), 8);
    disks.count(replica(0), 8, 5).unwrap();
    disks.replaced(replica(0), 8);
    disks.count(replica(0), 5, 5).unwrap();
    let violation = disks.count(replica(0), 6, 5).unwrap_err();
    assert_eq!(violation.rule, Rule::BoundedDisk);
    assert!(violation.sentence.contains("6 files") && violation.sentence.contains("at most 5"), "{violation}");
}

#[test]
fn a_restart_allows_more_files_only_to_the_replica_that_has_restarted() {
    let mut disks = Disks::new(2);
    [0, 1, 1].into_iter().for_each(|at| disks.recovered(replica(at), 0, 0));
    disks.count(replica(0), 6, 5).unwrap_err();
    disks.count(replica(1), 37, 5).unwrap();
    disks.count(replica(1), 38, 5).unwrap_err();
}
