//! Processes that come back, and those that do not.
#![allow(clippy::unwrap_used)]

use super::*;
use synod_kernel::Faults;

fn twins() -> Twins {
    Twins::new(&Membership::new(4, Faults::Byzantine(1)).unwrap())
}

#[test]
fn who_restarts_is_no_twin_and_who_comes_back_is_one() {
    let (twins, now, peer) = (twins(), Instant::now(), ReplicaId::new(2));
    for process in [1, 1, 2, 2, 3] {
        assert!(!twins.meet(peer, process, now), "{process} is new, or has only lost its connection");
    }
    assert!(!twins.meet(ReplicaId::new(3), 1, now), "of another replica");
    assert!(twins.meet(peer, 2, now));
    assert!(twins.meet(peer, 3, now));
    assert!(!twins.meet(peer, 3, now));
    // So many processes are forgotten again.
    for process in 10..1000 {
        assert!(!twins.meet(peer, process, now));
    }
    assert_eq!(twins.state().processes[&peer].len(), PROCESSES_MAX);
}

#[test]
fn one_replica_alone_is_not_believed_and_nobody_for_ever() {
    let (twins, now) = (twins(), Instant::now());
    for _ in 0..3 {
        twins.hear(ReplicaId::new(1), now);
        assert!(!twins.is_known(now));
    }
    twins.hear(ReplicaId::new(2), now + REMEMBERED / 2);
    assert!(twins.is_known(now + REMEMBERED / 2));
    assert!(!twins.is_known(now + REMEMBERED), "what the first has said is old");
}
