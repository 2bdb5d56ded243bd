//! The content of a replica's answer to a request.
//!
//! [`Service`](crate::Service) creates the same body on every correct replica, and replicas sign its digest. The
//! documentation of each refusal says what it proves about the request, because the client has no other information.

use alloc::vec::Vec;
use bytes::Bytes;
use core::fmt;
use synod_kernel::request::{MAX_OPERATIONS, MAX_RESULT_BYTES};
use synod_kernel::{Digest, Encode, Malformed, Reader, Request, RequestId, Seq, SessionId, Writer, wire};

/// The answer to one particular request. It contains the digest of the request, because two incarnations of a client
/// that run at the same time may unknowingly use the same request key; with the digest, neither accepts the answer for
/// the other.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Resolution {
    /// The digest of the request.
    pub request: Digest,
    /// The answer.
    pub body: ReplyBody,
}

impl Resolution {
    /// Encodes the answer to this request, as replicas sign it.
    pub fn encoded(request: &Request, body: ReplyBody) -> Bytes {
        Bytes::from(Self { request: request.digest(), body }.to_bytes())
    }
}

/// Whether the result in a reply is a [`Refusal`] or a [postponement](crate::postponement) of some request.
pub fn is_refusal_or_postponement(result: &[u8]) -> bool {
    // All three kinds of result begin with the digest of the request and a tag, which is 0 only for an execution.
    result.get(size_of::<Digest>()).is_some_and(|tag| *tag != 0)
}

/// What happened to a request.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ReplyBody {
    /// It was executed. There is one result for each operation, in order.
    Executed(Vec<Bytes>),
    /// There are no results, for this reason.
    Refused(Refusal),
}

/// Why a request has no results.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Refusal {
    /// The session is over: it was opened once, or may have been, and was evicted by a newer one. The request will
    /// never be executed, but may have been executed before.
    SessionEvicted {
        /// The newest session of the client.
        highest: SessionId,
    },
    /// The session was never opened, and never will be, because there is a newer one. No request of this session was or
    /// will be executed.
    SessionNeverOpened {
        /// The newest session of the client.
        highest: SessionId,
    },
    /// The request is below the session's window. It will never be executed, but may have been executed before.
    Stale {
        /// All requests up to this one are below the window.
        floor: RequestId,
    },
    /// The request is above the session's window. It was not executed yet, but may be when the window has moved.
    TooFarAhead,
    /// A different request with this key was executed. This one was not and never will be.
    DifferentBody,
    /// The request will never be executed again, and it is unknown which of its operations have taken effect.
    ///
    /// Replicas give this same answer if the results are no longer stored or were too large, and if they have undone an
    /// operation because its client lacks the right or the budget, a write was too long, or the service panicked. The
    /// other operations of such a request keep their effects.
    ResultForgotten {
        /// The sequence number of the batch in which it had its turn.
        seq: Seq,
    },
}

impl Refusal {
    /// Whether the request will certainly not be executed after this refusal.
    pub fn is_final(self) -> bool {
        match self {
            Self::SessionEvicted { .. }
            | Self::SessionNeverOpened { .. }
            | Self::Stale { .. }
            | Self::DifferentBody
            | Self::ResultForgotten { .. } => true,
            Self::TooFarAhead => false,
        }
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::SessionEvicted { highest } => {
                write!(f, "the session is over (the newest is {highest}); the request may have been executed before")
            }
            Self::SessionNeverOpened { highest } => {
                write!(f, "the session is older than session {highest} and was never opened; nothing was executed")
            }
            Self::Stale { floor } => {
                write!(f, "requests up to {floor} are forgotten; the request may have been executed before")
            }
            Self::TooFarAhead => write!(f, "the request is too far ahead of the last one executed"),
            Self::DifferentBody => write!(f, "a different request with the same id was executed; this one was not"),
            Self::ResultForgotten { seq } => write!(
                f,
                "the outcome in batch {seq} is unknown: the replicas have not kept the results, or they have undone an \
                 operation for lack of a right or a budget, or because the service has failed"
            ),
        }
    }
}

impl core::error::Error for Refusal {}

wire!(struct Resolution { request, body });

wire!(enum ReplyBody("reply body") {
    0 => Executed(results: with(write_results, read_results)),
    1 => Refused(refusal),
});

fn write_results(results: &[Bytes], writer: &mut Writer) {
    writer.count(results.len());
    for result in results {
        writer.bytes(result);
    }
}

fn read_results(reader: &mut Reader<'_>) -> Result<Vec<Bytes>, Malformed> {
    let count = reader.count("results", MAX_OPERATIONS)?;
    let mut results = Vec::new();
    for _ in 0..count {
        results.push(reader.bytes("result", MAX_RESULT_BYTES)?);
    }
    Ok(results)
}

wire!(enum Refusal("refusal") {
    0 => SessionEvicted { highest },
    1 => SessionNeverOpened { highest },
    2 => Stale { floor },
    3 => TooFarAhead,
    4 => DifferentBody,
    5 => ResultForgotten { seq },
});

#[cfg(test)]
mod tests;
