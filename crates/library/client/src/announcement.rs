//! Tells replicas which client session a connection belongs to, so that they send only its replies there.
//!
//! Several programs may use one client key; without this, each would receive the replies to all of them.

use bytes::Bytes;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use synod_kernel::SessionId;
use synod_kernel::frame::{Frame, Header};
use synod_net::transport::{SendQueue, Weight};

/// The current session of a client. Clones share it.
#[derive(Clone, Debug)]
pub(super) struct Announcement {
    header: Header,
    session: Arc<AtomicU64>,
}

impl Announcement {
    /// Starts with this session.
    pub(super) fn new(header: Header, session: SessionId) -> Self {
        Self { header, session: Arc::new(AtomicU64::new(session.get())) }
    }

    /// Announces the session on a connection. If the connection breaks before that is sent, the next one announces it.
    pub(super) fn say(&self, queue: &SendQueue) {
        let session = SessionId::new(self.session.load(Ordering::Acquire));
        queue.push(Bytes::from(self.header.frame(Frame::Session, &session)), Weight::Essential);
    }

    /// Also asks for the replies of an earlier session. Replicas keep the last few, so the current session comes last.
    pub(super) fn say_also(&self, earlier: SessionId, queue: &SendQueue) {
        queue.push(Bytes::from(self.header.frame(Frame::Session, &earlier)), Weight::Essential);
        self.say(queue);
    }

    /// Sets the current session, and returns whether it was another one before.
    pub(super) fn change(&self, session: SessionId) -> bool {
        self.session.swap(session.get(), Ordering::AcqRel) != session.get()
    }
}
