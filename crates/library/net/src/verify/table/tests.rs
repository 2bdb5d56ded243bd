//! Tables agree with the signature library, also where verifiers of Ed25519 are known to differ.
#![allow(clippy::unwrap_used)]

use super::*;
use curve25519_dalek::constants::EIGHT_TORSION;

const DIGEST: Digest = Digest([7; 32]);

fn scalar(number: u8) -> Scalar {
    Scalar::from_hash(Sha512::new().chain_update([number]))
}

/// The key with the secret `scalar(0)`, plus a point of small order.
fn key(torsion: EdwardsPoint) -> TabledKey {
    TabledKey::new(PublicKey::parse((EdwardsPoint::mul_base(&scalar(0)) + torsion).compress().0).unwrap())
}

/// Signs with these bytes as R.
fn sign(key: &TabledKey, nonce: Scalar, r: [u8; 32]) -> Signature {
    let k = Scalar::from_hash(Sha512::new().chain_update(r).chain_update(key.key.to_bytes()).chain_update(DIGEST.0));
    Signature([r, (nonce + k * scalar(0)).to_bytes()].concat().try_into().unwrap())
}

fn verdict(key: &TabledKey, signature: &Signature) -> bool {
    let verdict = key.verifies(&DIGEST, signature);
    assert_eq!(verdict, key.key.verifies(&DIGEST, signature), "{:?}", signature.0);
    verdict
}

#[test]
fn every_digit_at_every_position_multiplies_right() {
    let repeated = (0..=255).map(|byte| array::from_fn(|position| if position < 31 { byte } else { byte % 16 }));
    let repeated = repeated.map(Scalar::from_bytes_mod_order);
    for scalar in repeated.chain((0..=255).map(scalar)).chain([Scalar::ONE, -Scalar::ONE]) {
        assert_eq!(BASE.times(&scalar), EdwardsPoint::mul_base(&scalar), "{scalar:?}");
    }
}

#[test]
fn parts_of_small_order_in_key_and_signature_do_not_count() {
    for key in EIGHT_TORSION.map(key) {
        for torsion in EIGHT_TORSION {
            let r = (EdwardsPoint::mul_base(&scalar(1)) + torsion).compress().0;
            assert!(verdict(&key, &sign(&key, scalar(1), r)));
            assert!(!verdict(&key, &sign(&key, scalar(2), r)));
        }
    }
}

#[test]
fn all_fourteen_encodings_of_points_of_small_order_are_taken_as_r() {
    let beyond_the_prime = (0xed..=0xff).map(|low| array::from_fn(|byte| if byte == 0 { low } else { 0xff }));
    let mut encodings = std::collections::BTreeSet::new();
    for mut r in EIGHT_TORSION.map(|point| point.compress().0).into_iter().chain(beyond_the_prime) {
        encodings.insert(r);
        r[31] ^= 0x80;
        encodings.insert(r);
    }
    let key = key(EdwardsPoint::default());
    assert_eq!(encodings.into_iter().filter(|r| verdict(&key, &sign(&key, Scalar::ZERO, *r))).count(), 14);
}

#[test]
fn a_flipped_bit_and_an_s_beyond_the_order_are_refused() {
    let key = key(EdwardsPoint::default());
    let good = sign(&key, scalar(1), EdwardsPoint::mul_base(&scalar(1)).compress().0);
    for bit in 0..512 {
        let mut bad = good;
        bad.0[bit / 8] ^= 1 << (bit % 8);
        assert!(!verdict(&key, &bad));
    }
    // Adds the order of the group: the largest scalar, and one.
    let (mut beyond, mut carry) = (good, 1);
    for (byte, more) in beyond.0[32..].iter_mut().zip((-Scalar::ONE).to_bytes()) {
        [*byte, carry] = (u16::from(*byte) + u16::from(more) + u16::from(carry)).to_le_bytes();
    }
    assert!(verdict(&key, &good) && !verdict(&key, &beyond));
}
