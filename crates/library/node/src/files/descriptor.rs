//! A descriptor that names no service, with its signatures.

use super::cluster::ClusterFile;
use super::error::{FileError, FileProblem};
use std::path::Path;
use synod_kernel::Signature;
use synod_kernel::descriptor::{Cluster, Descriptor, DescriptorError};

/// The signature of one operator under a descriptor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OperatorSignature {
    /// The operator's position in the descriptor.
    pub operator: u16,
    /// Made with the operator's key over the descriptor's digest.
    pub signature: Signature,
}

/// A descriptor that names no service, and its signatures, not verified. [`ClusterFile`] holds any descriptor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DescriptorFile {
    /// The content.
    pub descriptor: Descriptor,
    /// The signatures, in any order, at most one for each operator.
    pub signatures: Vec<OperatorSignature>,
}

impl DescriptorFile {
    /// Reads the file at `path`.
    ///
    /// # Errors
    /// If the file is missing or too large, or is not a descriptor, or names a service.
    pub fn read(path: &Path) -> Result<Self, FileError> {
        Self::without_service(ClusterFile::read(path)?).map_err(|problem| FileError::new(path, problem))
    }

    /// Parses the text of a descriptor.
    ///
    /// # Errors
    /// If it is not a descriptor, or names a service.
    pub fn parse(text: &str) -> Result<Self, FileProblem> {
        Self::without_service(ClusterFile::parse(text)?)
    }

    fn without_service(file: ClusterFile) -> Result<Self, FileProblem> {
        if let Some(service) = file.service() {
            let why = "this program can only read a descriptor that names no service";
            return Err(FileProblem::Value { place: format!("service = \"{service}\""), why });
        }
        Ok(Self { descriptor: file.descriptor().clone(), signatures: file.signatures().to_vec() })
    }

    /// The descriptor as text.
    ///
    /// # Errors
    /// If a number exceeds 2^63 - 1, the largest that TOML can represent.
    pub fn render(&self) -> Result<String, FileProblem> {
        ClusterFile::from(self.clone()).render()
    }

    /// Writes it to a new file, durably.
    ///
    /// # Errors
    /// If the file exists already, or the system refuses.
    pub fn write(&self, path: &Path) -> Result<(), FileError> {
        ClusterFile::from(self.clone()).write(path)
    }

    /// Verifies the descriptor and the signatures of all operators.
    ///
    /// # Errors
    /// If the descriptor is not valid or a signature is missing or wrong.
    pub fn verify(self) -> Result<Cluster, DescriptorError> {
        ClusterFile::from(self).verify()
    }

    /// Reads and verifies the file at `path`, whether it names a service or not.
    ///
    /// # Errors
    /// If the file cannot be read or does not verify.
    pub fn open(path: &Path) -> Result<Cluster, FileError> {
        ClusterFile::open(path)
    }
}

#[cfg(test)]
mod tests;
