//! A spool returns all its items, and holds few of them in memory.
#![allow(clippy::unwrap_used)]

use super::*;

#[test]
fn items_beyond_the_memory_come_back_in_order_as_often_as_they_are_read() {
    let (mut spool, item) = (Spool::default(), |number: u8| vec![number; usize::from(number) << 15]);
    let lengths = |spool: &Spool| serde_json::to_string_pretty(&spool.listed(|item| Some(item.len()))).unwrap();
    assert_eq!(lengths(&spool), "[]");
    (0..30).for_each(|number| spool.push(&item(number)).unwrap());
    assert!(spool.held.len() < HELD_BYTES_MAX + item(30).len());
    assert!(spool.items().map(Result::unwrap).eq((0..30).map(item)));
    assert!(serde_json::from_str::<Vec<usize>>(&lengths(&spool)).unwrap().into_iter().eq((0..30).map(|it| it << 15)));
}
