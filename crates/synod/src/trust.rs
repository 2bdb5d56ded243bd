//! The file with which a browser verifies the answers of a service.

use crate::error::FileError;
use crate::replica::expect_service;
use crate::{Error, Failure, Service};
use std::path::Path;
use synod_folders::ClusterFile;
use synod_kernel::Encode;
use synod_kernel::change::Lineage;
use synod_kernel::descriptor::Draft;
use synod_schema::{JsonForm, Shape, TrustFile, UnknownForm};

/// The bytes that the verifier for JavaScript needs: the cluster's descriptors, and the types of the service's
/// operations and answers. `descriptor` is the path of a `descriptor.toml` that you trust.
///
/// Ship them with your page. **They must not come from the gateway** whose answers they are to check.
///
/// # Errors
/// If the descriptor cannot be used, if its cluster runs another service, or if a type cannot be described.
pub fn trust_file<S: Service>(descriptor: impl AsRef<Path>) -> Result<Vec<u8>, Error> {
    let path = descriptor.as_ref();
    let chain = ClusterFile::read(path).and_then(|file| file.chain(path)).map_err(FileError)?;
    expect_service::<S>(chain.current())?;
    let first = &chain.clusters()[0];
    let unknown = |UnknownForm(name)| Error::UnknownJson(name);
    let file = TrustFile {
        first: Draft { descriptor: first.contents().clone(), service: first.service().cloned() }.to_bytes(),
        lineage: Lineage::of(&chain, chain.epoch()).to_bytes(),
        service: S::NAME.to_owned(),
        operation: Shape::of::<S::Operation>(),
        answer: Shape::of::<S::Answer>(),
        failure: Shape::of::<Failure>(),
        operation_form: JsonForm::of_operation::<S::Operation>().map_err(unknown)?,
        answer_form: JsonForm::of_answer::<S::Answer>().map_err(unknown)?,
    };
    if !file.operation.is_complete() || !file.answer.is_complete() {
        return Err(Error::UnknownShape);
    }
    Ok(file.to_vec())
}

#[cfg(all(test, feature = "testing"))]
mod tests;
