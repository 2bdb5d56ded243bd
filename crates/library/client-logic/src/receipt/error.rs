//! Why a file proves nothing.

use super::{MAX_PROOF_BYTES, MAX_RECEIPTS, Weakness};
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt;
use synod_kernel::change::LineageError;
use synod_kernel::signature::Author;
use synod_kernel::{Epoch, Invalid, Malformed, Seq};

/// Why there is no proof, or a proof does not verify.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ProofError {
    /// The file does not begin as a proof does.
    NoProof,
    /// The file has this format, which is of a later release.
    NewerFormat(u32),
    /// More than [`MAX_PROOF_BYTES`] or [`MAX_RECEIPTS`].
    TooLarge,
    /// The bytes are not those of a proof.
    Malformed(Malformed),
    /// The links do not lead from the trusted descriptor to an epoch.
    Lineage(LineageError),
    /// The link that begins this epoch has a proof of possession that is not valid.
    BadPossession(Epoch),
    /// A signature in a receipt is not valid.
    Signature(Invalid),
    /// The replicas have signed the answer to another request, or another result.
    Mismatch,
    /// The request has no results that replicas vouch for.
    NoResults,
    /// The trusted descriptors say that the epoch ended before the batch of a receipt.
    AfterEnd {
        /// The epoch in which the receipt claims to be signed.
        epoch: Epoch,
        /// Its last batch.
        end: Seq,
        /// The batch in the receipt.
        seq: Seq,
    },
    /// Receipts of different epochs cannot be in one proof.
    MixedEpochs,
    /// The signatures are valid, but the proof has these weaknesses, which the reader has not allowed; at least one.
    Weak(Vec<Weakness>),
}

impl fmt::Display for ProofError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoProof => write!(f, "it is not a proof, which begins with the line `synod proof 1`"),
            Self::NewerFormat(format) => {
                write!(f, "it is a proof of format {format}, and this release reads format 1; use a later release")
            }
            Self::TooLarge => {
                write!(f, "a proof has at most {} MiB and {MAX_RECEIPTS} receipts", MAX_PROOF_BYTES >> 20)
            }
            Self::Malformed(Malformed::Truncated) => write!(f, "it is cut off, or a length in it is damaged"),
            Self::Malformed(why) => write!(f, "it is damaged or forged ({why})"),
            Self::Lineage(why) => why.fmt(f),
            Self::BadPossession(epoch) => write!(f, "its descriptor of epoch {epoch} is damaged or forged"),
            Self::Signature(Invalid::BadSignature(author) | Invalid::UnknownAuthor(author)) => match author {
                Author::Replica(id) => write!(f, "it is damaged or forged: replica {id} has not signed this answer"),
                Author::Client(_) => write!(f, "it is damaged or forged: the client has not signed this request"),
            },
            Self::Mismatch => write!(f, "it is damaged or forged: the replicas have signed another request or result"),
            Self::NoResults => write!(f, "the replicas have not given the results of its request"),
            Self::AfterEnd { epoch, end, seq } => write!(
                f,
                "it claims batch {seq} in epoch {epoch}, which ended with batch {end}; somebody misuses the keys of \
                 that epoch, so keep the file and tell the operators"
            ),
            Self::MixedEpochs => write!(f, "its receipts were signed in different epochs"),
            Self::Weak(weaknesses) => {
                let clauses: Vec<String> = weaknesses.iter().map(ToString::to_string).collect();
                f.write_str(&clauses.join("; "))
            }
        }
    }
}

impl core::error::Error for ProofError {}

impl From<Malformed> for ProofError {
    fn from(why: Malformed) -> Self {
        Self::Malformed(why)
    }
}

impl From<LineageError> for ProofError {
    fn from(why: LineageError) -> Self {
        Self::Lineage(why)
    }
}

impl From<Invalid> for ProofError {
    fn from(why: Invalid) -> Self {
        Self::Signature(why)
    }
}
