//! Nobody lengthens or alters a succession without the keys that have to sign it.
#![allow(clippy::unwrap_used)]

use super::*;
use synod_kernel::ClientId;
use synod_kernel::ed25519::Ed25519Signer;

const OWNER: u8 = 1;
const HEIR: u8 = 2;
const STRANGER: u8 = 3;
const RECOVERY: u8 = 10;
const NEXT_RECOVERY: u8 = 11;

fn secret(number: u8) -> SecretKey {
    SecretKey::from_seed(&[number; 32].into())
}

fn keys(owner: u8) -> ClientKeys {
    ClientKeys { client: ClientId::new(secret(owner).public().to_bytes()), transport_key: [owner; 32] }
}

fn founded() -> Succession {
    Succession::found(keys(OWNER), &Ed25519Signer::client(secret(OWNER)), &secret(RECOVERY))
}

fn appoint(succession: &Succession, owner: u8, recovery_keys: [u8; 2]) -> Option<Succession> {
    succession.appoint(keys(owner), &Ed25519Signer::client(secret(owner)), recovery_keys.map(secret).each_ref())
}

#[test]
fn every_appointment_needs_each_of_its_three_signatures() {
    let signatures: [fn(&mut Appointment) -> &mut Signature; 3] =
        [|it| &mut it.by_owner, |it| &mut it.by_recovery_key, |it| &mut it.by_earlier_recovery_key];
    let foreign = secret(STRANGER).sign(&Digest::ZERO);
    let with_heir = |succession: &Succession| appoint(succession, HEIR, [NEXT_RECOVERY; 2]).unwrap();
    let second = appoint(&founded(), OWNER, [RECOVERY, NEXT_RECOVERY]).unwrap();
    assert!(with_heir(&second).is_valid());
    for (number, signature) in signatures.into_iter().enumerate() {
        let mut forged = second.clone();
        *signature(&mut forged.appointments[1]) = foreign;
        assert!(!forged.is_valid(), "signature {number}");
        assert!(!with_heir(&forged).is_valid(), "signature {number}, before a sound appointment");
    }
}

#[test]
fn an_appointment_changes_the_owner_or_the_recovery_key_but_not_both() {
    let is_valid = |owner, next_key| appoint(&founded(), owner, [RECOVERY, next_key]).unwrap().is_valid();
    assert!(is_valid(HEIR, RECOVERY));
    assert!(is_valid(OWNER, NEXT_RECOVERY));
    assert!(!is_valid(HEIR, NEXT_RECOVERY));
}

#[test]
fn the_signatures_cover_the_key_to_which_the_boxes_of_the_owner_are_sealed() {
    let mut altered = founded();
    altered.appointments[0].owner.transport_key = keys(STRANGER).transport_key;
    assert!(!altered.is_valid());
}

#[test]
fn a_dismissed_owner_cannot_append_its_old_appointment_again() {
    let second = appoint(&founded(), HEIR, [RECOVERY; 2]).unwrap();
    let mut replayed = second.clone();
    replayed.appointments.push(second.appointments[0].clone());
    assert!(second.is_valid());
    assert!(!replayed.is_valid());
}

#[test]
fn a_longer_fork_does_not_extend_a_succession() {
    let with_new_shares = appoint(&founded(), OWNER, [RECOVERY, NEXT_RECOVERY]).unwrap();
    let fork = appoint(&founded(), STRANGER, [RECOVERY; 2]).unwrap();
    let longer_fork = appoint(&fork, STRANGER, [RECOVERY; 2]).unwrap();
    assert!(longer_fork.extends(&founded()));
    assert!(!longer_fork.extends(&with_new_shares));
}

#[test]
fn no_succession_gets_longer_than_can_be_decoded() {
    let mut longest = founded();
    for _ in 1..MAX_APPOINTMENTS {
        longest = appoint(&longest, OWNER, [RECOVERY; 2]).unwrap();
    }
    assert_eq!(appoint(&longest, OWNER, [RECOVERY; 2]), None);
    assert_eq!(synod_kernel::plain::decode::<Succession>(longest.to_bytes().into()), Ok(longest));
}
