//! What an operator's folder remembers between two commands, so that no file can be exchanged in between.
//!
//! The folder may lie on a medium that cannot be written. The commands then say that they cannot keep the note.

use super::text::{self, digits, say, unusable};
use crate::failure::Failure;
use crate::output::typed;
use serde::{Deserialize, Serialize};
use std::path::{self, Path};
use synod_kernel::Digest;

/// The file that was reviewed last, and not signed yet.
const REVIEWED: &str = "reviewed.toml";
/// The draft that was signed last.
const SIGNED: &str = "signed.toml";

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct Note {
    file: String,
    #[serde(with = "digits")]
    digest: [u8; 32],
}

impl Note {
    fn new(file: &Path, digest: &Digest) -> Self {
        let file = path::absolute(file).unwrap_or_else(|_| file.to_owned());
        Self { file: file.to_string_lossy().into_owned(), digest: digest.0 }
    }

    fn read(path: &Path) -> Result<Option<Self>, Failure> {
        path.exists().then(|| text::read_toml(path, "a note of synod")).transpose()
    }

    fn write(&self, path: &Path) -> Result<(), Failure> {
        text::write_toml(path, "What this operator has seen last. synod compares the next file with it.", self)
            .or_else(|_| say(format_args!("{} cannot be written, so compare the digest again yourself.", typed(path))))
    }
}

/// Notes that the operator has reviewed a file without signing it.
pub(crate) fn note_review(folder: &Path, file: &Path, digest: &Digest) -> Result<(), Failure> {
    Note::new(file, digest).write(&folder.join(REVIEWED))
}

/// Refuses a file that has changed since the operator has reviewed it.
pub(crate) fn check_review(folder: &Path, file: &Path, digest: &Digest) -> Result<(), Failure> {
    let (path, now) = (folder.join(REVIEWED), Note::new(file, digest));
    match Note::read(&path)?.filter(|reviewed| reviewed.file == now.file) {
        Some(reviewed) if reviewed.digest != now.digest => {
            Err(unusable(file, "this file has changed since you reviewed it; read it again with --review"))
        }
        // The next file of that name is another matter. A note that stays only asks for one more review.
        Some(_) => std::fs::remove_file(path).or(Ok(())),
        None => Ok(()),
    }
}

/// Notes that the operator has signed a draft.
pub(crate) fn note_signature(folder: &Path, file: &Path, digest: &Digest) -> Result<(), Failure> {
    Note::new(file, digest).write(&folder.join(SIGNED))
}

/// The digest of the draft that the operator has signed last.
pub(crate) fn signed(folder: &Path) -> Result<Option<Digest>, Failure> {
    Ok(Note::read(&folder.join(SIGNED))?.map(|note| Digest(note.digest)))
}
