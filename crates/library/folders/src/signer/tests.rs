//! A vote that is signed again after an upgrade has the same bytes.

use super::*;
use synod_kernel::ReplicaId;
use synod_kernel::ed25519::SecretKey;

#[test]
fn it_makes_the_same_signatures_as_the_kernel() {
    for byte in 0..=255 {
        let (seed, digest) = ([byte; 32], Digest::of("test", &[byte]));
        let signer = NativeSigner::new(Author::Replica(ReplicaId::new(0)), &seed);
        assert_eq!(signer.sign(&digest), SecretKey::from_seed(&seed.into()).sign(&digest));
    }
}
