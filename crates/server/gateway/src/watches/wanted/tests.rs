//! The ranges that cover several watches.

use super::{around, includes};
use bytes::Bytes;
use synod_etcd::KeyRange;

fn range(key: &'static str, range_end: &'static str) -> KeyRange {
    KeyRange { key: key.into(), range_end: range_end.into() }
}

#[test]
fn the_range_around_two_is_their_longest_common_prefix() {
    assert_eq!(around(&range("/app/17", ""), &range("/app/23", "")), range("/app/", "/app0"));
    assert_eq!(around(&range("/app/a/", "/app/a0"), &range("/app/", "/app0")), range("/app/", "/app0"));
    assert_eq!(around(&range("/app/a", "/c"), &range("/app/", "")), range("/", "0"));
    assert_eq!(around(&range("a", ""), &range("b", "")), range("\0", "\0"));
}

#[test]
fn no_key_of_two_ranges_is_outside_the_range_around_them() {
    let bytes = [0, 1, 2, u8::MAX];
    let short = bytes.map(|byte| vec![byte]);
    let long = bytes.iter().flat_map(|first| bytes.map(|second| vec![*first, second]));
    let keys: Vec<Bytes> = short.into_iter().chain(long).map(Bytes::from).collect();
    let mut ranges = Vec::new();
    for key in &keys {
        ranges.push(KeyRange::one(key.clone()));
        ranges.extend(keys.iter().map(|end| KeyRange { key: key.clone(), range_end: end.clone() }));
    }
    ranges.retain(|range| !range.is_inverted());

    for one in &ranges {
        for other in &ranges {
            let both = around(one, other);
            assert!(includes(&both, one) && includes(&both, other), "{one:?} {other:?}");
            for key in keys.iter().filter(|key| one.contains(key) || other.contains(key)) {
                assert!(both.contains(key), "{key:?} of {one:?} or {other:?}");
            }
        }
    }
}
