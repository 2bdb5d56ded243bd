//! A verifier for several threads that verifies no signature twice.

use super::batch::Verdict;
use std::sync::{Mutex, MutexGuard, PoisonError};
use synod_kernel::signature::{Check, KnownGood};
use synod_kernel::{Invalid, Verifier};

/// Passes each signature to another verifier only once.
#[derive(Debug)]
pub struct Remembering<V> {
    verifier: V,
    good: Mutex<KnownGood>,
}

impl<V> Remembering<V> {
    /// Starts empty, and remembers at most `capacity` signatures.
    pub fn new(verifier: V, capacity: usize) -> Self {
        Self { verifier, good: Mutex::new(KnownGood::new(capacity)) }
    }

    fn good(&self) -> MutexGuard<'_, KnownGood> {
        self.good.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Verifies the signatures that are not remembered, and remembers them if they are good.
    fn verify_with<E>(&self, checks: &[Check], verify: impl FnOnce(&[Check]) -> Result<(), E>) -> Result<(), E> {
        let unknown = self.good().unknown(checks);
        if unknown.is_empty() {
            return Ok(());
        }
        // Without holding the lock, so that several threads can verify at once.
        verify(&unknown)?;
        self.good().remember(&unknown);
        Ok(())
    }
}

impl<V: Verifier> Verifier for Remembering<V> {
    fn verify(&self, checks: &[Check]) -> Result<(), Invalid> {
        self.verify_with(checks, |unknown| self.verifier.verify(unknown))
    }
}

impl<V: Verdict> Verdict for Remembering<V> {
    fn are_all_good(&self, checks: &[Check]) -> bool {
        let verdict = |unknown: &[Check]| if self.verifier.are_all_good(unknown) { Ok(()) } else { Err(()) };
        self.verify_with(checks, verdict).is_ok()
    }
}

#[cfg(test)]
mod tests;
