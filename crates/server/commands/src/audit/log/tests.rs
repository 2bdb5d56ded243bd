//! Where a search goes on after a timeout.
#![allow(clippy::unwrap_used)]

use super::*;

#[test]
fn a_search_goes_on_at_the_last_row_that_it_has_shown() {
    let mut listing = Listing::new(Names::default(), 2, true, 1);
    for revision in [9, 7, 5] {
        let phrase = String::new();
        let row = Row { revision, time_ms: None, author: [0; 32], user: None, phrase, fields: Value::Null, keys: None };
        listing.add(row).unwrap();
    }
    let timeout = Failure::new(Cause::Unreachable, "nothing was done");
    let failure = listing.break_off(timeout, &Filter::ALL, None).unwrap_err();
    assert_eq!(failure.cause(), Cause::Unreachable);
    assert!(failure.message().unwrap().ends_with("--until 7"), "{failure:?}");
}
