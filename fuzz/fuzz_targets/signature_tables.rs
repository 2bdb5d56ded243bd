//! The fuzz target `signature_tables`: synod's own equation for Ed25519 gives the verdict of the signature library.
//!
//! Random bytes are never a good signature. So the input describes a signature with the edge cases of ZIP-215, and
//! then how to damage it.
#![no_main]

#[allow(dead_code)]
#[path = "../../crates/library/net/src/verify"]
mod verify {
    pub(crate) mod table;
}

use curve25519_dalek::constants::EIGHT_TORSION;
use curve25519_dalek::{EdwardsPoint, Scalar};
use sha2::{Digest as _, Sha512};
use std::sync::OnceLock;
use synod_kernel::ed25519::PublicKey;
use synod_kernel::{Digest, Signature};
use verify::table::TabledKey;

/// A table takes a millisecond to compute, so the input chooses among these keys.
static KEYS: [OnceLock<(Scalar, PublicKey, TabledKey)>; 256] = [const { OnceLock::new() }; 256];

libfuzzer_sys::fuzz_target!(|input: (u8, u8, u8, [u8; 32], [u8; 32], &[u8])| {
    let (key, form, multiples_of_order, nonce, digest, damage) = input;
    let (secret, public, tabled) = KEYS[usize::from(key)].get_or_init(|| make_key(key));
    let (nonce, r) = commitment(form, nonce);
    let k = Scalar::from_hash(Sha512::new().chain_update(r).chain_update(public.to_bytes()).chain_update(digest));
    let mut s = (nonce + k * secret).to_bytes();
    for _ in 0..multiples_of_order.saturating_sub(240) {
        add_order(&mut s);
    }
    let mut signature = Signature([r, s].concat().try_into().expect("two halves"));
    for (byte, flipped) in signature.0.iter_mut().zip(damage) {
        *byte ^= flipped;
    }
    let digest = Digest(digest);
    assert_eq!(tabled.verifies(&digest, &signature), public.verifies(&digest, &signature));
});

/// Seven of eight keys have a part of small order.
fn make_key(number: u8) -> (Scalar, PublicKey, TabledKey) {
    let secret = Scalar::from_hash(Sha512::new().chain_update([number]));
    let point = EdwardsPoint::mul_base(&secret) + EIGHT_TORSION[usize::from(number % 8)];
    let public = PublicKey::parse(point.compress().0).expect("the point has a large order");
    (secret, public, TabledKey::new(public))
}

/// The nonce and R: an ordinary point plus one of small order, one of small order alone, or a coordinate beyond the
/// prime. The last two come with either sign.
fn commitment(form: u8, nonce: [u8; 32]) -> (Scalar, [u8; 32]) {
    let torsion = EIGHT_TORSION[usize::from(form % 8)];
    let mut r = match form / 64 {
        0 | 1 => {
            let nonce = Scalar::from_bytes_mod_order(nonce);
            return (nonce, (EdwardsPoint::mul_base(&nonce) + torsion).compress().0);
        }
        2 => torsion.compress().0,
        _ => std::array::from_fn(|byte| if byte == 0 { 0xed + form % 19 } else { 0xff }),
    };
    r[31] ^= nonce[0] & 0x80;
    (Scalar::ZERO, r)
}

/// Adds the order of the group, which is the largest scalar and one.
fn add_order(s: &mut [u8; 32]) {
    let mut carry = 1;
    for (byte, more) in s.iter_mut().zip((-Scalar::ONE).to_bytes()) {
        [*byte, carry] = (u16::from(*byte) + u16::from(more) + u16::from(carry)).to_le_bytes();
    }
}
