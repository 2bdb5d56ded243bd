//! A reader notices each prefix with which the store has gone back.

use super::*;
use crate::keyring::tests::{Party, holding};
use synod_keyring::RecoveryKey;

#[test]
fn the_replacement_of_one_prefix_excuses_no_rollback_of_another() {
    let owner = Party::new(1);
    let key = RecoveryKey::generate();
    let earlier = ["s/", "t/"].map(|prefix| owner.declare(prefix, &key, &[]));
    let before = holding(&[&owner.rotate(&earlier[0]), &owner.rotate(&earlier[1])]);
    let passes = |replaced: &[String]| {
        expect_no_rollback(&before, &earlier, replaced, owner.identity.keys().fingerprint()).is_ok()
    };
    assert!(!passes(&["s/".to_owned()]));
    assert!(!passes(&["t/".to_owned()]));
    assert!(passes(&["s/".to_owned(), "t/".to_owned()]));
}
