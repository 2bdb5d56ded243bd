//! The operations by which a cluster is governed, and their answers.

use super::agenda::{read_voted, write_voted};
use super::audit::{AuditAnswer, AuditQuestion, TickReport};
use super::{Action, Item, MAX_CLIENTS, Named, Proposal, Registration, Rights};
use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use bytes::Bytes;
use core::fmt;
use synod_kernel::change::{Endorsement, Possession, Successor};
use synod_kernel::descriptor::{MAX_TEXT_BYTES, read_text, write_text};
use synod_kernel::membership::MAX_REPLICAS;
use synod_kernel::plain;
use synod_kernel::{ClientId, Decode, Digest, Encode, Epoch, Malformed, Reader, Seq, Writer, wire};

/// What a system operation and its result begin with.
pub const MARK: &[u8; 16] = b"\xff\xff\xff\xff\xff\xffsynod/sys1";

/// The maximum number of bytes of a place in the agenda.
const PLACE_BYTES: usize = 1 + MAX_TEXT_BYTES;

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
    /// Adds a client. For administrators that decide alone.
    Register {
        /// What people call it.
        name: String,
        /// The key that signs its requests, and its transport key.
        keys: Box<[Possession; 2]>,
        /// What it may do.
        rights: Rights,
    },
    /// Replaces the rights of a client. For administrators that decide alone.
    Grant {
        /// The client.
        client: ClientId,
        /// What it may do from now on.
        rights: Rights,
    },
    /// Removes a client. Its keys can never be used again. For administrators that decide alone.
    Revoke {
        /// The client.
        client: ClientId,
    },
    /// Lists clients in the order of their keys. Whoever is no administrator sees only itself.
    Clients {
        /// The last client that is known already.
        after: Option<ClientId>,
    },
    /// Votes for an action under joint governance, and opens a proposal for it unless one is open.
    Propose {
        /// The current epoch, so that a request that was held back opens no proposal in a later one.
        epoch: Epoch,
        /// What is to be done.
        action: Action,
        /// When the ballot expires, in milliseconds since 1970.
        expires_ms: u64,
    },
    /// Votes for an open proposal.
    Vote {
        /// The proposal's [digest](Proposal::digest).
        proposal: Digest,
        /// When the ballot expires, in milliseconds since 1970.
        expires_ms: u64,
    },
    /// Takes the sender's vote back.
    Withdraw {
        /// The [digest](Proposal::digest) of the proposal.
        proposal: Digest,
    },
    /// Takes all rights from a client at once, until a proposal gives them back.
    Suspend {
        /// The client.
        client: ClientId,
    },
    /// The client of a replica says what time it is, so that ballots expire.
    Expire {
        /// Milliseconds since 1970 on the replica's clock.
        now_ms: u64,
    },
    /// The client of a replica asks for the sessions to be scrubbed after an [erasure](super::Erasure).
    Scrub {
        /// The batch of the erasure.
        erasure: Seq,
    },
    /// Lists proposals and suspensions for an operator, and for another client its own suspension. It need not be
    /// ordered.
    Agenda {
        /// Where the page before has ended; empty for the first page.
        after: Bytes,
    },
    /// Under a retention without an edition, the client of a replica says that the audit log had a given number of
    /// records at some time.
    Report {
        /// The records that the replica has seen.
        records: u64,
        /// Milliseconds since 1970 on the replica's clock, read after it has seen the records.
        now_ms: u64,
    },
    /// Under a retention, asks about the audit log. It need not be ordered.
    Audit(AuditQuestion),
    /// Under a retention, the client of a replica says how much time has passed.
    Tick(TickReport),
    /// Under a retention, a witness asks for a seal of the records that exist now. The answer is
    /// [`AuditAnswer::Timed`].
    Seal,
    /// Under joint governance, lists the names under which clients were registered, also revoked clients. It is for
    /// operators and auditors, and is answered only if it is not ordered.
    Names {
        /// The last name that is known already; empty for the first page.
        after: String,
    },
}

/// The result of a [`SystemOperation`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(clippy::large_enum_variant, reason = "an answer is encoded or read at once, and never stored")]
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
    /// The vote was counted, and the proposal needs more.
    Pending(Proposal),
    /// The vote was the last that was needed, and the service has executed the operations of the proposal.
    Executed {
        /// The result of each operation; empty if it has none.
        results: Vec<Bytes>,
    },
    /// A page of the agenda.
    Agenda {
        /// As many as fit into a result.
        items: Vec<Item>,
        /// Where the next page begins, if there may be one.
        next: Option<Bytes>,
    },
    /// An answer about the audit log.
    Audit(AuditAnswer),
    /// As many names as fit into a result, in their order; none if there are no more.
    Names(Vec<Named>),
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
    /// The operators govern jointly, so this has to be proposed.
    NeedsVotes,
    /// No such proposal is open.
    NoSuchProposal,
    /// The operator has voted for [as many open proposals as it may](super::Action::ballots_max).
    TooManyBallots,
    /// The proposal was made for another epoch.
    OtherEpoch,
    /// Under joint governance only the descriptor names administrators.
    NoFurtherAdministrator,
    /// The operator has used its suspension.
    SuspensionSpent,
    /// No operator of this name has used its suspension.
    SuspensionUnspent,
    /// The client is not suspended.
    NotSuspended,
    /// The operator's ballots have used up its budget of history.
    BudgetSpent,
    /// The sender is no operator, and may not read all that the audit log shows.
    NoAuditor,
    /// The other clients of the account have other budgets.
    OtherBudgets,
    /// The client of an operator was to share an account.
    OperatorShares,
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
    /// The bytes of the result.
    pub fn encoded(&self) -> Bytes {
        [&MARK[..], &self.to_bytes()].concat().into()
    }

    /// Decodes a result. None if the service has given it: the cluster has a descriptor of format 1.
    pub fn parse(result: &Bytes) -> Option<Self> {
        unmarked(result)
    }
}

fn unmarked<T: Decode>(bytes: &Bytes) -> Option<T> {
    if !bytes.starts_with(MARK) {
        return None;
    }
    plain::decode(bytes.slice(MARK.len()..)).ok()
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
            Self::NeedsVotes => "the operators govern jointly now; run this command again, to propose it to them",
            Self::NoSuchProposal => "this proposal is not open: it was carried out or withdrawn, or has expired",
            Self::TooManyBallots => "you have voted for too many open proposals; withdraw one of these votes first",
            Self::OtherEpoch => "the cluster has begun another epoch meanwhile; run this command again",
            Self::NoFurtherAdministrator => {
                "under joint governance only the operators administer; leave out --administer"
            }
            Self::SuspensionSpent => {
                "you have used your suspension; ask another operator, or propose to revoke the client"
            }
            Self::SuspensionUnspent => "no operator of this name has used its suspension",
            Self::NotSuspended => "this client is not suspended",
            Self::BudgetSpent => "your votes have used up your budget of history; wait until the oldest have expired",
            Self::NoAuditor => {
                "the audit log is for operators, and for clients that may read all keys; with a service of your own, \
                 such a client also needs the right --snapshots"
            }
            Self::OtherBudgets => {
                "the other clients of this account have other budgets; run this command again without budgets"
            }
            Self::OperatorShares => "an operator's client needs budgets of its own for its votes; leave out --account",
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
    6 => Propose { epoch, action, expires_ms },
    7 => Vote { proposal, expires_ms },
    8 => Withdraw { proposal },
    9 => Suspend { client },
    10 => Expire { now_ms },
    11 => Agenda { after: bytes("place in the agenda", PLACE_BYTES) },
    12 => Report { records, now_ms },
    13 => Audit(question),
    14 => Tick(report),
    15 => Seal,
    16 => Names { after: with(write_text, read_text) },
    17 => Scrub { erasure },
});
wire!(enum SystemAnswer("answer to a system operation") {
    0 => Done,
    1 => Denied(why),
    2 => Clients { clients: list("clients", MAX_CLIENTS), more },
    3 => Pending(proposal),
    4 => Executed { results: with(write_voted, read_voted) },
    5 => Agenda { items: list("items", MAX_CLIENTS), next: optional_bytes("place in the agenda", PLACE_BYTES) },
    6 => Audit(answer),
    7 => Names(names: list("names", MAX_CLIENTS)),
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
    14 => NeedsVotes,
    15 => NoSuchProposal,
    16 => TooManyBallots,
    17 => OtherEpoch,
    18 => NoFurtherAdministrator,
    19 => SuspensionSpent,
    20 => SuspensionUnspent,
    21 => NotSuspended,
    22 => BudgetSpent,
    23 => NoAuditor,
    24 => OtherBudgets,
    25 => OperatorShares,
});

/// Encodes a successor inside another message.
pub fn write_successor(successor: &Successor, writer: &mut Writer) {
    successor.encode(writer);
}

/// Decodes what [`write_successor`] has written.
pub fn read_successor(reader: &mut Reader<'_>) -> Result<Box<Successor>, Malformed> {
    Successor::decode(reader).map(Box::new)
}

pub(super) fn write_keys(keys: &[Possession; 2], writer: &mut Writer) {
    for key in keys {
        key.encode(writer);
    }
}

pub(super) fn read_keys(reader: &mut Reader<'_>) -> Result<Box<[Possession; 2]>, Malformed> {
    Ok(Box::new([Possession::decode(reader)?, Possession::decode(reader)?]))
}
