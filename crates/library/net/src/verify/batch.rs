//! Verifies many signatures at once.
//!
//! The verdict is always that of [`Ed25519Verifier`]: with ZIP-215, batch and single verification agree, and when a
//! batch fails, its signatures are verified one by one to find the first bad one.

use super::recent::{self, RecentKeys};
use super::table::{TABLE_BYTES, TabledKey};
use getrandom::SysRng;
use getrandom::rand_core::UnwrapErr;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use synod_kernel::ClientId;
use synod_kernel::descriptor::Cluster;
use synod_kernel::ed25519::{Ed25519Verifier, PublicKey};
use synod_kernel::signature::Author;
use synod_kernel::signature::Check;
use synod_kernel::{Invalid, Verifier};

/// A batch with fewer signatures saves nothing.
const MIN_BATCH: usize = 3;
/// With more signatures a batch is faster than tables.
const TABLED_MAX: usize = 4;
/// The number of keys that always have a table. The replicas come first, and then the first clients in the descriptor.
const TABLES_MAX: usize = 39;
/// Bytes of all tables, with that of the base point, and with as much again for parsed keys.
pub const TABLES_BYTES: usize = (TABLES_MAX + recent::TABLES_MAX.get() + 2) * TABLE_BYTES;

/// Verifies signatures of one cluster in batches.
#[derive(Clone, Debug)]
pub struct BatchVerifier {
    singles: Arc<Ed25519Verifier>,
    tables: Arc<BTreeMap<Author, TabledKey>>,
    /// The recently used keys; `None` for a verifier without tables.
    recent: Option<Arc<Mutex<RecentKeys>>>,
}

impl BatchVerifier {
    /// A verifier with the keys of `cluster`.
    pub fn new(cluster: &Cluster) -> Self {
        Self { singles: Arc::new(cluster.verifier().clone()), tables: Arc::default(), recent: None }
    }

    /// The same for a process that checks thousands of signatures: each key that signs costs a millisecond once, and
    /// 645 KiB. A single check then takes about half the time.
    pub fn with_tables(cluster: &Cluster) -> Self {
        let replicas = cluster.scope().membership.replicas().map(Author::Replica);
        let clients = cluster.contents().clients.iter().map(|client| Author::Client(ClientId::new(client.key)));
        let tabled = |author| Some((author, TabledKey::new(*cluster.verifier().key(author)?)));
        let tables = replicas.chain(clients).take(TABLES_MAX).filter_map(tabled).collect();
        Self { tables: Arc::new(tables), recent: Some(Arc::default()), ..Self::new(cluster) }
    }

    /// Locks the recently used keys. Other threads wait for this lock, so no key is parsed and no signature is checked
    /// while it is held.
    fn recent(&self) -> Option<MutexGuard<'_, RecentKeys>> {
        self.recent.as_ref().map(|recent| recent.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// The key that has to verify a signature of this author, if the author can sign anything.
    fn key(&self, author: Author) -> Option<PublicKey> {
        if let Some(key) = self.recent().and_then(|mut recent| recent.key(author)) {
            return Some(key);
        }
        let key = self.singles.find(author)?;
        self.recent().into_iter().for_each(|mut recent| recent.insert(author, key));
        Some(key)
    }

    /// Whether a signature is good; none if its author has no table.
    fn check_with_table(&self, Check { author, digest, signature }: &Check) -> Option<bool> {
        if let Some(key) = self.tables.get(author) {
            return Some(key.verifies(digest, signature));
        }
        let key = self.recent()?.table(*author)?;
        Some(key.verifies(digest, signature))
    }

    /// Whether a signature is good. A good signature counts towards a table for its author.
    fn check_singly(&self, Check { author, digest, signature }: &Check) -> bool {
        let is_good = self.key(*author).is_some_and(|key| key.verifies(digest, signature));
        if is_good && let Some(mut recent) = self.recent() {
            recent.count_signature(*author);
        }
        is_good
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
        if checks.len() > TABLED_MAX {
            return self.is_batch_good(checks);
        }
        let mut rest = Vec::new();
        for check in checks {
            match self.check_with_table(check) {
                Some(true) => {}
                Some(false) => return false,
                None => rest.push(*check),
            }
        }
        if rest.len() >= MIN_BATCH { self.is_batch_good(&rest) } else { rest.iter().all(|it| self.check_singly(it)) }
    }
}

impl Verifier for BatchVerifier {
    fn verify(&self, checks: &[Check]) -> Result<(), Invalid> {
        if self.are_all_good(checks) { Ok(()) } else { self.singles.verify(checks) }
    }
}

#[cfg(test)]
mod tests;
