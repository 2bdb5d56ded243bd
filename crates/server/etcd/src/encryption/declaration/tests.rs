//! Which declarations are valid, and which may follow another.
#![allow(clippy::unwrap_used)]

use super::*;
use alloc::vec;
use synod_kernel::ClientId;
use synod_kernel::ed25519::{Ed25519Signer, SecretKey};

fn owners_key() -> SecretKey {
    SecretKey::from_seed(&[1; 32].into())
}

fn recovery_key() -> SecretKey {
    SecretKey::from_seed(&[2; 32].into())
}

fn owner() -> ClientKeys {
    ClientKeys { client: ClientId::new(owners_key().public().to_bytes()), transport_key: [1; 32] }
}

fn signer() -> Ed25519Signer {
    Ed25519Signer::client(owners_key())
}

fn generation(number: u8) -> Generation {
    Generation { digest: Digest([number; 32]), for_recovery: Sealed([number; 80]) }
}

fn terms() -> Terms {
    Terms {
        prefix: "s/".into(),
        succession: Succession::found(owner(), &signer(), &recovery_key()),
        number: 2,
        generations: vec![generation(1), generation(2)],
        accepted: vec![GenerationId([2; 8])],
        readers: vec![Reader { keys: owner(), sealed: Sealed([3; 80]) }],
        secrets: "secrets".into(),
    }
}

fn appointed_again() -> Succession {
    terms().succession.appoint(owner(), &signer(), [&recovery_key(), &recovery_key()]).unwrap()
}

#[test]
fn the_signature_covers_every_term() {
    let changes: [fn(&mut Terms); 9] = [
        |terms| terms.prefix = "t/".into(),
        |terms| terms.succession = appointed_again(),
        |terms| terms.number += 1,
        |terms| terms.generations[0].digest = Digest::ZERO,
        |terms| terms.generations[0].for_recovery = Sealed([0; 80]),
        |terms| terms.accepted = vec![GenerationId([1; 8])],
        |terms| terms.readers[0].keys.transport_key = [0; 32],
        |terms| terms.readers[0].sealed = Sealed([0; 80]),
        |terms| terms.secrets = "others".into(),
    ];
    for (number, change) in changes.into_iter().enumerate() {
        let mut declaration = terms().sign(&signer());
        change(&mut declaration.terms);
        assert!(!declaration.is_valid(), "change {number}");
        assert!(declaration.terms.sign(&signer()).is_valid(), "change {number}, signed again");
    }
}

#[test]
fn a_declaration_accepts_some_generation_and_only_those_that_it_lists() {
    for (numbers, is_valid) in [(&[2, 1][..], true), (&[], false), (&[3], false), (&[2, 3], false)] {
        let accepted = numbers.iter().map(|number| GenerationId([*number; 8])).collect();
        assert_eq!(Terms { accepted, ..terms() }.sign(&signer()).is_valid(), is_valid, "{numbers:?}");
    }
}

#[test]
fn an_owner_that_uses_up_its_generations_leaves_one_for_the_next_appointment() {
    let is_valid = |succession, count| {
        Terms { succession, generations: vec![generation(2); count], ..terms() }.sign(&signer()).is_valid()
    };
    assert!(is_valid(terms().succession, MAX_GENERATIONS));
    assert!(!is_valid(terms().succession, MAX_GENERATIONS + 1));
    assert!(is_valid(appointed_again(), MAX_GENERATIONS + 1));
    assert!(!is_valid(appointed_again(), MAX_GENERATIONS + 2));
}

#[test]
fn a_follower_of_the_same_appointment_has_a_higher_number_and_keeps_all_generations() {
    let earlier = terms().sign(&signer());
    let may_follow = |number, generations: &[u8]| {
        let generations = generations.iter().copied().map(generation).collect();
        Terms { number, generations, ..terms() }.sign(&signer()).may_follow(&earlier)
    };
    assert!(may_follow(3, &[1, 2]));
    assert!(may_follow(3, &[1, 2, 3]));
    assert!(!may_follow(2, &[1, 2, 3]));
    assert!(!may_follow(3, &[1]));
    assert!(!may_follow(3, &[1, 3]));
}
