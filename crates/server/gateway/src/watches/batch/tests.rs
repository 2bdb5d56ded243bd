//! A watch takes from a shared batch exactly what it lacks, in the order of the changes.

use super::*;

/// Each revision of a batch from 10 on writes one key, and later revisions write lesser keys.
fn batch(events: u8) -> Batch {
    let event = |number: u8| {
        let key = Bytes::from(vec![b'k', u8::MAX - number]);
        let kv = KeyValue { key, mod_revision: Revision::new(10 + i64::from(number)), ..KeyValue::default() };
        Event { kind: EventKind::Put, kv, prev_kv: None }
    };
    let revisions = Revision::new(10)..Revision::new(10 + i64::from(events));
    Batch::new(Wanted::all(keys()), revisions, (0..events).map(event).collect(), Share::default())
}

fn keys() -> KeyRange {
    KeyRange { key: "k".into(), range_end: "l".into() }
}

#[test]
fn events_come_in_their_order_from_the_revision_of_the_watch_on_with_an_index_or_without() {
    for events in [5, 100] {
        let batch = batch(events);
        let taken = batch.events_of(&keys(), Revision::new(12));
        let revisions: Vec<i64> = taken.iter().map(|event| event.kv.mod_revision.get()).collect();
        assert_eq!(revisions, Vec::from_iter(12..10 + i64::from(events)));
    }
}

#[test]
fn a_batch_serves_no_watch_that_would_miss_a_revision_a_key_or_an_earlier_value() {
    let batch = batch(5);
    let serves = |next, wanted: &Wanted| batch.serves(Revision::new(next), wanted);
    let all = Wanted::all(keys());
    assert_eq!([9, 10, 14, 15].map(|next| serves(next, &all)), [false, true, true, false]);
    assert!(!serves(10, &Wanted::all(KeyRange { range_end: "m".into(), ..keys() })));
    assert!(!serves(10, &Wanted { prev_kv: true, ..all }));
}
