//! Counts the signatures that are made and checked.
//!
//! A signature that is known to be good ([`super::Remembering`]) is not checked again, and so not counted. The few
//! signatures of TLS, one for each end of a new connection, are not counted either.

use super::batch::Verdict;
use crate::metrics::Metrics;
use prometheus_client::metrics::counter::Counter;
use std::sync::Arc;
use synod_kernel::signature::{Author, Check};
use synod_kernel::{Digest, Invalid, Signature, Signer, Verifier};

/// Signs with another signer, and counts the signatures.
pub struct CountedSigner {
    signer: Arc<dyn Signer>,
    made: Counter,
}

impl CountedSigner {
    /// Counts in these metrics.
    pub fn new(signer: Arc<dyn Signer>, metrics: &Metrics) -> Self {
        Self { signer, made: metrics.signatures_made.clone() }
    }
}

impl Signer for CountedSigner {
    fn author(&self) -> Author {
        self.signer.author()
    }

    fn sign(&self, digest: &Digest) -> Signature {
        self.made.inc();
        self.signer.sign(digest)
    }
}

/// Verifies with another verifier, and counts the signatures.
#[derive(Clone, Debug)]
pub struct CountedVerifier<V> {
    verifier: V,
    checked: Counter,
}

impl<V> CountedVerifier<V> {
    /// Counts in these metrics.
    pub fn new(verifier: V, metrics: &Metrics) -> Self {
        Self { verifier, checked: metrics.signatures_checked.clone() }
    }

    fn count(&self, checks: &[Check]) -> &V {
        self.checked.inc_by(checks.len() as u64);
        &self.verifier
    }
}

impl<V: Verifier> Verifier for CountedVerifier<V> {
    fn verify(&self, checks: &[Check]) -> Result<(), Invalid> {
        self.count(checks).verify(checks)
    }
}

impl<V: Verdict> Verdict for CountedVerifier<V> {
    fn are_all_good(&self, checks: &[Check]) -> bool {
        self.count(checks).are_all_good(checks)
    }
}

#[cfg(test)]
mod tests;
