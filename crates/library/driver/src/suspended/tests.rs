//! How much a suspended client gets ordered.

use super::*;
use synod_kernel::ReplicaId;

const THIEF: ClientId = ClientId::new([1; 32]);
const OTHER: ClientId = ClientId::new([2; 32]);

#[test]
fn a_flood_gets_ten_requests_a_second_and_takes_none_from_another_client() {
    let mut rate = SuspendedRate::default();
    let times = (0..=10_000).map(Duration::from_millis);
    let taken = times.filter(|now| rate.takes(Address::Client(THIEF), THIEF, 100, *now)).count();
    assert_eq!(taken, 10 + 100);
    assert!(rate.takes(Address::Client(OTHER), OTHER, 100, Duration::from_secs(10)));
}

#[test]
fn a_large_or_relayed_request_is_taken_only_from_a_replica() {
    let takes = |sender, bytes| SuspendedRate::default().takes(sender, THIEF, bytes, Duration::ZERO);
    assert!(takes(Address::Client(THIEF), 2048));
    assert!(!takes(Address::Client(THIEF), 2049));
    assert!(!takes(Address::Client(OTHER), 100));
    assert!(takes(Address::Replica(ReplicaId::new(1)), 2049));
}
