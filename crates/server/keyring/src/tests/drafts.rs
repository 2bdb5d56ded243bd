//! What an owner signs, and which secrets a declaration gives.

use super::*;
use crate::DraftError;
use crate::boxes::{Purpose, seal};
use crate::draft::{recovered_secrets, secrets_for};
use synod_etcd::MAX_KEY_BYTES;
use synod_etcd::encryption::MAX_READERS;

#[test]
fn a_reader_that_is_shut_out_causes_a_rotation_whoever_is_named_after_it() {
    let [owner, thief, stranger] = [1, 2, 3].map(Party::new);
    let first = owner.declare("s/", &RecoveryKey::generate(), &[&thief]);
    let second = owner.amend(&first, |draft| {
        draft.shut_out(&thief.keys());
        draft.shut_out(&stranger.keys());
    });
    let stored = encrypted(&keyring_of(&owner, &[&second]), "s/k", b"v");
    assert!(keyring_of(&thief, &[&first]).decrypt(b"s/k", &stored).is_err());
}

#[test]
fn a_rotation_is_not_lost_by_a_move_to_a_succession_with_the_same_recovery_key() {
    let owner = Party::new(1);
    let first = owner.declare("s/", &RecoveryKey::generate(), &[]);
    let second = owner.amend(&first, |draft| {
        draft.rotate();
        draft.move_to(first.terms.succession.clone());
    });
    assert!(!second.terms.accepted.contains(&first.terms.accepted[0]));
}

#[test]
fn a_declaration_that_its_owner_has_forgotten_is_outranked_by_one_that_is_signed_later() {
    let owner = Party::new(1);
    let first = owner.declare("s/", &RecoveryKey::generate(), &[]);
    let sign_at = |now_ms| Draft::following(&first, &owner.identity).unwrap().sign(&owner.signer(), now_ms).unwrap();
    assert!(sign_at(2000).outranks(&sign_at(1000)));
}

#[test]
fn a_reader_takes_no_other_secrets_than_the_declared_ones() {
    let [owner, reader] = [1, 2].map(Party::new);
    let rotated = owner.amend(&owner.declare("s/", &RecoveryKey::generate(), &[&reader]), Draft::rotate);
    assert_eq!(secrets_for(&rotated, &reader.identity).unwrap().len(), 2);
    for index in 0..2 {
        let mut terms = rotated.terms.clone();
        terms.generations[index].digest = Digest::ZERO;
        assert!(secrets_for(&terms.sign(&owner.signer()), &reader.identity).is_none(), "{index}");
    }
}

#[test]
fn a_box_for_the_shares_that_has_another_secret_counts_as_spoilt() {
    let stolen = Party::new(1);
    let key = RecoveryKey::generate();
    let mut terms = stolen.amend(&stolen.declare("s/", &key, &[]), Draft::rotate).terms;
    terms.generations[0].for_recovery = seal(&key.public(), Purpose::Recovery, b"s/", &[7; 32]).unwrap();
    let spoilt = terms.sign(&stolen.signer());
    let recovered: Vec<Digest> = recovered_secrets(&spoilt, &key).iter().map(|(secret, _)| secret.digest()).collect();
    assert_eq!(recovered, [spoilt.terms.generations[1].digest]);
}

#[test]
fn a_draft_that_no_store_could_decode_is_not_signed() {
    let owner = Party::new(1);
    let succession = owner.found(&RecoveryKey::generate());
    let long = Draft::first(vec![b's'; MAX_KEY_BYTES + 1].into(), succession.clone());
    assert_eq!(long.sign(&owner.signer(), 0), Err(DraftError::LongPrefix));

    // The owner is a reader, too.
    let mut crowded = Draft::first("s/".into(), succession);
    for number in 0..MAX_READERS {
        let client = ClientId::new(Digest::of("a reader", &number.to_le_bytes()).0);
        crowded.admit(ClientKeys { client, ..owner.keys() });
    }
    assert_eq!(crowded.sign(&owner.signer(), 0).err(), Some(DraftError::TooManyReaders));
}
