//! What an operator's folder remembers between signing a draft and joining, so that no draft can be exchanged in
//! between.
//!
//! The folder may lie on a medium that cannot be written. The command then says that it cannot keep the note.

use super::text::{self, digits};
use crate::failure::Failure;
use crate::output::typed;
use crate::reporting::warn;
use serde::{Deserialize, Serialize};
use std::path::{self, Path};
use synod_kernel::Digest;

/// The draft that was signed last.
const SIGNED: &str = "signed.toml";

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct Notes {
    #[serde(rename = "file")]
    files: Vec<Note>,
}

#[derive(Deserialize, Serialize)]
struct Note {
    path: String,
    #[serde(with = "digits")]
    digest: [u8; 32],
}

/// Notes that the operator has signed a draft.
pub(crate) fn note_signature(folder: &Path, file: &Path, digest: &Digest) -> Result<(), Failure> {
    let file = path::absolute(file).unwrap_or_else(|_| file.to_owned());
    let notes = Notes { files: vec![Note { path: file.to_string_lossy().into_owned(), digest: digest.0 }] };
    let path = folder.join(SIGNED);
    text::write_toml(&path, "What this operator has signed last. synod compares the next file with it.", &notes)
        .or_else(|_| warn(format_args!("{} cannot be written, so compare the digest again yourself.", typed(&path))))
}

/// The digest of the draft that the operator has signed last.
pub(crate) fn signed(folder: &Path) -> Result<Option<Digest>, Failure> {
    let path = folder.join(SIGNED);
    if !path.exists() {
        return Ok(None);
    }
    let notes: Notes = text::read_toml(&path, "a note of synod")?;
    Ok(notes.files.first().map(|note| Digest(note.digest)))
}
