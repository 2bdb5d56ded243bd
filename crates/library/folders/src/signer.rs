//! Signs with the Ed25519 of the TLS library, which is written in assembly.
//!
//! Ed25519 is deterministic, so these are the very signatures that the kernel's signer makes.

use aws_lc_rs::signature::Ed25519KeyPair;
use synod_kernel::signature::Author;
use synod_kernel::{Digest, Signature, Signer};

/// Signs as one author. The library wipes the key when it is dropped.
pub(super) struct NativeSigner {
    author: Author,
    key: Ed25519KeyPair,
}

impl NativeSigner {
    pub(super) fn new(author: Author, seed: &[u8; 32]) -> Self {
        Self { author, key: Ed25519KeyPair::from_seed_unchecked(seed).expect("any 32 bytes are an Ed25519 seed") }
    }
}

impl Signer for NativeSigner {
    fn author(&self) -> Author {
        self.author
    }

    fn sign(&self, digest: &Digest) -> Signature {
        Signature(self.key.sign(digest.as_bytes()).as_ref().try_into().expect("an Ed25519 signature has 64 bytes"))
    }
}

#[cfg(test)]
mod tests;
