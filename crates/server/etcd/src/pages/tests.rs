//! A list of keys is sorted by its values in passes, whose memory is bounded.
#![allow(clippy::unwrap_used)]

use super::*;
use alloc::format;

const PARTS_BYTES: usize = 4000;
const KEYS: usize = 100;

/// Reads a list of keys with these values from a store that looks at seven keys for each piece. Checks its order and
/// its memory, and returns how many values were read.
fn list(value: impl Fn(usize) -> String, sort_order: SortOrder, limit: u64) -> usize {
    let kv = |key| KeyValue { key: format!("k{key:02}").into(), value: value(key).into(), ..KeyValue::default() };
    let (store, mut read): (Vec<KeyValue>, _) = ((0..KEYS).map(kv).collect(), 0);
    let mut ask = |request: &RangeRequest| {
        let mut found = store.iter().filter(|kv| request.range.contains(&kv.key));
        let mut page = Page::new(request, usize::MAX);
        let count = found.by_ref().take(7).map(|kv| page.offer(kv.clone(), None)).count();
        read += count;
        let ((kvs, more), next) = (page.finish(), found.next().map(|kv| kv.key.clone()));
        RangeResponse { revision: Revision::new(9), kvs, more, count: count as u64, next }
    };
    let (range, sort_target) = (KeyRange { key: "k".into(), range_end: "l".into() }, SortTarget::Value);
    let request = RangeRequest { range, limit, sort_order, sort_target, keys_only: true, ..RangeRequest::default() };
    let mut pieces = Pieces::within(&request, ask(&request.first()), PARTS_BYTES);
    while let Some(rest) = pieces.rest() {
        assert_eq!(rest.revision, Revision::new(9));
        pieces.add(ask(&rest));
        let (keys, bytes) = pieces.size();
        assert!(bytes <= PARTS_BYTES + 100 * keys, "{bytes} bytes for {keys} keys");
    }
    let (answer, mut expected) = (pieces.finish(), store.clone());
    expected.sort_by(|one, other| sort_order.applied_to(one.value.cmp(&other.value)));
    expected.truncate(request.keys_max());
    expected.iter_mut().for_each(|kv| kv.value = Bytes::new());
    assert_eq!((answer.more, answer.count), (expected.len() < KEYS, KEYS as u64));
    assert_eq!(answer.kvs, expected, "{sort_order:?}, {limit}");
    read
}

#[test]
fn keys_are_in_the_order_of_their_whole_values() {
    // Values differ at any place or not at all, and some begin with a whole other value.
    let value = |key: usize| match key % 4 {
        0 => "x".repeat(key * 11 % 70),
        1 => format!("{}{}{}", key % 3, "x".repeat(900), key * 7 % 10),
        2 => format!("{}{}{}", "x".repeat(key * 37 % 50 * 20), key % 7, "y".repeat(300)),
        _ => "x".repeat(1000 + key % 3),
    };
    for sort_order in [SortOrder::Ascend, SortOrder::Descend] {
        for limit in [0, 1, 2, 5, 13, 30, 49, 50, 99, 100, 101] {
            list(value, sort_order, limit);
        }
    }
}

#[test]
fn values_are_read_again_only_if_they_begin_alike_and_are_not_equal() {
    let long = "x".repeat(1000);
    assert_eq!(list(|key| format!("{}{long}", key * 37 % 41), SortOrder::Ascend, 0), KEYS);
    assert_eq!(list(|_| long.clone(), SortOrder::Ascend, 0), KEYS);
    assert_eq!(list(|key| format!("{long}{}", key * 37 % 41), SortOrder::Ascend, 0), 2 * KEYS);
}

#[test]
fn a_list_with_a_limit_keeps_few_keys_even_if_all_values_are_equal() {
    let mut passes = Passes::new(&RangeRequest { limit: 3, ..RangeRequest::default() }, PARTS_BYTES);
    for key in 0..KEYS {
        passes.offer(&KeyValue { key: format!("k{key:02}").into(), value: "v".into(), ..KeyValue::default() });
        assert!(passes.size().0 < 6);
    }
}

/// Offers a page a key whose value of 1000 bytes is still a delta.
fn offer_delta(page: &mut Page<'_>, number: u32) -> bool {
    let kv = KeyValue { key: format!("k{number}").into(), ..KeyValue::default() };
    let position = Position { revision: Revision::new(2), index: number };
    page.offer_without_value(kv, Absent { position, length: 1000 })
}

#[test]
fn a_value_that_is_not_built_yet_takes_its_room_in_a_page_until_its_key_is_dropped() {
    let all = RangeRequest::default();
    let mut page = Page::new(&all, 2500);
    assert_eq!([1, 2, 3].map(|number| offer_delta(&mut page, number)), [true, true, false]);

    let last_two = RangeRequest { limit: 2, sort_order: SortOrder::Descend, ..RangeRequest::default() };
    let mut page = Page::new(&last_two, 2500);
    assert_eq!([1, 2, 3, 4].map(|number| offer_delta(&mut page, number)), [true; 4]);
    let (kvs, more) = page.finish_with(|position| format!("v{}", position.index).into());
    assert_eq!(Vec::from_iter(kvs.iter().map(|kv| &kv.value)), ["v4", "v3"]);
    assert!(more);
}

#[test]
fn keys_that_are_too_large_or_too_many_for_one_answer_give_none_instead_of_a_part() {
    let count_of = |request: RangeRequest, kv: &KeyValue, keys| {
        request.answer_from(Revision::new(9), core::iter::repeat_n(kv, keys)).map(|answer| answer.count)
    };
    let large = KeyValue { value: alloc::vec![0; MAX_RESULT_BYTES / 2].into(), ..KeyValue::default() };
    assert_eq!(count_of(RangeRequest::default(), &large, 1), Some(1));
    assert_eq!(count_of(RangeRequest::default(), &large, 2), None);

    let counting = RangeRequest { count_only: true, ..RangeRequest::default() };
    assert_eq!(count_of(counting.clone(), &large, MAX_COUNTED), Some(MAX_COUNTED as u64));
    assert_eq!(count_of(counting, &large, MAX_COUNTED + 1), None);
}
