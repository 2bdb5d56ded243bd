//! Turns a record that cannot be read into an error of the work that has needed it.
//!
//! A service reads its state through methods that cannot fail, and must not compute a result without a record. So such
//! a read unwinds with its error, without calling the panic hook. Each function that begins work on a state ends the
//! unwinding with [`try_read`], and has the error in its signature. The store also remembers the failure, so that a
//! service cannot hide it by catching the unwinding, or by reading on another thread.

use super::RecordStore;
use crate::checkpoint::CheckpointError;
use std::panic::{self, AssertUnwindSafe};
use std::sync::Arc;

/// Runs work that reads states, which may be on disk. Panics pass through.
///
/// # Errors
/// Why a record could not be read. The work was left at that point, and the store has to be opened again.
pub fn try_read<T>(work: impl FnOnce() -> T) -> Result<T, CheckpointError> {
    panic::catch_unwind(AssertUnwindSafe(work)).map_err(|payload| match payload.downcast::<Unreadable>() {
        Ok(unreadable) => unreadable.0,
        Err(other) => panic::resume_unwind(other),
    })
}

/// The payload with which a failed read unwinds.
pub(crate) struct Unreadable(pub(crate) CheckpointError);

/// Lets the owner of a store learn of failed reads, also of those that others have made.
#[derive(Clone, Debug, Default)]
pub(crate) struct ReadGuard(Option<Arc<dyn RecordStore>>);

impl ReadGuard {
    pub(crate) fn of(store: Arc<dyn RecordStore>) -> Self {
        Self(Some(store))
    }

    /// Fails if any record could not be read. That is final: the store has to be opened again.
    pub(crate) fn check(&self) -> Result<(), CheckpointError> {
        self.0.as_ref().and_then(|store| store.failure()).map_or(Ok(()), Err)
    }

    /// As [`try_read`], but fails also if a failed read has not unwound this far. A panic may then be its consequence.
    pub(crate) fn run<T>(&self, work: impl FnOnce() -> T) -> Result<T, CheckpointError> {
        let result = panic::catch_unwind(AssertUnwindSafe(|| try_read(work)));
        self.check()?;
        result.unwrap_or_else(|payload| panic::resume_unwind(payload))
    }

    /// The files that were mended from their parity since the last call.
    pub(crate) fn take_repaired(&self) -> Vec<String> {
        self.0.as_ref().map(|store| store.take_repaired()).unwrap_or_default()
    }
}

pub(super) fn unwind(failure: &CheckpointError) -> ! {
    panic::resume_unwind(Box::new(Unreadable(failure.clone())))
}
