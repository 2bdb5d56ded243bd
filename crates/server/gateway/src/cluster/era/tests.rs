//! What begins a new era.
#![allow(clippy::unwrap_used)]

use super::Era;
use synod_client::Dials;
use synod_kernel::{Epoch, Faults, Membership};

fn made(epoch: u64, counts: [u64; 4]) -> Dials {
    Dials {
        epoch: Epoch::new(epoch),
        members: Membership::new(4, Faults::Byzantine(1)).unwrap(),
        counts: counts.into(),
    }
}

#[test]
fn it_takes_new_connections_to_a_weak_quorum_or_a_new_epoch() {
    let mut era = Era::default();
    let first = era.at(made(0, [1, 1, 1, 1]));
    assert_eq!(era.at(made(0, [9, 1, 1, 1])), first, "one replica cannot end it");
    assert_eq!(era.at(made(0, [9, 1, 2, 1])), first + 1, "they need not connect at the same time");
    assert_eq!(era.at(made(0, [9, 1, 3, 1])), first + 1);
    assert_eq!(era.at(made(1, [9, 1, 2, 1])), first + 2);
}
