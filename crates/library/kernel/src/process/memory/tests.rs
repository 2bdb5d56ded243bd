//! The note that a replica has forgotten something lasts exactly as long as it is needed.

use super::{Memory, MemoryNote};

#[test]
fn the_note_outlives_what_the_log_does_not_hold_yet() {
    let mut note = MemoryNote::new(Memory::Kept);
    note.admitted(false, 3);
    assert!(!note.must_write(false) && !note.is_over(9), "nothing was forgotten");

    assert!(note.must_write(true), "it is written once");
    assert!(!note.must_write(true));
    assert_eq!(note.memory(), Memory::Lost);
    note.admitted(true, 5);
    assert!(!note.is_over(5), "it still does not know");

    note.admitted(false, 7);
    note.admitted(false, 8);
    assert!(!note.is_over(6), "the log does not hold what it has learned");
    assert!(note.is_over(7));
    assert_eq!(note.memory(), Memory::Kept);
    assert!(!note.is_over(8));
}
