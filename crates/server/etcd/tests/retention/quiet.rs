//! A store that nobody has written to for longer than its retention.

use crate::cluster::{Cluster, HONEST, RETENTION, text};
use synod_etcd::{Answer, EventKind, EventsRequest, KeyRange, Operation, Position, Revision};

#[test]
fn a_watch_can_begin_at_the_current_revision_although_the_history_has_expired() {
    for last in [EventKind::Put, EventKind::Delete] {
        let mut it = Cluster::of_edition();
        assert!(it.put(HONEST, "key", "a secret"));
        assert!(match last {
            EventKind::Put => it.put(HONEST, "key", "new"),
            EventKind::Delete => it.delete(HONEST, "key"),
        });
        let revision = it.revision();
        it.pass(2 * RETENTION);
        assert_eq!(it.contents_at(revision - 1), None);
        assert_eq!(it.usage(HONEST).history.used_bytes, 0);

        let from = Position::first(Revision::new(revision));
        let request = EventsRequest { range: KeyRange::one(text("key")), from, prev_kv: true };
        let Answer::Events(response) = it.run(HONEST, Operation::Events(request)) else { panic!("{last:?}") };
        let [event] = &response.events[..] else { panic!("{response:?}") };
        assert_eq!((event.kind, event.kv.mod_revision, &event.prev_kv), (last, from.revision, &None));
    }
}
