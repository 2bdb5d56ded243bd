//! Streams number their events, stay bounded, and tell followers what they have missed.

use super::*;
use crate::Past;
use crate::map::MerkleMap;

const NEWS: Stream<'_> = Stream("news");

fn events(page: &[&'static str]) -> Page {
    Page::Events(page.iter().map(|event| Bytes::from(*event)).collect())
}

#[test]
fn a_follower_gets_the_next_events_or_the_reason_why_not() {
    let mut map = MerkleMap::new();
    let space = &mut Space::new(&mut map);
    assert_eq!(NEWS.page(space, 0, 100), events(&[]));
    assert_eq!(["a", "b", "c", "d"].map(|event| NEWS.emit(space, event.as_bytes(), 3)), [1, 2, 3, 4]);
    assert_eq!(Stream("new").emit(space, b"other", 3), 1);
    assert_eq!(NEWS.page(space, 1, 100), events(&["b", "c", "d"]));
    assert_eq!(NEWS.page(space, 1, 10), events(&["b", "c"]));
    assert_eq!(NEWS.page(space, 1, 0), events(&["b"]));
    assert_eq!(NEWS.page(space, 4, 100), events(&[]));
    assert_eq!(NEWS.page(space, 0, 100), Page::Dropped(1));
    assert_eq!(NEWS.page(space, u64::MAX, 100), Page::Ahead(4));
}

#[test]
fn large_events_are_dropped_by_their_bytes() {
    let mut map = MerkleMap::new();
    let (space, event) = (&mut Space::new(&mut map), vec![0; 2 << 20]);
    assert_eq!((0..40).map(|_| NEWS.emit(space, &event, 1000)).last(), Some(40));
    assert_eq!(NEWS.page(space, 0, 100), Page::Dropped(8));
    assert_eq!(map.len(), 32 + 1);
}

#[test]
fn after_a_restore_every_follower_has_missed_events() {
    let mut map = MerkleMap::new();
    let space = &mut Space::new(&mut map);
    assert_eq!((0..256).map(|_| NEWS.emit(space, &[0; 24], 1000)).last(), Some(256));
    space.set_past(Past { restored_at: 1256, ..Past::default() });
    assert_eq!(Stream("first used after the backup").page(space, 5, 100), Page::Dropped(1256));
    assert_eq!([0, 256, 300].map(|after| NEWS.page(space, after, 100)), [const { Page::Dropped(1256) }; 3]);
    assert_eq!(NEWS.emit(space, b"new", 1000), 1257);
    assert_eq!(map.len(), 2);
}
