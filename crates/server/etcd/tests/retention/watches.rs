//! A running watch can go on within the retention, whatever is compacted.

use crate::cluster::{Cluster, HONEST, RETENTION, THIEF, text};
use crate::governed::id;
use bytes::Bytes;
use synod_etcd::history::HistoryRequest;
use synod_etcd::{Answer, Error, EventsRequest, KeyRange, Operation, Position, RangeRequest, Revision};
use synod_governance::{Action, Rights};

/// A store whose key has had three values and is compacted, and the revision of the first value.
fn compacted() -> (Cluster, i64) {
    let mut it = Cluster::of_edition();
    for value in ["1", "2", "3"] {
        assert!(it.put(HONEST, "key", value));
    }
    let last = it.revision();
    assert!(matches!(it.run(HONEST, Operation::Compact { revision: Revision::new(last) }), Answer::Compact { .. }));
    it.run(HONEST, Operation::Sweep);
    (it, last - 2)
}

/// Each value from a revision on, with the value before it. `None` if they are refused as compacted.
fn retained(it: &mut Cluster, from: i64) -> Option<Vec<(Bytes, Option<Bytes>)>> {
    let from = Position::first(Revision::new(from));
    let request = EventsRequest { range: KeyRange::one(text("key")), from, prev_kv: true };
    let Answer::Events(response) = it.run(HONEST, Operation::RetainedEvents(request)) else { return None };
    Some(response.events.into_iter().map(|event| (event.kv.value, event.prev_kv.map(|kv| kv.value))).collect())
}

#[test]
fn compacted_events_can_be_read_until_they_expire() {
    let (mut it, first) = compacted();
    it.pass(RETENTION / 2);
    let all = vec![(text("1"), None), (text("2"), Some(text("1"))), (text("3"), Some(text("2")))];
    assert_eq!(retained(&mut it, first), Some(all));
    it.pass(2 * RETENTION);
    assert_eq!(retained(&mut it, first), None);
}

#[test]
fn an_erased_value_is_not_shown_as_an_empty_one() {
    let (mut it, first) = compacted();
    it.order(HistoryRequest::Erase { key: text("key"), revision: Revision::new(first) });
    assert_eq!(retained(&mut it, first), None);
    assert_eq!(retained(&mut it, first + 1), Some(vec![(text("2"), None), (text("3"), Some(text("2")))]));
}

#[test]
fn the_erasure_of_an_older_value_does_not_uncover_a_newer_one_for_watches_or_held_ranges() {
    let (mut it, first) = compacted();
    let second = Revision::new(first + 1);
    let held =
        Operation::HeldRange(RangeRequest { range: KeyRange::one("key"), revision: second, ..Default::default() });
    assert!(matches!(it.run(HONEST, held.clone()), Answer::Range(found) if found.kvs[0].value == "2"));
    for revision in [second, Revision::new(first)] {
        it.order(HistoryRequest::Erase { key: text("key"), revision });
        assert_eq!(it.run(HONEST, held.clone()), Answer::Refused(Error::Compacted));
        assert_eq!(retained(&mut it, first + 1), None);
        assert_eq!(retained(&mut it, first + 2), Some(vec![(text("3"), None)]));
    }
}

#[test]
fn retained_events_pass_over_the_keys_that_the_client_may_not_read() {
    let (mut it, first) = compacted();
    it.put(HONEST, "own", "value");
    let rights = Rights { read: vec![text("own")], write: vec![text("key")], ..Rights::default() };
    it.decide(Action::Grant { client: id(THIEF), rights });
    let range = KeyRange { key: text("a"), range_end: text("z") };
    let request = EventsRequest { range, from: Position::first(Revision::new(first)), prev_kv: true };
    let answer = it.run(THIEF, Operation::RetainedEvents(request));
    let Answer::ReadableEvents { response, .. } = answer else { panic!("{answer:?}") };
    assert_eq!(Vec::from_iter(response.events.iter().map(|event| &event.kv.key)), ["own"]);
}
