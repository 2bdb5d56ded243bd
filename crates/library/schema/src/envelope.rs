//! The envelopes, with which an operation asks the library for something.

use serde::{Deserialize, Serialize};
use synod_kernel::ed25519::{PublicKey, SecretKey};
use synod_kernel::{Digest, Signature};

/// What an envelope begins with. Hardly any type decodes from it, because it is no valid length or variant.
const MARK: &[u8] = b"\xff\xff\xff\xff\xff\xff\xff\xff\xff\xfflib1";

/// What is asked of the library. `service` is the name of the version that the client was written for.
///
/// Bytes after an envelope mean nothing. A reader puts random ones there, so that no earlier receipt fits its request.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[allow(missing_docs, reason = "each variant describes its fields")]
pub enum Envelope<'a> {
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
    /// Reads the number that the next request of a user must have.
    Counter { service: &'a str, user: [u8; 32] },
    /// Executes the operation of a user.
    Signed(Signed<'a>),
}

/// An operation that a user has signed, and that any client may carry.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Signed<'a> {
    /// The version of the service.
    pub service: &'a str,
    /// The user's public key.
    pub user: [u8; 32],
    /// How many requests of the user came before this one.
    pub counter: u64,
    /// The encoded operation.
    pub operation: &'a [u8],
    signature: &'a [u8],
}

impl<'a> Envelope<'a> {
    /// The envelope that these bytes begin with.
    pub fn parse(bytes: &'a [u8]) -> Option<Self> {
        postcard::take_from_bytes(bytes.strip_prefix(MARK)?).ok().map(|(envelope, _)| envelope)
    }

    /// Its encoding.
    pub fn to_vec(self) -> Vec<u8> {
        [MARK, &postcard::to_vec(&self).expect("an envelope can be encoded")].concat()
    }
}

impl Signed<'_> {
    /// The encoded envelope of a user's operation, for the cluster with this name.
    pub fn seal(key: &SecretKey, cluster: &Digest, service: &str, counter: u64, operation: &[u8]) -> Vec<u8> {
        let unsigned = Signed { service, user: key.public().to_bytes(), counter, operation, signature: &[] };
        let signature = key.sign(&unsigned.digest(cluster));
        Envelope::Signed(Signed { signature: &signature.0, ..unsigned }).to_vec()
    }

    /// What the user signs. A restored cluster has another name, because a restore turns the counters back.
    pub fn digest(&self, cluster: &Digest) -> Digest {
        let fields = postcard::to_vec(&Signed { signature: &[], ..*self }).expect("a request can be encoded");
        Digest::of_parts("synod user request v1", &[cluster.as_bytes(), &fields])
    }

    /// Whether the user has signed this for the cluster with this name.
    pub fn is_genuine(&self, cluster: &Digest) -> bool {
        let (Ok(key), Ok(signature)) = (PublicKey::parse(self.user), self.signature.try_into()) else { return false };
        key.verifies(&self.digest(cluster), &Signature(signature))
    }
}
