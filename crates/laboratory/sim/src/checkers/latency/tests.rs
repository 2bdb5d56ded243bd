//! How long a request may wait in one view.

use super::*;
use crate::checkers::fixture::replica;
use synod_kernel::{ClientId, RequestId, SessionId};

fn waiting(id: u64) -> BTreeSet<RequestKey> {
    BTreeSet::from([RequestKey { client: ClientId::new([1; 32]), session: SessionId::new(1), id: RequestId::new(id) }])
}

/// Whether it is wrong that this request waits in this view at this time, if request 1 waited in view 0 at time 0.
fn is_late(id: u64, view: u64, now: u64) -> bool {
    let mut checker = Latency::default();
    checker.armed(replica(1), 100);
    assert_eq!(checker.seen(View::new(0), &waiting(1), 0, 7), Ok(()));
    checker.seen(View::new(view), &waiting(id), now, 7).is_err()
}

#[test]
fn a_request_waits_for_twelve_timers_at_most() {
    assert!(!is_late(1, 0, 1207));
    assert!(is_late(1, 0, 1208));
}

#[test]
fn the_time_begins_anew_for_another_request_and_in_another_view() {
    assert!(!is_late(2, 0, 5000));
    assert!(!is_late(1, 1, 5000));
}
