//! Turns requests into calls of the client.

use super::idempotency::KeyedCall;
use super::journal::Journal;
use super::json::{self, Integers};
use super::monitoring::Monitoring;
use super::openapi;
use super::reply::{Body, Reply};
use super::revocation::Revocation;
use super::streams::{Followers, Offered};
use crate::request::{Envelopes, encode_operation};
use crate::{CallError, Client, Receipt, Remaining, Service};
use base64::prelude::{BASE64_STANDARD, Engine};
use http_body_util::BodyExt;
use hyper::body::{Body as _, Incoming};
use hyper::{Method, Request, Response, StatusCode};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;
use synod_kernel::request::MAX_REQUEST_BYTES;
use synod_net::http::{Stopping, web_pages};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout_at};

/// Bytes of a body, at most. A list of bytes takes four times as much in JSON as in an operation.
const BODY_BYTES_MAX: usize = 8 << 20;
/// Bytes of all bodies whose calls have not ended, at most. Each counts as at least a 4,096th of that.
const BODIES_BYTES_MAX: usize = 256 << 20;
/// How long a body may take to arrive.
const BODY_MAX: Duration = Duration::from_secs(30);
/// Bytes of an encoded operation, at most. Its envelope takes the rest of a request.
const OPERATION_BYTES_MAX: usize = MAX_REQUEST_BYTES - 128;
/// Bytes of a key of idempotency, at most.
pub(super) const KEY_BYTES_MAX: usize = 255;

/// An operation for the service.
#[derive(Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "CallRequest")]
pub(super) struct Asked<T> {
    operation: T,
}

/// The answer of the service.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "CallResponse")]
pub(super) struct Answered<T> {
    answer: T,
    /// If it was asked for: the file that proves the operation and its answer, in Base64.
    #[serde(skip_serializing_if = "Option::is_none")]
    receipt: Option<String>,
}

/// The time that a timer has left by the replicas' clocks.
#[derive(Serialize, JsonSchema)]
pub(super) struct TimeLeft {
    milliseconds: u64,
}

pub(super) struct Routes<S> {
    client: Client<S>,
    journal: Journal,
    hosts: Option<Vec<String>>,
    streams: Vec<Offered<S>>,
    /// The descriptions of the API, in the order of [`Integers::ALL`].
    descriptions: [Reply; 3],
    pub(super) revocation: Revocation,
    bodies: Arc<Semaphore>,
    /// This has the gateway's [`Stopping`], so a stop waits for every call that holds the routes.
    followers: Followers<S>,
    monitoring: Monitoring<S>,
}

impl<S: Service<Operation: JsonSchema + Send + Sync, Answer: JsonSchema + Send>> Routes<S> {
    pub(super) fn new(
        client: Client<S>,
        journal: Journal,
        hosts: Option<Vec<String>>,
        streams: Vec<Offered<S>>,
        stopping: Stopping,
    ) -> Self {
        let revocation = Revocation::default();
        let describe = |integers| Reply::answer(&openapi::describe::<S>(&streams, integers), Integers::Numbers);
        Self {
            descriptions: Integers::ALL.map(describe),
            bodies: Arc::new(Semaphore::new(BODIES_BYTES_MAX)),
            followers: Followers::new(client.clone(), revocation.clone(), stopping),
            revocation,
            monitoring: Monitoring::new(client.clone(), Some(journal.clone())),
            client,
            journal,
            hosts,
            streams,
        }
    }

    pub(super) async fn answer(self: Arc<Self>, request: Request<Incoming>) -> Response<Body> {
        if let Some(why) = web_pages::refusal(&request, self.hosts.as_deref()) {
            return Reply::refusal(StatusCode::FORBIDDEN, why).into();
        }
        let begun = Instant::now();
        let uri = request.uri().clone();
        let (integers, path) = Integers::of_path(uri.path());
        let stream = self.streams.iter().find(|stream| stream.path() == path);
        let either = |replied: Result<Reply, Reply>| Response::from(replied.unwrap_or_else(|refusal| refusal));
        let response = match (request.method(), path, stream) {
            (&Method::GET, _, Some(stream)) => {
                self.followers.add(stream, request.into_parts().0, integers).await.unwrap_or_else(Response::from)
            }
            (&Method::GET, "/openapi.json", _) => self.descriptions[integers as usize].clone().into(),
            (&Method::POST, "/v1/call", _) => either(self.clone().call(request, integers, false).await),
            (&Method::POST, "/v1/call-with-receipt", _) => either(self.clone().call(request, integers, true).await),
            (&Method::POST, "/v1/read", _) => either(self.read(request, integers).await),
            (&Method::POST, "/v1/time-left", _) => either(self.time_left(request, integers).await),
            _ => return self.monitor(request).await,
        };
        self.monitoring.count(path, response.status(), begun.elapsed());
        response
    }

    /// Answers only with health and metrics.
    pub(super) async fn monitor(self: Arc<Self>, request: Request<Incoming>) -> Response<Body> {
        let cause = "no route has this method and path; see GET /openapi.json at the callers' address";
        self.monitoring.answer(request, cause).await
    }

    /// The body, and its share of the memory for bodies. The share of a chunked body grows as that arrives.
    async fn body(&self, mut body: Incoming) -> Result<(Vec<u8>, OwnedSemaphorePermit), Reply> {
        let late = || Reply::refusal(StatusCode::REQUEST_TIMEOUT, "the body has not arrived");
        let mut bytes = Vec::new();
        let deadline = Instant::now() + BODY_MAX;
        let mut share = self.grow(0, usize::try_from(body.size_hint().lower()).unwrap_or(usize::MAX))?;
        while let Some(frame) = timeout_at(deadline, body.frame()).await.map_err(|_| late())? {
            let data = frame.map_err(|_| late())?.into_data().unwrap_or_default();
            share.merge(self.grow(share.num_permits(), bytes.len() + data.len())?);
            bytes.extend_from_slice(&data);
        }
        bytes.shrink_to_fit();
        Ok((bytes, share))
    }

    /// Reserves the memory that a body of size `bytes` needs beyond the `share` that it already has.
    fn grow(&self, share: usize, bytes: usize) -> Result<OwnedSemaphorePermit, Reply> {
        if bytes > BODY_BYTES_MAX {
            return Err(refuse_as_large(&format!("a body has at most {BODY_BYTES_MAX} bytes")));
        }
        let more = u32::try_from(bytes.max(BODIES_BYTES_MAX >> 12).saturating_sub(share)).expect("a body is bounded");
        self.bodies.clone().try_acquire_many_owned(more).map_err(|_| Reply::unavailable("too many calls are under way"))
    }

    async fn call(
        self: Arc<Self>,
        request: Request<Incoming>,
        integers: Integers,
        with_receipt: bool,
    ) -> Result<Reply, Reply> {
        let key = request.headers().get("idempotency-key").map(|key| key.as_bytes().to_vec());
        if key.as_ref().is_some_and(|key| !(1..=KEY_BYTES_MAX).contains(&key.len())) {
            let cause = format!("a key of idempotency has 1 to {KEY_BYTES_MAX} bytes");
            return Err(Reply::refusal_at(StatusCode::BAD_REQUEST, "Idempotency-Key", &cause));
        }
        let (body, permit) = match self.body(request.into_body()).await {
            Err(refusal) if key.as_ref().is_some_and(|key| self.journal.knows(key)) => {
                let reply =
                    if refusal.status == StatusCode::PAYLOAD_TOO_LARGE { Reply::unknown } else { Reply::unknown_yet };
                return Err(reply("a call with this key was begun, and this repetition was not read"));
            }
            body => body?,
        };
        let Some(key) = key else { return self.execute(&body, integers, with_receipt).await };
        // The call goes on if its connection is lost, so that a repetition finds the answer.
        let call = tokio::spawn(async move {
            let _permit = permit;
            KeyedCall { client: &self.client, revocation: &self.revocation, integers, with_receipt }
                .answer(&self.journal, &key, &body)
                .await
        });
        call.await.map_err(|_| Reply::unknown("the gateway has failed during the call"))
    }

    async fn execute(&self, body: &[u8], integers: Integers, with_receipt: bool) -> Result<Reply, Reply> {
        let operation = operation::<S>(body, integers)?;
        let called = match with_receipt {
            true => self.client.call_with_receipt(operation).await.map(|(answer, receipt)| (answer, Some(receipt))),
            false => self.client.call(operation).await.map(|answer| (answer, None)),
        };
        let (answer, receipt) = called.map_err(|error| Reply::of_call(&error, &self.revocation))?;
        Ok(answered(answer, receipt, integers))
    }

    async fn read(&self, request: Request<Incoming>, integers: Integers) -> Result<Reply, Reply> {
        let (body, _permit) = self.body(request.into_body()).await?;
        let answer = self.client.read(operation::<S>(&body, integers)?).await;
        // A cluster without envelopes cannot order a read and refuse its writes, however healthy it is.
        let error = answer.as_ref().err().cloned();
        if let Some(error @ CallError::NotExecuted(_)) = error
            && self.client.envelopes == Envelopes::Refused
            && self.monitoring.probe().await.is_ok()
        {
            return Err(Reply::refusal(
                StatusCode::UNPROCESSABLE_ENTITY,
                &format!("{error}; until then, use /v1/call"),
            ));
        }
        Ok(answered(answer.map_err(|error| Reply::of_read(&error, &self.revocation))?, None, integers))
    }

    async fn time_left(&self, request: Request<Incoming>, integers: Integers) -> Result<Reply, Reply> {
        let remaining: Remaining = json::read(&self.body(request.into_body()).await?.0, integers)?;
        let milliseconds = self.client.time_left(&remaining).await.as_millis().try_into().unwrap_or(u64::MAX);
        Ok(Reply::answer(&TimeLeft { milliseconds }, integers))
    }
}

/// The operation in a body, if it can be sent.
pub(super) fn operation<S: Service>(body: &[u8], integers: Integers) -> Result<S::Operation, Reply> {
    let Asked { operation } = json::read(body, integers)?;
    let unfit = |why| Reply::refusal(StatusCode::UNPROCESSABLE_ENTITY, &format!("the operation {why}"));
    if encode_operation(&operation).map_err(unfit)?.len() > OPERATION_BYTES_MAX {
        return Err(refuse_as_large(&format!("an encoded operation has at most {OPERATION_BYTES_MAX} bytes")));
    }
    Ok(operation)
}

/// The reply with an answer of the service.
pub(super) fn answered(answer: impl Serialize, receipt: Option<Receipt>, integers: Integers) -> Reply {
    let receipt = receipt.map(|receipt| BASE64_STANDARD.encode(receipt.as_bytes()));
    Reply::answer(&Answered { answer, receipt }, integers)
}

fn refuse_as_large(cause: &str) -> Reply {
    Reply::refusal_at(StatusCode::PAYLOAD_TOO_LARGE, "operation", cause)
}
