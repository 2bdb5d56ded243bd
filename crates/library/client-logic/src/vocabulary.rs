//! The inputs, effects and outcomes of a client.

use alloc::vec::Vec;
use bytes::Bytes;
use core::fmt;
use core::time::Duration;
use synod_kernel::reply::AnswerCertificate;
use synod_kernel::request::RequestError;
use synod_kernel::{ReplicaId, Reply, Request, Seq};
use synod_state::Refusal;

/// Identifies a submission as long as the client lives. (The key of its request may change, see [`Client`].) The
/// client's own inquiries about its session have the number 0, which no submission has.
///
/// [`Client`]: super::Client
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Ticket(u64);

impl Ticket {
    /// The ticket of no submission.
    pub(super) const NONE: Self = Self(0);

    /// The number of the submission, counted from 1.
    pub const fn get(self) -> u64 {
        self.0
    }

    pub(super) const fn next(self) -> Self {
        Self(self.0.checked_add(1).expect("counting submissions one by one never reaches u64::MAX"))
    }
}

impl fmt::Display for Ticket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// To which replicas a request is sent first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Destination {
    /// To the presumed primary, and after [`Timeouts::widen`] to all replicas: this needs the fewest messages.
    #[default]
    Primary,
    /// To all replicas: this has the shortest delay if the primary is slow or silent.
    All,
}

/// How long a client waits before it acts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Timeouts {
    /// Until the request is sent a second time, to all replicas. This doubles each time the request is sent.
    pub widen: Duration,
    /// After f+1 replicas have signed a result, until all replicas are asked for it, if the one that has to send it is
    /// silent.
    pub result: Duration,
    /// The longest time between sending a request twice. A replica that has postponed a request or turned it away keeps
    /// its place for three seconds.
    pub widest: Duration,
    /// From a submission or a retry until the outcome is reported as unknown.
    pub deadline: Duration,
}

impl Timeouts {
    /// How long to wait after sending the request, if it was sent `before` times before.
    pub(super) fn pause(&self, before: u32) -> Duration {
        let doubled = self.widen.saturating_mul(1_u32.checked_shl(before).unwrap_or(u32::MAX));
        doubled.min(self.widest)
    }
}

impl Default for Timeouts {
    fn default() -> Self {
        Self {
            widen: Duration::from_millis(300),
            result: Duration::from_millis(50),
            widest: Duration::from_secs(2),
            deadline: Duration::from_secs(30),
        }
    }
}

/// The timers of a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ClientTimer {
    /// Send a request again.
    Retransmit(Ticket),
    /// Report that the outcome is unknown.
    Deadline(Ticket),
}

/// The inputs of a client.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum ClientInput {
    /// A reply from an authenticated connection. The client does not check its signature.
    Reply {
        /// The replica at the other end of the connection, as authenticated by the transport.
        from: ReplicaId,
        /// The reply.
        reply: Reply,
    },
    /// A [`ClientEffect::Send`] with this ticket failed, and certainly no byte of the request has left this machine. If
    /// that is uncertain, the driver must not report it.
    Unreachable {
        /// The ticket of the effect.
        ticket: Ticket,
    },
    /// A timer has expired.
    Timeout(ClientTimer),
}

/// The effects of a client, to be performed in order.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum ClientEffect {
    /// Send a request to a replica.
    Send {
        /// The submission, for [`ClientInput::Unreachable`].
        ticket: Ticket,
        /// The target.
        to: ReplicaId,
        /// The request.
        request: Request,
    },
    /// Start a timer. Replaces a timer with the same name.
    Arm {
        /// The name of the timer.
        timer: ClientTimer,
        /// How long it runs.
        after: Duration,
    },
    /// Stop a timer.
    Disarm(ClientTimer),
    /// A submission has an outcome.
    Done {
        /// The submission.
        ticket: Ticket,
        /// Its outcome.
        outcome: Outcome,
    },
}

/// The outcome of a submission.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Outcome {
    /// The request was executed, once.
    Committed {
        /// The sequence number of its batch.
        seq: Seq,
        /// A result for each operation, in order.
        results: Vec<Bytes>,
        /// A proof that anybody can verify, if the driver has checked the signatures of replies: f+1 replicas have
        /// signed the digest of the encoded [`Resolution`](synod_state::Resolution). It has no signers if the
        /// outcome rests on early answers.
        certificate: AnswerCertificate,
    },
    /// f+1 replicas have signed this refusal, which says whether the request may have been executed.
    Rejected(Refusal),
    /// The request was not executed and will not be: it never left this machine.
    Unavailable,
    /// The request may have been executed, may still be executed, or may never be. The client keeps it until the caller
    /// calls [`retry`](super::Client::retry), which cannot execute it twice, or [`forget`](super::Client::forget).
    Unknown,
}

/// Why operations were not submitted. Nothing was sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SubmitError {
    /// The session's window allows no more requests: wait for an outcome, or retry or forget requests that are
    /// [`Outcome::Unknown`].
    Busy {
        /// How many requests are held.
        outstanding: usize,
    },
    /// The operations do not make a valid request.
    Request(RequestError),
}

impl From<RequestError> for SubmitError {
    fn from(error: RequestError) -> Self {
        Self::Request(error)
    }
}

impl fmt::Display for SubmitError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Busy { outstanding } => write!(f, "{outstanding} requests are outstanding; wait for an outcome"),
            Self::Request(error) => error.fmt(f),
        }
    }
}

impl core::error::Error for SubmitError {}

/// The client holds no request with this ticket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnknownTicket(pub Ticket);

impl fmt::Display for UnknownTicket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "submission {} is not held: it has its outcome, or was forgotten", self.0)
    }
}

impl core::error::Error for UnknownTicket {}
