//! A recovery gives up no secret unasked.

use super::*;
use crate::keyring::tests::Party;

#[test]
fn a_secret_that_a_stolen_owner_has_kept_from_the_shares_stops_every_heir_but_a_reader() {
    let [stolen, reader, stranger] = [1, 2, 3].map(Party::new);
    let key = RecoveryKey::generate();
    let sound = stolen.rotate(&stolen.declare("s/", &key, &[&reader]));
    assert_eq!(expect_all_secrets(&stranger.identity, &sound, &key), Ok(()));

    let mut terms = sound.terms;
    terms.generations[1].for_recovery.0[40] ^= 1;
    let spoilt = terms.sign(&stolen.signer());
    assert!(expect_all_secrets(&stranger.identity, &spoilt, &key).is_err());
    assert_eq!(expect_all_secrets(&reader.identity, &spoilt, &key), Ok(()));
}
