//! When a long command tells its progress.

use super::*;

#[test]
fn a_person_gets_a_line_for_each_pause_and_a_script_gets_none() {
    let begun = Instant::now();
    let turns = |due| {
        let mut lines = ProgressLines { due };
        (0..7).filter(|second| lines.take_turn(begun + Duration::from_secs(*second))).collect::<Vec<_>>()
    };
    assert_eq!(turns(Some(begun + APART)), [2, 4, 6]);
    assert!(turns(None).is_empty());
}
