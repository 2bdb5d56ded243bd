//! Users, who sign their own operations and need no vote. A client only carries their requests.
//!
//! A request is executed only if a user has signed it for this cluster and this version of the service, with the user's
//! next counter. Executing it spends that counter, also if it fails. So a carrier can withhold a request, but it can
//! neither forge one, nor change one, nor have one executed twice.

use crate::client::encode_plain;
use crate::collections::Map;
use crate::request::Envelope;
use crate::service::Service;
use crate::{CallError, Caller, Client, Failure, Space, quota};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::fmt;
use synod_kernel::Digest;
use synod_kernel::ed25519::SecretKey;
use synod_schema::Signed;

/// Bytes of a user's last result that are kept for a repetition of its request, at most.
const KEPT_BYTES_MAX: usize = 4096;

/// An entry stays when its key is no user any more. Otherwise its old requests would count again if it came back.
const LAST_REQUESTS: Map<Caller, LastRequest> = Map::reserved("\0synod\0users");

#[derive(Serialize, Deserialize)]
struct LastRequest {
    counter: u64,
    digest: [u8; 32],
    result: Option<Vec<u8>>,
}

/// The secret key of a user, with which it signs its own operations. [`Service::is_user`] decides who is one.
pub struct User(SecretKey);

/// An operation that a user has signed. Any client that may write can [carry](Client::carry) it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SignedRequest(Bytes);

impl User {
    /// The user with this secret, which has to be random.
    pub fn new(secret: [u8; 32]) -> Self {
        Self(SecretKey::from_seed(&secret.into()))
    }

    /// The public key, by which the service knows the user.
    pub fn caller(&self) -> Caller {
        Caller(self.0.public().to_bytes())
    }

    /// Signs an operation for the cluster with this [name](Client::cluster_name). `counter` is the number of the user's
    /// requests that were executed before, which [`Client::counter`] tells.
    ///
    /// # Errors
    /// If the operation could not be decoded again.
    pub fn sign<S: Service>(
        &self,
        cluster: [u8; 32],
        counter: u64,
        operation: &S::Operation,
    ) -> Result<SignedRequest, CallError> {
        let operation = encode_plain::<S>(operation)?;
        Ok(SignedRequest(Signed::seal(&self.0, &Digest(cluster), S::NAME, counter, &operation).into()))
    }
}

impl fmt::Debug for User {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "User({})", self.caller())
    }
}

impl SignedRequest {
    /// The request with these bytes.
    ///
    /// # Errors
    /// If they are not those of a user's request. Its signature is not checked here.
    pub fn from_bytes(bytes: impl Into<Bytes>) -> Result<Self, Failure> {
        let bytes = bytes.into();
        let is_signed = matches!(Envelope::parse(&bytes), Some(Envelope::Signed(_)));
        if is_signed { Ok(Self(bytes)) } else { Err(Failure::NotUnderstood) }
    }

    /// The bytes, to be sent to whoever carries the request.
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }
}

impl<S: Service> Client<S> {
    /// The name of the cluster, for which users sign.
    pub fn cluster_name(&self) -> [u8; 32] {
        self.client.chain().clusters()[0].digest().0
    }

    /// The counter that the next request of a user must have.
    ///
    /// # Errors
    /// [`Failure::NoUser`], and those of [`Client::read`].
    pub async fn counter(&self, user: Caller) -> Result<u64, CallError> {
        Ok(self.read_enveloped(Envelope::Counter { service: S::NAME, user: user.0 }).await?.1)
    }

    /// Has the request of a user executed. The inner result is that of its operation, and its counter is spent then.
    /// To carry the user's last request again is safe, and gives the same result if that has at most 4 KiB.
    ///
    /// # Errors
    /// If this call has not spent the counter, or if that is unknown. Whoever has the request can still have it
    /// executed, until the user spends its counter otherwise.
    pub async fn carry(&self, request: &SignedRequest) -> Result<Result<S::Answer, Failure>, CallError> {
        self.call_encoded(request.0.clone()).await
    }
}

/// The counter that the next request of a user must have.
pub(crate) fn next_counter(space: &Space<'_>, user: Caller) -> u64 {
    LAST_REQUESTS.get(space, &user).map_or(0, |last| last.counter + 1)
}

/// The encoded result of a genuine request. `execute` is called only if the request has the next counter.
pub(crate) fn execute_once(
    space: &mut Space<'_>,
    request: &Signed<'_>,
    cluster: &Digest,
    quota_bytes: u64,
    execute: impl FnOnce(&mut Space<'_>) -> Bytes,
) -> Result<Bytes, Failure> {
    let user = Caller(request.user);
    let digest = request.digest(cluster).0;
    let last = LAST_REQUESTS.get(space, &user);
    let next = last.as_ref().map_or(0, |last| last.counter + 1);
    if request.counter != next {
        let repeated = last.filter(|last| last.digest == digest).and_then(|last| last.result);
        return repeated.map(Bytes::from).ok_or(Failure::WrongCounter { next });
    }
    // A full state takes no further counter and keeps no result, but its users can still remove what they have stored.
    let room = quota_bytes.saturating_sub(quota::stored(space));
    if last.is_none() && room == 0 {
        return Err(Failure::StateFull);
    }
    let result = execute(space);
    let kept = (result.len() <= KEPT_BYTES_MAX && result.len() as u64 <= room).then(|| result.to_vec());
    LAST_REQUESTS.insert(space, &user, &LastRequest { counter: next, digest, result: kept });
    Ok(result)
}
