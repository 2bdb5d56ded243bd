//! Sends messages: through a queue for each other replica, and through the connections of clients.
//!
//! A frame is encoded once, however many peers receive it, and not at all if no peer does.

use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::Arc;
use synod_kernel::frame::{Frame, Header};
use synod_kernel::{ClientId, Domain, Encode, Message, Process, ReplicaId, Reply, Request, Target};
use synod_net::transport::{Closing, Origin, Roster, Weight};

/// The queues for outgoing frames.
pub(super) struct Outgoing {
    domain: Domain,
    protocol: u8,
    replicas: BTreeMap<ReplicaId, Arc<Origin>>,
    roster: Arc<Roster>,
}

impl Outgoing {
    /// Sends to these replicas, and to the clients in the roster.
    pub(super) fn new(
        domain: Domain,
        protocol: u8,
        replicas: BTreeMap<ReplicaId, Arc<Origin>>,
        roster: Arc<Roster>,
    ) -> Self {
        Self { domain, protocol, replicas, roster }
    }

    fn frame(&self, kind: Frame, body: &impl Encode) -> Bytes {
        Bytes::from(Header { domain: self.domain, protocol: self.protocol }.frame(kind, body))
    }

    /// Sends a message of the protocol. If the queue is full, vows are the last to be dropped.
    pub(super) fn send<P: Process>(&self, to: Target, message: &Message<P>) {
        let (kind, weight) = match message {
            Message::Vow(_) => (Frame::Message, Weight::Essential),
            Message::Hint(hint) => (P::frame_for(hint), Weight::Expendable),
        };
        let frame = self.frame(kind, message);
        match to {
            Target::One(id) => self.push(id, frame, weight),
            Target::Others => {
                for origin in self.replicas.values() {
                    push(origin, frame.clone(), weight);
                }
            }
        }
    }

    /// Forwards a request to another replica. If it gets lost, the client sends it again.
    pub(super) fn forward(&self, to: ReplicaId, request: &Request) {
        self.push(to, self.frame(Frame::Request, request), Weight::Expendable);
    }

    /// Sends a reply to a client, if it is connected.
    pub(super) fn reply(&self, to: ClientId, reply: &Reply) {
        self.roster.reply(to, reply.answer().request.session, || self.frame(Frame::Reply, reply));
    }

    fn push(&self, to: ReplicaId, frame: Bytes, weight: Weight) {
        match self.replicas.get(&to) {
            Some(origin) => push(origin, frame, weight),
            None => tracing::debug!("nothing is sent to replica {to}: it is this one"),
        }
    }

    /// Closes the queues; frames that are already queued are still sent.
    pub(super) fn finish(&self) {
        for origin in self.replicas.values() {
            origin.queue.close(Closing::Finished);
        }
        self.roster.finish();
    }
}

fn push(origin: &Origin, frame: Bytes, weight: Weight) {
    let dropped = origin.queue.push(frame, weight);
    origin.counters.frames_dropped.inc_by(dropped as u64);
}
