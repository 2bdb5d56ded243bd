//! Decodes data that contain no signatures: operations, results, and the entries of the service's map.
//!
//! This uses the kernel's codec, which is canonical and bounded. No keys are available to verify signatures, so a value
//! that contains one is refused. Values that contain replica ids are refused, too, because no membership is available
//! to check them.

use crate::signature::{Check, Invalid, Verifier};
use crate::{Decode, Digest, Domain, Epoch, Faults, Malformed, Membership, Scope, Unverified};
use bytes::Bytes;

/// A scope without a cluster, and with the single member that a membership must have.
const NOWHERE: Scope = Scope {
    domain: Domain { cluster: Digest::ZERO, epoch: Epoch::new(0) },
    membership: match Membership::new(1, Faults::Crash(0)) {
        Ok(membership) => membership,
        Err(_) => panic!("one replica and no faults is a membership"),
    },
    window: 0,
};

/// A verifier that knows no keys.
struct Nobody;

impl Verifier for Nobody {
    fn verify(&self, checks: &[Check]) -> Result<(), Invalid> {
        match checks.first() {
            None => Ok(()),
            Some(check) => Err(Invalid::UnknownAuthor(check.author)),
        }
    }
}

/// Decodes exactly one value from untrusted bytes. Byte strings in it share `input` rather than being copied.
pub fn decode<T: Decode>(input: Bytes) -> Result<T, Malformed> {
    let unverified = Unverified::<T>::decode(input, &NOWHERE)?;
    unverified.verify(&Nobody).map_err(|_| Malformed::Inconsistent("a signature where none belongs"))
}

#[cfg(test)]
mod tests;
