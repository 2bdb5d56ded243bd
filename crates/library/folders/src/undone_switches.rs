//! The digests of the closed states that replicas had signed before a switch was undone, stored outside the data
//! folder.
//!
//! Those signatures stay valid. A further signature under such a state could complete a link, so none is ever made.

use super::durable;
use super::error::{FileError, FileProblem};
use super::key::parse_hex;
use std::collections::BTreeSet;
use std::path::Path;
use synod_kernel::Digest;

/// The file in the folder of a replica.
pub const UNDONE_FILE: &str = "undone";
const TEXT: &str = "# A switch with these states was undone: this replica must never sign one of them.\n";
/// Bytes of the file, at most: hundreds of attempts in the largest cluster.
const BYTES_MAX: u64 = 4 << 20;

/// The digests; none if no switch was ever undone.
///
/// # Errors
/// If the file is damaged, or the system refuses.
pub fn undone_switches(folder: &Path) -> Result<BTreeSet<Digest>, FileError> {
    let path = folder.join(UNDONE_FILE);
    let text = match durable::read_small_text(&path, "the states of undone switches", BYTES_MAX) {
        Err(FileError { problem: FileProblem::Missing { .. }, .. }) => return Ok(BTreeSet::new()),
        text => text?,
    };
    let digests = text.lines().filter(|line| !line.starts_with('#')).map(|line| parse_hex(line).map(Digest));
    digests.collect::<Option<_>>().ok_or_else(|| {
        let why = "it is damaged; copy this file from another replica";
        FileError { path, problem: FileProblem::Value { place: "a digest".to_owned(), why } }
    })
}

/// Adds digests, durably.
///
/// # Errors
/// As [`undone_switches`].
pub fn note_undone_switch(folder: &Path, digests: &[Digest]) -> Result<(), FileError> {
    let lines =
        undone_switches(folder)?.into_iter().chain(digests.iter().copied()).map(|digest| hex::encode(digest.0) + "\n");
    durable::write_anew(&folder.join(UNDONE_FILE), 0o600, &(TEXT.to_owned() + &lines.collect::<String>()))
}
