//! A stream that is too far ahead ends, and its call never goes on after a gap.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::memory::{Account, Shared};

#[test]
fn the_pieces_of_one_call_are_bounded_although_there_is_memory_and_nothing_follows_their_loss() {
    let charge = Account::new(Shared::new(1 << 30)).begin_call().unwrap();
    let mut queue = Queue { pieces: VecDeque::new(), end: None, reader: None, charge };
    for _ in 0..PIECES_MAX {
        queue.add(&[7; PIECE_BYTES]);
    }
    assert!(queue.end.is_none());

    queue.add(b"too much");
    queue.add(b"after the gap");
    queue.finish();
    assert!(queue.pieces.is_empty());
    assert!(matches!(queue.end, Some(Err(_))));
}
