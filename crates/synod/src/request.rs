//! The bytes of an operation: the service's own encoding, or an envelope that asks the library for something.
//!
//! Bytes that decode as the service's operation always are that. Only other bytes can be an
//! envelope. So replicas and verifiers of receipts read all bytes alike, whatever a faulty client sends.

use crate::service::{Service, decode, encode};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use synod_kernel::change::Chain;
use synod_kernel::descriptor::Cluster;
use synod_state::clock::Voters;

/// What an envelope begins with. Hardly any type decodes from it, because it is no valid length or variant.
const MARK: &[u8] = b"\xff\xff\xff\xff\xff\xff\xff\xff\xff\xfflib1";

/// What is asked of the library. `service` is the name of the version that the client was written for.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) enum Envelope<'a> {
    /// Executes an operation.
    Call { service: &'a str, operation: &'a [u8] },
    /// Executes an operation, and refuses it if it writes.
    Read { service: &'a str, operation: &'a [u8] },
    /// Reads the events of a stream after a number.
    Events { service: &'a str, stream: &'a str, after: u64 },
    /// A replica's clock lists the timers after a renewal.
    Timers { after: u64 },
    /// A replica's clock votes that a timer has expired since a renewal.
    Expired { id: u64, renewal: u64 },
}

/// Decoded bytes.
pub(crate) enum Request<'a, S: Service> {
    Plain(S::Operation),
    Enveloped(Envelope<'a>),
}

/// Whether the replicas of a cluster take envelopes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Envelopes {
    /// Its replicas have no clients of their own, and its log may have been written by a release without envelopes.
    Refused,
    /// Its replicas execute both envelopes and plain operations.
    Taken,
    /// It has had another version of its service. A client of that version may still repeat a request, so only
    /// operations that name the present version are executed.
    Required,
}

impl<'a> Envelope<'a> {
    pub(crate) fn parse(bytes: &'a [u8]) -> Option<Self> {
        postcard::take_from_bytes(bytes.strip_prefix(MARK)?).ok().map(|(envelope, _)| envelope)
    }

    pub(crate) fn to_bytes(self) -> Bytes {
        [MARK, &encode(&self).expect("an envelope can be encoded")].concat().into()
    }

    /// The same for a client of a service, whose operations might look like an envelope.
    pub(crate) fn to_bytes_for<S: Service>(self) -> Bytes {
        let bytes = self.to_bytes();
        // An encoded value ends by itself, so with one more byte it is none.
        if decode::<S::Operation>(&bytes).is_some() { [&bytes[..], &[0]].concat().into() } else { bytes }
    }
}

impl<'a, S: Service> Request<'a, S> {
    pub(crate) fn parse(bytes: &'a [u8]) -> Option<Self> {
        decode(bytes).map(Self::Plain).or_else(|| Envelope::parse(bytes).map(Self::Enveloped))
    }

    /// The operation of this version of the service, if one is asked for.
    pub(crate) fn operation(self) -> Option<S::Operation> {
        match self {
            Self::Plain(operation) => Some(operation),
            Self::Enveloped(Envelope::Call { service, operation } | Envelope::Read { service, operation }) => {
                if service == S::NAME { decode(operation) } else { None }
            }
            Self::Enveloped(Envelope::Events { .. } | Envelope::Timers { .. } | Envelope::Expired { .. }) => None,
        }
    }
}

impl Envelopes {
    /// Those of the newest epoch in a chain.
    pub(crate) fn of(chain: &Chain) -> Self {
        let current = chain.current();
        if voters(current).clients.is_empty() {
            Self::Refused
        } else if chain.clusters().iter().all(|cluster| cluster.service() == current.service()) {
            Self::Taken
        } else {
            Self::Required
        }
    }
}

/// The clients of the replicas' clocks. Without administrators there are none, because every client has all rights.
pub(crate) fn voters(cluster: &Cluster) -> Voters {
    let descriptor = cluster.contents();
    let clients = descriptor.governance.iter().flat_map(|_| descriptor.replica_clients()).collect();
    Voters { clients, needed: cluster.scope().membership.weak() }
}
