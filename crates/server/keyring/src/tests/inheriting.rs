//! A keyring of release 1.1.0 encrypts as before, until its prefixes are adopted and rotated.

use super::*;
use crate::cipher::Secret;
use crate::{Distrust, DraftError, Inherited, InheritedGeneration, NoSecret};

/// An active generation with a new secret.
pub(super) fn generation(prefix: &str, number: u32) -> InheritedGeneration {
    let secret = Secret::generate();
    let digest = secret.digest();
    InheritedGeneration { prefix: prefix.into(), number, is_active: true, digest, secret: Some(Arc::new(secret)) }
}

pub(super) fn inherited_of(generations: &[&InheritedGeneration]) -> Inherited {
    let mut keyring = Inherited::default();
    for generation in generations {
        keyring.insert((*generation).clone()).unwrap();
    }
    keyring
}

/// A keyring with one generation of `s/`.
pub(super) fn inherited() -> Inherited {
    inherited_of(&[&generation("s/", 1)])
}

fn adoption(owner: &Party, keyring: &Inherited, reader: &Party) -> Declaration {
    let mut draft = Draft::first("s/".into(), owner.found(&RecoveryKey::generate()));
    draft.adopt(keyring).unwrap();
    draft.admit(reader.keys());
    owner.sign(draft)
}

#[tokio::test]
async fn folders_with_two_keyrings_write_through_the_adoption_and_stop_at_the_first_rotation() {
    let [owner, reader] = [1, 2].map(Party::new);
    let keyrings = [inherited(), inherited()];
    let followers = keyrings.clone().map(|inherited| reader.following_with(Memory { inherited, ..Memory::default() }));
    let replicas = Replicas::default();
    let mut merged = Inherited::default();
    keyrings.iter().for_each(|keyring| merged.merge(keyring).unwrap());
    let adopted = adoption(&owner, &merged, &reader);

    let mut values = Vec::new();
    for follower in &followers {
        values.push(encrypted(&replicas.tell(follower).await.keyring, "s/k", b"v"));
    }
    replicas.take(&adopted);
    for follower in &followers {
        values.push(encrypted(&replicas.tell(follower).await.keyring, "s/k", b"v"));
    }
    let rotated = owner.amend(&adopted, Draft::rotate);
    replicas.take(&rotated);
    for follower in &followers {
        assert!(matches!(replicas.tell(follower).await.keyring.writer_of(b"s/k"), Err(NoSecret::NotTrusted { .. })));
    }
    let keyring = keyring_of(&reader, &[&rotated]);
    assert!(values.iter().all(|stored| crate::is_encrypted(stored) && keyring.decrypt(b"s/k", stored).unwrap() == "v"));
}

#[test]
fn an_owner_takes_the_keys_of_a_keyring_over_only_with_its_secret() {
    let [owner, reader] = [1, 2].map(Party::new);
    let memory = Memory { inherited: inherited(), ..trusting(&owner) };
    assert_eq!(memory.examine(&adoption(&owner, &inherited(), &reader), &reader.identity), Err(Distrust::NotAdopted));
    assert_eq!(memory.examine(&adoption(&owner, &memory.inherited, &reader), &reader.identity), Ok(()));
}

#[test]
fn a_retired_secret_adopts_nothing_and_a_longer_prefix_needs_the_secret_too() {
    let [owner, reader] = [1, 2].map(Party::new);
    let [retired, current] = [1, 2].map(|number| generation("s/", number));
    let memory = Memory { inherited: inherited_of(&[&retired, &current]), ..trusting(&owner) };
    let outdated = adoption(&owner, &inherited_of(&[&retired]), &reader);
    assert_eq!(memory.examine(&outdated, &reader.identity), Err(Distrust::NotAdopted));
    let inner = owner.declare("s/inner/", &RecoveryKey::generate(), &[&reader]);
    assert_eq!(memory.examine(&inner, &reader.identity), Err(Distrust::NotAdopted));
}

#[test]
fn an_adoption_writes_with_the_newest_active_secret() {
    let [owner, reader] = [1, 2].map(Party::new);
    let [retired, current] = [1, 2].map(|number| generation("s/", number));
    let prepared = InheritedGeneration { is_active: false, ..generation("s/", 3) };
    let inherited = inherited_of(&[&retired, &current, &prepared]);
    assert_eq!(Keyring::of_inherited(&inherited).writer_of(b"s/k"), Ok(Some(current.id())));
    let adopted = adoption(&owner, &inherited, &reader);
    assert_eq!(keyring_of(&reader, &[&adopted]).writer_of(b"s/k"), Ok(Some(current.id())));
}

#[test]
fn an_adoption_gives_its_readers_no_secret_of_another_prefix() {
    let [owner, reader] = [1, 2].map(Party::new);
    let [own, inner, other] = ["s/", "s/inner/", "t/"].map(|prefix| generation(prefix, 1));
    let adopted = adoption(&owner, &inherited_of(&[&own, &inner, &other]), &reader);
    let digests: Vec<Digest> = adopted.terms.generations.iter().map(|generation| generation.digest).collect();
    assert_eq!(digests, [own.digest]);
}

#[test]
fn secrets_that_are_adopted_later_decrypt_and_never_encrypt() {
    let [owner, reader] = [1, 2].map(Party::new);
    let first = owner.declare("s/", &RecoveryKey::generate(), &[&reader]);
    let old = inherited();
    let second = owner.amend(&first, |draft| draft.adopt(&old).unwrap());
    assert_eq!(second.terms.accepted, first.terms.accepted);
    let stored = encrypted(&Keyring::of_inherited(&old), "s/k", b"v");
    assert_eq!(keyring_of(&reader, &[&second]).decrypt(b"s/k", &stored).unwrap(), "v");
}

#[test]
fn a_copy_without_a_secret_neither_writes_nor_is_adopted() {
    let withheld = InheritedGeneration { secret: None, ..generation("s/", 2) };
    let copy = inherited_of(&[&generation("s/", 1), &withheld]);
    assert_eq!(Keyring::of_inherited(&copy).encrypt(b"s/k", "v".into()), Err(NoSecret::NotCopied));
    let mut draft = Draft::first("s/".into(), Party::new(1).found(&RecoveryKey::generate()));
    assert_eq!(draft.adopt(&copy), Err(DraftError::LacksSecret));
}

#[test]
fn a_merge_takes_nothing_away_and_shares_activate_no_generation_that_waits() {
    let whole = generation("s/", 1);
    let poorer = InheritedGeneration { is_active: false, secret: None, ..whole.clone() };
    let mut keyring = inherited_of(&[&whole]);
    keyring.merge(&inherited_of(&[&poorer])).unwrap();
    assert_eq!(Keyring::of_inherited(&keyring).writer_of(b"s/k"), Ok(Some(whole.id())));

    let mut waiting = inherited_of(&[&poorer]);
    waiting.merge_recovered(&inherited_of(&[&whole])).unwrap();
    let merged = waiting.find(whole.id()).unwrap();
    assert!(merged.has_secret() && !merged.is_active);
}

#[test]
fn a_keyring_stops_writing_below_a_shorter_prefix_that_the_store_guards_with_another_secret() {
    let [owner, reader] = [1, 2].map(Party::new);
    let key = RecoveryKey::generate();
    let memory = Memory { inherited: inherited(), ..Memory::default() };
    let replicas = Replicas::default();
    let writer = || Keyring::new(&memory, &reader.identity, &replicas.rules()).writer_of(b"s/k");
    replicas.take(&owner.declare("", &key, &[]));
    assert!(matches!(writer(), Err(NoSecret::NotTrusted { .. })));

    // A rule that has ended neither hides the shorter one nor stops the keyring by itself.
    replicas.take(&owner.declare("s", &key, &[]));
    replicas.end("s");
    assert!(matches!(writer(), Err(NoSecret::NotTrusted { .. })));
    replicas.end("");
    assert_eq!(writer(), Ok(Some(memory.inherited.generations()[0].id())));
}
