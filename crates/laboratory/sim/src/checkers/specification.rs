//! What correct replicas and clients do is a run of their protocol's specification.
//!
//! The simulator knows no protocol, so it only reports what happens to the [`Validator`] that a scenario brings.

use bytes::Bytes;
use synod_driver::trace::Event;
use synod_kernel::reply::AnswerCertificate;
use synod_kernel::{Digest, ReplicaId, Seq};

/// Identifies one read of one client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ReadId {
    /// The index of the client that reads.
    pub client: usize,
    /// The number that the client has given the read.
    pub number: u64,
}

/// Something that has happened. Sequence numbers outside an [`Event`] are those of the cluster.
#[derive(Clone, Debug)]
#[allow(missing_docs, reason = "each variant explains its fields")]
pub enum Observation {
    /// The driver of a replica has traced an event.
    Traced { at: ReplicaId, event: Event },
    /// A client believes an answer. The certificate of speculative answers has no signers.
    Believed(AnswerCertificate),
    /// A client begins a read.
    Begun(ReadId),
    /// A read for a current state arrives at a replica that has this frontier.
    Arrived { at: ReplicaId, read: ReadId, frontier: Seq },
    /// A replica answers a read from the state with this number, which is current unless the client has asked for it.
    Shown { at: ReplicaId, read: ReadId, state: Seq, is_current: bool, result: Option<Bytes> },
    /// A client believes the result of a read, from states at `floor` or above.
    Returned { read: ReadId, floor: Seq, result: Bytes },
    /// A correct party accepts that the epoch has ended with this state, which these replicas have really signed.
    Linked { seq: Seq, state: Digest, signers: Vec<ReplicaId> },
}

/// Follows a run in a specification.
pub trait Validator: Send {
    /// Takes the steps of the specification for what has happened.
    ///
    /// # Errors
    /// A sentence about the step that the specification refuses. The validator is of no use after that.
    fn observe(&mut self, observation: Observation) -> Result<(), String>;
}
