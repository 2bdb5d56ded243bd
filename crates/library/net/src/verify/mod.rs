//! Decodes everything that arrives, and verifies its signatures, before a protocol sees it.
//!
//! [`BatchVerifier`] gives the same verdict as verifying one signature after the other, at about half the cost.
//! Signatures that were recently found good are not verified again. The pool does the work on threads of its own.
//! Whether a valid message is acceptable at the moment is for the protocol to decide.

mod batch;
mod counted;
mod inputs;
mod lanes;
mod pool;
mod remembering;
mod shortcut;

pub use batch::{BatchVerifier, PARSED_KEYS_BYTES};
pub use counted::{CountedSigner, CountedVerifier};
pub use inputs::{Inputs, Verified, inputs};
pub use pool::{Content, InlineVerifier, Job, Pool, PoolContext, PoolHandle, REMEMBERED};
pub use remembering::Remembering;
