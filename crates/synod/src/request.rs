//! The bytes of an operation: the service's own encoding, or an envelope that asks the library for something.
//!
//! Bytes that decode as the service's operation always are that. Only other bytes can be an
//! envelope. So replicas and verifiers of receipts read all bytes alike, whatever a faulty client sends.

use crate::service::{Service, decode};
use bytes::Bytes;
use synod_kernel::change::Chain;
use synod_kernel::descriptor::Cluster;
pub(crate) use synod_schema::Envelope;
use synod_state::clock::Voters;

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

/// The bytes of an envelope for a service, whose operations might look like one.
pub(crate) fn enveloped<S: Service>(envelope: Envelope<'_>) -> Bytes {
    let mut bytes = envelope.to_vec();
    // An encoded value ends by itself, so with one more byte it is none.
    if decode::<S::Operation>(&bytes).is_some() {
        bytes.push(0);
    }
    bytes.into()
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
            Self::Enveloped(_) => None,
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
