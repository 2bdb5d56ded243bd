//! What one replica can do to the time that a lease is said to have left.
#![allow(clippy::unwrap_used)]

use super::*;
use synod_kernel::Faults;

#[test]
fn a_faulty_replica_cannot_move_the_time_left_beyond_those_of_correct_replicas() {
    let members = Membership::new(4, Faults::Byzantine(1)).unwrap();
    let said = |milliseconds: u64| Bytes::from(milliseconds.to_bytes());
    for lie in [said(0), said(u64::MAX), Bytes::from_static(b"no number")] {
        for correct in [&[5000, 5100, 5200][..], &[5200, 5000]] {
            let answers = correct.iter().copied().map(said).chain([lie.clone()]);
            let left = vouched_time_left(answers, &members).unwrap().as_millis();
            assert!((5000..=5200).contains(&left), "{left} with {lie:?}");
        }
        assert_eq!(vouched_time_left([lie].into_iter(), &members), None);
    }
}
