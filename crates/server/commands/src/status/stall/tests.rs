//! When the answers of replicas show a standstill.
#![allow(clippy::unwrap_used)]

use super::*;
use synod_kernel::Faults;

/// The seconds of standstill after these rounds, which are a second apart.
fn seconds_after(rounds: &[&[(u16, u64)]]) -> u64 {
    let begun = Instant::now();
    let mut standstills = Standstills::default();
    for (second, round) in (0..).zip(rounds) {
        let waiting = round.iter().map(|(replica, executed)| (ReplicaId::new(*replica), *executed));
        standstills.observe(waiting, begun + Duration::from_secs(second));
    }
    standstills.duration(&Membership::new(4, Faults::Byzantine(1)).unwrap()).as_secs()
}

#[test]
fn one_replica_can_neither_feign_nor_hide_a_standstill() {
    assert_eq!(seconds_after(&[&[(0, 5)], &[(0, 5)], &[(0, 5)]]), 0);
    assert_eq!(seconds_after(&[&[(0, 1), (1, 5), (2, 7)], &[(0, 2), (1, 5), (2, 7)], &[(1, 5), (2, 7)]]), 2);
}

#[test]
fn an_execution_or_an_empty_queue_ends_a_standstill() {
    assert_eq!(seconds_after(&[&[(1, 5), (2, 5)], &[(1, 5), (2, 5)], &[(1, 6), (2, 6)]]), 0);
    assert_eq!(seconds_after(&[&[(1, 5), (2, 5)], &[], &[(1, 5), (2, 5)]]), 0);
}
