//! Which requests take effect if a client numbers them as it likes.

use super::{REMEMBERED, Sessions};
use bytes::Bytes;
use synod_kernel::request::RequestKey;
use synod_kernel::{ClientId, RequestId, Seq, SessionId};

fn key(session: u64, id: u64) -> RequestKey {
    RequestKey { client: ClientId::new([7; 32]), session: SessionId::new(session), id: RequestId::new(id) }
}

/// The sessions after these requests took effect in this order.
fn after(keys: &[RequestKey]) -> Sessions {
    let mut sessions = Sessions::default();
    for (seq, key) in (1..).zip(keys) {
        assert!(sessions.admit(key), "{key:?}");
        sessions.record(key, Seq::new(seq), &[]);
    }
    sessions
}

#[test]
fn ids_take_effect_within_a_window_around_the_highest_so_far() {
    let sessions = after(&[key(1, 64), key(1, 100)]);
    for (id, takes_effect) in [(0, false), (36, false), (37, true), (164, true), (165, false), (u64::MAX, false)] {
        assert_eq!(sessions.admit(&key(1, id)), takes_effect, "{id}");
    }
    assert!(!Sessions::default().admit(&key(1, 0)), "ids count from one");
    assert!(!Sessions::default().admit(&key(0, 1)), "and so do sessions");
}

#[test]
fn older_sessions_take_effect_as_long_as_they_are_live() {
    let sessions = after(&[key(3, 1), key(5, 1)]);
    assert!(sessions.admit(&key(3, 2)) && sessions.admit(&key(6, 1)));
    assert!(!sessions.admit(&key(4, 1)), "it was never opened");
    let many: Vec<RequestKey> =
        (1..=64).chain([1, 65]).zip((1..=64).map(|_| 1).chain([2, 1])).map(|(session, id)| key(session, id)).collect();
    let sessions = after(&many);
    assert!(sessions.admit(&key(1, 3)), "it was used again");
    assert!(!sessions.admit(&key(2, 2)), "it was evicted");
}

#[test]
fn results_are_gone_only_where_there_were_many() {
    let mut sessions = after(&[key(1, 1)]);
    assert!(!sessions.may_forget(&key(1, 1)));
    sessions.record(&key(1, 2), Seq::new(2), &[Bytes::from(vec![0; REMEMBERED])]);
    assert!(sessions.may_forget(&key(1, 1)));
    assert!(sessions.may_forget(&key(9, 1)), "nothing is known of it");
}
