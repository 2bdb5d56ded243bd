//! Parsed keys and tables for the clients that have signed lately, of which the descriptor need not list any.
//!
//! A table costs as much as dozens of checks, so a key earns its table by many good signatures, and has to earn it
//! again once it has lost it. Whoever signs with ever new keys can thus push other keys out, but adds hardly any work.
//! No verdict depends on what is kept.

use super::table::TabledKey;
use lru::LruCache;
use std::num::NonZeroUsize;
use std::sync::Arc;
use synod_kernel::ed25519::PublicKey;
use synod_kernel::signature::Author;

/// The maximum number of parsed keys that are kept. Together they take less memory than one table.
const KEYS_MAX: NonZeroUsize = NonZeroUsize::new(1024).expect("not zero");
/// The maximum number of tables that are kept.
pub(super) const TABLES_MAX: NonZeroUsize = NonZeroUsize::new(8).expect("not zero");
/// Good signatures that were checked singly, with which a key earns a table.
const SIGNATURES_FOR_TABLE: u32 = 256;

/// The keys that were used last.
#[derive(Debug)]
pub(super) struct RecentKeys {
    parsed: LruCache<Author, ParsedKey>,
    tables: LruCache<Author, Arc<TabledKey>>,
}

#[derive(Debug)]
struct ParsedKey {
    key: PublicKey,
    /// Good signatures since the key last got a table.
    signatures: u32,
}

impl Default for RecentKeys {
    fn default() -> Self {
        Self { parsed: LruCache::new(KEYS_MAX), tables: LruCache::new(TABLES_MAX) }
    }
}

impl RecentKeys {
    pub(super) fn key(&mut self, author: Author) -> Option<PublicKey> {
        self.parsed.get(&author).map(|parsed| parsed.key)
    }

    pub(super) fn table(&mut self, author: Author) -> Option<Arc<TabledKey>> {
        self.tables.get(&author).cloned()
    }

    pub(super) fn insert(&mut self, author: Author, key: PublicKey) {
        self.parsed.put(author, ParsedKey { key, signatures: 0 });
    }

    /// A signature of this author was good, and a table would have checked it faster.
    pub(super) fn count_signature(&mut self, author: Author) {
        let Some(parsed) = self.parsed.get_mut(&author) else { return };
        parsed.signatures = (parsed.signatures + 1) % SIGNATURES_FOR_TABLE;
        if parsed.signatures == 0 {
            self.tables.put(author, Arc::new(TabledKey::new(parsed.key)));
        }
    }
}

#[cfg(test)]
mod tests;
