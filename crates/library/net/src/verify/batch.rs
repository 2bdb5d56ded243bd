//! Verifies many signatures at once.
//!
//! The verdict is always that of [`Ed25519Verifier`]: with ZIP-215, batch and single verification agree, and when a
//! batch fails, its signatures are verified one by one to find the first bad one.

use getrandom::SysRng;
use getrandom::rand_core::UnwrapErr;
use lru::LruCache;
use std::num::NonZeroUsize;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use synod_kernel::descriptor::Cluster;
use synod_kernel::ed25519::{Ed25519Verifier, PublicKey};
use synod_kernel::signature::Author;
use synod_kernel::signature::Check;
use synod_kernel::{Invalid, Verifier};

/// A batch with fewer signatures saves nothing.
const MIN_BATCH: usize = 3;
/// The maximum number of parsed keys that are kept. Whoever signs with ever new keys only pushes other keys out.
const KEYS_MAX: NonZeroUsize = NonZeroUsize::new(1024).expect("not zero");
/// Bytes that the parsed keys take at most, with their places in the cache.
pub const PARSED_KEYS_BYTES: usize = KEYS_MAX.get() * 2 * size_of::<(Author, PublicKey)>();

/// Verifies signatures of one cluster in batches.
#[derive(Clone, Debug)]
pub struct BatchVerifier {
    singles: Arc<Ed25519Verifier>,
    /// The parsed keys of those who have signed lately, of which the descriptor need not list any. No verdict depends
    /// on what is kept here.
    recent: Arc<Mutex<LruCache<Author, PublicKey>>>,
}

impl BatchVerifier {
    /// A verifier with the keys of `cluster`.
    pub fn new(cluster: &Cluster) -> Self {
        Self { singles: Arc::new(cluster.verifier().clone()), recent: Arc::new(Mutex::new(LruCache::sparse(KEYS_MAX))) }
    }

    /// Locks the recently used keys. Other threads wait for this lock, so no key is parsed and no signature is checked
    /// while it is held.
    fn recent(&self) -> MutexGuard<'_, LruCache<Author, PublicKey>> {
        self.recent.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The key that has to verify a signature of this author, if the author can sign anything.
    fn key(&self, author: Author) -> Option<PublicKey> {
        if let Some(key) = self.recent().get(&author) {
            return Some(*key);
        }
        let key = self.singles.find(author)?;
        self.recent().put(author, key);
        Some(key)
    }

    /// Whether one signature is good.
    fn is_good(&self, Check { author, digest, signature }: &Check) -> bool {
        self.key(*author).is_some_and(|key| key.verifies(digest, signature))
    }

    /// Whether all checks succeed as one batch. An unknown author makes it fail.
    fn is_batch_good(&self, checks: &[Check]) -> bool {
        let mut batch = ed25519_zebra::batch::Verifier::new();
        for Check { author, digest, signature } in checks {
            let Some(key) = self.key(*author) else { return false };
            let signature = ed25519_zebra::Signature::from(signature.0);
            batch.queue((key.inner().into(), signature, digest.as_bytes()));
        }
        // The coefficients must be unpredictable, or an attacker could craft signatures whose errors cancel each other
        // out.
        batch.verify(UnwrapErr(SysRng)).is_ok()
    }
}

/// Tells whether all of many signatures are good, without searching for a bad one.
pub(crate) trait Verdict: Verifier {
    /// Whether all signatures are good.
    fn are_all_good(&self, checks: &[Check]) -> bool;
}

impl Verdict for BatchVerifier {
    fn are_all_good(&self, checks: &[Check]) -> bool {
        if checks.len() >= MIN_BATCH { self.is_batch_good(checks) } else { checks.iter().all(|it| self.is_good(it)) }
    }
}

impl Verifier for BatchVerifier {
    fn verify(&self, checks: &[Check]) -> Result<(), Invalid> {
        if self.are_all_good(checks) { Ok(()) } else { self.singles.verify(checks) }
    }
}

#[cfg(test)]
mod tests;
