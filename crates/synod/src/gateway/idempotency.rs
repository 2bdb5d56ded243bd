//! Executes a call at most once for each key of idempotency, and finds its outcome also after a crash.
//!
//! The signed request is durable before it is sent. A repetition that finds no reply sends that same request again,
//! which the replicas execute at most once. The operation is signed anew only if that request can never be executed.

use super::journal::{Claim, Fingerprint, Journal, Record, StoredCall};
use super::json::Integers;
use super::reply::{Reply, UNKNOWN_OUTCOME};
use super::revocation::Revocation;
use super::routes::{answered, operation};
use crate::client::stored::Fate;
use crate::{CallError, Client, Failure, Service};
use bytes::Bytes;
use hyper::StatusCode;
use std::io;

/// How often an operation is signed, at most, while other programs with the client's key open newer sessions.
const SIGNATURES_MAX: usize = 8;

/// A call with a key.
pub(super) struct KeyedCall<'a, S> {
    pub(super) client: &'a Client<S>,
    pub(super) revocation: &'a Revocation,
    pub(super) integers: Integers,
    pub(super) with_receipt: bool,
}

impl<S: Service> KeyedCall<'_, S> {
    pub(super) async fn answer(&self, journal: &Journal, key: &[u8], body: &[u8]) -> Reply {
        // A body is refused only under a new key, because the gateway may have another version of the service by now.
        let encoded = operation::<S>(body, self.integers)
            .and_then(|it| self.client.encode(&it).map_err(|error| Reply::of_call(&error, self.revocation)));
        let fingerprint = Fingerprint::of(body, encoded.as_deref().ok());
        let claim = match journal.claim(key).await {
            Ok(claim) => claim,
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                return Reply::unknown_yet("another call with this key is under way");
            }
            Err(error) if journal.knows(key) => {
                return journal.reply(key, &fingerprint).await.unwrap_or_else(|| unreadable(&error));
            }
            Err(error) => return Reply::unavailable(&format!("the key cannot be kept: {error}")),
        };
        let earlier = match claim.read(fingerprint).await {
            Ok(None) => None,
            Ok(Some(Record::Unanswered { call, .. })) => self.resume(call).await,
            Ok(Some(Record::Answered(reply))) => return reply,
            Ok(Some(Record::Other)) => {
                return Reply::refusal(StatusCode::CONFLICT, "this key of idempotency was used for another operation");
            }
            Ok(Some(Record::Incomplete)) => {
                return Reply::unknown("a call with this key was begun, and neither its request nor its end is known");
            }
            Err(error) => return unreadable(&error),
        };
        let reply = match (earlier, encoded) {
            (Some(reply), _) | (None, Err(reply)) => reply,
            (None, Ok(encoded)) => self.begin(&claim, fingerprint, &encoded).await,
        };
        let noted = match reply.status {
            StatusCode::OK | StatusCode::GONE => claim.keep(&reply).await,
            UNKNOWN_OUTCOME => Ok(()),
            _ => claim.release().await,
        };
        if let Err(error) = noted {
            tracing::warn!("the end of a call was not stored, so its repetition will ask the replicas: {error}");
        }
        reply
    }

    async fn begin(&self, claim: &Claim, fingerprint: Fingerprint, operation: &Bytes) -> Reply {
        let store = |request| claim.store(StoredCall { fingerprint, service: S::NAME.to_owned(), request });
        for _ in 0..SIGNATURES_MAX {
            if let Some(reply) = self.reply(self.client.call_stored(operation, self.with_receipt, store).await) {
                return reply;
            }
        }
        Reply::unavailable("the replicas have refused several sessions of this client's key")
    }

    /// Resumes a stored call and returns its reply; `None` if the stored request can never be executed.
    async fn resume(&self, call: StoredCall) -> Option<Reply> {
        if call.service == S::NAME {
            return self.reply(self.client.resume(call.request, self.with_receipt).await);
        }
        // The answer of another version might decode as a different answer of this version.
        self.reply(match self.client.resume::<()>(call.request, false).await {
            // It has come after the switch, has changed nothing, and has used up its id.
            Fate::Called(Err(CallError::Failed(Failure::NotUnderstood))) => Fate::Void,
            Fate::Called(called) => Fate::Called(called.and(Err(CallError::NotUnderstood))),
            Fate::Void => Fate::Void,
            Fate::Forgotten => Fate::Forgotten,
        })
    }

    fn reply(&self, fate: Fate<S::Answer>) -> Option<Reply> {
        Some(match fate {
            Fate::Void => return None,
            Fate::Called(Ok((answer, receipt))) => answered(answer, receipt, self.integers),
            Fate::Called(Err(CallError::Unknown)) if self.revocation.is_final() => {
                Reply::unknown("the replicas refuse this gateway's key by now")
            }
            Fate::Called(Err(error @ CallError::Unknown)) => Reply::unknown_yet(&error.to_string()),
            Fate::Called(Err(error)) => Reply::of_call(&error, self.revocation),
            Fate::Forgotten => Reply::unknown("the replicas no longer know the request with this key"),
        })
    }
}

fn unreadable(error: &io::Error) -> Reply {
    Reply::unknown_yet(&format!("the file of this key cannot be used: {error}"))
}
