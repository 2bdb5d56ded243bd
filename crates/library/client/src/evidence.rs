//! Passes files with evidence from a replica to a client, on a [handover](synod_net::handover) connection.
//!
//! What arrives is bounded in size and is not verified. The caller verifies it, and bounds the time.

use bytes::Bytes;
use std::collections::BTreeSet;
use std::io::{self};
use synod_folders::SecretSeed;
use synod_handover as handover;
use synod_handover::evidence::{Answer, EvidenceId, MAX_FILE_BYTES, PIECE_BYTES, Question};
use synod_kernel::descriptor::ReplicaEntry;
use synod_net::handover::{AskError, HandoverConnection};
use synod_net::transport::TlsIdentity;

/// A connection on which one replica is asked for its evidence.
pub struct EvidenceConnection {
    connection: HandoverConnection,
    /// The transport key that has to answer.
    key: [u8; 32],
}

/// Why a replica gives no list or no file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EvidenceFetchError {
    /// It cannot be asked.
    #[error(transparent)]
    Ask(AskError),
    /// Another key answers at its address.
    #[error("another process answers at its address")]
    Stranger,
    /// It says that it cannot read what it keeps.
    #[error("it cannot read its files with evidence")]
    Unreadable,
    /// Its answer is not one to the question.
    #[error("its answer does not fit the question")]
    Unfitting,
    /// It sends more than [`MAX_FILE_BYTES`].
    #[error("it sends a file that is longer than any evidence")]
    TooLong,
}

impl EvidenceConnection {
    /// Connects to a replica with the transport key of a client.
    ///
    /// # Errors
    /// If the replica cannot be reached.
    pub async fn open(transport: &SecretSeed, replica: &ReplicaEntry) -> Result<Self, EvidenceFetchError> {
        let connection =
            HandoverConnection::open(TlsIdentity::new(transport).handover_client(), &replica.address, None).await?;
        Ok(Self { connection, key: replica.transport_key })
    }

    /// The names of the evidence that the replica says it has.
    ///
    /// # Errors
    /// [`EvidenceFetchError`].
    pub async fn list(&mut self) -> Result<BTreeSet<EvidenceId>, EvidenceFetchError> {
        match self.ask(Question::List).await? {
            Answer::List(ids) => Ok(ids.into_iter().collect()),
            Answer::Piece(_) => Err(EvidenceFetchError::Unfitting),
            Answer::Unreadable => Err(EvidenceFetchError::Unreadable),
        }
    }

    /// The bytes that the replica sends as the file of this name.
    ///
    /// # Errors
    /// [`EvidenceFetchError`].
    pub async fn file(&mut self, id: EvidenceId) -> Result<Bytes, EvidenceFetchError> {
        let mut file = Vec::new();
        let mut number = 0;
        loop {
            let piece = match self.ask(Question::Piece { id, number }).await? {
                Answer::Piece(piece) if file.len() + piece.len() <= MAX_FILE_BYTES => piece,
                Answer::Piece(_) => return Err(EvidenceFetchError::TooLong),
                Answer::List(_) => return Err(EvidenceFetchError::Unfitting),
                Answer::Unreadable => return Err(EvidenceFetchError::Unreadable),
            };
            file.extend_from_slice(&piece);
            if piece.len() < PIECE_BYTES {
                return Ok(file.into());
            }
            number += 1;
        }
    }

    async fn ask(&mut self, question: Question) -> Result<Answer, EvidenceFetchError> {
        match self.connection.ask(&handover::Question::Evidence(question)).await {
            Ok((key, _)) if key != self.key => Err(EvidenceFetchError::Stranger),
            Ok((_, handover::Answer::Evidence(answer))) => Ok(answer),
            Ok(_) => Err(EvidenceFetchError::Unfitting),
            Err(error) => Err(error.into()),
        }
    }
}

impl From<io::Error> for EvidenceFetchError {
    fn from(error: io::Error) -> Self {
        Self::Ask(error.into())
    }
}
