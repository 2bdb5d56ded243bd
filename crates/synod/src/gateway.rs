//! A verifying gateway that serves a service as JSON over HTTP.
//!
//! * `listener` accepts connections, and `guard` refuses requests that come from web pages.
//! * `routes` reads a request, and has a [`Client`] make the call. `json` converts the service's types.
//! * `reply` has the statuses and the bodies, and `openapi` describes them.
//! * `idempotency` remembers calls by their keys, and `streams` sends events.

mod guard;
mod idempotency;
mod json;
mod listener;
mod openapi;
mod reply;
mod routes;
mod streams;
#[cfg(all(test, feature = "testing"))]
mod tests;

use crate::error::debug_as_display;
use crate::{Client, Error, Events, Service};
use idempotency::Journal;
use listener::Listener;
use routes::Routes;
use schemars::JsonSchema;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fmt, io};
use streams::Offered;

/// Serves a service as JSON over HTTP, so that programs in any language can call it.
///
/// It is a [`Client`], so it passes on only answers that f+1 replicas give. Its callers trust it and act with its key,
/// so run it on their machine. `GET /openapi.json` describes its routes, with the schemas that the service's types
/// derive with [schemars](https://docs.rs/schemars).
///
/// ```no_run
/// # use synod::{Context, Gateway, Service, Space};
/// # struct Tally;
/// # impl Service for Tally {
/// #     const NAME: &'static str = "tally/1";
/// #     type Operation = u64;
/// #     type Answer = u64;
/// #     fn apply(&self, _: &mut Space<'_>, _: &Context, number: u64) -> u64 { number }
/// # }
/// # async fn run() -> Result<(), synod::GatewayError> {
/// Gateway::<Tally>::new("try/client").serve().await
/// # }
/// ```
#[must_use = "nothing is served before `serve`"]
pub struct Gateway<S> {
    dir: PathBuf,
    address: String,
    hosts: Vec<String>,
    streams: Vec<Offered<S>>,
}

/// Why a gateway does not start.
#[derive(thiserror::Error)]
#[non_exhaustive]
pub enum GatewayError {
    /// Its client does not start.
    #[error(transparent)]
    Client(#[from] Error),
    /// The address cannot be used.
    #[error("cannot listen on {address}: {source}")]
    Listen {
        /// The address.
        address: String,
        /// Why not.
        source: io::Error,
    },
    /// The folder for the keys of idempotency cannot be used.
    #[error("cannot keep the keys of idempotency in {}: {source}", path.display())]
    Journal {
        /// The folder.
        path: PathBuf,
        /// Why not.
        source: io::Error,
    },
}

debug_as_display!(GatewayError);

impl<S: Service<Operation: JsonSchema + Send + Sync, Answer: JsonSchema + Send>> Gateway<S> {
    /// A gateway with the keys in the folder of a client, for the address `127.0.0.1:7680`.
    pub fn new(dir: impl AsRef<Path>) -> Self {
        let address = "127.0.0.1:7680".to_owned();
        Self { dir: dir.as_ref().to_owned(), address, hosts: Vec::new(), streams: Vec::new() }
    }

    /// Another address: `HOST:PORT` on a loopback interface, or `unix:PATH` for a socket that only this user can reach.
    pub fn listen(self, address: &str) -> Self {
        Self { address: address.to_owned(), ..self }
    }

    /// Also serves requests for this host name, and allows an address that other machines can reach. The gateway has
    /// neither TLS nor logins, so **whoever can connect acts with its key**.
    pub fn shared_as(mut self, host: &str) -> Self {
        self.hosts.push(host.to_owned());
        self
    }

    /// Offers a stream as server-sent events, at `/v1/events/NAME`.
    pub fn events<E: Serialize + DeserializeOwned + JsonSchema + Send + 'static>(mut self, events: &Events<E>) -> Self {
        self.streams.push(Offered::of(events));
        self
    }

    /// Connects to the replicas, and serves until this future is dropped.
    ///
    /// # Errors
    /// If the gateway cannot start.
    ///
    /// # Panics
    /// Outside a tokio runtime with I/O and time enabled.
    pub async fn serve(self) -> Result<(), GatewayError> {
        let Self { dir, address, hosts, streams } = self;
        let client = Client::<S>::connect(&dir).await?;
        let path = dir.join("idempotency");
        let journal = Journal::open(&path).map_err(|source| GatewayError::Journal { path, source })?;
        let listener = Listener::bind(&address, !hosts.is_empty()).await;
        let listener = listener.map_err(|source| GatewayError::Listen { address: address.clone(), source })?;
        tracing::info!("the gateway of `{}` listens on {address}", S::NAME);
        let hosts = matches!(listener, Listener::Tcp(_)).then_some(hosts);
        let routes = Arc::new(Routes::new(client, journal.clone(), hosts, streams));
        let answer = move |request| routes.clone().answer(request);
        tokio::join!(listener.serve(answer), journal.expire());
        Ok(())
    }
}

impl<S> fmt::Debug for Gateway<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Gateway").field("dir", &self.dir).field("address", &self.address).finish_non_exhaustive()
    }
}
