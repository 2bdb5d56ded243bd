//! Replicas are near while each of them answers quickly now and then.
#![allow(clippy::unwrap_used)]

use super::*;
use synod_kernel::Faults;

#[test]
fn replicas_are_near_from_a_quick_answer_of_each_until_one_has_been_slow_for_long() {
    let (distance, members) = (Distance::default(), Membership::new(4, Faults::Byzantine(1)).unwrap());
    for replica in members.replicas() {
        assert!(!distance.are_near(&members));
        distance.note(replica, NEAR / 2);
    }
    for _ in 0..REMEMBERED {
        assert!(distance.are_near(&members));
        distance.note(ReplicaId::new(2), NEAR);
    }
    assert!(!distance.are_near(&members));
}
