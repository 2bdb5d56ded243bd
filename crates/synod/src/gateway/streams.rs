//! Sends the events of a service as server-sent events, whose ids are the numbers from which a follower resumes.
//!
//! `EventSource` never connects again after another status than 200, so only a final refusal has such a status.

use super::json::{self, Integers};
use super::reply::{self, Body, Reply};
use super::revocation::Revocation;
use crate::events::Page;
use crate::request::{Envelope, Envelopes};
use crate::service::GAIN_CLOCKS;
use crate::{CallError, Client, Events, FollowError, Follower, Service};
use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::body::Frame;
use hyper::header::ACCEPT;
use hyper::http::request::Parts;
use hyper::{Response, StatusCode};
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::convert::Infallible;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;
use synod_net::http::Stopping;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::time::{sleep, timeout};

const EVENT_STREAM: &str = "text/event-stream";
/// Followers at a time, at most, so that connections are left for calls.
const FOLLOWERS_MAX: usize = 128;
/// After this long without an event a comment is sent, which shows both sides that the connection lives.
const QUIET_MAX: Duration = Duration::from_secs(15);
/// How long the replicas have to refuse a follower before its stream is opened. A later refusal ends the stream.
const OPENING_MAX: Duration = Duration::from_secs(2);
/// How long to wait before the replicas are asked again.
const PAUSE: Duration = Duration::from_secs(1);

/// A stream that a gateway offers, whatever the type of its events.
pub(super) struct Offered<S> {
    pub(super) name: &'static str,
    pub(super) schema: fn(&mut SchemaGenerator) -> Schema,
    begin: fn(&Client<S>, &'static str, u64, Outlet),
}

/// Where the events of one follower go.
struct Outlet {
    sender: mpsc::Sender<Bytes>,
    integers: Integers,
    revocation: Revocation,
    stopping: Stopping,
    _place: OwnedSemaphorePermit,
}

/// All followers of a gateway.
pub(super) struct Followers<S> {
    client: Client<S>,
    places: Arc<Semaphore>,
    revocation: Revocation,
    stopping: Stopping,
}

/// The body of a response with events.
struct Sent(mpsc::Receiver<Bytes>);

impl hyper::body::Body for Sent {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        self.0.poll_recv(context).map(|text| text.map(|text| Ok(Frame::data(text))))
    }
}

impl<S: Service> Offered<S> {
    pub(super) fn of<E: Serialize + DeserializeOwned + JsonSchema + Send + 'static>(events: &Events<E>) -> Self {
        let begin = |client: &Client<S>, name, after, outlet| {
            tokio::spawn(send(client.follow(&Events::<E>::new(name), after), outlet));
        };
        Self { name: events.name(), schema: SchemaGenerator::subschema_for::<E>, begin }
    }

    /// The path of its route, with the name as a URL has it.
    pub(super) fn path(&self) -> String {
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~".contains(&byte);
        let escape = |byte| if is_plain(byte) { char::from(byte).to_string() } else { format!("%{byte:02X}") };
        format!("/v1/events/{}", self.name.bytes().map(escape).collect::<String>())
    }
}

impl<S: Service> Followers<S> {
    pub(super) fn new(client: Client<S>, revocation: Revocation, stopping: Stopping) -> Self {
        Self { client, places: Arc::new(Semaphore::new(FOLLOWERS_MAX)), revocation, stopping }
    }

    pub(super) async fn add(
        &self,
        stream: &Offered<S>,
        request: Parts,
        integers: Integers,
    ) -> Result<Response<Body>, Reply> {
        let refuse = |cause: &str| Reply::refusal_at(StatusCode::BAD_REQUEST, "after", cause);
        let resumed = request.headers.get("last-event-id").map(|id| id.to_str().ok());
        let asked = request.uri.query().filter(|query| !query.is_empty()).map(|query| query.strip_prefix("after="));
        let after = resumed.or(asked).map_or(Some(0), |number| number?.parse().ok());
        let after = after.ok_or_else(|| refuse("give the number of an event as `?after=N` or as `Last-Event-ID`"))?;
        if self.client.envelopes == Envelopes::Refused {
            let cause = format!("events need a cluster whose replicas have clocks; {GAIN_CLOCKS}");
            return Err(Reply::refusal(StatusCode::UNPROCESSABLE_ENTITY, &cause));
        }
        if self.revocation.is_final() {
            return Err(Reply::shut_out());
        }
        let Ok(place) = self.places.clone().try_acquire_owned() else { return Ok(crowded(&request)) };
        let first = self.client.read_enveloped(Envelope::Events { service: S::NAME, stream: stream.name, after });
        match timeout(OPENING_MAX, first).await {
            Ok(Ok((_, Page::Ahead(last)))) => return Err(refuse(&FollowError::Ahead { last }.to_string())),
            Ok(Err(error)) => final_refusal(&error, &self.revocation).map_or(Ok(()), Err)?,
            Ok(Ok(_)) | Err(_) => {}
        }
        let (sender, receiver) = mpsc::channel(1);
        let revocation = self.revocation.clone();
        let stopping = self.stopping.clone();
        let outlet = Outlet { sender, integers, revocation, stopping, _place: place };
        (stream.begin)(&self.client, stream.name, after, outlet);
        Ok(reply::response(EVENT_STREAM, Sent(receiver).boxed()))
    }
}

/// Tells a follower to come again. `EventSource` names what it accepts, and needs a stream that ends.
fn crowded(request: &Parts) -> Response<Body> {
    let cause = "this gateway has too many followers";
    if request.headers.get(ACCEPT).is_some_and(|kind| kind == EVENT_STREAM) {
        reply::response(EVENT_STREAM, Full::from(format!(": {cause}\n\n")).boxed())
    } else {
        Reply::unavailable(cause).into()
    }
}

/// The reply that refuses a follower for good; `None` if the cause passes by itself.
fn final_refusal(error: &CallError, revocation: &Revocation) -> Option<Reply> {
    Some(Reply::of_read(error, revocation)).filter(|reply| reply.status != StatusCode::SERVICE_UNAVAILABLE)
}

async fn send<S: Service, E: Serialize + DeserializeOwned>(mut follower: Follower<S, E>, outlet: Outlet) {
    let write = |(id, event): (u64, E)| (id, json::write(&event, outlet.integers));
    let notice =
        |kind: &str, why: &dyn ToString| format!("event: {kind}\ndata: {}\n\n", serde_json::json!(why.to_string()));
    loop {
        let next = tokio::select! {
            next = timeout(QUIET_MAX, follower.next()) => next.map(|next| next.map(write)),
            () = outlet.sender.closed() => return,
            () = outlet.stopping.begins() => return,
        };
        let (text, is_last) = match next {
            Err(_) if outlet.revocation.is_final() => {
                (notice("ended", &"the replicas refuse this gateway's key"), true)
            }
            Err(_) => (":\n\n".to_owned(), false),
            Ok(Ok((id, Ok(event)))) => (format!("id: {id}\ndata: {event}\n\n"), false),
            Ok(Ok((id, Err(why)))) => (format!("id: {id}\n{}", notice("not-understood", &why)), false),
            Ok(Err(why @ FollowError::NotUnderstood { number })) => {
                (format!("id: {number}\n{}", notice("not-understood", &why)), false)
            }
            Ok(Err(why @ FollowError::Missed { until })) => (format!("id: {until}\n{}", notice("missed", &why)), false),
            Ok(Err(why @ FollowError::Ahead { .. })) => (notice("ended", &why), true),
            Ok(Err(FollowError::Call(why))) if final_refusal(&why, &outlet.revocation).is_some() => {
                (notice("ended", &why), true)
            }
            Ok(Err(FollowError::Call(_))) => {
                sleep(PAUSE).await;
                (":\n\n".to_owned(), false)
            }
        };
        if outlet.sender.send(text.into()).await.is_err() || is_last {
            return;
        }
    }
}
