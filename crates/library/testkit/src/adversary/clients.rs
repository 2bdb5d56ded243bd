//! Faulty clients. All that a client can send is a request, so their attacks are the same for every protocol.
//!
//! The adversary that controls all faulty replicas controls them, too. They carry out a [`ClientAdversary`], unless it
//! has another use for them ([`Adversary::take_turn`](super::Adversary::take_turn)). An attack has the keys of faulty
//! clients and nobody else's, knows which replicas are faulty, and is told who the primary is. Replicas receive bytes
//! from them, as from every client.

use crate::chooser::Chooser;
use alloc::vec;
use alloc::vec::Vec;
use bytes::Bytes;
use core::fmt;
use synod_kernel::codec::Encode;
use synod_kernel::id::{ReplicaId, RequestId, SessionId};
use synod_kernel::request::Request;
use synod_kernel::signature::{Author, Signer};
use synod_kernel::{ClientId, Domain, Membership};

/// An attack by clients.
pub trait ClientAdversary: fmt::Debug + Send {
    /// What one of the clients sends in its turn.
    fn take_turn(&mut self, turn: &Turn<'_>, choose: &mut dyn Chooser) -> Vec<Sent>;
}

/// What a client sends to one replica, or to the adversary only.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sent {
    /// To whom. What is for nobody the adversary may use as it likes, and it counts as asked.
    pub to: Option<ReplicaId>,
    /// The encoding of a request, or anything else.
    pub bytes: Vec<u8>,
}

/// The turn of one faulty client.
#[derive(Clone, Copy)]
pub struct Turn<'a> {
    /// Its key.
    pub signer: &'a dyn Signer,
    /// What signatures are separated by.
    pub domain: &'a Domain,
    /// The replicas.
    pub membership: &'a Membership,
    /// The faulty ones among them.
    pub accomplices: &'a [ReplicaId],
    /// The primary of the correct replicas, as far as anybody can see.
    pub primary: ReplicaId,
    /// Two operations of the service, to ask for.
    pub operations: &'a [Bytes; 2],
}

impl Turn<'_> {
    /// Who has its turn.
    ///
    /// # Panics
    /// If the key is a replica's: whoever handed it over made a mistake.
    pub fn client(&self) -> ClientId {
        let Author::Client(client) = self.signer.author() else { panic!("a client has a client's key") };
        client
    }

    /// Signs a request for these operations.
    ///
    /// # Panics
    /// If they are none, or too many or too large for one request. An attack that wants to send that writes the bytes
    /// itself.
    pub fn sign(&self, session: SessionId, id: RequestId, operations: Vec<Bytes>) -> Request {
        Request::sign(session, id, operations, self.domain, self.signer).expect("an attack knows the bounds")
    }

    /// Signs a request for the first of the things that the service can do.
    pub fn ask(&self, session: SessionId, id: RequestId) -> Request {
        self.sign(session, id, vec![self.operations[0].clone()])
    }
}

impl fmt::Debug for Turn<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Turn").field(&self.client()).finish()
    }
}

impl Sent {
    /// A request as it was signed.
    pub fn new(to: ReplicaId, request: &Request) -> Self {
        Self { to: Some(to), bytes: request.to_bytes() }
    }

    /// A request that was signed and is sent to nobody.
    pub fn kept(request: &Request) -> Self {
        Self { to: None, bytes: request.to_bytes() }
    }

    /// The same to each of these.
    pub fn to_each(to: impl IntoIterator<Item = ReplicaId>, request: &Request) -> Vec<Self> {
        to.into_iter().map(|to| Self::new(to, request)).collect()
    }
}
