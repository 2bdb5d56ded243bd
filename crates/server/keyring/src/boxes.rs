//! Seals 32 bytes to the holder of an Ed25519 key, with HPKE (RFC 9180) in its base mode.
//!
//! The key for boxes is the X25519 form of the Ed25519 key, as in libsodium and age. So a client's fingerprint covers
//! it, and an owner can admit a client that has never published anything. A box does not say who has made it. The
//! owner's signature of the declaration does.

use crate::cipher::random;
use curve25519_dalek::edwards::CompressedEdwardsY;
use rustls::crypto::aws_lc_rs::hpke::DH_KEM_X25519_HKDF_SHA256_AES_256 as SUITE;
use rustls::crypto::hpke::{EncapsulatedSecret, Hpke, HpkePrivateKey, HpkePublicKey};
use sha2::{Digest as _, Sha512};
use std::fmt;
use synod_etcd::encryption::{ClientKeys, Sealed};
use synod_folders::{ClientFolder, SecretSeed};
use synod_kernel::ClientId;
use synod_kernel::ed25519::{PublicKey, SecretKey};
use zeroize::Zeroizing;

/// Bytes of an X25519 key.
const KEY_BYTES: usize = 32;

/// What a box is for. It opens only for the same purpose and the same prefix.
#[derive(Clone, Copy)]
pub(crate) enum Purpose {
    /// It has the key with which a declaration's secrets are encrypted.
    Reading,
    /// It has one secret.
    Recovery,
}

/// A client as a reader of secrets.
#[derive(Clone)]
pub struct Identity {
    keys: ClientKeys,
    transport: SecretSeed,
}

/// The key that opens all generations of an owner, and appoints its successor. Only its shares are kept.
#[derive(Clone, PartialEq, Eq)]
pub struct RecoveryKey(pub(crate) SecretSeed);

impl Purpose {
    /// HPKE's `info`. The labels have one length, so the prefix needs no length of its own.
    fn info(self, prefix: &[u8]) -> Vec<u8> {
        let label = match self {
            Self::Reading => b"synod box for a reader v1",
            Self::Recovery => b"synod box for recovery v1",
        };
        [label, prefix].concat()
    }
}

/// Seals a secret to the holder of an Ed25519 key. None if these bytes are no such key, or a weak one.
pub(crate) fn seal(to: &[u8; 32], purpose: Purpose, prefix: &[u8], secret: &[u8; 32]) -> Option<Sealed> {
    let checked = PublicKey::parse(*to).ok()?;
    let point = CompressedEdwardsY(checked.to_bytes()).decompress()?;
    let public = HpkePublicKey(point.to_montgomery().to_bytes().to_vec());
    let (encapsulated, ciphertext) = SUITE.seal(&purpose.info(prefix), &[], secret, &public).ok()?;
    [encapsulated.0, ciphertext].concat().try_into().ok().map(Sealed)
}

/// Opens a box with the seed of the Ed25519 key to which it was sealed.
pub(crate) fn open(seed: &SecretSeed, purpose: Purpose, prefix: &[u8], sealed: &Sealed) -> Option<SecretSeed> {
    // RFC 8032 takes the secret scalar from the first half of this hash. X25519 clamps it in the same way.
    let hash = Zeroizing::new(<[u8; 64]>::from(Sha512::digest(&seed[..])));
    let private = HpkePrivateKey::from(hash[..KEY_BYTES].to_vec());
    let (encapsulated, ciphertext) = sealed.0.split_at(KEY_BYTES);
    let encapsulated = EncapsulatedSecret(encapsulated.to_vec());
    let secret = Zeroizing::new(SUITE.open(&encapsulated, &purpose.info(prefix), &[], ciphertext, &private).ok()?);
    secret[..].try_into().ok().map(Zeroizing::new)
}

impl Identity {
    /// The client with this id and this seed of its transport key.
    pub fn new(client: ClientId, transport: SecretSeed) -> Self {
        let transport_key = SecretKey::from_seed(&transport).public().to_bytes();
        Self { keys: ClientKeys { client, transport_key }, transport }
    }

    /// The client of a folder.
    pub fn of(folder: &ClientFolder) -> Self {
        Self::new(folder.id(), folder.transport().clone())
    }

    /// Its public keys.
    pub fn keys(&self) -> ClientKeys {
        self.keys
    }

    pub(crate) fn open(&self, prefix: &[u8], sealed: &Sealed) -> Option<SecretSeed> {
        open(&self.transport, Purpose::Reading, prefix, sealed)
    }
}

impl RecoveryKey {
    /// A new key.
    pub fn generate() -> Self {
        Self(Zeroizing::new(random()))
    }

    /// Its public half.
    pub fn public(&self) -> [u8; 32] {
        self.for_signing().public().to_bytes()
    }

    /// The key as it signs appointments.
    pub fn for_signing(&self) -> SecretKey {
        SecretKey::from_seed(&self.0)
    }
}

/// Never shows the secret.
impl fmt::Debug for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "client {}", self.keys.fingerprint())
    }
}

/// Never shows the secret.
impl fmt::Debug for RecoveryKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "recovery key {}", hex::encode(self.public()))
    }
}
