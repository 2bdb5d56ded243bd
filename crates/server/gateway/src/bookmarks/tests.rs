//! Which request may go on at a bookmark, and for how long.

use super::*;
use crate::tests::store::user;
use synod_etcd::{KeyValue, SortOrder, SortTarget};
use tokio::time::advance;

const PRESENT: Revision = Revision::new(9);

/// The request for the first key of a long list.
fn first_page(revision: Revision) -> RangeRequest {
    let range = KeyRange { key: "a".into(), range_end: "z".into() };
    RangeRequest { range, limit: 1, revision, ..RangeRequest::default() }
}

fn second_page(revision: Revision) -> RangeRequest {
    RangeRequest { range: KeyRange { key: "a\0".into(), range_end: "z".into() }, ..first_page(revision) }
}

/// The answer to the first request. It has the revision of the store, whichever revision was read.
fn page() -> RangeResponse {
    let kvs = vec![KeyValue { key: "a".into(), ..KeyValue::default() }];
    RangeResponse { revision: PRESENT, kvs, more: true, count: 2 * MAX_VISITED as u64, next: None }
}

fn goes_on(first: &RangeRequest, second: &RangeRequest) -> bool {
    let bookmarks = Bookmarks::default();
    bookmarks.note(None, first, &page());
    bookmarks.take(None, second).is_some()
}

#[test]
fn a_bookmark_has_the_revision_that_was_read_and_not_that_of_the_store() {
    let old = Revision::new(5);
    assert!(goes_on(&first_page(Revision::default()), &second_page(PRESENT)));
    assert!(goes_on(&first_page(old), &second_page(old)));
    assert!(!goes_on(&first_page(old), &second_page(PRESENT)));
}

#[test]
fn a_bookmark_is_only_for_the_rest_of_its_own_range() {
    for (key, range_end) in [("a\0", "y"), ("b", "z")] {
        let range = KeyRange { key: key.into(), range_end: range_end.into() };
        assert!(!goes_on(&first_page(PRESENT), &RangeRequest { range, ..second_page(PRESENT) }), "{key} {range_end}");
    }
}

#[test]
fn a_list_that_leaves_keys_out_or_has_another_order_neither_makes_a_bookmark_nor_takes_one() {
    let changes: [fn(RangeRequest) -> RangeRequest; 7] = [
        |request| RangeRequest { min_mod_revision: PRESENT, ..request },
        |request| RangeRequest { max_mod_revision: PRESENT, ..request },
        |request| RangeRequest { min_create_revision: PRESENT, ..request },
        |request| RangeRequest { max_create_revision: PRESENT, ..request },
        |request| RangeRequest { sort_order: SortOrder::Descend, ..request },
        |request| RangeRequest { sort_target: SortTarget::Mod, ..request },
        |request| RangeRequest { count_only: true, ..request },
    ];
    for change in changes {
        let first = change(first_page(PRESENT));
        assert!(!goes_on(&first, &second_page(PRESENT)), "{first:?}");
        let second = change(second_page(PRESENT));
        assert!(!goes_on(&first_page(PRESENT), &second), "{second:?}");
    }
}

#[test]
fn only_the_caller_who_was_told_a_count_is_told_it_again() {
    let bookmarks = Bookmarks::default();
    bookmarks.note(Some(&user("root")), &first_page(PRESENT), &page());
    assert!(bookmarks.take(Some(&user("ann")), &second_page(PRESENT)).is_none());
    assert!(bookmarks.take(Some(&user("root")), &second_page(PRESENT)).is_some());
}

#[tokio::test(start_paused = true)]
async fn bookmarks_are_bounded_in_number_and_in_age() {
    let bookmarks = Bookmarks::default();
    for revision in (1..).take(BOOKMARKS_MAX + 1) {
        bookmarks.note(None, &first_page(Revision::new(revision)), &page());
    }
    let is_kept = |revision| bookmarks.take(None, &second_page(Revision::new(revision))).is_some();
    assert!(!is_kept(1));
    assert!(is_kept(2));
    advance(LIFETIME).await;
    assert!(!is_kept(3));
}
