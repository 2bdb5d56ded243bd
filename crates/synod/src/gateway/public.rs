//! A gateway that anybody may use, and that nobody has to trust.
//!
//! A caller sends the bytes of an envelope, and gets their receipt. The verifier in `clients/js` makes the one and
//! checks the other.

use super::connection::serve_all;
use super::monitoring::Monitoring;
use super::reply::{Body, Reply, response};
use super::revocation::Revocation;
use super::{CONNECTIONS_MAX, GatewayError, MONITORS_MAX, Reach, bind, connect, termination};
use crate::request::{Envelope, Request as Parsed};
use crate::{CallError, Caller, Client, Failure, Service};
use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Incoming;
use hyper::header::{ACCESS_CONTROL_ALLOW_ORIGIN, HeaderValue};
use hyper::{Method, Request, Response, StatusCode};
use std::fmt;
use std::future::pending;
use std::marker::PhantomData;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use synod_kernel::Digest;
use synod_net::http::{Connections, Stop, Stopping};
use tokio::time::{Instant, timeout};

/// Bytes of a request, at most. Anybody can pad a read to this size, and the replicas order and log all of it.
const BODY_BYTES_MAX: usize = 16 << 10;
/// How long a request may take to arrive.
const BODY_MAX: Duration = Duration::from_secs(10);
/// Requests a second, unless another rate is chosen.
const USUAL_RATE: u32 = 100;

/// Answers the reads of anybody with receipts, which a browser verifies. It can also carry the requests of
/// [users](crate::User).
///
/// The service sees this gateway's client as the caller of a read, so **everybody can read what that client can**.
/// Each request is ordered, so their rate is limited. Put a proxy in front for TLS, and for a limit on each caller.
///
/// ```no_run
/// # use synod::{Context, PublicGateway, Service, Space};
/// # struct Tally;
/// # impl Service for Tally {
/// #     const NAME: &'static str = "tally/1";
/// #     type Operation = u64;
/// #     type Answer = u64;
/// #     fn apply(&self, _: &mut Space<'_>, _: &Context, number: u64) -> u64 { number }
/// # }
/// # async fn run() -> Result<(), synod::GatewayError> {
/// PublicGateway::<Tally>::new("try/public").listen("127.0.0.1:7690").serve().await
/// # }
/// ```
#[must_use = "nothing is served before `serve`"]
pub struct PublicGateway<S> {
    dir: PathBuf,
    address: String,
    monitoring: Option<String>,
    rate: u32,
    carries_users: bool,
    allows_plaintext: bool,
    service: PhantomData<fn() -> S>,
}

impl<S: Service> PublicGateway<S> {
    /// A gateway that only reads, with the keys in the folder of a client, for the address `127.0.0.1:7690`.
    pub fn new(dir: impl AsRef<Path>) -> Self {
        let address = "127.0.0.1:7690".to_owned();
        Self {
            dir: dir.as_ref().to_owned(),
            address,
            monitoring: None,
            rate: USUAL_RATE,
            carries_users: false,
            allows_plaintext: false,
            service: PhantomData,
        }
    }

    /// Sets the address to listen on: `HOST:PORT`, which other machines may reach, or `unix:PATH`.
    pub fn listen(self, address: &str) -> Self {
        Self { address: address.to_owned(), ..self }
    }

    /// Serves `/health`, `/livez`, `/readyz` and `/metrics` at this address, as
    /// [`Gateway::monitored_at`](super::Gateway::monitored_at) does. The public address never serves the metrics.
    pub fn monitored_at(self, address: &str) -> Self {
        Self { monitoring: Some(address.to_owned()), ..self }
    }

    /// How many requests it takes in a second from all callers together, instead of 100. It takes that many at once,
    /// too. Further ones get the status 429.
    pub fn rate(self, requests: u32) -> Self {
        Self { rate: requests, ..self }
    }

    /// Also carries the requests that users have signed. Its client needs the right to write then, and pays for them
    /// from its budget of history.
    pub fn carrying_users(self) -> Self {
        Self { carries_users: true, ..self }
    }

    /// Lets a gateway that carries users listen at an address that other machines can reach. It has no TLS, so this is
    /// for a network on which nobody else can read the users' operations and answers.
    pub fn allow_plaintext(self) -> Self {
        Self { allows_plaintext: true, ..self }
    }

    /// Serves like [`Gateway::serve`](super::Gateway::serve), until the process gets SIGTERM.
    ///
    /// # Errors
    /// If the gateway cannot start.
    pub async fn serve(self) -> Result<(), GatewayError> {
        let mut termination = None;
        self.serve_until(async { termination.insert(termination::listen()).begins().await }).await
    }

    /// Serves like [`Gateway::serve_until`](super::Gateway::serve_until), until `stop` is ready.
    ///
    /// # Errors
    /// If the gateway cannot start.
    pub async fn serve_until(self, stop: impl Future<Output = ()>) -> Result<(), GatewayError> {
        let reach = self.reach();
        let Self { dir, address, monitoring, rate, carries_users, .. } = self;
        let client = connect::<S>(&dir).await?;
        let listener = bind(&address, reach).await?;
        let monitoring =
            if let Some(address) = monitoring { Some(bind(&address, Reach::Anywhere).await?) } else { None };
        tracing::info!("the public gateway of `{}` listens on {address}", S::NAME);
        let ending = Stop::default();
        let pages = Arc::new(Monitoring::new(client.clone(), None));
        let carrier = Arc::new(Carrier {
            client,
            monitoring: pages.clone(),
            carries_users,
            ration: Ration::new(rate),
            _stopping: ending.signal(),
        });
        let mut callers = Connections::default();
        let answer = move |request| carrier.clone().answer(request);
        let mut monitors = Connections::default();
        let monitor = move |request| {
            let pages = pages.clone();
            async move { pages.answer(request, "this address has only /health, /livez, /readyz and /metrics").await }
        };
        let monitored = async {
            let Some(listener) = monitoring else { return pending().await };
            serve_all(listener, &mut monitors, MONITORS_MAX, ending.signal(), monitor).await;
        };
        tokio::select! {
            () = serve_all(listener, &mut callers, CONNECTIONS_MAX, ending.signal(), answer) => {}
            () = monitored => {}
            () = stop => {}
        }
        ending.drain().await;
        Ok(())
    }

    pub(super) fn reach(&self) -> Reach {
        // What a gateway without users tells, it tells everybody.
        if self.carries_users && !self.allows_plaintext { Reach::NoPlaintext } else { Reach::Anywhere }
    }
}

impl<S> fmt::Debug for PublicGateway<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PublicGateway").field("dir", &self.dir).field("address", &self.address).finish_non_exhaustive()
    }
}

struct Carrier<S> {
    client: Client<S>,
    monitoring: Arc<Monitoring<S>>,
    carries_users: bool,
    ration: Ration,
    /// A stop waits for every call that holds this.
    _stopping: Stopping,
}

/// A request says that this key is a user, and has this counter if it is signed.
struct Claim {
    user: Caller,
    counter: Option<u64>,
}

impl<S: Service> Carrier<S> {
    async fn answer(self: Arc<Self>, request: Request<Incoming>) -> Response<Body> {
        let mut response = match (request.method(), request.uri().path()) {
            (&Method::POST, "/v1/receipt") => {
                let begun = Instant::now();
                let response = self.receipt(request.into_body()).await.unwrap_or_else(Response::from);
                self.monitoring.count("/v1/receipt", response.status(), begun.elapsed());
                response
            }
            (&Method::GET, "/livez") => response("text/plain", Full::from("ok\n").boxed()),
            _ => Reply::refusal(StatusCode::NOT_FOUND, "this gateway has only POST /v1/receipt and GET /livez").into(),
        };
        response.headers_mut().insert(ACCESS_CONTROL_ALLOW_ORIGIN, HeaderValue::from_static("*"));
        response
    }

    async fn receipt(&self, body: Incoming) -> Result<Response<Body>, Reply> {
        let body = timeout(BODY_MAX, Limited::new(body, BODY_BYTES_MAX).collect()).await;
        let body = body.map_err(|_| Reply::refusal(StatusCode::REQUEST_TIMEOUT, "the body has not arrived"))?;
        let too_large = format!("a request has at most {BODY_BYTES_MAX} bytes");
        let bytes = body.map_err(|_| Reply::refusal(StatusCode::PAYLOAD_TOO_LARGE, &too_large))?.to_bytes();
        if !self.ration.take(Instant::now()) {
            return Err(Reply::refusal(StatusCode::TOO_MANY_REQUESTS, "this gateway gets too many requests"));
        }
        let failed = |error| Reply::of_call(&error, &Revocation::default());
        if let Some(Claim { user, counter }) = self.admit(&bytes)? {
            // This read is not ordered, so a stranger's request costs neither a batch nor a budget.
            let next = match self.client.counter(user).await {
                Err(CallError::Failed(Failure::NoUser)) => return Err(no_user()),
                next => next.map_err(failed)?,
            };
            let wrong = Failure::WrongCounter { next }.to_string();
            match counter {
                Some(counter) if counter > next => return Err(Reply::refusal(StatusCode::CONFLICT, &wrong)),
                // Only the last request may come again, for its answer.
                Some(counter) if counter < next.saturating_sub(1) => return Err(Reply::unknown(&wrong)),
                Some(_) | None => {}
            }
        }
        let receipt = self.client.receipt_of(bytes).await.map_err(failed)?;
        Ok(response("application/octet-stream", Full::new(Bytes::copy_from_slice(receipt.as_bytes())).boxed()))
    }

    /// Refuses whatever could write in the name of the gateway. Returns what the state has to confirm.
    fn admit(&self, bytes: &[u8]) -> Result<Option<Claim>, Reply> {
        // The replicas take bytes for an operation if they can, so the gateway has to read them in the same way.
        let envelope = match Envelope::parse(bytes).and_then(|_| Parsed::<S>::parse(bytes)) {
            Some(Parsed::Enveloped(envelope)) => Some(envelope),
            Some(Parsed::Plain(_)) | None => None,
        };
        match envelope {
            Some(Envelope::Read { .. }) => Ok(None),
            Some(Envelope::Counter { .. } | Envelope::Signed(_)) if !self.carries_users => {
                Err(Reply::refusal(StatusCode::FORBIDDEN, "this gateway only reads"))
            }
            Some(Envelope::Counter { user, .. }) => Ok(Some(Claim { user: Caller(user), counter: None })),
            Some(Envelope::Signed(signed)) if signed.is_genuine(&Digest(self.client.cluster_name())) => {
                Ok(Some(Claim { user: Caller(signed.user), counter: Some(signed.counter) }))
            }
            Some(Envelope::Signed(_)) => Err(no_user()),
            Some(_) | None => {
                Err(Reply::refusal(StatusCode::BAD_REQUEST, "this is neither a read nor a user's request"))
            }
        }
    }
}

fn no_user() -> Reply {
    Reply::refusal(StatusCode::FORBIDDEN, &Failure::NoUser.to_string())
}

/// Allows so many requests a second, and as many at once.
struct Ration {
    /// What one request uses up; none if no request is allowed.
    share: Option<Duration>,
    /// The time until which the ration is used up.
    used_until: Mutex<Instant>,
}

impl Ration {
    const BURST: Duration = Duration::from_secs(1);

    fn new(rate: u32) -> Self {
        Self { share: Self::BURST.checked_div(rate), used_until: Mutex::new(Instant::now()) }
    }

    fn take(&self, now: Instant) -> bool {
        let Some(share) = self.share else { return false };
        let mut used_until = self.used_until.lock().unwrap_or_else(PoisonError::into_inner);
        let afterwards = now.max(*used_until) + share;
        let is_allowed = afterwards <= now + Self::BURST;
        if is_allowed {
            *used_until = afterwards;
        }
        is_allowed
    }
}

#[cfg(test)]
mod tests;
