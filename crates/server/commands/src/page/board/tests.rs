//! The history is bounded.
#![allow(clippy::unwrap_used)]

use super::{Board, HISTORY_MAX, Sample, Source};
use serde_json::json;

#[test]
fn the_oldest_sample_makes_room_for_the_newest() {
    let board = Board::new().unwrap();
    (0..HISTORY_MAX).for_each(|_| board.record(Sample::default()));
    let secret = format!("{:x}", board.secret);
    let before = board.report(&secret);
    board.record(Sample { overview: json!("newest"), ..Sample::default() });
    let after = board.report(&secret);
    assert_eq!(after["overview"], "newest");
    assert_eq!(after["history"].as_array().unwrap()[..HISTORY_MAX - 1], before["history"].as_array().unwrap()[1..]);
    assert!(after["history"][HISTORY_MAX].is_null());
}
