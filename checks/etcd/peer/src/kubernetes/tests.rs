//! What the load demands of the watchers.

use super::*;

/// The verdict on the second watcher of a resource whose updates were acknowledged out of order.
fn difference(seen: &[i64]) -> Option<String> {
    let mut book = Book::new(2);
    (book.written[3], book.seen[3], book.seen[RESOURCES + 3]) = (vec![7, 5, 9], vec![5, 7, 9], seen.to_vec());
    book.difference()
}

#[test]
fn a_watcher_must_have_each_event_once_and_in_order() {
    assert_eq!(difference(&[5, 7, 9]), None);
    for seen in [&[][..], &[7, 9], &[5, 9], &[5, 7], &[7, 5, 9], &[5, 5, 7, 9], &[5, 7, 9, 9]] {
        assert!(difference(seen).is_some_and(|said| said.starts_with("watcher 28 ")), "{seen:?}");
    }
}

#[test]
fn a_compaction_waits_for_the_slowest_watcher() {
    let mut book = Book::new(1);
    book.seen[1..].fill(vec![2, 9]);
    assert_eq!(book.reached(), 0);
    book.seen[0].push(4);
    assert_eq!(book.reached(), 4);
}
