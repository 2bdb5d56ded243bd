//! What is remembered, and for how long.

use super::KnownGood;
use crate::digest::Digest;
use crate::id::ReplicaId;
use crate::signature::{Author, Check, Signature};

const CAPACITY: usize = 10;

fn check(number: u8) -> Check {
    let author = Author::Replica(ReplicaId::new(1));
    Check { author, digest: Digest([number; 32]), signature: Signature([number; 64]) }
}

#[test]
fn what_differs_in_anything_is_unknown() {
    let mut good = KnownGood::new(CAPACITY);
    let known = check(1);
    let others = [
        Check { author: Author::Replica(ReplicaId::new(2)), ..known },
        Check { digest: Digest([2; 32]), ..known },
        Check { signature: Signature([2; 64]), ..known },
    ];
    assert_eq!(good.unknown(&[known]), [known]);
    good.remember(&[known]);
    assert_eq!(good.unknown(&[known]), []);
    for other in others {
        assert_eq!(good.unknown(&[other, known]), [other]);
    }
}

#[test]
fn so_many_are_remembered_and_the_oldest_are_forgotten() {
    let mut good = KnownGood::new(CAPACITY);
    let checks: Vec<Check> = (0..15).map(check).collect();
    good.remember(&checks);
    // A second time makes nothing younger.
    good.remember(&checks[5..6]);
    assert_eq!(good.unknown(&checks), checks[..5]);
    assert_eq!((good.known.len(), good.order.len()), (CAPACITY, CAPACITY));
    good.remember(&[check(100)]);
    assert_eq!(good.unknown(&checks), checks[..6]);
}
