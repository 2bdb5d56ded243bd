//! The quota that an import chooses, and the alarms that stop it.

use super::{list_losses, quota_for};
use std::io::Cursor;
use synod_state::map::MerkleMap;
use synod_testkit::corpus;

#[test]
fn the_state_takes_at_most_half_of_the_quota() {
    let quotas = [0, 1 << 30, (1 << 30) + 1, 5 << 30].map(|bytes| quota_for(bytes).to_string());
    assert_eq!(quotas, ["2GiB", "2GiB", "4GiB", "16GiB"]);
}

#[test]
fn a_corrupt_etcd_is_a_possible_loss_and_a_full_one_is_not() {
    let snapshot = Cursor::new(corpus::input("etcd_snapshot", "valid-3.6"));
    let mut import = synod_import::read_database(snapshot, &MerkleMap::new()).expect("the snapshot is whole");
    import.alarms.insert("NOSPACE");
    assert_eq!(list_losses(&import), Ok(Vec::new()));
    import.alarms.insert("CORRUPT");
    assert_eq!(list_losses(&import).map(|remedies| remedies.len()), Ok(1));
}
