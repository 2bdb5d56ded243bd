//! The bytes of an operation: the service's own encoding, or an envelope that asks the library for something.
//!
//! Bytes that decode as the service's operation always are that. Only other bytes can be an
//! envelope. So replicas and verifiers of receipts read all bytes alike, whatever a faulty client sends.

pub(crate) mod bounded;

use crate::service::{NOT_DECODABLE, Service, encode};
use bounded::{Bounds, DEPTH_MAX, Excess};
use bytes::Bytes;
use serde::Serialize;
use serde::de::DeserializeOwned;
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

/// Why the replicas take no operation. The message follows the words that name the operation.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Unfit {
    #[error("{NOT_DECODABLE}")]
    NotDecodable,
    #[error(transparent)]
    Beyond(Excess),
}

/// Decodes an operation that fills `bytes` exactly, within the [bounds](bounded). Answers and stored values need none,
/// because the service itself has made them.
pub(crate) fn decode_operation<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Unfit> {
    let bounds = Bounds::new(bytes, DEPTH_MAX);
    let mut deserializer = postcard::Deserializer::from_bytes(bytes);
    let decoded = T::deserialize(bounds.around(&mut deserializer));
    if let Some(excess) = bounds.excess() {
        return Err(Unfit::Beyond(excess));
    }
    match (decoded, deserializer.finalize()) {
        (Ok(operation), Ok([])) => Ok(operation),
        _ => Err(Unfit::NotDecodable),
    }
}

/// Encodes an operation, if the replicas can decode it.
pub(crate) fn encode_operation<T: Serialize + DeserializeOwned>(operation: &T) -> Result<Bytes, Unfit> {
    let bytes = encode(operation).map_err(|_| Unfit::NotDecodable)?;
    decode_operation::<T>(&bytes)?;
    Ok(bytes)
}

/// The bytes of an envelope for a service, whose operations might look like one.
pub(crate) fn enveloped<S: Service>(envelope: Envelope<'_>) -> Bytes {
    let mut bytes = envelope.to_vec();
    // An encoded value ends by itself, so with one more byte it is none.
    if decode_operation::<S::Operation>(&bytes).is_ok() {
        bytes.push(0);
    }
    bytes.into()
}

impl<'a, S: Service> Request<'a, S> {
    pub(crate) fn parse(bytes: &'a [u8]) -> Option<Self> {
        decode_operation(bytes).ok().map(Self::Plain).or_else(|| Envelope::parse(bytes).map(Self::Enveloped))
    }

    /// The operation of this version of the service, if one is asked for.
    pub(crate) fn operation(self) -> Option<S::Operation> {
        match self {
            Self::Plain(operation) => Some(operation),
            Self::Enveloped(Envelope::Call { service, operation } | Envelope::Read { service, operation }) => {
                if service == S::NAME { decode_operation(operation).ok() } else { None }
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
