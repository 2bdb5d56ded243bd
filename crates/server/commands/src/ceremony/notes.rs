//! What an operator's folder remembers between two commands, so that no file can be exchanged in between.
//!
//! The folder may lie on a medium that cannot be written. The commands then say that they cannot keep the note.

use super::text::{self, digits, unusable};
use crate::failure::Failure;
use crate::output::typed;
use crate::reporting::warn;
use serde::{Deserialize, Serialize};
use std::path::{self, Path};
use synod_kernel::Digest;
use synod_kernel::descriptor::Draft;

/// The files that were shown, and not signed yet.
const REVIEWED: &str = "reviewed.toml";
/// How many reviewed files are remembered, at most. The oldest is forgotten first.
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
    /// None if the file was only shown on the way to a signature that was refused.
    review: Option<Review>,
}

/// What a file was about that the operator has asked to review. Stored notes may have a further field.
#[derive(Clone, Copy, Deserialize, Serialize)]
struct Review {
    epoch: u64,
}

impl Note {
    fn new(file: &Path, digest: &Digest) -> Self {
        let file = path::absolute(file).unwrap_or_else(|_| file.to_owned());
        Self { path: file.to_string_lossy().into_owned(), digest: digest.0, review: None }
    }
}

impl Notes {
    fn read(path: &Path) -> Result<Self, Failure> {
        if path.exists() { text::read_toml(path, "a note of synod") } else { Ok(Self::default()) }
    }

    fn write(&self, path: &Path) -> Result<(), Failure> {
        text::write_toml(path, "What this operator has seen last. synod compares the next file with it.", self)
            .or_else(|_| warn(format_args!("{} cannot be written, so compare the digest again yourself.", typed(path))))
    }
}

/// Why a file is shown to an operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    Review,
    Signature,
}

/// A draft or a change that is shown to an operator.
pub(crate) struct Shown<'a> {
    pub(crate) file: &'a Path,
    pub(crate) draft: &'a Draft,
}

/// Notes that the operator has seen a file, whatever the command then refuses. Refuses to go on to a signature if the
/// file has taken the place of one that the operator has seen before.
pub(crate) fn note_shown(folder: &Path, shown: &Shown<'_>, purpose: Purpose) -> Result<(), Failure> {
    let path = folder.join(REVIEWED);
    let mut now = Note::new(shown.file, &shown.draft.digest());
    let mut notes = Notes::read(&path)?;
    now.review = match purpose {
        Purpose::Review => Some(Review { epoch: shown.draft.descriptor.epoch }),
        Purpose::Signature => check_unexchanged(&notes, &now, shown)?,
    };
    notes.files.retain(|earlier| earlier.path != now.path);
    notes.files.insert(0, now);
    notes.files.truncate(REVIEWED_MAX);
    notes.write(&path)
}

/// Compares a file with the earlier one of its name, or else with the latest review for its epoch. Returns the review
/// that the file has had.
fn check_unexchanged(notes: &Notes, now: &Note, shown: &Shown<'_>) -> Result<Option<Review>, Failure> {
    let namesake = notes.files.iter().find(|earlier| earlier.path == now.path);
    if namesake.is_some_and(|earlier| earlier.digest != now.digest) {
        return Err(unusable(shown.file, "this file has changed since you reviewed it; read it again with --dry-run"));
    }
    if let Some(review) = namesake.and_then(|earlier| earlier.review) {
        return Ok(Some(review));
    }
    let mut reviews = notes.files.iter().filter_map(|earlier| Some((earlier, earlier.review?)));
    let Some((latest, review)) = reviews.find(|(_, review)| review.epoch == shown.draft.descriptor.epoch) else {
        return Ok(None);
    };
    if latest.digest == now.digest {
        return Ok(Some(review));
    }
    let difference = format!("differs from {}, which you have reviewed last", typed(Path::new(&latest.path)));
    Err(unusable(shown.file, format_args!("this file {difference}; read it with --dry-run first")))
}

/// Forgets a file that was signed, because the next file is another matter.
pub(crate) fn forget_shown(folder: &Path, digest: &Digest) -> Result<(), Failure> {
    let path = folder.join(REVIEWED);
    let mut notes = Notes::read(&path)?;
    let before = notes.files.len();
    notes.files.retain(|earlier| earlier.digest != digest.0);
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
