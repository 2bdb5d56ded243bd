//! The file of one key of idempotency.
//!
//! ```text
//! version 2 = 32 zero bytes, the stored call in postcard, its digest, and later the reply
//! version 1 = the rounded digest of the request's body, and later the reply
//! reply     = status u16, body, and the digest of these two
//! ```

use crate::gateway::reply::Reply;
use hyper::StatusCode;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use synod_kernel::Digest;

type Hash = [u8; 32];

const VERSION_2: Hash = [0; 32];

/// Tells whether two requests are the same call: they have the same JSON, or they mean the same operation.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(in crate::gateway) struct Fingerprint {
    /// The hash of the body. This also recognises a call that the gateway's present version of the service cannot
    /// decode.
    body: Hash,
    /// The hash of the encoded operation, if the body has one.
    operation: Option<Hash>,
    /// The hash of the body with its numbers rounded to floats, which is all that version 1 has.
    #[serde(skip)]
    rounded: Hash,
}

/// A call as it is stored before it is sent.
#[derive(Serialize, Deserialize)]
pub(in crate::gateway) struct StoredCall {
    pub(in crate::gateway) fingerprint: Fingerprint,
    /// The name of the service's version, whose type the answer has.
    pub(in crate::gateway) service: String,
    /// The signed request.
    pub(in crate::gateway) request: Vec<u8>,
}

/// What a file means for a call with its key.
pub(in crate::gateway) enum Record {
    /// The call has had this reply.
    Answered(Reply),
    /// The call was stored in the first `bytes` bytes of the file, and may have been sent.
    Unanswered { call: StoredCall, bytes: usize },
    /// The key was used for another call.
    Other,
    /// The file has neither a request nor a reply: it is damaged, or of version 1.
    Incomplete,
}

impl Fingerprint {
    pub(in crate::gateway) fn of(body: &[u8], operation: Option<&[u8]>) -> Self {
        let digest = |bytes: &[u8]| Digest::of("synod idempotent call v1", bytes).0;
        let mut json: Option<Value> = serde_json::from_slice(body).ok();
        if let Some(json) = &mut json {
            json.sort_all_objects();
        }
        let rounded = json.as_ref().map_or_else(|| digest(body), |json| digest(json.to_string().as_bytes()));
        let body = if json.as_ref().is_some_and(has_float) { digest(body) } else { rounded };
        Self { body, operation: operation.map(digest), rounded }
    }

    fn is_same_call(&self, other: &Self) -> bool {
        self.body == other.body || self.operation.is_some() && self.operation == other.operation
    }
}

/// Whether the JSON contains a float. Integers beyond 64 bits have become floats, too.
fn has_float(json: &Value) -> bool {
    match json {
        Value::Array(elements) => elements.iter().any(has_float),
        Value::Object(fields) => fields.values().any(has_float),
        _ => json.is_f64(),
    }
}

impl StoredCall {
    pub(super) fn to_file(&self) -> Vec<u8> {
        let call = postcard::to_vec(self).expect("bytes and text can be encoded");
        [&VERSION_2[..], &call, &checksum(&call)].concat()
    }

    /// The call at the beginning of these bytes, and the rest.
    fn parse(bytes: &[u8]) -> Option<(Self, &[u8])> {
        let (call, rest) = postcard::take_from_bytes(bytes).ok()?;
        Some((call, rest.strip_prefix(&checksum(&bytes[..bytes.len() - rest.len()]))?))
    }
}

impl Record {
    pub(super) fn parse(contents: &[u8], asked: &Fingerprint) -> Self {
        match contents.split_first_chunk() {
            None => Self::Incomplete,
            Some((&VERSION_2, rest)) => match StoredCall::parse(rest) {
                None => Self::Incomplete,
                Some((call, _)) if !call.fingerprint.is_same_call(asked) => Self::Other,
                Some((call, rest)) => {
                    reply_in(rest).map_or(Self::Unanswered { call, bytes: contents.len() - rest.len() }, Self::Answered)
                }
            },
            Some((digest, rest)) if *digest == asked.rounded => {
                // Version 1 has also kept unknown outcomes, with the status 202.
                reply_in(rest).filter(|it| it.status != StatusCode::ACCEPTED).map_or(Self::Incomplete, Self::Answered)
            }
            // Only the zeros of version 2 are damaged.
            Some((_, rest)) if StoredCall::parse(rest).is_some() => Self::Incomplete,
            Some(_) => Self::Other,
        }
    }

    pub(super) fn into_reply(self) -> Option<Reply> {
        if let Self::Answered(reply) = self { Some(reply) } else { None }
    }
}

/// Whether a file has a call without its reply.
pub(super) fn is_unanswered(contents: &[u8]) -> bool {
    contents.strip_prefix(&VERSION_2).and_then(StoredCall::parse).is_some_and(|(_, rest)| reply_in(rest).is_none())
}

/// A reply as it is appended to a file.
pub(super) fn appended(reply: &Reply) -> Vec<u8> {
    let reply = [&reply.status.as_u16().to_le_bytes()[..], &reply.body].concat();
    [&reply[..], &checksum(&reply)].concat()
}

fn reply_in(bytes: &[u8]) -> Option<Reply> {
    let (reply, _) = bytes.split_last_chunk::<32>().filter(|(reply, sum)| checksum(reply) == **sum)?;
    let (status, body) = reply.split_first_chunk()?;
    Some(Reply { status: StatusCode::from_u16(u16::from_le_bytes(*status)).ok()?, body: body.to_vec().into() })
}

fn checksum(bytes: &[u8]) -> Hash {
    Digest::of("synod reply of a gateway v1", bytes).0
}
