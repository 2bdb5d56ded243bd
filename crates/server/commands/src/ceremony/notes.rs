//! What an operator's folder remembers between two commands, so that no file can be exchanged in between.
//!
//! The folder may lie on a medium that cannot be written. The commands then say that they cannot keep the note.

use super::text::{self, digits, say, unusable};
use crate::failure::Failure;
use crate::output::typed;
use serde::{Deserialize, Serialize};
use std::path::{self, Path};
use synod_kernel::Digest;

/// The files that were shown, and not signed yet.
const REVIEWED: &str = "reviewed.toml";
/// Files that are remembered there, at most. The oldest is forgotten first.
const REVIEWED_MAX: usize = 12;
/// The draft that was signed last.
const SIGNED: &str = "signed.toml";

#[derive(Default, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct Notes {
    #[serde(rename = "file")]
    files: Vec<Note>,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct Note {
    path: String,
    #[serde(with = "digits")]
    digest: [u8; 32],
}

impl Note {
    fn new(file: &Path, digest: &Digest) -> Self {
        let file = path::absolute(file).unwrap_or_else(|_| file.to_owned());
        Self { path: file.to_string_lossy().into_owned(), digest: digest.0 }
    }
}

impl Notes {
    fn read(path: &Path) -> Result<Self, Failure> {
        if path.exists() { text::read_toml(path, "a note of synod") } else { Ok(Self::default()) }
    }

    fn write(&self, path: &Path) -> Result<(), Failure> {
        text::write_toml(path, "What this operator has seen last. synod compares the next file with it.", self)
            .or_else(|_| say(format_args!("{} cannot be written, so compare the digest again yourself.", typed(path))))
    }
}

/// Why a file is shown to an operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    Review,
    Signature,
}

/// Notes that the operator has seen a file, whatever the command then refuses. Refuses to go on to a signature if the
/// file has changed since the operator saw it last.
pub(crate) fn note_shown(folder: &Path, file: &Path, digest: &Digest, purpose: Purpose) -> Result<(), Failure> {
    let (path, now) = (folder.join(REVIEWED), Note::new(file, digest));
    let mut notes = Notes::read(&path)?;
    if purpose == Purpose::Signature && notes.files.iter().any(|it| it.path == now.path && it.digest != now.digest) {
        return Err(unusable(file, "this file has changed since you reviewed it; read it again with --review"));
    }
    notes.files.retain(|earlier| earlier.path != now.path);
    notes.files.insert(0, now);
    notes.files.truncate(REVIEWED_MAX);
    notes.write(&path)
}

/// Forgets a file that was signed, because the next file of that name is another matter.
pub(crate) fn forget_shown(folder: &Path, file: &Path, digest: &Digest) -> Result<(), Failure> {
    let (path, signed) = (folder.join(REVIEWED), Note::new(file, digest));
    let mut notes = Notes::read(&path)?;
    let before = notes.files.len();
    notes.files.retain(|earlier| earlier.path != signed.path);
    if notes.files.len() < before { notes.write(&path) } else { Ok(()) }
}

/// Notes that the operator has signed a draft.
pub(crate) fn note_signature(folder: &Path, file: &Path, digest: &Digest) -> Result<(), Failure> {
    Notes { files: vec![Note::new(file, digest)] }.write(&folder.join(SIGNED))
}

/// The digest of the draft that the operator has signed last.
pub(crate) fn signed(folder: &Path) -> Result<Option<Digest>, Failure> {
    Ok(Notes::read(&folder.join(SIGNED))?.files.first().map(|note| Digest(note.digest)))
}
