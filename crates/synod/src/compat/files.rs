//! The files of descriptors, with the descriptor of release 0.2.0. The successor explains each method.
#![allow(missing_docs, reason = "the successor has the documentation")]

use std::path::Path;
use synod_folders::{self as successor, FileError, FileProblem, OperatorSignature};
use synod_kernel::descriptor::{Cluster, DescriptorError, ServiceName};
use synod_kernel::frozen::Descriptor;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterFile {
    file: successor::ClusterFile,
    descriptor: Descriptor,
}

/// A descriptor that names no service, and its signatures.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DescriptorFile {
    pub descriptor: Descriptor,
    pub signatures: Vec<OperatorSignature>,
}

impl From<DescriptorFile> for ClusterFile {
    fn from(DescriptorFile { descriptor, signatures }: DescriptorFile) -> Self {
        Self::new(descriptor, None, signatures)
    }
}

impl ClusterFile {
    pub fn new(descriptor: Descriptor, service: Option<ServiceName>, signatures: Vec<OperatorSignature>) -> Self {
        Self::of(successor::ClusterFile::new(descriptor.into(), service, signatures))
    }

    fn of(file: successor::ClusterFile) -> Self {
        Self { descriptor: file.contents().clone().into(), file }
    }

    pub fn descriptor(&self) -> &Descriptor {
        &self.descriptor
    }

    pub fn service(&self) -> Option<&ServiceName> {
        self.file.service()
    }

    pub fn signatures(&self) -> &[OperatorSignature] {
        self.file.signatures()
    }

    pub fn read(path: &Path) -> Result<Self, FileError> {
        successor::ClusterFile::read(path).map(Self::of)
    }

    pub fn parse(text: &str) -> Result<Self, FileProblem> {
        successor::ClusterFile::parse(text).map(Self::of)
    }

    pub fn render(&self) -> Result<String, FileProblem> {
        self.file.render()
    }

    pub fn write(&self, path: &Path) -> Result<(), FileError> {
        self.file.write(path)
    }

    pub fn verify(self) -> Result<Cluster, DescriptorError> {
        self.file.verify()
    }

    pub fn open(path: &Path) -> Result<Cluster, FileError> {
        successor::ClusterFile::open(path)
    }
}

impl DescriptorFile {
    pub fn read(path: &Path) -> Result<Self, FileError> {
        Self::without_service(ClusterFile::read(path)?).map_err(|problem| FileError { path: path.to_owned(), problem })
    }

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

    pub fn render(&self) -> Result<String, FileProblem> {
        ClusterFile::from(self.clone()).render()
    }

    pub fn write(&self, path: &Path) -> Result<(), FileError> {
        ClusterFile::from(self.clone()).write(path)
    }

    pub fn verify(self) -> Result<Cluster, DescriptorError> {
        ClusterFile::from(self).verify()
    }

    pub fn open(path: &Path) -> Result<Cluster, FileError> {
        ClusterFile::open(path)
    }
}

pub fn write_client_folder(
    path: &Path,
    file: &(impl Clone + Into<ClusterFile>),
    signing: &successor::SecretSeed,
    transport: &successor::SecretSeed,
) -> Result<(), FileError> {
    successor::write_client_folder(path, &file.clone().into().file, signing, transport)
}

pub fn write_replica_folder(
    path: &Path,
    file: &(impl Clone + Into<ClusterFile>),
    settings: &successor::ReplicaSettings,
    voting: &successor::SecretSeed,
    transport: &successor::SecretSeed,
) -> Result<(), FileError> {
    successor::write_replica_folder(path, &file.clone().into().file, settings, voting, transport)
}
