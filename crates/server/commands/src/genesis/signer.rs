//! An operator who is about to sign a draft.

use super::ceremony::altered;
use crate::ceremony::card::Card;
use crate::ceremony::folders::{self, OWN_CARD};
use crate::ceremony::provenance::Unsigned;
use crate::ceremony::text::unusable;
use crate::ceremony::{notes, signed};
use crate::failure::Failure;
use std::path::{Path, PathBuf};
use std::slice;
use synod_folders::DESCRIPTOR_FILE;
use synod_kernel::Digest;
use synod_kernel::descriptor::{Draft, OperatorEntry};
use synod_kernel::ed25519::SecretKey;

/// An operator whose card a draft has as it was made.
pub(crate) struct Signer {
    folder: PathBuf,
    operator: OperatorEntry,
    key: SecretKey,
    card: Card,
}

impl Signer {
    /// Opens an operator's folder for the draft from `file`.
    pub(crate) fn of(folder: &Path, file: &Path, draft: &Draft) -> Result<Self, Failure> {
        if folder.join(DESCRIPTOR_FILE).exists() && folders::chain(folder)?.clusters()[0].digest() != draft.digest() {
            return Err(unusable(folder, "this key belongs to another cluster; make new keys with `synod init`"));
        }
        let mut card = Card::read(&folder.join(OWN_CARD))?;
        if let Some(part) = altered(&draft.descriptor, &card) {
            let why =
                format!("your {part} is missing or differs from your card; do not sign, and send your card again");
            return Err(unusable(file, why));
        }
        let (operator, key) = folders::operator(folder, &draft.descriptor)?;
        // The operator knows its own card, whichever release has made it.
        card.sign(&key);
        Ok(Self { folder: folder.to_owned(), operator: operator.clone(), key, card })
    }

    /// The entries of the draft that neither these cards nor the operator's own one prove.
    pub(crate) fn unsigned(&self, draft: &Draft, mut cards: Vec<Card>) -> Unsigned {
        cards.push(self.card.clone());
        Unsigned::find(None, &draft.descriptor, &cards)
    }

    /// Refuses such entries in this operator's own name, unless it is `excused`.
    pub(crate) fn check(&self, unsigned: &Unsigned, draft: &Draft, excused: &[String]) -> Result<(), String> {
        unsigned.check(|name| draft.descriptor.is_joint() && name == self.operator.name, excused)
    }

    pub(crate) fn signature_path(&self, file: &Path) -> PathBuf {
        signed::beside(file, &self.operator, "signature")
    }

    /// Whether this is the draft that the operator has signed last, and the signature lies beside its `file`.
    pub(crate) fn has_signed(&self, file: &Path, digest: &Digest) -> Result<bool, Failure> {
        let is_there = signed::read(&[self.signature_path(file)], slice::from_ref(&self.operator), digest).is_ok();
        Ok(is_there && notes::signed(&self.folder)? == Some(*digest))
    }

    /// Writes the signature beside the draft's `file`, and returns its path.
    pub(crate) fn sign(&self, file: &Path, digest: &Digest) -> Result<PathBuf, Failure> {
        notes::note_signature(&self.folder, file, digest)?;
        let path = self.signature_path(file);
        signed::write(&path, &self.operator, &self.key, digest).map(|()| path)
    }
}
