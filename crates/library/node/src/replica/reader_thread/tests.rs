//! When the files are read. The tests of the executor's thread show what a round does.

use super::*;

const HOUR: Duration = Duration::from_secs(60 * 60);

#[test]
fn a_replica_that_restarts_daily_reads_its_files_an_hour_after_each_start() {
    let pauses: Vec<_> = pauses(InspectionOptions::default().interval).take(3).collect();
    assert_eq!(pauses, [HOUR, 24 * HOUR, 24 * HOUR]);
}

#[test]
fn a_shorter_interval_also_comes_before_the_first_round() {
    assert!(pauses(HOUR / 2).take(3).eq([HOUR / 2; 3]));
}
