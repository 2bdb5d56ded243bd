//! The format of an encrypted value.
//!
//! ```text
//! value  = header  nonce(12)  ciphertext  tag(16)
//! header = 00 "synod"  version(1)  generation(8)
//! ```
//!
//! The cipher is AES-256-GCM-SIV with a random nonce, so equal values do not look equal. It authenticates the header
//! and the name of the key, so a value cannot be moved to another key. It authenticates no revision, lease or cluster,
//! because an undo and a restore change those. The plaintext is padded by the byte 0x80 and zeros.

use aws_lc_rs::aead::{AES_256_GCM_SIV, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use bytes::Bytes;
use std::fmt;
use synod_etcd::encryption::{GenerationId, MARKER, VALUE_VERSION};
use synod_kernel::Digest;
use zeroize::Zeroizing;

const HEADER_BYTES: usize = MARKER.len() + 1 + size_of::<GenerationId>();
const TAG_BYTES: usize = 16;
/// The padded plaintext is a multiple of this, so that the length of a short value does not give the value away.
const BLOCK_BYTES: usize = 32;
const PADDING_START: u8 = 0x80;

/// Bytes that encryption adds to a value, at most.
pub const MAX_OVERHEAD_BYTES: usize = HEADER_BYTES + NONCE_LEN + BLOCK_BYTES + TAG_BYTES;

/// A key of the cipher.
pub(crate) struct Secret {
    bytes: Zeroizing<[u8; 32]>,
    digest: Digest,
    key: LessSafeKey,
}

/// Whether a stored value claims to be encrypted.
pub fn is_encrypted(stored: &[u8]) -> bool {
    stored.starts_with(MARKER)
}

/// Bytes that nobody can predict.
pub(crate) fn random<const N: usize>() -> [u8; N] {
    let mut bytes = [0; N];
    aws_lc_rs::rand::fill(&mut bytes).expect("the system has random numbers, or no connection would have been made");
    bytes
}

impl Secret {
    pub(crate) fn new(bytes: Zeroizing<[u8; 32]>) -> Self {
        let key = UnboundKey::new(&AES_256_GCM_SIV, &bytes[..]).expect("the key has the length of the cipher");
        Self { digest: Digest::of("synod keyring secret v1", &bytes[..]), bytes, key: LessSafeKey::new(key) }
    }

    pub(crate) fn generate() -> Self {
        Self::new(Zeroizing::new(random()))
    }

    pub(crate) fn as_bytes(&self) -> &[u8; 32] {
        &self.bytes
    }

    /// Stands for the secret, and does not show it.
    pub(crate) fn digest(&self) -> Digest {
        self.digest
    }

    /// How encrypted values name the secret.
    pub(crate) fn id(&self) -> GenerationId {
        GenerationId::of(&self.digest)
    }

    /// What is stored for this value of this key.
    pub(crate) fn encrypt(&self, key: &[u8], value: &[u8]) -> Bytes {
        let nonce = random::<NONCE_LEN>();
        let mut stored = Vec::with_capacity(value.len() + MAX_OVERHEAD_BYTES);
        stored.extend_from_slice(MARKER);
        stored.push(VALUE_VERSION);
        stored.extend_from_slice(&self.id().0);
        // The header has a fixed length, so the key needs no length of its own.
        let authenticated = Aad::from([&stored[..], key].concat());
        stored.extend_from_slice(&nonce);

        let body = stored.len();
        stored.extend_from_slice(value);
        stored.push(PADDING_START);
        stored.resize(body + (value.len() + 1).next_multiple_of(BLOCK_BYTES), 0);

        let nonce = Nonce::assume_unique_for_key(nonce);
        let tag = self.key.seal_in_place_separate_tag(nonce, authenticated, &mut stored[body..]);
        stored.extend_from_slice(tag.expect("a value is far below the limit of the cipher").as_ref());
        stored.into()
    }

    /// The value that was encrypted for this key with this secret. None if any byte differs from what was stored.
    pub(crate) fn decrypt(&self, key: &[u8], stored: &[u8]) -> Option<Bytes> {
        let (header, rest) = stored.split_at_checked(HEADER_BYTES)?;
        let (nonce, body) = rest.split_first_chunk::<NONCE_LEN>()?;
        let authenticated = Aad::from([header, key].concat());
        let mut value = body.to_vec();
        let padded = self.key.open_in_place(Nonce::assume_unique_for_key(*nonce), authenticated, &mut value).ok()?;

        let length = padded.iter().rposition(|byte| *byte != 0)?;
        if padded[length] != PADDING_START {
            return None;
        }
        value.truncate(length);
        Some(value.into())
    }
}

/// Never shows the secret.
impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "secret {}", self.id())
    }
}
