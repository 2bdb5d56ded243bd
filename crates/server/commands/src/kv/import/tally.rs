//! Counts what has become of the lines of an import, and says so at its end.

use crate::failure::{Cause, Failure};
use crate::kv::report::quoted;
use crate::snapshot::summary::counted;
use crate::stderr::tell;

/// How many of the keys that have a lease in the store are named, at most.
const NAMED_MAX: u64 = 20;

/// The numbers of lines so far, by what has become of them.
#[derive(Debug, Default)]
pub(super) struct Tally {
    pub(super) written: u64,
    /// The lines that say that their key had a lease.
    pub(super) skipped: u64,
    /// The lines whose key has a lease in the store.
    leased: u64,
}

impl Tally {
    /// The store has not written this key, because it has a lease.
    pub(super) fn note_leased(&mut self, key: &[u8]) {
        self.leased += 1;
        if self.leased <= NAMED_MAX {
            tell!("key {} has a lease, and was not written", quoted(key));
        }
    }

    /// Reports the end of an import, which may have failed. A key that was meant to be written and is not fails it too.
    pub(super) fn conclude(&self, failure: Option<Failure>) -> Result<(), Failure> {
        if self.skipped > 0 {
            let skipped = counted(self.skipped, "key that had a lease was", "keys that had a lease were");
            tell!("{skipped} skipped; --without-leases writes such keys, and they then never expire");
        }
        let written = counted(self.written, "key was written", "keys were written");
        let Some(why) = failure.or_else(|| self.unwritten()) else {
            if self.written == 0 {
                tell!("{written}");
            }
            return Ok(());
        };
        Err(why.and(format_args!("{written}, those printed")))
    }

    fn unwritten(&self) -> Option<Failure> {
        if self.leased == 0 {
            return None;
        }
        let keys = counted(self.leased, "key with a lease was", "keys with a lease were");
        let why =
            format_args!("{keys} not overwritten; --without-leases overwrites such keys, and they then never expire");
        Some(Failure::new(Cause::Failed, why))
    }
}
