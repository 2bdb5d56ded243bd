//! The operations of the key-value store get its answers, byte by byte.

use super::*;
use synod_kv::{Expected, Invalid, KeyValueStore, Operation as Plain};
use synod_testkit::chooser::{Chooser, Seeded};

fn some_operation(chooser: &mut Seeded) -> Plain {
    let keys = ["a", "ab", "b", "b\0", "c", ""];
    let key = text(keys[chooser.choose("key", 24).min(5 + chooser.choose("empty", 2)) % 6]);
    let value = text(&"value".repeat(chooser.choose("value", 9)));
    match chooser.choose("operation", 7) {
        0 | 1 => Plain::Put { key, value },
        2 => Plain::Get { key },
        3 => Plain::Delete { key },
        4 => {
            let to = [None, Some("\0"), Some(""), Some("b"), Some("z")][chooser.choose("end", 5)].map(text);
            Plain::Range { from: key, to, limit: u32::try_from(chooser.choose("limit", 4)).unwrap() }
        }
        _ => {
            let expected = match chooser.choose("expected", 3) {
                0 => Expected::Absent,
                1 => Expected::Value(text("value")),
                _ => Expected::ModRevision(synod_kv::Revision::new(chooser.choose("revision", 50) as u64)),
            };
            Plain::CompareAndSwap { key, expected, value }
        }
    }
}

#[test]
fn every_history_is_answered_as_the_key_value_store_answers_it() {
    for seed in 0..30 {
        let (mut chooser, mut world, mut other) = (Seeded::new(seed), World::default(), MerkleMap::new());
        for _ in 0..400 {
            let mut operation = some_operation(&mut chooser).to_bytes();
            match chooser.choose("damage", 20) {
                0 => operation.truncate(chooser.choose("cut", operation.len())),
                1 => operation[0] = u8::try_from(chooser.choose("tag", 16)).unwrap(),
                _ => {}
            }
            let operation = Bytes::from(operation);
            let capacity = [MIN_RESULT_ROOM, 100, CAPACITY, CAPACITY][chooser.choose("room", 4)];
            let context = Context { client: ALICE, seq: Seq::new(1), index: 0, room: capacity };
            let expected = KeyValueStore.apply(&mut Space::new(&mut other), &context, &operation);
            let answer = world.raw(ALICE, capacity, &operation);
            assert_eq!(answer, expected, "seed {seed}: {:?}", Plain::parse(&operation));
        }
    }
}

#[test]
fn both_kinds_of_operations_work_on_the_same_keys() {
    let mut world = World::default();
    let put = Plain::Put { key: text("a"), value: text("1") };
    world.raw(ALICE, CAPACITY, &Bytes::from(put.to_bytes()));
    assert_eq!(world.get("a").unwrap().value, text("1"));
}

#[test]
fn what_its_clients_cannot_read_is_refused_by_name() {
    let mut world = World::default();
    world.put("a", "");
    world.put(&"b".repeat(513), "");
    world.put("c", &"v".repeat(synod_kv::MAX_VALUE_BYTES + 1));
    let mut ask = |operation: Plain| {
        synod_kv::Answer::parse(&world.raw(ALICE, CAPACITY, &Bytes::from(operation.to_bytes()))).unwrap()
    };
    let range = |from| Plain::Range { from: text(from), to: None, limit: 0 };
    let synod_kv::Answer::Range { entries, more, .. } = ask(range("a")) else { panic!("a range") };
    assert_eq!((entries.len(), more), (1, true), "it ends before the long key");
    assert_eq!(ask(range("b")), synod_kv::Answer::Invalid(Invalid::KeyTooLong { bytes: 513 }));
    let too_long = synod_kv::Answer::Invalid(Invalid::ValueTooLong { bytes: 1_048_577 });
    assert_eq!(ask(Plain::Get { key: text("c") }), too_long);
    assert_eq!(ask(Plain::CompareAndSwap { key: text("c"), expected: Expected::Absent, value: text("") }), too_long);
}
