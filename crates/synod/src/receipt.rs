//! Receipts: proof for a third party that an operation was executed, and which answer it had.

use crate::Caller;
use crate::cluster::{Cluster, FileError};
use crate::error::debug_as_display;
use crate::first_state::create_private;
use crate::replica::expect_service;
use crate::request::{Request, voters};
use crate::service::{self, Failure, Service};
use bytes::Bytes;
use std::fmt;
use std::io::{self, Write};
use std::path::Path;
use synod_client_logic::receipt::{self, Proof, ProofError, Weakness};
use synod_folders::ClusterFile;

/// What [`Client::call_with_receipt`](crate::Client::call_with_receipt) returns besides the answer: the operation, the
/// answer, and the signatures of f+1 replicas. Its bytes are a file that `synod proof verify` reads, too.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Receipt(Bytes);

/// What a receipt proves. It says nothing about what has happened since.
#[non_exhaustive]
pub struct Proved<S: Service> {
    /// The operation that was executed.
    pub operation: S::Operation,
    /// Its answer.
    pub answer: S::Answer,
    /// The client that signed the operation.
    pub client: Caller,
    /// The number of the batch that the operation was in.
    pub batch: u64,
    /// The numbers of the replicas that signed the answer, ascending.
    pub replicas: Vec<u16>,
    /// The epoch in which they signed.
    pub epoch: u64,
    /// The cluster in that epoch, with its operators and its protocol.
    pub cluster: Cluster,
    /// The weaknesses that the receipt has. It is empty unless [`Receipt::verify_allowing`] has allowed them.
    pub weaknesses: Vec<Weakness>,
}

/// Why a receipt proves no answer.
#[derive(thiserror::Error)]
#[non_exhaustive]
pub enum ReceiptError {
    /// The descriptor cannot be used.
    #[error(transparent)]
    Descriptor(#[from] FileError),
    /// The receipt is damaged, forged, of another cluster or of a newer format.
    #[error("the receipt does not verify: {0}")]
    Unverified(String),
    /// The signatures are valid, but somebody could have made the receipt up in these ways.
    #[error("the receipt does not verify: {}; `verify_allowing` accepts such a risk", ProofError::Weak(.0.clone()))]
    Weak(Vec<Weakness>),
    /// The receipt is genuine, but not that of one operation of this service.
    #[error("the receipt is not that of one operation of this service, in this version")]
    NotUnderstood,
    /// The receipt is genuine, and proves that the operation changed nothing, for this reason.
    #[error("the receipt is that of an operation that has failed: {0}")]
    Failed(#[from] Failure),
}

debug_as_display!(ReceiptError);

impl Receipt {
    /// The receipt with these bytes. Nothing is checked before [`Receipt::verify`].
    pub fn from_bytes(bytes: impl Into<Bytes>) -> Self {
        Self(bytes.into())
    }

    /// The bytes, to be stored or sent.
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    /// Writes the receipt into a new file. It holds an operation and an answer, so only its owner may read that file,
    /// and git ignores it. No file is replaced, because an earlier receipt may be the only proof of what it says.
    ///
    /// # Errors
    /// If the file exists, or cannot be written.
    pub fn save(&self, path: impl AsRef<Path>) -> io::Result<()> {
        let mut file = create_private(path.as_ref())?;
        file.write_all(&self.0)?;
        file.sync_all()
    }

    /// Verifies the receipt without asking any replica. `descriptor` is the path of the cluster's `descriptor.toml`,
    /// which has to come from somebody whom you trust. That of the first epoch is enough.
    ///
    /// # Errors
    /// [`ReceiptError`]. A receipt that has a [`Weakness`] is an error, as is that of a development cluster.
    pub fn verify<S: Service>(&self, descriptor: impl AsRef<Path>) -> Result<Proved<S>, ReceiptError> {
        self.verify_allowing(descriptor, &[])
    }

    /// Like [`Receipt::verify`], but accepts a receipt that somebody could have made up in the `allowed` ways.
    ///
    /// # Errors
    /// [`ReceiptError`].
    pub fn verify_allowing<S: Service>(
        &self,
        descriptor: impl AsRef<Path>,
        allowed: &[Weakness],
    ) -> Result<Proved<S>, ReceiptError> {
        let path = descriptor.as_ref();
        let trusted = ClusterFile::read(path).and_then(|file| file.chain(path)).map_err(FileError)?;
        match Proof::from_file(&self.0).and_then(|proof| proof.verify(&trusted, allowed)) {
            Ok(proved) => Proved::decode(&proved),
            Err(ProofError::Weak(refused)) => Err(ReceiptError::Weak(refused)),
            Err(why) => Err(ReceiptError::Unverified(why.to_string())),
        }
    }
}

impl<S: Service> Proved<S> {
    /// Reads a verified proof as that of one operation of the service.
    fn decode(proved: &receipt::Proved) -> Result<Self, ReceiptError> {
        let [execution] = proved.executions() else { return Err(ReceiptError::NotUnderstood) };
        let [(operation, result)] = &execution.steps[..] else { return Err(ReceiptError::NotUnderstood) };
        expect_service::<S>(&execution.cluster).map_err(|_| ReceiptError::NotUnderstood)?;
        // What the clock of a replica sends is no operation of the service, whatever it looks like.
        if voters(&execution.cluster).clients.contains(&execution.client) {
            return Err(ReceiptError::NotUnderstood);
        }
        // The answer comes first: a faulty client's operation is decoded here only if the replicas could decode it.
        let answer = service::decode::<service::Result<S>>(result).ok_or(ReceiptError::NotUnderstood)??;
        Ok(Self {
            operation: Request::<S>::parse(operation)
                .and_then(Request::operation)
                .ok_or(ReceiptError::NotUnderstood)?,
            answer,
            client: Caller::of(execution.client),
            batch: execution.seq.get(),
            replicas: execution.signers.iter().map(|signer| signer.get()).collect(),
            epoch: proved.signing_cluster().epoch().get(),
            cluster: Cluster::of(proved.signing_cluster()),
            weaknesses: proved.weaknesses().iter().copied().collect(),
        })
    }
}

impl<S: Service<Operation: fmt::Debug, Answer: fmt::Debug>> fmt::Debug for Proved<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Proved")
            .field("operation", &self.operation)
            .field("answer", &self.answer)
            .field("client", &self.client)
            .field("batch", &self.batch)
            .field("replicas", &self.replicas)
            .field("epoch", &self.epoch)
            .field("protocol", &self.cluster.protocol.name())
            .field("weaknesses", &self.weaknesses)
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
