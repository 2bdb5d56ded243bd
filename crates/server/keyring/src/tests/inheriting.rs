//! A keyring of release 1.1.0 encrypts as before, until its prefixes are adopted and rotated.

use super::*;
use crate::cipher::Secret;
use crate::{Distrust, Inherited, InheritedGeneration, NoSecret};

/// A keyring with one generation of `s/`.
pub(super) fn inherited() -> Inherited {
    let secret = Secret::generate();
    let mut keyring = Inherited::default();
    let digest = secret.digest();
    let secret = Some(Arc::new(secret));
    keyring.insert(InheritedGeneration { prefix: "s/".into(), number: 1, is_active: true, digest, secret }).unwrap();
    keyring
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
