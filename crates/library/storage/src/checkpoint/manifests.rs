//! Manifests, and reading checkpoints as streams: what the executor needs for a state that is larger than memory.
//!
//! A manifest is a checkpoint file of version 2 with one entry. So it is renamed into place, protected and pruned like
//! every checkpoint.

use super::error::CheckpointError;
use super::format::{self, Header, MANIFEST_VERSION};
use super::store::CheckpointStore;
use crate::Disk;

/// What a checkpoint file holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Base,
    Delta,
    Manifest,
}

impl<D: Disk> CheckpointStore<D> {
    /// Saves a manifest durably, in place of any checkpoint with this number. No delta may build on the replaced
    /// checkpoint.
    pub(crate) fn save_manifest(
        &mut self,
        sequence: u64,
        digest: [u8; 32],
        bytes: &[u8],
    ) -> Result<(), CheckpointError> {
        let header = Header { identity: self.identity, sequence, digest, parent: None, is_manifest: true };
        self.guarded(|store| store.save_file(&header, [([], Some(bytes))]))
    }

    pub(crate) fn has_manifest(&self, sequence: u64) -> bool {
        self.files.get(&sequence).is_some_and(|file| file.is_manifest)
    }

    /// The digest and the content of a manifest.
    pub(crate) fn manifest(&self, sequence: u64) -> Result<([u8; 32], Vec<u8>), CheckpointError> {
        let mut bytes = Vec::new();
        let (header, _) = self.read(sequence, None, |_, value| bytes = value.unwrap_or_default())?;
        Ok((header.digest, bytes))
    }

    /// The checkpoints that can be loaded completely, in ascending order. Fails unless the newest is among them.
    pub(crate) fn loadable(&self) -> Result<Vec<(u64, Kind)>, CheckpointError> {
        self.newest().map(|newest| self.chain(newest)).transpose()?;
        let whole = self.files.iter().filter(|(sequence, _)| self.chain(**sequence).is_ok());
        let kind = |is_manifest, parent: Option<_>| match (is_manifest, parent) {
            (true, _) => Kind::Manifest,
            (false, None) => Kind::Base,
            (false, Some(_)) => Kind::Delta,
        };
        Ok(whole.map(|(sequence, file)| (*sequence, kind(file.is_manifest, file.parent))).collect())
    }

    /// Passes the entries of a base, or of a delta on `parent`, to `visit` as they are verified. Returns its digest.
    pub(crate) fn stream(
        &self,
        sequence: u64,
        parent: Option<u64>,
        visit: impl FnMut(Vec<u8>, Option<Vec<u8>>),
    ) -> Result<[u8; 32], CheckpointError> {
        if self.has_manifest(sequence) {
            return Err(CheckpointError::UnsupportedVersion {
                file: format::name_of(sequence),
                version: MANIFEST_VERSION,
            });
        }
        let before = parent.and_then(|parent| self.files.get(&parent)).map(|parent| parent.end);
        Ok(self.read(sequence, before, visit)?.0.digest)
    }
}
