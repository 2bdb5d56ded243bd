//! Which clock is named as wrong, and when a vote expires at once.

use super::*;

const DAY: i64 = 24 * 3600;

fn clocks(ahead_seconds: &[i64]) -> Clocks {
    let names = ["0 (alice)", "1 (bob)", "2 (carol)", "3 (dave)"].map(str::to_owned).to_vec();
    Clocks {
        ahead_seconds: (0..).map(ReplicaId::new).zip(ahead_seconds.iter().copied()).collect(),
        weak_quorum: 2,
        names,
    }
}

#[test]
fn the_clock_that_differs_from_most_is_named() {
    let warnings = |ahead_seconds: &[i64]| clocks(ahead_seconds).warnings().collect::<Vec<_>>().concat();
    assert_eq!([warnings(&[]), warnings(&[0, 60, -60, 3])], ["", ""]);
    assert!(warnings(&[0, 0, -7199, 0]).contains("replica 2 (carol) is 120 minutes behind"));
    assert!(warnings(&[0, 0, 400 * DAY]).contains("replica 2 (carol) is 400 days ahead of"));
    let own = WrongClock { replica: None, ahead_seconds: -7 * DAY };
    assert_eq!(clocks(&[7 * DAY; 4]).wrong(), [own]);
    // One replica cannot put the blame on this machine.
    assert_eq!(clocks(&[DAY]).wrong(), [WrongClock { replica: Some(0), ahead_seconds: DAY }]);
}

#[test]
fn a_vote_expires_at_once_only_if_enough_clocks_are_beyond_its_date() {
    let day = Duration::from_secs(DAY.unsigned_abs());
    assert_eq!(clocks(&[0, 0, 0, 9 * DAY]).overtaking(day), None);
    assert_eq!(clocks(&[0, -DAY, 3 * DAY, 9 * DAY]).overtaking(day).as_deref(), Some("3 days"));
    assert_eq!(clocks(&[DAY - 1; 4]).overtaking(day), None);
}
