//! Collections share a space without touching each other, and keep the order of their keys.
#![allow(clippy::unwrap_used)]

use super::*;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use synod_state::map::MerkleMap;

const WORDS: Map<String, u64> = Map::new("words");
const NUMBERS: Map<u64, String> = Map::new("word");
const BYTES: Map<Vec<u8>, ()> = Map::new("words\u{1}");
const LAST: Item<(u8, String)> = Item::new("last");
const TOTAL: Counter = Counter::new("total");

#[test]
fn each_collection_has_its_own_keys() {
    let mut map = MerkleMap::new();
    let mut space = Space::in_map(&mut map);
    for word in ["b", "", "aa", "a", "s"] {
        WORDS.insert(&mut space, word, &(word.len() as u64));
        BYTES.insert(&mut space, word.as_bytes(), &());
    }
    for number in [256, 1, u64::MAX, 0] {
        NUMBERS.insert(&mut space, &number, &number.to_string());
    }
    let words: Vec<_> = WORDS.iter(&space).collect();
    let expected = [("", 0), ("a", 1), ("aa", 2), ("b", 1), ("s", 1)].map(|(word, size)| (word.to_owned(), size));
    assert_eq!(words, expected);
    assert_eq!(WORDS.iter_from(&space, "aa").collect::<Vec<_>>(), expected[2..]);
    assert_eq!(NUMBERS.iter(&space).map(|(number, _)| number).collect::<Vec<_>>(), [0, 1, 256, u64::MAX]);
    assert_eq!(BYTES.iter(&space).count(), 5);

    assert_eq!((WORDS.remove(&mut space, "aa"), WORDS.remove(&mut space, "aa")), (Some(2), None));
    assert_eq!((WORDS.get(&space, "aa"), WORDS.get(&space, "b")), (None, Some(1)));
    assert!(BYTES.contains(&space, &b"aa"[..]) && !WORDS.contains(&space, "aa"));
}

#[test]
fn single_values_and_counters_start_empty() {
    let mut map = MerkleMap::new();
    let mut space = Space::in_map(&mut map);
    assert_eq!((LAST.get(&space), TOTAL.get(&space)), (None, 0));
    LAST.set(&mut space, &(1, "one".to_owned()));
    assert_eq!(LAST.get(&space), Some((1, "one".to_owned())));
    assert_eq!([TOTAL.next(&mut space), TOTAL.add(&mut space, 5), TOTAL.get(&space)], [1, 6, 6]);
}

#[test]
#[should_panic(expected = "`words` holds something of another type")]
fn a_value_of_another_type_is_a_defect_of_the_service() {
    const OTHER: Map<String, Vec<String>> = Map::new("words");
    let mut map = MerkleMap::new();
    let mut space = Space::in_map(&mut map);
    WORDS.insert(&mut space, "a", &7);
    OTHER.get(&space, "a");
}

#[test]
fn tuples_and_signed_numbers_keep_their_order_in_ranges_from_both_ends() {
    const PAIRS: Map<(Vec<u8>, i16, String), ()> = Map::new("pairs");
    let firsts: [&[u8]; 7] = [b"", b"\0", b"\0\0", b"\0\x01", b"\x01", b"a", b"a\xff"];
    let keys = firsts.iter().flat_map(|first| [-256, -1, 0, 256].map(|number| (first.to_vec(), number)));
    let keys: Vec<_> =
        keys.flat_map(|(first, number)| ["", "x"].map(|last| (first.clone(), number, last.to_owned()))).collect();
    let mut map = MerkleMap::new();
    let mut space = Space::in_map(&mut map);
    // The neighbours must stay out of every range.
    [Item::new("pair"), Item::new("pairs\u{1}")].iter().for_each(|item| item.set(&mut space, &()));
    keys.iter().step_by(3).for_each(|key| PAIRS.insert(&mut space, key, &()));
    let model: BTreeMap<_, _> = keys.iter().step_by(3).map(|key| (key.clone(), ())).collect();
    let owned = |(key, ()): (&(Vec<u8>, i16, String), &())| (key.clone(), ());

    assert!(PAIRS.iter(&space).rev().eq(model.iter().rev().map(owned)));
    for (at, from) in keys.iter().enumerate() {
        for to in &keys[at + 1..] {
            for range in [(Bound::Included(from), Bound::Excluded(to)), (Bound::Excluded(from), Bound::Included(to))] {
                let (mut found, mut expected) = (PAIRS.range(&space, range), model.range(range).map(owned));
                for _ in 0..model.len() {
                    assert_eq!((found.next_back(), found.next()), (expected.next_back(), expected.next()));
                }
            }
        }
        assert!(PAIRS.under(&space, &from.0[..]).eq(model.iter().map(owned).filter(|(key, ())| key.0 == from.0)));
    }
    assert_eq!(
        PAIRS.range(&space, &keys[9]..&keys[0]).count() + PAIRS.range(&space, &keys[9]..&keys[0]).rev().count(),
        0
    );
    PAIRS.clear(&mut space);
    assert_eq!(map.len(), 2);
}

#[test]
fn a_cluster_of_an_earlier_release_goes_on_storing_values_that_cannot_be_decoded() {
    #[derive(Serialize, serde::Deserialize)]
    #[serde(untagged)]
    enum Untagged {
        Number(u8),
    }
    let mut map = MerkleMap::new();
    let mut space = Space::in_map(&mut map);
    space.0.set_past(synod_state::Past { stores_any_value: true, ..Default::default() });
    Item::new("audit").set(&mut space, &Untagged::Number(1));
    assert_eq!(map.len(), 1);
}

#[test]
fn pages_and_a_visit_cover_a_map_once_while_its_entries_are_removed() {
    let mut map = MerkleMap::new();
    let mut space = Space::in_map(&mut map);
    (0..250).for_each(|number| NUMBERS.insert(&mut space, &number, &String::new()));
    let first = NUMBERS.page(&space, None, 249);
    assert_eq!((first.entries.len(), first.next), (249, Some(249)));
    assert_eq!(NUMBERS.page(&space, first.next.as_ref(), 0), Page { entries: vec![(249, String::new())], next: None });
    let mut visited = Vec::new();
    NUMBERS.for_each(&mut space, |space, number, _| {
        NUMBERS.remove(space, &number);
        visited.push(number);
    });
    assert!(visited.into_iter().eq(0..250) && NUMBERS.iter(&space).next().is_none());
}

#[test]
fn a_visit_has_one_value_in_memory_at_a_time() {
    static DECODED: AtomicU64 = AtomicU64::new(0);
    #[derive(serde::Serialize, serde::Deserialize)]
    #[serde(from = "String")]
    struct Counted(String);
    impl From<String> for Counted {
        fn from(text: String) -> Self {
            DECODED.fetch_add(1, Relaxed);
            Self(text)
        }
    }
    let mut map = MerkleMap::new();
    let mut space = Space::in_map(&mut map);
    (0..10).for_each(|number| NUMBERS.insert(&mut space, &number, &String::new()));
    Map::<u64, Counted>::new("word").for_each(&mut space, |_, number, _| assert_eq!(DECODED.load(Relaxed), number + 1));
    assert_eq!(DECODED.load(Relaxed), 10);
}

#[test]
fn an_iterator_over_another_type_names_the_line_of_the_service() {
    let mut map = MerkleMap::new();
    let mut space = Space::in_map(&mut map);
    WORDS.insert(&mut space, "a", &300);
    let read = std::panic::AssertUnwindSafe(|| Map::<String, bool>::new("words").iter(&space).count());
    let message = std::panic::catch_unwind(read).unwrap_err().downcast::<String>().unwrap();
    assert!(message.contains(file!()), "{message}");
}

#[test]
fn a_caller_is_parsed_from_all_its_digits_and_keeps_its_encodings() {
    let caller = crate::Caller([7; 32]);
    assert_eq!(format!("{caller:#}").parse(), Ok(caller));
    assert!(caller.to_string().parse::<crate::Caller>().is_err());
    assert_eq!(encode(&caller).unwrap(), [7; 32][..]);
    assert_eq!(serde_json::to_value(caller).unwrap(), serde_json::json!(vec![7; 32]));
}
