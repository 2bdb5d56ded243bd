//! Authenticated connections between replicas, and between clients and replicas.
//!
//! Every connection is mutual TLS 1.3 with raw Ed25519 keys, pinned to the transport keys in the descriptor, so the
//! sender of a frame is certain. Its content is not: the receiver of the frames has to verify it. Replica i dials
//! replica j to send to it, and j dials i for the other direction. Clients dial replicas, and replies use the same
//! connection. Messages may be lost whenever a queue is full or a connection breaks; the protocol recovers from that.
//!
//! Every queue, buffer, count and wait here is bounded by [`Limits`].

mod accept;
mod addresses;
mod bucket;
mod certificate;
mod connection;
mod connectivity;
mod dial;
mod frames;
mod limits;
mod members;
mod peers;
mod penalties;
mod queue;
mod quota;
mod roster;
mod routes;
mod socket;
mod strangers;
mod tls;

pub use accept::{Acceptor, HandoverListener, warn_if_heard_here_only, was_over};
pub use addresses::Addresses;
pub use bucket::Bucket;
pub use connection::{Origin, Permits, Refusal, Sink};
pub use connectivity::Connectivity;
pub use dial::{Dialer, dial_until_finished, explain, is_refusal};
pub use frames::CHUNK_BYTES;
pub use frames::{FrameError, FrameReader};
pub use limits::Limits;
pub use limits::{MAX_CLIENT_REPLY, clients_memory, replicas_memory};
pub use members::MemberAddresses;
pub use peers::PeerDirectory;
pub use queue::{Closing, SendQueue, Weight};
pub use roster::Roster;
pub use socket::{adopt as adopt_socket, prepare as prepare_socket};
pub use tls::{Listening, TlsIdentity, proved_key};

#[cfg(test)]
mod tests;
