//! The checksum that this crate uses everywhere: keyed BLAKE3, truncated to 128 bits.
//!
//! A tag is not a signature: its keys are not secret. It is long enough that damaged, stale or misplaced data are never
//! accepted by chance, even if a hostile client has chosen the bytes.

/// A checksum that also depends on the file and the position of the checked bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub(crate) struct Tag([u8; Tag::BYTES]);

impl Tag {
    pub(crate) const BYTES: usize = 16;

    pub(crate) fn from_bytes(bytes: [u8; Tag::BYTES]) -> Tag {
        Tag(bytes)
    }

    pub(crate) fn as_bytes(&self) -> &[u8; Tag::BYTES] {
        &self.0
    }
}

/// The key of all tags of one kind in one file.
#[derive(Clone, Debug)]
pub(crate) struct TagKey([u8; 32]);

impl TagKey {
    /// Derives the key for one purpose, named by `context`, in the file that `salt` identifies.
    pub(crate) fn derive(context: &str, salt: &[u8]) -> TagKey {
        TagKey(blake3::derive_key(context, salt))
    }

    /// A digest as the key.
    pub(crate) fn of(digest: [u8; 32]) -> TagKey {
        TagKey(digest)
    }

    pub(crate) fn tag(&self, bytes: &[u8]) -> Tag {
        Tag(array(blake3::keyed_hash(&self.0, bytes).as_bytes(), 0))
    }

    /// The tag of `bytes` that follow data with the tag `previous`.
    pub(crate) fn chain(&self, previous: Tag, bytes: &[&[u8]]) -> Tag {
        let mut hasher = blake3::Hasher::new_keyed(&self.0);
        hasher.update(&previous.0);
        for part in bytes {
            hasher.update(part);
        }
        Tag(array(hasher.finalize().as_bytes(), 0))
    }
}

/// The `N` bytes at `offset`, which the caller knows to be in the buffer.
pub(crate) fn array<const N: usize>(bytes: &[u8], offset: usize) -> [u8; N] {
    let mut out = [0; N];
    out.copy_from_slice(&bytes[offset..offset + N]);
    out
}
