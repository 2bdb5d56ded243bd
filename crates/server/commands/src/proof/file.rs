//! Reads and writes the files of proofs. A proof replaces no file that has content.

use crate::ceremony::text::misuse;
use crate::failure::Failure;
use crate::files::{Target, input};
use bytes::Bytes;
use std::path::Path;
use synod_client_logic::receipt::MAX_PROOF_BYTES;

/// Reads a file, but stops where it is too long for a proof.
pub(crate) fn read(path: &Path) -> Result<Bytes, Failure> {
    input::read(path, MAX_PROOF_BYTES).map_err(|failure| misuse(failure.message().unwrap_or_default()))
}

/// Where a proof goes. Checks that it can be written, so call this before a request that cannot be taken back.
pub(crate) fn target(path: &Path) -> Result<Target, Failure> {
    let target = Target::of(path)?;
    if target.is_taken() {
        return Err(misuse(format_args!("{}: it exists already; name a new file", path.display())));
    }
    target.check().map(|()| target)
}
