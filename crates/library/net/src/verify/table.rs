//! Verifies the signatures of one key with a table of its multiples.
//!
//! A replica checks signatures of the same few keys all its life. With their multiples precomputed, a check takes 64
//! additions of points, and none of the 253 doublings that take most of the time otherwise.
//!
//! The verdict is that of ZIP-215, as everywhere in synod: s is canonical, R is any encoding of a point, and
//! 8(sB - kA - R) = 0. The curve library does all arithmetic. Nothing here is secret, so time may depend on it.

use curve25519_dalek::constants::ED25519_BASEPOINT_POINT;
use curve25519_dalek::edwards::CompressedEdwardsY;
use curve25519_dalek::{EdwardsPoint, Scalar};
use sha2::{Digest as _, Sha512};
use std::sync::{LazyLock, OnceLock};
use std::{array, fmt, iter};
use synod_kernel::ed25519::PublicKey;
use synod_kernel::{Digest, Signature};

/// Digits of a scalar in base 256.
const DIGITS: usize = 32;
/// Digits go from -128 to 127, and a table has a point for each absolute value.
const VALUES: usize = 129;
/// Bytes of one table.
pub(crate) const TABLE_BYTES: usize = DIGITS * VALUES * size_of::<EdwardsPoint>();

static BASE: LazyLock<Multiples> = LazyLock::new(|| Multiples::of(ED25519_BASEPOINT_POINT));

/// A public key whose table is computed when it is first needed, which takes about a millisecond.
pub(crate) struct TabledKey {
    key: PublicKey,
    multiples: OnceLock<Multiples>,
}

impl TabledKey {
    pub(crate) fn new(key: PublicKey) -> Self {
        Self { key, multiples: OnceLock::new() }
    }

    /// The same verdict as [`PublicKey::verifies`].
    pub(crate) fn verifies(&self, digest: &Digest, signature: &Signature) -> bool {
        let ([r, s], key) = ([0, 32].map(|half| array::from_fn(|byte| signature.0[half + byte])), self.key.to_bytes());
        let Some(s) = Scalar::from_canonical_bytes(s).into_option() else { return false };
        let k = Scalar::from_hash(Sha512::new().chain_update(r).chain_update(key).chain_update(digest.as_bytes()));
        let Some(r) = CompressedEdwardsY(r).decompress() else { return false };
        let point = || CompressedEdwardsY(key).decompress().expect("a key that was parsed is a point");
        let multiples = self.multiples.get_or_init(|| Multiples::of(point()));
        (BASE.times(&s) - multiples.times(&k) - r).is_small_order()
    }
}

impl fmt::Debug for TabledKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.key.fmt(f)
    }
}

/// For each position i and each value v of a digit, v * 256^i times a point.
struct Multiples(Vec<EdwardsPoint>);

impl Multiples {
    fn of(mut unit: EdwardsPoint) -> Self {
        let mut points = Vec::with_capacity(DIGITS * VALUES);
        for _ in 0..DIGITS {
            points.extend(iter::successors(Some(EdwardsPoint::default()), |point| Some(point + unit)).take(VALUES));
            let half = points[points.len() - 1];
            unit = half + half;
        }
        Self(points)
    }

    fn times(&self, scalar: &Scalar) -> EdwardsPoint {
        let digits = signed_digits(scalar);
        // Copied before the first addition, so that the processor fetches them from memory side by side.
        let terms: [EdwardsPoint; DIGITS] =
            array::from_fn(|position| self.0[position * VALUES + usize::from(digits[position].unsigned_abs())]);
        let add = |sum, (term, digit)| if digit < 0 { sum - term } else { sum + term };
        terms.iter().zip(digits).fold(EdwardsPoint::default(), add)
    }
}

/// The lowest digit comes first. A scalar is below 2^253, so the highest digit carries nothing over.
fn signed_digits(scalar: &Scalar) -> [i16; DIGITS] {
    let mut carry = 0;
    scalar.to_bytes().map(|byte| {
        let digit = i16::from(byte) + carry;
        carry = i16::from(digit >= 128);
        digit - 256 * carry
    })
}

#[cfg(test)]
mod tests;
