//! The operations by which a cluster is governed, and their answers.

use super::{MAX_CLIENTS, Registration, Rights};
use crate::plain;
use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use bytes::Bytes;
use core::fmt;
use synod_kernel::change::{Endorsement, Possession, Successor};
use synod_kernel::descriptor::{read_text, write_text};
use synod_kernel::membership::MAX_REPLICAS;
use synod_kernel::{ClientId, Decode, Digest, Encode, Malformed, Reader, Writer, wire};

/// What a system operation and its result begin with.
pub const MARK: &[u8; 16] = b"\xff\xff\xff\xff\xff\xffsynod/sys1";

/// An operation on the cluster itself. It has to be the only operation of its request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SystemOperation {
    /// Makes an approved successor the change that is under way.
    Announce(Box<Successor>),
    /// Closes the epoch.
    Switch {
        /// The digest of the successor that was announced.
        successor: Digest,
        /// The consents of the successor's replicas, in their order.
        consents: Vec<Endorsement>,
    },
    /// Adds a client. For administrators only.
    Register {
        /// What people call it.
        name: String,
        /// The key that signs its requests, and its transport key.
        keys: Box<[Possession; 2]>,
        /// What it may do.
        rights: Rights,
    },
    /// Replaces the rights of a client. For administrators only.
    Grant {
        /// The client.
        client: ClientId,
        /// What it may do from now on.
        rights: Rights,
    },
    /// Removes a client. Its keys can never be used again. For administrators only.
    Revoke {
        /// The client.
        client: ClientId,
    },
    /// Lists clients in the order of their keys. Whoever is no administrator sees only itself.
    Clients {
        /// The last client that is known already.
        after: Option<ClientId>,
    },
}

/// The result of a [`SystemOperation`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SystemAnswer {
    /// It was carried out.
    Done,
    /// It has changed nothing.
    Denied(Denial),
    /// Some clients.
    Clients {
        /// As many as fit into a result.
        clients: Vec<Registration>,
        /// Whether others follow.
        more: bool,
    },
}

/// Why a [`SystemOperation`] has changed nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Denial {
    /// The bytes are no operation.
    Malformed,
    /// The sender lacks the right.
    NotAllowed,
    /// The descriptor is no valid successor of the current one.
    NoSuccessor,
    /// The last sequence number of the change has passed.
    Expired,
    /// A change that was proposed later has been announced.
    Superseded,
    /// This change is not the one that was announced last.
    NotAnnounced,
    /// Too few replicas of the successor have consented, or a newcomer has not.
    TooFewConsents,
    /// The state could not be migrated to the successor's service.
    MigrationFailed,
    /// A key is or was in use.
    KeyTaken,
    /// A key is none, or nobody has proved to hold it.
    BadKey,
    /// Another client has this name.
    NameTaken,
    /// [`MAX_CLIENTS`] clients were registered in this epoch.
    TooManyClients,
    /// There is no such client.
    NoSuchClient,
    /// The operators have named this client as an administrator, or it belongs to a replica.
    NamedByOperators,
}

impl SystemOperation {
    /// The bytes of the operation in a request.
    pub fn encoded(&self) -> Bytes {
        [&MARK[..], &self.to_bytes()].concat().into()
    }

    /// Decodes untrusted bytes. None if they are no system operation.
    pub fn parse(bytes: &Bytes) -> Option<Self> {
        unmarked(bytes)
    }
}

impl SystemAnswer {
    /// Decodes a result. None if the service has given it: the cluster has a descriptor of format 1.
    pub fn parse(result: &Bytes) -> Option<Self> {
        unmarked(result)
    }
}

fn unmarked<T: Decode>(bytes: &Bytes) -> Option<T> {
    bytes.starts_with(MARK).then(|| plain::decode(bytes.slice(MARK.len()..)).ok())?
}

impl fmt::Display for Denial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Malformed => "the replicas do not understand the operation; use the version of synod that they run",
            Self::NotAllowed => "this client may not do that; use the folder of an administrator",
            Self::NoSuccessor => "the change does not follow the current descriptor; propose it again",
            Self::Expired => "the change has expired; propose it again",
            Self::NotAnnounced => "a later change is under way, or the migration has failed; run this command again",
            Self::Superseded => {
                "another change was proposed later and is under way; apply that one, or propose this one again"
            }
            Self::TooFewConsents => "too few replicas are ready for the change; start them, and apply it again",
            Self::MigrationFailed => {
                "the migration has failed, so the replicas keep the old service; correct it, and propose a new change"
            }
            Self::KeyTaken => "one of the keys is in use, or was once; make new keys",
            Self::BadKey => "one of the keys is damaged; get its card again",
            Self::NameTaken => "another client has this name, or it is reserved for a replica; choose another",
            Self::TooManyClients => "10,000 clients were registered in this epoch; apply any change to begin the next",
            Self::NoSuchClient => "there is no such client; list the clients",
            Self::NamedByOperators => {
                "the operators have named this client in the descriptor; propose a change instead"
            }
        })
    }
}

impl core::error::Error for Denial {}

wire!(enum SystemOperation("system operation") {
    0 => Announce(successor: with(write_successor, read_successor)),
    1 => Switch { successor, consents: list("consents", usize::from(MAX_REPLICAS)) },
    2 => Register { name: with(write_text, read_text), keys: with(write_keys, read_keys), rights },
    3 => Grant { client, rights },
    4 => Revoke { client },
    5 => Clients { after },
});
wire!(enum SystemAnswer("answer to a system operation") {
    0 => Done,
    1 => Denied(why),
    2 => Clients { clients: list("clients", MAX_CLIENTS), more },
});
wire!(enum Denial("denial") {
    0 => Malformed,
    1 => NotAllowed,
    2 => NoSuccessor,
    3 => Expired,
    4 => Superseded,
    5 => NotAnnounced,
    6 => TooFewConsents,
    7 => MigrationFailed,
    8 => KeyTaken,
    9 => BadKey,
    10 => NameTaken,
    11 => TooManyClients,
    12 => NoSuchClient,
    13 => NamedByOperators,
});

pub(crate) fn write_successor(successor: &Successor, writer: &mut Writer) {
    successor.encode(writer);
}

pub(crate) fn read_successor(reader: &mut Reader<'_>) -> Result<Box<Successor>, Malformed> {
    Successor::decode(reader).map(Box::new)
}

fn write_keys(keys: &[Possession; 2], writer: &mut Writer) {
    keys.iter().for_each(|key| key.encode(writer));
}

fn read_keys(reader: &mut Reader<'_>) -> Result<Box<[Possession; 2]>, Malformed> {
    Ok(Box::new([Possession::decode(reader)?, Possession::decode(reader)?]))
}
