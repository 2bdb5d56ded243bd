//! Sends the events of a service as server-sent events, whose ids are the numbers from which a follower resumes.

use super::json;
use super::reply::{self, Body, Reply};
use crate::events::Page;
use crate::request::Envelope;
use crate::{CallError, Client, Events, FollowError, Follower, Service};
use bytes::Bytes;
use http_body_util::BodyExt;
use hyper::body::Frame;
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
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::time::{sleep, timeout};

/// Followers at a time, at most, so that connections are left for calls.
pub(super) const FOLLOWERS_MAX: usize = 128;
/// After so long without an event a comment is sent, which shows both sides that the connection lives.
const QUIET_MAX: Duration = Duration::from_secs(15);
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
    _place: OwnedSemaphorePermit,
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

    pub(super) async fn follow(
        &self,
        client: &Client<S>,
        request: Parts,
        places: &Arc<Semaphore>,
    ) -> Result<Response<Body>, Reply> {
        let refuse = |cause: &str| Reply::refusal_at(StatusCode::BAD_REQUEST, Some("after".to_owned()), cause);
        let resumed = request.headers.get("last-event-id").map(|id| id.to_str().ok());
        let asked = request.uri.query().filter(|query| !query.is_empty()).map(|query| query.strip_prefix("after="));
        let after = resumed.or(asked).map_or(Some(0), |number| number?.parse().ok());
        let after = after.ok_or_else(|| refuse("give the number of an event as `?after=N` or as `Last-Event-ID`"))?;
        let crowded = |_| Reply::refusal(StatusCode::SERVICE_UNAVAILABLE, "this gateway has too many followers");
        let place = places.clone().try_acquire_owned().map_err(crowded)?;
        let first = client.read_enveloped(Envelope::Events { service: S::NAME, stream: self.name, after }).await;
        if let (_, Page::Ahead(last)) = first.map_err(|error| Reply::of_read(&error))? {
            return Err(refuse(&FollowError::Ahead { last }.to_string()));
        }
        let (sender, receiver) = mpsc::channel(1);
        (self.begin)(client, self.name, after, Outlet { sender, _place: place });
        Ok(reply::response("text/event-stream", Sent(receiver).boxed()))
    }
}

async fn send<S: Service, E: Serialize + DeserializeOwned>(mut follower: Follower<S, E>, outlet: Outlet) {
    let notice =
        |kind: &str, why: &dyn ToString| format!("event: {kind}\ndata: {}\n\n", serde_json::json!(why.to_string()));
    loop {
        let next = tokio::select! {
            next = timeout(QUIET_MAX, follower.next()) => next.map(|next| next.map(|(id, it)| (id, json::write(&it)))),
            () = outlet.sender.closed() => return,
        };
        let (text, is_last) = match next {
            Err(_) => (":\n\n".to_owned(), false),
            Ok(Ok((id, Ok(event)))) => (format!("id: {id}\ndata: {event}\n\n"), false),
            Ok(Ok((id, Err(why)))) => (format!("id: {id}\n{}", notice("not-understood", &why)), false),
            Ok(Err(why @ FollowError::NotUnderstood { number })) => {
                (format!("id: {number}\n{}", notice("not-understood", &why)), false)
            }
            Ok(Err(why @ FollowError::Missed { until })) => (format!("id: {until}\n{}", notice("missed", &why)), false),
            Ok(Err(why @ (FollowError::Ahead { .. } | FollowError::Call(CallError::Failed(_))))) => {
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
