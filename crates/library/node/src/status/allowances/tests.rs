//! A wait is reported while it lasts, in an answer that a client takes.

use super::*;
use std::time::Duration;
use synod_kernel::Encode;
use synod_state::local::MAX_LOCAL_BYTES;

#[test]
fn a_wait_on_a_handover_connection_is_reported_until_it_ends() {
    let allowances = Allowances::default();
    let peer = ReplicaId::new(2);
    let now = Instant::now();
    allowances.note_handover(peer, now + Duration::from_millis(2500));
    assert_eq!(allowances.used_up(now).allowances, [UsedUp { peer, what: Rationed::Handover, wait_seconds: 3 }]);
    assert_eq!(allowances.used_up(now + Duration::from_secs(3)).allowances, []);
}

#[test]
fn the_longest_waits_fit_into_one_answer() {
    let allowances = Allowances::default();
    let used_up = |wait_seconds| UsedUp { peer: ReplicaId::new(1), what: Rationed::State, wait_seconds };
    allowances.set_protocol((1..=500).map(used_up).collect());
    let answer = allowances.used_up(Instant::now());
    assert_eq!(answer.allowances[0], used_up(500));
    assert!(answer.to_bytes().len() <= MAX_LOCAL_BYTES);
}
