//! The header in front of everything on a connection, and the limits on its size.
//!
//! A frame is a little-endian `u32` length, then that many bytes: this header and a body in the canonical codec.
//! The header names version, cluster, epoch, protocol and kind, so that a frame of another cluster, an older
//! configuration or another protocol is dropped before its body is looked at.

use crate::codec::{Decode, Encode, Malformed, Reader, Writer};
use crate::digest::Digest;
use crate::id::Epoch;
use crate::statement::Domain;
use core::fmt;

/// The version of the wire format.
pub const VERSION: u8 = 1;
/// Bytes of a header.
pub const HEADER_BYTES: usize = 43;
/// Bytes of one frame between replicas, header included, at most.
pub const MAX_REPLICA_FRAME: usize = 64 << 20;
/// Bytes of one frame from a client, header included, at most.
pub const MAX_CLIENT_FRAME: usize = 2 << 20;

/// Declares the kinds with their numbers on the wire, so that a number is written once for both directions.
macro_rules! frames {
    ($($(#[$text:meta])* $kind:ident = $number:literal,)*) => {
        /// What a frame carries. A client's question and its answer are of one kind, except for the status.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Frame {
            $($(#[$text])* $kind = $number,)*
        }

        impl Frame {
            const fn from_number(number: u8) -> Option<Self> {
                match number {
                    $($number => Some(Self::$kind),)*
                    _ => None,
                }
            }
        }
    };
}

frames! {
    /// A [`Message`](crate::Message) of the protocol, between replicas. Some hints have kinds of their own, with the
    /// same body: see [`Process::frame_for`](crate::Process::frame_for).
    Message = 1,
    /// A [`Request`](crate::Request): from a client, or forwarded by a replica.
    Request = 2,
    /// A [`Reply`](crate::Reply), to a client.
    Reply = 3,
    /// Asks a replica for its status. The body is empty.
    StatusQuery = 4,
    /// A replica's [`Status`](crate::Status), and what its driver has to say of the process around it.
    Status = 5,
    /// A [`SessionId`](crate::SessionId) of a client, whose replies are to come on this connection.
    Session = 6,
    /// A client asks a replica to tell it of changes. The body is empty.
    Follow = 7,
    /// Tells such a client the [`Seq`](crate::Seq) of the last batch that may have changed the state of the service.
    Changed = 8,
    /// A client asks with an empty body how much space the replica's disk has. From one replica to another, it is a
    /// [`bool`] that says whether the sender's disk is full.
    Disk = 9,
    /// A hint by which a replica that may have lost its log questions the others, or an answer to it.
    RecoveryHint = 10,
    /// The number of a replica's process, a [`u64`], on each connection that it opens. The other replica answers with
    /// an empty body if another process with the same key connects, too.
    Process = 11,
    /// A client asks for the results of operations that are not ordered.
    Query = 12,
    /// A client asks with an empty body how far the replica has fetched a state.
    Fetched = 13,
    /// A hint of state transfer by deltas. Guarded Paxos sends its hints about a lost log in this kind, too.
    DeltaHint = 14,
    /// A client asks the service of one replica for what only that replica knows.
    Local = 15,
    /// A client asks with an empty body whether deleting keys can relieve the replica's disk. The answer is a [`bool`].
    Remedy = 16,
    /// The hint by which a replica tells a peer that has started what it has accepted.
    AcceptedHint = 17,
    /// A client asks with an empty body whether the replica is still freeing the space of deleted data. The answer is
    /// a [`bool`].
    Cleaning = 18,
    /// A client asks with an empty body whether the replica may still have a value that was erased. The answer is a
    /// [`bool`].
    Erasing = 19,
    /// A replica tells the others that it needs the next checkpoint to free its disk. The body is empty.
    Fill = 20,
    /// A hint by which replicas measure their round trips.
    PingHint = 21,
    /// A replica tells a client with a [`bool`] whether it is suspended. Until a replica says so on a connection, the
    /// client is not.
    Suspended = 22,
}

/// What the headers of all frames in one epoch have in common.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Header {
    /// The cluster and the epoch.
    pub domain: Domain,
    /// The number of the protocol that the replicas run.
    pub protocol: u8,
}

/// Why a frame is dropped on sight.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Foreign {
    /// Another version of the wire format.
    Version(u8),
    /// Another cluster.
    Cluster(Digest),
    /// Another epoch.
    Epoch(Epoch),
    /// Another protocol.
    Protocol(u8),
    /// No [`Frame`] has this number.
    Kind(u8),
    /// Too short to be a frame.
    Short(usize),
}

impl fmt::Display for Foreign {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Version(version) => write!(f, "wire version {version}, and this is version {VERSION}"),
            Self::Cluster(cluster) => write!(f, "meant for cluster {cluster}"),
            Self::Epoch(epoch) => write!(f, "meant for epoch {epoch}"),
            Self::Protocol(protocol) => write!(f, "of protocol {protocol}"),
            Self::Kind(kind) => write!(f, "of unknown kind {kind}"),
            Self::Short(bytes) => write!(f, "{bytes} bytes, shorter than a header"),
        }
    }
}

impl core::error::Error for Foreign {}

impl Header {
    /// A whole frame of this kind, with its length and its body.
    pub fn frame(&self, kind: Frame, body: &impl Encode) -> alloc::vec::Vec<u8> {
        // A vote fits.
        let mut writer = Writer::with_room(192);
        writer.raw(&[0; 4]);
        writer.raw(&[VERSION]);
        self.domain.cluster.encode(&mut writer);
        self.domain.epoch.encode(&mut writer);
        writer.raw(&[self.protocol, kind as u8]);
        body.encode(&mut writer);
        let mut frame = writer.into_bytes();
        let length = u32::try_from(frame.len() - 4).expect("frames are bounded far below 4 GiB");
        frame[..4].copy_from_slice(&length.to_le_bytes());
        frame
    }

    /// The kind of a frame whose length was taken off. Its body is the bytes from [`HEADER_BYTES`] on.
    ///
    /// # Errors
    /// If the frame has another header.
    pub fn kind_of(&self, frame: &[u8]) -> Result<Frame, Foreign> {
        let header = frame.get(..HEADER_BYTES).ok_or(Foreign::Short(frame.len()))?;
        let (cluster, rest) = header[1..].split_first_chunk::<32>().ok_or(Foreign::Short(frame.len()))?;
        let (epoch, rest) = rest.split_first_chunk::<8>().ok_or(Foreign::Short(frame.len()))?;
        let cluster = Digest(*cluster);
        let epoch = Epoch::new(u64::from_le_bytes(*epoch));
        if header[0] != VERSION {
            return Err(Foreign::Version(header[0]));
        }
        if cluster != self.domain.cluster {
            return Err(Foreign::Cluster(cluster));
        }
        if epoch != self.domain.epoch {
            return Err(Foreign::Epoch(epoch));
        }
        if rest[0] != self.protocol {
            return Err(Foreign::Protocol(rest[0]));
        }
        Frame::from_number(rest[1]).ok_or(Foreign::Kind(rest[1]))
    }
}

/// A body with nothing in it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Empty;

impl Encode for Empty {
    fn encode(&self, _: &mut Writer) {}
}

impl Decode for Empty {
    fn decode(_: &mut Reader<'_>) -> Result<Self, Malformed> {
        Ok(Self)
    }
}

#[cfg(test)]
mod tests;
