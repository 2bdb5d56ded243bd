//! Turns requests into calls of the client.

use super::idempotency::Journal;
use super::reply::{Body, Reply};
use super::streams::{self, Offered};
use super::{guard, json, openapi};
use crate::service::{NOT_DECODABLE, encode_checked};
use crate::{Client, Remaining, Service};
use base64::prelude::{BASE64_STANDARD, Engine};
use bytes::Bytes;
use http_body_util::{BodyExt, LengthLimitError, Limited};
use hyper::body::{Body as _, Incoming};
use hyper::{Method, Request, Response, StatusCode};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;
use synod_kernel::request::MAX_REQUEST_BYTES;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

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
#[derive(Deserialize, JsonSchema)]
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
    description: Reply,
    bodies: Arc<Semaphore>,
    followers: Arc<Semaphore>,
}

impl<S: Service<Operation: JsonSchema + Send + Sync, Answer: JsonSchema + Send>> Routes<S> {
    pub(super) fn new(
        client: Client<S>,
        journal: Journal,
        hosts: Option<Vec<String>>,
        streams: Vec<Offered<S>>,
    ) -> Self {
        let description = Reply::answer(&openapi::describe::<S>(&streams));
        let [bodies, followers] = [BODIES_BYTES_MAX, streams::FOLLOWERS_MAX].map(|it| Arc::new(Semaphore::new(it)));
        Self { client, journal, hosts, streams, description, bodies, followers }
    }

    pub(super) async fn answer(self: Arc<Self>, request: Request<Incoming>) -> Response<Body> {
        if let Some(why) = guard::refusal(request.headers(), self.hosts.as_deref()) {
            return Reply::refusal(StatusCode::FORBIDDEN, why).into();
        }
        let stream = self.streams.iter().find(|stream| stream.path() == request.uri().path());
        let replied = match (request.method(), request.uri().path(), stream) {
            (&Method::GET, _, Some(stream)) => {
                let followed = stream.follow(&self.client, request.into_parts().0, &self.followers).await;
                return followed.unwrap_or_else(Response::from);
            }
            (&Method::GET, "/openapi.json", _) => Ok(self.description.clone()),
            (&Method::POST, "/v1/call", _) => self.call(request, false).await,
            (&Method::POST, "/v1/call-with-receipt", _) => self.call(request, true).await,
            (&Method::POST, "/v1/read", _) => self.read(request).await,
            (&Method::POST, "/v1/time-left", _) => self.time_left(request).await,
            _ => Err(Reply::refusal(StatusCode::NOT_FOUND, "no route has this method and path; see GET /openapi.json")),
        };
        replied.unwrap_or_else(|refusal| refusal).into()
    }

    /// The body, and its share of the memory for bodies.
    async fn body(&self, body: Incoming) -> Result<(Bytes, OwnedSemaphorePermit), Reply> {
        let too_large = || refuse_as_large(&format!("a body has at most {BODY_BYTES_MAX} bytes"));
        let bytes = body.size_hint().exact().map_or(Some(BODY_BYTES_MAX), |bytes| usize::try_from(bytes).ok());
        let bytes = bytes.filter(|bytes| *bytes <= BODY_BYTES_MAX).ok_or_else(too_large)?;
        let share = u32::try_from(bytes.max(BODIES_BYTES_MAX >> 12)).expect("a body is bounded");
        let busy = |_| Reply::refusal(StatusCode::SERVICE_UNAVAILABLE, "too many calls are under way");
        let permit = self.bodies.clone().try_acquire_many_owned(share).map_err(busy)?;
        match timeout(BODY_MAX, Limited::new(body, BODY_BYTES_MAX).collect()).await {
            Ok(Ok(body)) => Ok((body.to_bytes(), permit)),
            Ok(Err(error)) if error.is::<LengthLimitError>() => Err(too_large()),
            Ok(Err(_)) | Err(_) => Err(Reply::refusal(StatusCode::REQUEST_TIMEOUT, "the body has not arrived")),
        }
    }

    fn operation(body: &[u8]) -> Result<S::Operation, Reply> {
        let Asked { operation } = json::read(body)?;
        let unfit = || Reply::refusal(StatusCode::UNPROCESSABLE_ENTITY, &format!("the operation {NOT_DECODABLE}"));
        if encode_checked(&operation).ok_or_else(unfit)?.len() > OPERATION_BYTES_MAX {
            return Err(refuse_as_large(&format!("an encoded operation has at most {OPERATION_BYTES_MAX} bytes")));
        }
        Ok(operation)
    }

    async fn call(self: Arc<Self>, request: Request<Incoming>, with_receipt: bool) -> Result<Reply, Reply> {
        let key = request.headers().get("idempotency-key").map(|key| key.as_bytes().to_vec());
        if key.as_ref().is_some_and(|key| !(1..=KEY_BYTES_MAX).contains(&key.len())) {
            let cause = format!("a key of idempotency has 1 to {KEY_BYTES_MAX} bytes");
            return Err(Reply::refusal_at(StatusCode::BAD_REQUEST, Some("Idempotency-Key".to_owned()), &cause));
        }
        let (body, permit) = match self.body(request.into_body()).await {
            Err(_) if key.as_ref().is_some_and(|key| self.journal.knows(key)) => {
                return Err(Reply::unknown(
                    "a call with this key was begun, and this repetition was not read; repeat it",
                ));
            }
            body => body?,
        };
        let Some(key) = key else { return self.execute(&body, with_receipt).await };
        // The call goes on if its connection is lost, so that a repetition finds the answer. The key is looked up
        // before the operation is decoded, because the gateway may have another version of the service by now.
        let call = tokio::spawn(async move {
            let _permit = permit;
            let execute = async { self.execute(&body, with_receipt).await.unwrap_or_else(|refusal| refusal) };
            self.journal.once(&key, json::digest(&body), execute).await
        });
        call.await.map_err(|_| Reply::unknown("the gateway has failed during the call"))
    }

    async fn execute(&self, body: &[u8], with_receipt: bool) -> Result<Reply, Reply> {
        let operation = Self::operation(body)?;
        let answered = match with_receipt {
            true => self.client.call_with_receipt(operation).await.map(|(answer, receipt)| Answered {
                answer,
                receipt: Some(BASE64_STANDARD.encode(receipt.as_bytes())),
            }),
            false => self.client.call(operation).await.map(|answer| Answered { answer, receipt: None }),
        };
        Ok(Reply::answer(&answered.map_err(|error| Reply::of_call(&error))?))
    }

    async fn read(&self, request: Request<Incoming>) -> Result<Reply, Reply> {
        let (body, _permit) = self.body(request.into_body()).await?;
        let operation = Self::operation(&body)?;
        let answer = self.client.read_only(operation).await.map_err(|error| Reply::of_read(&error))?;
        Ok(Reply::answer(&Answered { answer, receipt: None }))
    }

    async fn time_left(&self, request: Request<Incoming>) -> Result<Reply, Reply> {
        let remaining: Remaining = json::read(&self.body(request.into_body()).await?.0)?;
        let milliseconds = self.client.time_left(&remaining).await.as_millis().try_into().unwrap_or(u64::MAX);
        Ok(Reply::answer(&TimeLeft { milliseconds }))
    }
}

fn refuse_as_large(cause: &str) -> Reply {
    Reply::refusal_at(StatusCode::PAYLOAD_TOO_LARGE, Some("operation".to_owned()), cause)
}
