//! A running watch can go on within the retention, whatever is compacted.

use crate::cluster::{Cluster, HONEST, RETENTION, text};
use bytes::Bytes;
use synod_etcd::history::HistoryRequest;
use synod_etcd::{Answer, EventsRequest, KeyRange, Operation, Position, Revision};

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
