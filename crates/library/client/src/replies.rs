//! Receives what replicas send to a client, verifies it, and passes it to the client's worker.

use super::changes::Changes;
use super::suspension::Suspension;
use bytes::Bytes;
use std::sync::Arc;
use synod_kernel::frame::{Foreign, Frame, HEADER_BYTES, Header};
use synod_kernel::signature::{Author, Check};
use synod_kernel::{Address, Decode, Invalid, ReplicaId, Reply, Scope, Unverified, Verifier};
use synod_net::status::DiskReport;
use synod_net::status::Fetched;
use synod_net::status::NodeStatus;
use synod_net::transport::{Origin, Permits, Refusal, Sink};
use synod_net::verify::{BatchVerifier, CountedVerifier, Remembering};
use synod_state::local::LocalAnswer;
use synod_state::query::Told;
use tokio::sync::mpsc;

/// A verified message from a replica.
pub(super) enum Heard {
    /// The proof of a later epoch: the client's folder with that epoch.
    Epoch(Box<synod_folders::ClientFolder>),
    /// An answer to a request.
    Reply { from: ReplicaId, reply: Reply },
    /// The status that it reports about itself.
    Status { from: ReplicaId, status: Box<NodeStatus> },
    /// An answer to a read that is not ordered.
    Told { from: ReplicaId, told: Told },
    /// An answer to a local question.
    Local { from: ReplicaId, answer: LocalAnswer },
    /// How much space its disk has, as it reports itself.
    Disk { from: ReplicaId, disk: DiskReport },
    /// A replica's yes or no to a question about its disk. `kind` is the kind of the question's frame.
    Flag { from: ReplicaId, kind: Frame, is_so: bool },
    /// How far it has fetched a state, as it reports itself.
    Fetched { from: ReplicaId, fetched: Fetched },
}

/// Why a client believes that a replica has said something.
#[derive(Clone)]
pub(super) enum Evidence {
    /// The replica has signed it, which convinces others as well. The verifier is shared by the connections to all
    /// replicas.
    Signature(Arc<Remembering<CountedVerifier<BatchVerifier>>>),
    /// It came on the connection to that replica, which nobody else can answer.
    Connection,
}

/// Believes one replica whatever it says itself, and nobody else.
struct Peer(ReplicaId);

impl Verifier for Peer {
    fn verify(&self, checks: &[Check]) -> Result<(), Invalid> {
        let other = checks.iter().map(|check| check.author).find(|author| *author != Author::Replica(self.0));
        other.map_or(Ok(()), |author| Err(Invalid::UnknownAuthor(author)))
    }
}

/// Receives the frames of all replicas.
#[derive(Clone)]
pub(super) struct Replies {
    pub(super) scope: Scope,
    pub(super) protocol: u8,
    pub(super) evidence: Evidence,
    /// Bounded: if the worker falls behind, the connections are not read.
    pub(super) heard: mpsc::Sender<Heard>,
    pub(super) changes: Changes,
    pub(super) suspension: Suspension,
    /// Is told of frames of a later epoch.
    pub(super) later_epoch: Arc<tokio::sync::Notify>,
}

impl Replies {
    fn read<T: Decode>(&self, from: ReplicaId, body: Bytes) -> Result<T, Refusal> {
        let unverified = Unverified::decode(body, &self.scope).map_err(|_| Refusal("malformed content"))?;
        let verified = match &self.evidence {
            Evidence::Signature(verifier) => unverified.verify(&**verifier),
            Evidence::Connection => unverified.verify(&Peer(from)),
        };
        verified.map_err(|_| Refusal("a bad signature"))
    }
}

impl Sink for Replies {
    async fn take(&self, origin: &Arc<Origin>, frame: Bytes, _: Permits) -> Result<(), Refusal> {
        let Address::Replica(from) = origin.peer else { unreachable!("clients dial replicas only") };
        let header = Header { domain: self.scope.domain, protocol: self.protocol };
        let kind = match header.kind_of(&frame) {
            Ok(kind) => kind,
            Err(Foreign::Epoch(epoch)) if epoch > self.scope.domain.epoch => {
                self.later_epoch.notify_one();
                return Ok(());
            }
            Err(foreign) => {
                tracing::debug!("a frame of replica {from} was dropped: {foreign}");
                return Ok(());
            }
        };
        let body = frame.slice(HEADER_BYTES..);
        let heard = match kind {
            Frame::Reply => Heard::Reply { from, reply: self.read(from, body)? },
            Frame::Status => Heard::Status { from, status: Box::new(self.read(from, body)?) },
            Frame::Query => Heard::Told { from, told: self.read(from, body)? },
            Frame::Local => Heard::Local { from, answer: self.read(from, body)? },
            Frame::Disk => Heard::Disk { from, disk: self.read(from, body)? },
            Frame::Fetched => Heard::Fetched { from, fetched: self.read(from, body)? },
            Frame::Remedy | Frame::Cleaning | Frame::Erasing => {
                Heard::Flag { from, kind, is_so: self.read(from, body)? }
            }
            // Only the latest of these counts, so they need not wait in the worker's queue.
            Frame::Changed => {
                self.changes.hear(from, self.read(from, body)?);
                return Ok(());
            }
            Frame::Suspended => {
                self.suspension.hear(from, self.read(from, body)?);
                return Ok(());
            }
            Frame::Message
            | Frame::RecoveryHint
            | Frame::DeltaHint
            | Frame::AcceptedHint
            | Frame::PingHint
            | Frame::Request
            | Frame::StatusQuery
            | Frame::Session
            | Frame::Follow
            | Frame::Process
            | Frame::Fill => return Err(Refusal("something that clients are never sent")),
        };
        // Sending fails only when the client has ended.
        let _ = self.heard.send(heard).await;
        Ok(())
    }
}

#[cfg(test)]
mod tests;
