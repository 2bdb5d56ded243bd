//! Which declarations a folder takes, whatever the store shows it.

use super::*;
use crate::{Distrust, NoSecret};

#[tokio::test]
async fn a_client_that_trusts_nobody_refuses_a_declared_prefix_and_remembers_nothing() {
    let [owner, stranger] = [1, 2].map(Party::new);
    let replicas = Replicas::default();
    replicas.take(&owner.declare("s/", &RecoveryKey::generate(), &[&stranger]));
    let known = replicas.tell(&stranger.following_with(Memory::default())).await;
    let refusal = NoSecret::NotTrusted { owner: owner.keys().fingerprint(), client: stranger.keys().fingerprint() };
    assert_eq!(known.keyring.encrypt(b"s/k", "v".into()), Err(refusal));
    assert!(known.memory.is_empty());
}

#[tokio::test]
async fn a_store_that_forgets_a_prefix_or_shows_a_strangers_secret_gets_no_value() {
    let [owner, reader, operator] = [1, 2, 3].map(Party::new);
    let replicas = Replicas::default();
    replicas.take(&owner.declare("s/", &RecoveryKey::generate(), &[&reader]));
    let follower = reader.following(&owner);
    assert!(replicas.tell(&follower).await.keyring.writer_of(b"s/k").unwrap().is_some());

    replicas.forget(&"s/".into());
    assert!(replicas.tell(&follower).await.keyring.writer_of(b"s/k").is_err());
    for prefix in ["s/", "s/k", ""] {
        let theirs = operator.declare(prefix, &RecoveryKey::generate(), &[&reader]);
        replicas.take(&theirs);
        assert!(replicas.tell(&follower).await.keyring.writer_of(b"s/k").is_err(), "{prefix}");
        replicas.forget(&prefix.into());
    }
}

#[test]
fn a_declaration_that_was_changed_after_its_signature_is_forged() {
    let [owner, reader, thief] = [1, 2, 3].map(Party::new);
    let mut declaration = owner.declare("s/", &RecoveryKey::generate(), &[&reader]);
    declaration.terms.readers[0].keys = thief.keys();
    assert_eq!(trusting(&owner).examine(&declaration, &reader.identity), Err(Distrust::Forged));
    let resigned = declaration.terms.sign(&thief.signer());
    assert_eq!(trusting(&owner).examine(&resigned, &reader.identity), Err(Distrust::Forged));
}

#[tokio::test]
async fn after_a_restore_nobody_writes_until_the_owner_has_rotated() {
    let [owner, reader, thief] = [1, 2, 3].map(Party::new);
    let first = owner.declare("s/", &RecoveryKey::generate(), &[&reader, &thief]);
    let replicas = Replicas::default();
    replicas.take(&first);
    let restored = replicas.restored();
    let rotated = owner.amend(&first, |draft| draft.shut_out(&thief.keys()));

    // This reader has slept through the rotation, and so knows no better than the backup.
    let follower = reader.following(&owner);
    let known = restored.tell(&follower).await;
    assert!(matches!(known.keyring.writer_of(b"s/k"), Err(NoSecret::Unconfirmed { .. })));
    let old = encrypted(&keyring_of(&thief, &[&first]), "s/k", b"old");
    assert_eq!(known.keyring.decrypt(b"s/k", &old).unwrap(), "old");

    let again = owner.amend(&rotated, Draft::rotate);
    restored.take(&again);
    assert_eq!(restored.tell(&follower).await.keyring.writer_of(b"s/k"), Ok(Some(again.terms.accepted[0])));
}

#[test]
fn whoever_has_the_shares_outranks_a_stolen_owner_for_good() {
    let [stolen, reader, heir] = [1, 2, 3].map(Party::new);
    let key = RecoveryKey::generate();
    let first = stolen.declare("s/", &key, &[&reader]);
    let last_word = Draft::following(&first, &stolen.identity).unwrap().sign(&stolen.signer(), u64::MAX).unwrap();
    let mut memory = trusting(&stolen);
    assert!(memory.take_all(vec![last_word.clone()], &reader.identity));
    assert!(memory.take_all(vec![heir.recover(&first, &key, &[&reader])], &reader.identity));

    let examine = |declaration: &Declaration| memory.examine(declaration, &reader.identity);
    assert_eq!(examine(&last_word), Err(Distrust::Outranked));
    assert_eq!(examine(&stolen.declare("s/inner/", &key, &[&reader])), Err(Distrust::Outranked));
    assert_eq!(examine(&stolen.declare("t/", &RecoveryKey::generate(), &[&reader])), Err(Distrust::Stranger));
    assert_eq!(memory.trust(stolen.keys().fingerprint()), Err(Distrust::Outranked));
}

#[test]
fn an_owner_cannot_appoint_without_the_recovery_key() {
    let [stolen, reader] = [1, 2].map(Party::new);
    let first = stolen.declare("s/", &RecoveryKey::generate(), &[&reader]);
    let own = RecoveryKey::generate().for_signing();
    let succession = first.terms.succession.appoint(stolen.keys(), &stolen.signer(), [&own, &own]).unwrap();
    assert!(!stolen.amend(&first, |draft| draft.move_to(succession)).is_valid());
}

#[test]
fn a_second_owner_that_a_folder_trusts_cannot_take_the_keys_of_the_first() {
    let [owner, other, reader] = [1, 2, 3].map(Party::new);
    let mut memory = trusting(&owner);
    memory.take_all(vec![owner.declare("s/", &RecoveryKey::generate(), &[&reader])], &reader.identity);
    memory.trust(other.keys().fingerprint()).unwrap();
    let key = RecoveryKey::generate();
    let examine = |prefix| memory.examine(&other.declare(prefix, &key, &[&reader]), &reader.identity);
    assert_eq!(["s/", "s/inner/", ""].map(examine), [Err(Distrust::Foreign); 3]);
    assert_eq!(examine("t/"), Ok(()));
}

#[test]
fn shares_open_every_later_generation_until_they_are_replaced() {
    let owner = Party::new(1);
    let leaked = RecoveryKey::generate();
    let first = owner.declare("s/", &leaked, &[]);
    let second = owner.amend(&first, Draft::rotate);
    let earlier = [&first, &second].map(|it| encrypted(&keyring_of(&owner, &[it]), "s/k", b"v"));
    let reads = |declaration: &Declaration, key: &RecoveryKey, stored: &Bytes| {
        Keyring::of_recovery(std::slice::from_ref(declaration), key).decrypt(b"s/k", stored).is_ok()
    };
    assert!(earlier.iter().all(|stored| reads(&second, &leaked, stored)));

    let new = RecoveryKey::generate();
    let keys = [&leaked.for_signing(), &new.for_signing()];
    let succession = second.terms.succession.appoint(owner.keys(), &owner.signer(), keys).unwrap();
    let third = owner.amend(&second, |draft| draft.move_to(succession));
    let later = encrypted(&keyring_of(&owner, &[&third]), "s/k", b"v");
    assert!(third.may_follow(&second) && !reads(&third, &leaked, &later) && !reads(&second, &leaked, &later));
    assert!(earlier.iter().chain([&later]).all(|stored| reads(&third, &new, stored)));
}

#[test]
fn an_earlier_copy_of_the_owners_folder_cannot_bring_a_thief_back() {
    let [owner, reader, thief] = [1, 2, 3].map(Party::new);
    let first = owner.declare("s/", &RecoveryKey::generate(), &[&reader, &thief]);
    let mut memory = trusting(&owner);
    memory.take_all(vec![owner.amend(&first, |draft| draft.shut_out(&thief.keys()))], &reader.identity);

    let mut draft = Draft::following(&first, &owner.identity).unwrap();
    draft.rotate();
    let forgetful = draft.sign(&owner.signer(), 1000).unwrap();
    assert_eq!(memory.examine(&forgetful, &reader.identity), Err(Distrust::Forgetful));
}

#[test]
fn a_reader_recovers_the_secrets_that_a_stolen_owner_has_kept_from_the_shares() {
    let [stolen, reader, stranger] = [1, 2, 3].map(Party::new);
    let key = RecoveryKey::generate();
    let mut terms = stolen.amend(&stolen.declare("s/", &key, &[&reader]), Draft::rotate).terms;
    terms.generations[1].for_recovery.0[40] ^= 1;
    let spoilt = terms.sign(&stolen.signer());
    let stored = encrypted(&keyring_of(&reader, &[&spoilt]), "s/k", b"v");
    let reads = |heir: &Party| Keyring::of_recovery(&[heir.recover(&spoilt, &key, &[])], &key).decrypt(b"s/k", &stored);
    assert!(reads(&reader).is_ok() && reads(&stranger).is_err());
}

#[test]
fn a_folder_takes_the_prefixes_of_both_owners_while_a_recovery_is_half_done() {
    let [stolen, reader, heir] = [1, 2, 3].map(Party::new);
    let key = RecoveryKey::generate();
    let [first, left] = ["s/", "t/"].map(|prefix| stolen.declare(prefix, &key, &[&reader]));
    let recovered = heir.recover(&first, &key, &[&reader]);
    let mut memory = trusting(&stolen);
    memory.take_all(vec![recovered.clone(), left.clone()], &reader.identity);
    assert!(memory.declarations().eq([&recovered, &left]));
}

#[test]
fn a_prefix_moves_to_a_new_succession_only_in_the_folder_of_its_owner_that_has_founded_it() {
    let [owner, reader] = [1, 2].map(Party::new);
    let first = owner.declare("s/", &RecoveryKey::generate(), &[&reader]);
    let key = RecoveryKey::generate();
    let examine = |party: &Party, own: &RecoveryKey| {
        let mut memory = Memory { own: Some(party.found(own)), ..trusting(party) };
        memory.insist_on(first.clone());
        memory.examine(&party.declare("s/", &key, &[]), &party.identity)
    };
    assert_eq!(examine(&owner, &key), Ok(()));
    assert_eq!(examine(&owner, &RecoveryKey::generate()), Err(Distrust::Foreign), "a thief has founded it");
    assert_eq!(examine(&reader, &key), Err(Distrust::Foreign), "the prefix is somebody else's");
}

#[test]
fn an_appointment_that_no_declaration_has_yet_outranks_the_stolen_owner() {
    let [stolen, heir] = [1, 2].map(Party::new);
    let key = RecoveryKey::generate();
    let first = stolen.declare("s/", &key, &[&heir]);
    let mut memory = Memory { own: Some(heir.recover(&first, &key, &[]).terms.succession), ..Memory::default() };
    memory.insist_on(first.clone());
    assert_eq!(memory.examine(&stolen.amend(&first, Draft::rotate), &heir.identity), Err(Distrust::Outranked));
    assert_eq!(memory.succession_of(stolen.keys()), None);
}

#[test]
fn a_withdrawal_forgets_no_other_prefix_and_no_other_owner() {
    let [owner, other] = [1, 2].map(Party::new);
    let key = RecoveryKey::generate();
    let [outer, inner] = ["s/", "s/inner/"].map(|prefix| owner.declare(prefix, &key, &[]));
    let mut memory = trusting(&other);
    memory.insist_on(outer);
    memory.insist_on(inner.clone());
    memory.withdraw(owner.keys().fingerprint(), &["s/".into()]);
    assert!(memory.declarations().eq([&inner]));
    assert!(memory.awaited().eq([other.keys().fingerprint()]));
}
