//! Turns a record that cannot be read into an error of the work that has needed it.
//!
//! A service reads its state through methods that cannot fail, and must not compute a result without a record. So such
//! a read unwinds, without calling the panic hook. The store also remembers the failure, so that a service cannot hide
//! it by catching the unwinding, or by reading on another thread.

use super::RecordStore;
use crate::checkpoint::CheckpointError;
use std::panic::{self, AssertUnwindSafe};
use std::sync::Arc;

/// The payload with which a failed read unwinds.
pub const UNREADABLE_RECORD: &str = "a record of the state cannot be read";

/// Guards the reads from one store.
#[derive(Clone, Debug, Default)]
pub struct ReadGuard(Option<Arc<dyn RecordStore>>);

impl ReadGuard {
    pub(crate) fn of(store: Option<Arc<dyn RecordStore>>) -> Self {
        Self(store)
    }

    /// Why a record could not be read, if one could not.
    ///
    /// # Errors
    /// That reason. It is final: the store has to be opened again.
    pub fn check(&self) -> Result<(), CheckpointError> {
        self.0.as_ref().and_then(|store| store.failure()).map_or(Ok(()), Err)
    }

    /// Runs work that reads from the store. Panics pass through.
    ///
    /// # Errors
    /// As [`ReadGuard::check`]. The work may have been left at any point then.
    pub fn run<T>(&self, work: impl FnOnce() -> T) -> Result<T, CheckpointError> {
        let result = panic::catch_unwind(AssertUnwindSafe(work));
        self.check()?;
        Ok(result.unwrap_or_else(|payload| panic::resume_unwind(payload)))
    }

    /// The files that were mended from their parity since the last call.
    pub fn take_repaired(&self) -> Vec<String> {
        self.0.as_ref().map(|store| store.take_repaired()).unwrap_or_default()
    }
}

pub(super) fn unwind() -> ! {
    panic::resume_unwind(Box::new(UNREADABLE_RECORD))
}
