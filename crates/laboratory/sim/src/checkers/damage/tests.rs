//! Records that a crash can tear, and records that it cannot.
#![allow(clippy::unwrap_used)]

use super::super::fixture::replica;
use super::{Damage, Rule};

fn records(count: u8) -> Vec<Vec<u8>> {
    (0..count).map(|number| vec![number]).collect()
}

/// A log of two synced records, two more synced after them, and one that was not synced.
fn written() -> Damage {
    let mut damage = Damage::new(2);
    for _ in 0..2 {
        damage.written(replica(1));
        damage.written(replica(1));
        damage.synced(replica(1));
    }
    damage.written(replica(1));
    damage
}

#[test]
fn what_was_synced_last_can_be_torn_and_nothing_before_it() {
    let damage = written();
    for left in 2..=5 {
        assert_eq!(damage.noticed(replica(1), &records(5), &records(left)), Ok(()), "{left}");
    }
    for left in 0..2 {
        let violation = damage.noticed(replica(1), &records(5), &records(left)).unwrap_err();
        assert_eq!(violation.rule, Rule::NoticedDamage, "{left}");
    }
}

#[test]
fn an_empty_sync_does_not_count_as_a_later_sync() {
    let mut damage = Damage::new(2);
    damage.written(replica(0));
    damage.synced(replica(0));
    damage.synced(replica(0));
    assert_eq!(damage.noticed(replica(0), &records(1), &[]), Ok(()));
}

#[test]
fn records_that_nobody_wrote_are_damage_too() {
    assert!(written().noticed(replica(1), &records(5), &[vec![0], vec![9]]).is_err());
}

#[test]
fn a_log_that_was_replaced_has_a_beginning_or_is_none() {
    let mut damage = written();
    damage.replaced(replica(1), 3);
    assert!(damage.noticed(replica(1), &records(3), &records(2)).is_err());
    assert_eq!(damage.noticed(replica(1), &records(3), &records(3)), Ok(()));
    damage.recovered(replica(1), 3);
    assert_eq!(damage.noticed(replica(1), &records(3), &records(2)), Ok(()), "how they were written is forgotten");
}
